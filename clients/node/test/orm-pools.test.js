// Handlers that also query outside their transaction, with a library's own pool, on the empty database in DATABASE_URL.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import 'postgres'; // Drizzle cannot require it while another test imports it
import { enqueue, migrate, transaction, work } from 'postrider';
import { until } from './calls.js';
import { drivers } from './drivers.js';
import { mysqlDrivers } from './mysql-drivers.js';

const require = createRequire(import.meta.url);
const url = process.env.DATABASE_URL;
const isMysql = url.startsWith('mysql');
const admin = isMysql ? require('mysql2/promise').createPool(url) : new (require('pg').Pool)({ connectionString: url });
before(() => migrate(admin, { shards: 1 }));
after(() => admin.end());

const send = (topic, n) => transaction(admin, (tx) => enqueue(tx, Array.from({ length: n }, (_, i) => ({ topic, key: String(i), payload: '' }))));

/** Starts one worker for each list of options, and returns what they log about the pool. */
async function start(t, d, ...calls) {
  const advice = [];
  const workers = [];
  const log = ({ message, fields }) => message.startsWith('the pool') && advice.push(fields.fix ?? message);
  t.after(() => Promise.all(workers.map((worker) => worker.stop())).then(d.close));
  for (const options of calls) workers.push(await work({ databaseUrl: url, transaction: d.transaction, log, ...options }));
  return advice;
}

/** Two workers find a backlog, and each call needs a second connection. `most` of them must run at once, and no more. */
async function checkProgress(t, name, d, most, options) {
  const topic = name.replaceAll(/\W/g, '-');
  const messages = 12;
  let running = 0, peak = 0, finished = 0, open;
  const opened = new Promise((resolve) => (open = resolve));
  async function handler() {
    peak = Math.max(peak, ++running);
    await opened;
    await d.outside();
    running--;
    finished++;
  }
  await send(topic, messages);
  const starting = start(t, d, ...['a', 'b'].map((suffix) => ({ name: `${topic}-${suffix}`, topics: [topic], start: 'beginning', handler, ...options })));
  await until(() => assert.ok(running >= most));
  assert.equal(peak, most);
  assert.deepEqual(await starting, []);
  open();
  await until(() => assert.equal(finished, 2 * messages));
  assert.equal(peak, most);
}

const withOutside = (d) => ({ ...d, outside: () => d.transaction(async () => {}) });

const assumed = "the pool's size is unknown, so the worker assumes 10: state it with the option poolSize";

// All hidden pools of a database share one budget, so these tests take turns.
describe('with a pool that the worker cannot see', { skip: isMysql }, () => {
  for (const [what, group] of [['two handlers', (handlers) => [{ handlers }]], ['two calls of work', (handlers) => handlers]]) {
    test(`Drizzle on postgres.js 3: ${what} leave one of the default ten`, async (t) => {
      const db = require('drizzle-orm/postgres-js').drizzle((await import('postgres3')).default(url));
      const topic = what.replaceAll(' ', '-');
      let running = 0, peak = 0, finished = 0, open;
      const opened = new Promise((resolve) => (open = resolve));
      async function handler() {
        peak = Math.max(peak, ++running);
        await opened;
        await db.execute('SELECT 1');
        running--;
        finished++;
      }
      await send(topic, 30);
      const calls = group(['a', 'b'].map((suffix) => ({ name: `${topic}-${suffix}`, topics: [topic], start: 'beginning', handler })));
      const d = { close: () => db.$client.end() };
      const logged = await start(t, d, ...calls.map((call) => ({ ...call, transaction: (run) => db.transaction(run) })));
      await until(() => assert.ok(running >= 9));
      await db.execute('SELECT 1');
      open();
      await until(() => assert.equal(finished, 60));
      assert.equal(peak, 9);
      assert.deepEqual(logged, calls.map(() => assumed));
    });
  }

  test('poolSize lowers the limit', (t) => checkProgress(t, 'stated', withOutside(drivers.kysely(url)), 2, { poolSize: 3 }));

  test('poolSize raises the limit', (t) => {
    const db = require('drizzle-orm/node-postgres').drizzle(new (require('pg').Pool)({ connectionString: url, max: 12 }));
    const d = { transaction: (run) => db.transaction(run), close: () => db.$client.end() };
    return checkProgress(t, 'raised', withOutside(d), 11, { poolSize: 12 });
  });

  // Without its pool, Kysely's sessions cannot be ended, so the worker has no `progress`.
  test('the wait for a place does not shorten the timeout', async (t) => {
    let calls = 0, seconds;
    async function handler(tx, message, { signal }) {
      if (calls++ === 0) return sleep(1000);
      const began = performance.now();
      await once(signal, 'abort');
      seconds ??= (performance.now() - began) / 1000;
    }
    await send('queued', 2);
    await start(t, drivers.kysely(url), { name: 'queued', topics: ['queued'], handler, poolSize: 2, timeoutSeconds: 4, drainSeconds: 0.1 });
    await until(() => assert.ok(seconds));
    assert.ok(seconds > 3.5, `it was cancelled after ${seconds} s`);
  });

  test('poolSize must be a count', async () => {
    const options = { databaseUrl: url, transaction() {}, name: 'n', topics: ['none'], async handler() {} };
    for (const poolSize of [0, 1.5, '10']) await assert.rejects(work({ ...options, poolSize }), /poolSize must be a positive integer/);
  });
});

describe('on PostgreSQL', { skip: isMysql, concurrency: 4 }, () => {
  for (const name of ['typeorm', 'typeorm-runner', 'prisma', 'knex', 'mikro-orm', 'postgres.js', 'drizzle-postgres.js', 'sequelize']) {
    test(`${name}: handlers leave one of three connections`, async (t) => checkProgress(t, name, withOutside(await drivers[name](url)), 2));
  }

  const defaults = {
    knex() {
      const db = require('knex')({ client: 'pg', connection: url });
      return { transaction: (run) => db.transaction(run), close: () => db.destroy() };
    },
    prisma() {
      const adapter = new (require('@prisma/adapter-pg').PrismaPg)({ connectionString: url });
      const db = new (require('./generated/index.js').PrismaClient)({ adapter });
      return { transaction: (run) => db.$transaction(run, { timeout: 2 ** 31 - 1, maxWait: 600_000 }), close: () => db.$disconnect() };
    },
  };
  for (const [name, connect] of Object.entries(defaults)) {
    test(`${name}: handlers leave one of the default ten`, (t) => checkProgress(t, `${name} default`, withOutside(connect()), 9));
  }

  test('a handler that cannot fill the pool keeps its concurrency beside an idle one', async (t) => {
    const db = await new (require('typeorm').DataSource)({ type: 'postgres', url, installExtensions: false }).initialize();
    let running = 0, open;
    const opened = new Promise((resolve) => (open = resolve));
    t.after(() => open());
    const busy = { name: 'busy', topics: ['busy'], concurrency: 9, handler: () => (running++, opened) };
    const idle = { name: 'idle', topics: ['idle'], async handler() {} };
    await send('busy', 9);
    await start(t, { transaction: (run) => db.transaction(run), close: () => db.destroy() }, { handlers: [busy, idle] });
    await until(() => assert.equal(running, 9));
  });

  const typeorm = async (poolSize) => {
    const db = await new (require('typeorm').DataSource)({ type: 'postgres', url, installExtensions: false, poolSize }).initialize();
    return { db, transaction: (run) => db.transaction(run), close: () => db.destroy() };
  };

  for (const size of [1, 2]) {
    test(`a pool of ${size} gets a warning`, async (t) => {
      const advice = await start(t, await typeorm(size), { name: `small-${size}`, topics: ['none'], async handler() {} });
      assert.match(advice.join(), /^make sure that the pool has more than 8 connections/);
    });
  }

  test('a worker that passes the pool leaves a quarter, although another has started first', async (t) => {
    const d = await typeorm(8);
    let running = 0, open;
    const opened = new Promise((resolve) => (open = resolve));
    t.after(() => open());
    await send('quarter', 8);
    const first = { name: 'quarter-first', topics: ['none'], async handler() {} };
    await start(t, d, first, { name: 'quarter', topics: ['quarter'], pool: d.db.driver.master, handler: () => (running++, opened) });
    await until(() => assert.ok(running >= 5)); // one of the six places is kept for the first
    await new Promise((resolve) => setTimeout(resolve, 300));
    assert.equal(running, 5);
  });

  const poolOf = { kysely: (d) => d.pool, 'drizzle-pg': (d) => d.db.$client, 'pg-promise': (d) => d.db.$pool };
  for (const [name, pool] of Object.entries(poolOf)) {
    test(`${name} hides its pool, which is logged once`, async (t) => {
      const handlers = [3, 4].map((concurrency) => ({ name: `hidden-${name}-${concurrency}`, topics: ['none'], concurrency, async handler() {} }));
      assert.deepEqual(await start(t, drivers[name](url), { handlers }), [assumed]);
    });
    test(`${name}: the option pool shows it`, (t) => {
      const d = withOutside(drivers[name](url));
      return checkProgress(t, name, d, 2, { pool: pool(d) });
    });
  }
});

describe('on MySQL', { skip: !isMysql }, () => {
  test('typeorm: handlers leave one of three connections', async (t) => {
    const db = await new (require('typeorm').DataSource)({ type: 'mysql', url, poolSize: 3 }).initialize();
    const d = { transaction: (run) => db.transaction(async (tx) => run(await tx.queryRunner.connect())), close: () => db.destroy() };
    await checkProgress(t, 'typeorm', withOutside(d), 2);
  });

  test('mikro-orm: handlers leave one of three connections', async (t) => {
    await checkProgress(t, 'mikro-orm', withOutside(await mysqlDrivers(false)['mikro-orm'](url)), 2);
  });

  test('knex hides its pool, which is logged once', async (t) => {
    const db = require('knex')({ client: 'mysql2', connection: url });
    const d = { transaction: (run) => db.transaction(async (tx) => run(await tx.client.acquireConnection())), close: () => db.destroy() };
    assert.deepEqual(await start(t, d, { name: 'hidden', topics: ['none'], async handler() {} }), [assumed]);
  });
});
