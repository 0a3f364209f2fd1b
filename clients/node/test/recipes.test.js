// Runs the examples of the manual (*.mjs) with the real tools, on the empty database in ADMIN_URL.
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { after, before, describe, test } from 'node:test';
import pg from 'pg';
import { enqueue, enqueued, migrate, once as handleOnce, topic, transaction, work } from 'postrider';
import { drain, reset } from 'postrider/testing';
import { cli, never, refused, until } from './calls.js';
import { drivers } from './drivers.js';

const require = createRequire(import.meta.url);
const databaseUrl = process.env.ADMIN_URL;
const full = process.env.FULL === 'true';

describe('recipes', () => {
  const pool = new pg.Pool({ connectionString: databaseUrl });
  const column = async (sql) => (await pool.query({ text: sql, rowMode: 'array' })).rows.flat();
  const functions = () => column("SELECT pg_get_functiondef(oid) FROM pg_proc WHERE pronamespace = 'postrider'::regnamespace ORDER BY 1");
  const send = (message) => transaction(pool, (tx) => enqueue(tx, { payload: {}, ...message }));
  let printed, intact;
  before(async () => {
    await pool.query('CREATE TABLE orders (id text PRIMARY KEY); CREATE TABLE invoices (order_id text)');
    await cli(databaseUrl, 'migrate', 'up');
    [printed, intact] = [await cli('', 'migrate', 'print', '--no-transaction'), await functions()];
  });
  after(() => pool.end());

  async function connect(t, name) {
    const d = await drivers[name](databaseUrl);
    t.after(d.close);
    return d;
  }

  async function installs(run) {
    await pool.query('DROP SCHEMA IF EXISTS postrider CASCADE');
    await run();
    assert.deepEqual(await functions(), intact);
  }

  test('the printed SQL survives knex.raw', async (t) => {
    const { db } = await connect(t, 'knex');
    await installs(() => db.raw(printed));
  });

  test("the printed SQL runs again after TypeORM's dropDatabase", async (t) => {
    const db = await new (require('typeorm').DataSource)({ type: 'postgres', url: databaseUrl, extra: { options: '-c search_path=app' } }).initialize();
    t.after(() => db.destroy());
    await db.query('CREATE SCHEMA app');
    await installs(async () => {
      await db.query(printed);
      await db.dropDatabase();
      await db.query(printed);
    });
  });

  test("the printed SQL runs in Drizzle's migrator on PGlite", async (t) => {
    mkdirSync('drizzle/meta', { recursive: true });
    writeFileSync('drizzle/meta/_journal.json', JSON.stringify({ entries: [{ when: 1, tag: 'postrider' }] }));
    writeFileSync('drizzle/postrider.sql', printed);
    const lite = new (await import('@electric-sql/pglite')).PGlite();
    t.after(() => lite.close());
    const db = require('drizzle-orm/pglite').drizzle({ client: lite });
    await require('drizzle-orm/pglite/migrator').migrate(db, { migrationsFolder: 'drizzle' });
    await migrate(lite);
    await assert.rejects(enqueue(lite, never), refused);
    for (const each of [lite, db]) {
      await reset(each);
      assert.equal(await each.transaction((tx) => enqueue(tx, never).then(() => drain(tx, { name: 'a', topics: ['**'], async handler() {} }))), 1);
    }
  });

  if (full) test('the test in the guide', () => import('./billing.test.mjs'));

  test("the guide's handlers and consumer, and raw payloads", async (t) => {
    const [{ orders, refunds }, { handlers }, { consume }, { scan, archive }] =
      await Promise.all(['topics', 'handlers', 'consumer', 'raw'].map((name) => import(`./${name}.mjs`)));
    const refundAt = (at) => refunds.decode({ type: refunds.type, payload: JSON.stringify({ id: 'a', cents: 2, at }) });
    for (const at of ['1970-01-01T00:00:01.000000009Z', '1970-01-01T01:00:01.000009+01:00', '1970-01-01T00:00:01+00:00']) {
      assert.deepEqual((await refundAt(at)).at, new Date(1000));
    }
    await assert.rejects(refundAt(null), /data\.at/);
    const notified = t.mock.method(globalThis, 'fetch', async () => new Response());
    const own = new pg.Pool({ connectionString: databaseUrl, options: '-c search_path=guide' });
    t.after(() => own.end());
    await own.query(`CREATE SCHEMA guide; CREATE TABLE invoices (order_id text, cents int); CREATE TABLE sales (cents int);
      CREATE TABLE archive (id text, page bytea)`);
    await migrate(own);
    const messages = await transaction(own, async (tx) => {
      await orders.enqueue(tx, 'a', { id: 'a', cents: 5 });
      await refunds.enqueue(tx, 'a', { id: 'a', cents: 2, at: new Date(0) });
      const written = await enqueued(tx);
      await scan(tx, 'a', [Buffer.from([255])]);
      await drain(tx, [...handlers, archive]);
      return written;
    });
    for (const message of [...messages, ...messages]) await consume(own, message);
    assert.deepEqual(await column('SELECT cents FROM guide.invoices'), [5, -2, 5]);
    assert.deepEqual(await column('SELECT * FROM guide.sales, guide.archive'), [5, 'a', Buffer.from([255])]);
    assert.deepEqual(notified.mock.calls.map((call) => JSON.parse(call.arguments[1].body).cents), [2]);
  });

  test("the guide's notify reports an outage as unavailable, and its charge is given up", async (t) => {
    const [{ orders, refunds }, { handlers }, { charge }] = await Promise.all(['topics', 'handlers', 'charge'].map((name) => import(`./${name}.mjs`)));
    const tx = new pg.Client(databaseUrl);
    await tx.connect();
    t.after(() => tx.end());
    await tx.query('BEGIN; CREATE TABLE budget (cents int CHECK (cents >= 0)); INSERT INTO budget VALUES (3); CREATE TABLE unpaid (id text, why text)');
    for (const [id, cents] of [['dear', 5], ['cheap', 2]]) await orders.enqueue(tx, 'a', { id, cents });
    await refunds.enqueue(tx, 'a', { id: 'a', cents: 2, at: new Date(0) });
    assert.equal(await drain(tx, charge, { retry: true }), 2);
    assert.deepEqual((await tx.query("SELECT cents, id FROM budget, unpaid WHERE why LIKE '%check constraint%'")).rows, [{ cents: 1, id: 'dear' }]);
    const fetched = t.mock.method(globalThis, 'fetch');
    const respond = (status) => async () => new Response(null, { status });
    for (const [fetch, name] of [[() => Promise.reject(new TypeError('fetch failed')), 'UnavailableError'], [respond(503), 'UnavailableError'], [respond(400), 'Error']]) {
      fetched.mock.mockImplementation(fetch);
      await assert.rejects(drain(tx, handlers.at(-1)), { name });
    }
  });

  test('a Knex migration', async (t) => {
    const db = require('knex')({ client: 'pg', connection: databaseUrl, migrations: { loadExtensions: ['.mjs'] } });
    t.after(() => db.destroy());
    await installs(() => db.migrate.latest());
  });

  test('a TypeORM migration', async (t) => {
    const migrations = Object.values(await import('./1767225600000-Postrider.mjs'));
    const db = await new (require('typeorm').DataSource)({ type: 'postgres', url: databaseUrl, migrations }).initialize();
    t.after(() => db.destroy());
    await installs(() => db.runMigrations());
  });

  for (const name of full ? Object.keys(drivers) : ['drizzle-postgres.js', 'sequelize']) {
    test(`migrate and work with ${name}`, async (t) => {
      const d = await connect(t, name);
      await installs(() => migrate(d.db));
      const id = await send({ topic: 'a' });
      let calls = 0;
      async function handler(tx, m) {
        await d.sql(tx, `INSERT INTO invoices VALUES ('${m.id}')`);
        if (++calls === 1) await Promise.resolve(d.sql(tx, 'SELECT 1/0')).catch(() => {});
      }
      const worker = await work({ name: 'a', topics: ['a'], databaseUrl, transaction: d.transaction, handler, log() {}, route: { retry: { initial: '1ms' } } });
      await until(async () => assert.deepEqual([await column(`SELECT 1 FROM invoices WHERE order_id = '${id}'`), calls], [[1], 2])).finally(worker.stop);
      const warn = t.mock.method(process, 'emitWarning', () => {});
      const drainOther = () => d.transaction((tx) => drain(tx, { name: 'b', topics: ['a'], handler }));
      await drainOther();
      await reset(d.db);
      await drainOther();
      assert.equal(warn.mock.calls.filter((call) => /committed message/.test(call.arguments[0])).length, 1);
    });
  }

  test('only an inbox, in another schema', async () => {
    await migrate(pool, { schema: process.env.OTHER_SCHEMA, inboxOnly: true });
    const { rows } = await pool.query("SELECT tablename FROM pg_tables WHERE schemaname = $1 AND tablename IN ('inbox', 'log_0')", [process.env.OTHER_SCHEMA]);
    assert.deepEqual(rows, [{ tablename: 'inbox' }]);
  });

  test('Prisma', async (t) => {
    const { DATABASE_URL } = process.env;
    process.env.DATABASE_URL = databaseUrl;
    t.after(() => Object.assign(process.env, { DATABASE_URL }));
    await installs(async () => (await import('./prisma.mjs')).deploy());
    const { prisma, worker } = await import('./prisma.mjs');
    t.after(() => worker.stop().then(() => prisma.$disconnect()));
    await send({ topic: 'carts', key: '7' });
    await until(async () => assert.deepEqual(await column('TABLE orders'), ['7']));
  });

  // After its own timeout, Prisma sends ROLLBACK, and then the rest of a nested create: https://github.com/prisma/orm/issues/29762
  test('with Prisma, a nested create that waits for a lock commits once or not at all', async (t) => {
    const { prisma } = await import('./prisma.mjs');
    await pool.query('CREATE TABLE items (id serial PRIMARY KEY, order_id text)');
    const { setTimeout } = globalThis;
    const expiries = []; // only this timer of Prisma runs faster, so that a minute takes 600 ms
    t.mock.method(globalThis, 'setTimeout', (run, ms, ...more) => {
      if (!String(run).includes('timed_out')) return setTimeout(run, ms, ...more);
      expiries.push(ms);
      return setTimeout(run, ms / 100, ...more);
    });
    const create = (tx, { key }) => tx.order.create({ data: { id: key, items: { create: {} } } });
    const handlers = [topic('nested').handle('patient', create), topic('late').handle('limited', create, { timeoutSeconds: 1, maxAttempts: 1 })];
    const worker = await work({ databaseUrl, prisma, handlers, log() {} });
    const blocker = await pool.connect();
    t.after(() => pool.query("DELETE FROM orders WHERE id = 'patient'"));
    t.after(() => worker.stop().then(() => prisma.$disconnect()));
    try {
      await blocker.query('BEGIN; LOCK TABLE orders');
      await send({ topic: 'nested', key: 'patient' });
      await until(async () => assert.deepEqual(await column("SELECT count(*) FROM pg_locks WHERE relation = 'orders'::regclass AND NOT granted"), ['1']));
      await send({ topic: 'late', key: 'limited' });
      await until(async () => assert.deepEqual(await column("SELECT state FROM postrider.messages WHERE route = 'limited' AND topic = 'late'"), ['failed']));
    } finally {
      await blocker.query('ROLLBACK').finally(() => blocker.release());
    }
    await until(async () => assert.ok((await column('TABLE orders')).includes('patient')));
    assert.deepEqual(await column('SELECT order_id FROM items'), ['patient']);
    assert.ok(expiries.length > 0 && expiries.every((ms) => ms < 2 ** 31), 'Node.js runs a longer timer at once');
  });

  test("work refuses a function that leaves Prisma's timeout on, and takes one that turns it off", async (t) => {
    const { db } = await connect(t, 'prisma');
    const options = { databaseUrl, handlers: [topic('timed').handle('timed', async () => {})], log() {} };
    const start = (more) => work({ ...options, ...more }).then((worker) => worker.stop());
    const withTimeout = (timeout) => ({ transaction: (run) => db.$transaction(run, { maxWait: 60_000, timeout }) });
    const original = db._engine.transaction;
    // The application's other transactions say nothing about those of handlers.
    const beside = (run) => transaction(db, async () => {}).then(() => withTimeout(600_000).transaction(run));
    await assert.rejects(start({ transaction: beside }), /Prisma's own timeout.* work\({ prisma, /);
    await assert.rejects(start({ prisma: {} }), /must be a PrismaClient/);
    await start(withTimeout(2 ** 31 - 1));
    assert.equal(db._engine.transaction, original);
  });

  test("once refuses a transaction that may have Prisma's timeout", async (t) => {
    const { db } = await connect(t, 'prisma');
    const consume = (tx) => handleOnce(tx, 'timed', { id: randomUUID() }, async () => {});
    const patient = { maxWait: 60_000, timeout: 600_000 };
    await assert.rejects(db.$transaction(consume, patient), /Prisma's own timeout.* transaction\(prisma, run\)/);
    assert.deepEqual(await transaction(db, async (tx) => [await consume(tx), await tx.$transaction(consume)]), [true, true]);
  });

  test("with MikroORM, a service's transaction joins that of the handler that calls it", async (t) => {
    const orm = await require('@mikro-orm/postgresql').MikroORM.init({ clientUrl: databaseUrl, discovery: { warnWhenNoEntities: false }, ensureDatabase: false });
    t.after(() => orm.close());
    const place = (id) => orm.em.transactional((em) => em.execute(`INSERT INTO invoices VALUES ('${id}')`).then(() => topic('placed').enqueue(em, id, {})));
    const handler = topic('joined').handle('joined', (_, { attempt }) => place('joined').then(() => assert.equal(attempt, 3)), { backoff: { initialSeconds: 0.001 } });
    await send({ topic: 'joined' });
    const worker = await work({ databaseUrl, transaction: (run) => orm.em.fork().transactional(run), handlers: [handler], log() {} });
    await until(async () => assert.equal((await column("SELECT id FROM postrider.inbox WHERE consumer = 'joined'")).length, 1)).finally(worker.stop);
    assert.deepEqual(await column("DELETE FROM invoices WHERE order_id = 'joined' RETURNING 1"), [1]);
    assert.equal((await transaction(pool, (tx) => enqueued(tx, { committed: true }))).filter((m) => m.topic === 'placed').length, 1);
  });

  test('BullMQ gets one job, although the first handover seems to fail', async (t) => {
    const { Queue, Worker } = require('bullmq');
    const [connection, jobs] = [{ url: process.env.REDIS_URL }, []];
    const [queue, theirs] = [new Queue('mail', { connection }), new Worker('mail', async (job) => jobs.push([job.id, job.name, job.data]), { connection })];
    t.after(() => Promise.all([queue.close(), theirs.close()]));
    const { forward } = await import('./jobs.mjs');
    const mails = topic('mail');
    const ids = [await send({ topic: 'mail', key: 1, type: 'welcome', payload: { to: 'ä' } }), await send({ topic: 'mail', key: 1 })];
    let calls = 0;
    const unreliable = { name: queue.name, add: (...job) => queue.add(...job).then(() => assert.ok(calls++)) };
    const ours = await work({ pool, handlers: [forward(mails, unreliable), forward(mails.event('welcome'), unreliable)], log() {} });
    await until(() => assert.deepEqual(jobs, [[ids[0], 'welcome', { to: 'ä' }], [ids[1], 'mail', {}]])).finally(ours.stop);
  });

  test('a batch of Neon, whose message then reaches a webhook once', async (t) => {
    const { neon, neonConfig } = require('@neondatabase/serverless');
    // In place of Neon's proxy, this runs the driver's batch in one transaction.
    neonConfig.fetchFunction = (_, { body }) => transaction(pool, async (tx) => {
      const { queries } = JSON.parse(body);
      for (const { query, params } of queries) await tx.query(query, params);
      return Response.json({ results: queries.map(() => ({ fields: [], rows: [] })) });
    });
    const [sql, id] = [neon('postgres://shop@127.0.0.1/shop'), randomUUID()];
    await assert.rejects(enqueue(sql, never), /enqueueStatement/);
    await (await import('./neon.mjs')).placeOrder(sql, id);

    const secret = `whsec_${randomBytes(32).toString('base64')}`;
    writeFileSync('hook.key', secret, { mode: 0o600 });
    const server = createServer((await import('./hooks.mjs')).hooks(pool, [secret])).listen(0, '127.0.0.1');
    t.after(() => server.close());
    await once(server, 'listening');
    const to = (route) => `http://127.0.0.1:${server.address().port}/?${route}#secret_file=hook.key&allow=127.0.0.1`;
    for (const route of ['first', 'second']) await cli(databaseUrl, 'relay', '--once', '--timeout', '5m', '--route', route, '--to', to(route));
    assert.deepEqual(await column('SELECT id FROM orders JOIN invoices ON order_id = id WHERE length(id) > 1'), [id]);
  });
});
