// Handlers that leave a cursor or a stream open, on the empty database in DATABASE_URL. ONLY may list cases.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { after, before, describe, test } from 'node:test';
import 'postgres'; // Drizzle cannot require it while another test imports it
import { enqueue, migrate, transaction, work } from 'postrider';
import { list, until } from './calls.js';
import { drivers } from './drivers.js';

const require = createRequire(import.meta.url);
const [pg, Cursor, QueryStream, copy] = ['pg', 'pg-cursor', 'pg-query-stream', 'pg-copy-streams'].map((name) => require(name));
const url = process.env.DATABASE_URL;
const isMysql = url.startsWith('mysql');
const newPool = () => (isMysql ? require('mysql2/promise').createPool(url) : new pg.Pool({ connectionString: url }));
const admin = newPool();
before(async () => {
  await migrate(admin, { shards: 1 });
  await admin.query('CREATE TABLE effects (name text)');
});
after(() => admin.end());

const digits = '(SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 UNION SELECT 5 UNION SELECT 6 UNION SELECT 7 UNION SELECT 8)';
/** More than the sockets can hold. */
const rows = `SELECT repeat('x', 1000) AS x FROM ${[...'abcde'].map((name) => `${digits} AS ${name}`).join()}`;
const first = (iterable) => iterable[Symbol.asyncIterator]().next();

function lent() {
  const pool = newPool();
  return { pool, sql: (tx, text) => tx.query(text), close: () => pool.end() };
}

async function postgres3() {
  const db = (await import('postgres3')).default(url, { max: 3 });
  return { transaction: (run) => db.begin(run), sql: (tx, text) => tx.unsafe(text), close: () => db.end({ timeout: 0 }) };
}

function knex() {
  const db = require('knex')({ client: 'pg', connection: url });
  return { transaction: (run) => db.transaction(run), sql: (tx, text) => tx.raw(text), close: () => db.destroy() };
}

/** Kysely never returns the connection, so its pool cannot end. */
function kysely() {
  const d = drivers.kysely(url);
  return { ...d, close: () => void d.close() };
}

/** Like libraries that nest a transaction in that of the current context. */
function ambient() {
  const d = drivers['drizzle-pg'](url);
  const current = new AsyncLocalStorage();
  return { ...d, transaction: (run) => (current.getStore() ?? d.db).transaction((tx) => current.run(tx, () => run(tx))) };
}

const openCursor = (tx) => tx.query(new Cursor(rows)).read(1);
const cases = isMysql ? {
  'mysql2 stream': [lent, (tx) => first(tx.connection.query(rows).stream())],
} : {
  'pg-cursor': [lent, openCursor],
  'pg-query-stream': [lent, (tx) => first(tx.query(new QueryStream(rows)))],
  'pg COPY TO': [lent, (tx) => once(tx.query(copy.to(`COPY (${rows}) TO STDOUT`)), 'readable')],
  'pg COPY FROM': [lent, async (tx) => void tx.query(copy.from('COPY effects FROM STDIN'))],
  'Drizzle': [ambient, (tx) => openCursor(tx.session.client)],
  'Kysely stream': [kysely, (tx) => first(tx.selectFrom('pg_class').select('relname').stream(1))],
  'Knex stream': [knex, (tx) => first(tx.raw(rows).stream())],
  'TypeORM stream': [() => drivers.typeorm(url), async (tx) => first(await tx.queryRunner.stream(rows))],
  'postgres.js cursor': [() => drivers['postgres.js'](url), (tx) => first(tx.unsafe(rows).cursor())],
  'postgres.js COPY': [() => drivers['postgres.js'](url), (tx) => tx.unsafe(`COPY (${rows}) TO STDOUT`).readable().then((stream) => stream.on('error', () => {}))],
  'postgres.js 3 cursor': [postgres3, (tx) => first(tx.unsafe(rows).cursor())],
};

/** Starts a handler with one slot, whose first message takes `step`. Waits until the second has committed. */
async function handle(t, title, d, step, options) {
  const name = title.replaceAll(/\W/g, '-');
  const errors = [];
  async function handler(tx, message, { signal }) {
    await d.sql(tx, `INSERT INTO effects VALUES ('${name} ${message.payload}')`);
    if (String(message.payload) === 'first') await step(tx, signal);
  }
  const log = ({ message, fields }) => message === 'handler failed' && errors.push(fields.error);
  await transaction(admin, (tx) => enqueue(tx, ['first', 'second'].map((payload) => ({ topic: name, key: 'k', payload }))));
  const worker = await work({
    databaseUrl: url, pool: d.pool, transaction: d.transaction, poolSize: 100, log,
    name, topics: [name], handler, concurrency: 1, maxAttempts: 1, onFailure: 'release', ...options,
  });
  t.after(() => worker.stop().then(d.close));
  async function effects() {
    const result = await admin.query(`SELECT name FROM effects WHERE name LIKE '${name} %' ORDER BY name`);
    return (result.rows ?? result[0]).map((row) => row.name.split(' ')[1]);
  }
  await until(async () => assert.ok((await effects()).includes('second')));
  return { effects: await effects(), errors, failed: () => list(url, name, 'failed') };
}

const endings = {
  throws: [() => Promise.reject(new Error('the real error')), /the real error/],
  returns: [() => {}, /cursor or stream of its transaction was open/],
};

describe('a handler that leaves something open fails, and the next message runs', { concurrency: true }, () => {
  for (const [name, [connect, open]] of Object.entries(cases)) {
    if (process.env.ONLY && !process.env.ONLY.split(',').includes(name)) continue;
    for (const [ending, [end, expected]] of Object.entries(endings)) {
      if (name === 'postgres.js cursor' && ending === 'returns') continue; // the server sees nothing, so the timeout ends it
      test(`${name}: it ${ending}`, async (t) => {
        const { effects, errors, failed } = await handle(t, `${name} ${ending}`, await connect(), (tx) => open(tx).then(end));
        assert.deepEqual(effects, ['second']);
        assert.match(errors.join(), expected);
        await until(async () => assert.match(await failed(), expected));
      });
    }
  }

  const [connect, open] = Object.values(cases)[0];

  test('it times out', async (t) => {
    let calls = 0;
    async function hangOnce(tx, signal) {
      if (calls++ > 0) return;
      await open(tx);
      if (!signal.aborted) await once(signal, 'abort');
      signal.throwIfAborted();
    }
    // On a busy machine any call can time out, so all are retried.
    const options = { timeoutSeconds: 2, maxAttempts: 100, backoff: { initialSeconds: 0.1, maxSeconds: 0.1 } };
    const { effects, errors } = await handle(t, 'timeout', connect(), hangOnce, options);
    assert.deepEqual(effects, ['first', 'second']);
    assert.match(errors.join(), /took longer than 2s/);
  });

  test('it throws the outage of another database', async (t) => {
    let calls = 0;
    async function failOnce(tx) {
      if (calls++ > 0) return;
      await open(tx);
      throw new Error('timeout exceeded when trying to connect');
    }
    const options = { maxAttempts: 100, backoff: { initialSeconds: 0.1, maxSeconds: 0.1 } };
    const { effects } = await handle(t, 'outage', connect(), failOnce, options);
    assert.deepEqual(effects, ['first', 'second']);
  });

  test('a statement that is only slow is not taken for an open cursor', async (t) => {
    const d = connect();
    const slow = async (tx) => void tx.query(isMysql ? 'SELECT sleep(5)' : 'SELECT pg_sleep(5)');
    const { effects, errors } = await handle(t, 'slow', { ...d, transaction: (run) => transaction(d.pool, run) }, slow);
    assert.deepEqual(effects, ['second']);
    assert.match(errors.join(), /^the handler returned while a query was unfinished/);
  });
});
