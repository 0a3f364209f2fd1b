// Handlers on connections that the package lends, on the empty PostgreSQL database in DATABASE_URL.
// POOLER_URL leads to it through PgBouncer, and IMPATIENT_POOLER_URL through one with an idle_transaction_timeout.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, test } from 'node:test';
import pg from 'pg';
import { enqueue, migrate, transaction, work } from 'postrider';
import { endPool, list, until } from './calls.js';

const databaseUrl = process.env.DATABASE_URL;
const admin = new pg.Pool({ connectionString: databaseUrl });
after(() => admin.end());
before(async () => {
  await migrate(admin, { shards: 1 });
  await admin.query(`CREATE TABLE effects (topic text, body text, xid xid8 DEFAULT pg_current_xact_id());
    CREATE TABLE checked_at_commit (n integer UNIQUE DEFERRABLE INITIALLY DEFERRED)`);
});

const effect = (tx, m) => tx.query('INSERT INTO effects VALUES ($1, $2)', [m.topic, m.key]);
const effects = async (topic) => (await admin.query('SELECT body FROM effects WHERE topic = $1 ORDER BY body', [topic])).rows.map((row) => row.body);
const expect = (topic, want) => until(async () => assert.deepEqual(await effects(topic), want));
const send = (topic, keys) => transaction(admin, (tx) => enqueue(tx, keys.map((key) => ({ topic, key, payload: '' }))));
const numbers = (n) => Array.from({ length: n }, (_, i) => String(100 + i));
const failedKeys = async (name) => [...(await list(databaseUrl, name, 'failed')).matchAll(/"key": ?"(\w+)"/g)].map((m) => m[1]).sort();

/** Returns a pool that notes the text of each round trip. */
function notingPool(max, connectionString = databaseUrl) {
  const trips = [];
  class Client extends pg.Client {
    query(sql, ...rest) {
      trips.push(sql.text ?? sql);
      return super.query(sql, ...rest);
    }
  }
  return Object.assign(new pg.Pool({ connectionString, max, Client }), { trips });
}

async function start(t, pool, ...calls) {
  const records = [];
  const workers = [];
  t.after(() => Promise.all(workers.map((worker) => worker.stop())).then(() => endPool(pool)));
  for (const options of calls) workers.push(await work({ databaseUrl, log: (record) => records.push(record), route: { retry: { max_attempts: 1 } }, ...options }));
  return records;
}

test('a single message takes three round trips, whatever its handler is called', async (t) => {
  const pool = notingPool(4);
  const name = String.raw`it's-\'ä;--$1`;
  await start(t, pool, { pool, name: 'single', topics: ['single'], handler: effect });
  pool.trips.length = 0;
  await send('single', ['a']);
  await expect('single', ['a']);
  assert.deepEqual(pool.trips.map((sql) => sql.split(/\W/)[0]), ['BEGIN', 'INSERT', 'COMMIT']);

  // The relay refuses this name, but only after the startup check has recorded it.
  await admin.query('CREATE SCHEMA noted; CREATE FUNCTION noted.name() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE $m$recorded <%>$m$, NEW.consumer; END$$');
  await admin.query("CREATE TRIGGER noted BEFORE INSERT ON postrider.inbox FOR EACH ROW WHEN (NEW.consumer LIKE 'it%') EXECUTE FUNCTION noted.name()");
  await assert.rejects(work({ databaseUrl, pool, name, topics: ['a'], handler: effect, log() {} }), { message: `recorded <${name}>` });
});

test('a key waits for a worker that has the lock of its message', async (t) => {
  const pool = notingPool(4);
  await start(t, pool, { pool, name: 'locked', topics: ['locked'], handler: effect });
  // Go's handlers take this lock with a statement of their own.
  const id = randomUUID();
  const holder = await admin.connect();
  await holder.query(`BEGIN; SELECT pg_advisory_xact_lock(hashtextextended('postrider inbox postrider locked ${id}', 0))`);
  await transaction(admin, (tx) => enqueue(tx, { id, topic: 'locked', key: 'a', payload: '' }));
  await until(async () => assert.match(await list(databaseUrl, 'locked', 'pending'), /holds its inbox record: session/));
  await holder.query('ROLLBACK');
  holder.release();
  await expect('locked', ['a']);
});

for (const [name, damage, repair, says] of [
  ['missing', 'ALTER FUNCTION postrider.inbox_claim RENAME TO hidden', 'ALTER FUNCTION postrider.hidden RENAME TO inbox_claim', /postrider migrate up/],
  ['denied', 'REVOKE EXECUTE ON FUNCTION postrider.inbox_claim FROM PUBLIC', 'GRANT EXECUTE ON FUNCTION postrider.inbox_claim TO PUBLIC', /migrate print --roles/],
]) {
  test(`if inbox_claim is ${name}, the error names the step, and the only attempt is not spent`, async (t) => {
    const pool = new pg.Pool({ connectionString: databaseUrl, options: '-c role=pg_write_all_data' });
    await admin.query('GRANT SELECT ON postrider.inbox TO pg_write_all_data');
    const options = { pool, name, topics: [name], handler: effect };
    const records = await start(t, pool, options);
    await until(() => list(databaseUrl, name, 'failed'));
    await admin.query(damage);
    try {
      await assert.rejects(work({ ...options, databaseUrl, log() {} }), says);
      await send(name, ['a']);
      await until(() => assert.match(JSON.stringify(records), says));
    } finally {
      await admin.query(repair);
    }
    await expect(name, ['a']);
  });
}

for (const [name, url] of [['direct', databaseUrl], ['pooled', process.env.POOLER_URL]]) {
  test(`${name}: in a shared round trip, a failed COMMIT or record affects only its own message`, async (t) => {
    const keys = numbers(60);
    const ids = await send(name, keys);
    const refusedAtCommit = keys.filter((key) => key % 7 === 0);
    // Three records fail once. A sequence is not rolled back.
    await admin.query(`CREATE SEQUENCE ${name}_records;
      CREATE FUNCTION ${name}_refuse() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
        IF NEW.id = ANY ('{${ids.slice(10, 40)}}') AND nextval('public.${name}_records') IN (3, 9, 15) THEN RAISE 'refused record'; END IF; RETURN NEW; END$$;
      CREATE TRIGGER ${name}_refuse BEFORE INSERT ON postrider.inbox FOR EACH ROW EXECUTE FUNCTION ${name}_refuse()`);
    const pool = notingPool(2, url);
    const calls = [];
    async function handler(tx, m) {
      calls.push(m.key);
      await effect(tx, m);
      if (refusedAtCommit.includes(m.key)) await tx.query('INSERT INTO checked_at_commit VALUES (1), (1)');
    }
    await start(t, pool, { pool, handlers: [{ name, topics: [name], handler }] });
    await expect(name, keys.filter((key) => !refusedAtCommit.includes(key)));
    await until(async () => assert.deepEqual(await failedKeys(name), refusedAtCommit));
    assert.deepEqual(calls.sort(), keys);
    assert.ok(pool.trips.some((sql) => sql.startsWith('COMMIT; BEGIN;')));
    assert.equal((await admin.query('SELECT FROM effects WHERE topic = $1 GROUP BY xid HAVING count(*) > 1', [name])).rowCount, 0);
    await until(() => assert.equal(pool.idleCount, pool.totalCount));
  });
}

for (const form of ['transaction', 'orm']) {
  test(`separate calls share one budget: ${form}`, async (t) => {
    const pool = notingPool(4);
    const db = form === 'orm' && (await import('drizzle-orm/node-postgres')).drizzle(pool);
    const source = db ? { pool, transaction: (run) => db.transaction(run) } : { transaction: (run) => transaction(pool, run) };
    const topic = `budget-${form}`;
    let running = 0, most = 0, finished = 0;
    async function handler() {
      most = Math.max(most, ++running);
      await pool.query('SELECT pg_sleep(0.02)'); // would deadlock without the reserve
      running--;
      finished++;
    }
    await start(t, pool, ...['a', 'b'].map((name) => ({ ...source, name: `${topic}-${name}`, topics: [topic], handler })));
    await send(topic, numbers(12));
    await until(() => assert.equal(finished, 24));
    assert.ok(most <= 3, `${most} handlers ran at once`);
  });
}

for (const form of ['pool', 'transaction']) {
  test(`a query that is unfinished at the return loses no work: ${form}`, async (t) => {
    const pool = notingPool(4);
    const name = `unfinished-${form}`;
    const handlers = {
      more: (tx, m) => tx.query('SELECT 1').then(() => effect(tx, m)),
      failing: (tx) => tx.query('SELECT 1/0'),
      last: effect,
      enqueue: (tx) => enqueue(tx, { topic: 'unawaited', payload: {} }),
    };
    await send(name, Object.keys(handlers));
    const source = form === 'pool' ? { pool } : { transaction: (run) => transaction(pool, run) };
    const records = await start(t, pool, { ...source, name, topics: [name], handler: async (tx, m) => [m].forEach(async () => await handlers[m.key](tx, m)) });
    await until(async () => assert.deepEqual(await failedKeys(name), ['enqueue', 'failing', 'last', 'more']));
    await expect(name, []);
    assert.match(records.find((record) => record.message === 'handler failed').fields.error, /while a query was unfinished/);
  });
}

test('a lent connection refuses COMMIT and release', async (t) => {
  const pool = notingPool(4);
  await send('ending', ['commit', 'release']);
  const handler = (tx, m) => effect(tx, m).then(() => (m.key === 'commit' ? tx.query(' commit') : tx.release()));
  await start(t, pool, { pool, name: 'ending', topics: ['ending'], handler });
  await until(async () => assert.deepEqual(await failedKeys('ending'), ['commit', 'release']));
  assert.deepEqual(await effects('ending'), []);
});

test("PgBouncer's idle_transaction_timeout spends an attempt", async (t) => {
  const pool = notingPool(4, process.env.IMPATIENT_POOLER_URL);
  await send('impatient', ['a']);
  const handler = (tx, m) => new Promise((resolve) => tx.on('end', resolve)).then(() => effect(tx, m));
  const records = await start(t, pool, { transaction: (run) => transaction(pool, run), name: 'impatient', topics: ['impatient'], handler });
  await until(async () => assert.deepEqual(await failedKeys('impatient'), ['a']));
  assert.match(records.find((record) => record.message === 'handler failed').fields.error, /PgBouncer's idle_transaction_timeout/);
});
