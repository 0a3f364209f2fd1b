// Handlers with a real relay, on the empty PostgreSQL or MySQL database in DATABASE_URL.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { enqueue, migrate, PermanentError, Snooze, transaction, UnavailableError, work } from 'postrider';
import { drain } from 'postrider/testing';
import { endPool, failure, list, refused, until } from './calls.js';

const databaseUrl = process.env.DATABASE_URL;
const isMysql = databaseUrl.startsWith('mysql');
const pool = isMysql ? (await import('mysql2/promise')).createPool(databaseUrl) : new (await import('pg')).Pool({ connectionString: databaseUrl }).on('error', () => {});
after(() => endPool(pool));

const effect = (tx, m) => tx.query(`INSERT INTO effects (topic, body) VALUES ('${m.topic}', '${m.payload}')`);
const effects = (topic) => pool.query(`SELECT body FROM effects WHERE topic = '${topic}' ORDER BY n`).then((r) => (r.rows ?? r[0]).map((row) => row.body));
const expect = (topic, want) => until(async () => assert.deepEqual(await effects(topic), want));
const send = (topic, ...payloads) => transaction(pool, (tx) => enqueue(tx, payloads.map((payload) => ({ topic, key: 'k', payload }))));
const listed = (name, state, ...texts) => until(async () => {
  const messages = await list(databaseUrl, name, state);
  for (const text of texts) assert.match(messages, text);
});
const optionsOf = (name, more) => ({
  name, topics: [name], databaseUrl, transaction: (run) => transaction(pool, run), handler: effect, log() {}, route: { retry: { max_attempts: 1 }, on_failure: 'release' }, ...more,
});

async function start(t, name, more) {
  const worker = await work(optionsOf(name, more));
  t.after(worker.stop);
  return worker;
}

function script(name, text) {
  writeFileSync(name, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  return `./${name}`;
}

test('migrate runs concurrently and repeatedly', async () => {
  await assert.rejects(work(optionsOf('early')), /call migrate/);
  for (const wrong of [{ shards: '1; --' }, { shards: 65 }, { shard: 1 }, { shards: 1, inboxOnly: true }]) await assert.rejects(migrate(pool, wrong), TypeError);
  await Promise.all([migrate(pool, { shards: 2 }), migrate(pool, { shards: 2 })]);
  await migrate(pool);
  await assert.rejects(migrate(pool, { shards: 3 }), /shards/);
  await pool.query('CREATE TABLE effects (n SERIAL, topic text, body text)');
});

test('drain follows patterns, follow-ups and times', async () => {
  const handlers = [
    { name: 'first', topics: ['d.*'], handler: (tx, m) => enqueue(tx, { topic: 'e.f.g', key: 'k', payload: m.payload }) },
    { name: 'second', topics: ['e.**'], handler: effect },
  ];
  const now = new Date('2200-01-01');
  await transaction(pool, async (tx) => {
    await enqueue(tx, [{ payload: 'later', notBefore: now }, { payload: 'a' }, { topic: 'd.a.b' }, { topic: 'dxa' }, { expires: new Date(1000) }]
      .map((m) => ({ topic: 'd.a', payload: 'never', ...m })));
    await assert.rejects(drain(tx, { ...handlers[0], name: 'failing', handler: () => Promise.reject(failure) }), failure);
    await assert.rejects(drain(tx, handlers, { comitted: true }), /no option comitted/);
    assert.deepEqual([await drain(tx, handlers), await drain(tx, handlers), await drain(tx, handlers, { now })], [2, 0, 2]);
  });
  await send('d.b', 'b', 'c');
  assert.equal(await transaction(pool, (tx) => drain(tx, handlers, { committed: true })), 4);
  assert.deepEqual(await effects('e.f.g'), ['a', 'later', 'b', 'c']);
});

test('in drain, a raw handler snoozes, waits after an error and times out as a typed one does', async () => {
  const steps = [() => Promise.reject(new Snooze(1)), () => Promise.reject(failure), (signal) => new Promise((resolve) => (signal.onabort = resolve))];
  const raw = { name: 'raw', topics: ['raw'], timeoutSeconds: 0.001, handler: (tx, m, { signal }) => steps.shift()(signal) };
  const inHours = (hours) => ({ now: new Date(Date.now() + hours * 3_600_000) });
  await transaction(pool, async (tx) => {
    await enqueue(tx, { topic: 'raw', payload: '' });
    assert.equal(await drain(tx, raw), 0);
    await assert.rejects(drain(tx, raw, inHours(1)), failure);
    assert.equal(await drain(tx, raw), 0);
    await assert.rejects(drain(tx, raw, inHours(2)), /took longer than/);
  });
});

test('drain starts each call with the context of the test', async () => {
  const tenant = new AsyncLocalStorage();
  const seen = [];
  async function handler() {
    seen.push(tenant.getStore());
    tenant.enterWith('leaked');
  }
  await assert.rejects(transaction(pool, (tx) => tenant.run('test', async () => {
    await enqueue(tx, [{ topic: 'tenants', payload: '' }, { topic: 'tenants', payload: '' }]);
    await drain(tx, { name: 'tenants', topics: ['tenants'], handler });
    seen.push(tenant.getStore());
    throw failure;
  })), failure);
  assert.deepEqual(seen, ['test', 'test', 'test']);
});

test('drain gives the handlers of work the same messages as the relay does', async (t) => {
  const seen = [];
  const handlers = ['same-1', 'same-2'].map((name) => ({ name, topics: ['same'], concurrency: 1, handler: async (tx, m) => seen.push({ name, ...m }) }));
  const sorted = () => seen.splice(0).sort((a, b) => a.name.localeCompare(b.name));
  const message = { topic: 'same', key: 7, type: 'a', headers: { b: 'c' }, payload: {}, expires: new Date('2200-01-01') };
  await transaction(pool, (tx) => enqueue(tx, [message, { topic: 'other', payload: '' }]));
  await assert.rejects(transaction(pool, (tx) => drain(tx, handlers, { committed: true }).then(() => Promise.reject(failure))), failure);
  const drained = sorted();
  t.after((await work({ databaseUrl, pool, handlers })).stop);
  await until(() => assert.equal(seen.length, 2));
  assert.deepEqual(drained, sorted());
});

test('mistakes are reported at startup', async () => {
  const bare = await (isMysql ? pool.getConnection() : pool.connect());
  const one = { name: 'one', topics: ['a'], handler: effect };
  const listing = (...handlers) => ({ name: undefined, topics: undefined, handler: undefined, handlers });
  try {
    for (const [wrong, says] of [
      [{ name: '' }, /name/], [{ topics: 'a' }, /array/], [{ databaseUrl: undefined }, /databaseUrl/], [{ concurency: 1 }, /no option concurency/],
      [{ signals: ['SIGTREM'] }, /listen for SIGTREM/], [{ signals: ['SIGTERM', 'SIGKILL'] }, /listen for SIGKILL/],
      [{ timeoutSeconds: '1' }, /positive/], [{ route: { retry: { max_attempts: -1 } } }, /max_attempts/],
      [{ transaction: (run) => run(pool) }, refused], [{ transaction: (run) => run(bare) }, refused], [{ transaction() {} }, /return the promise/],
      [{ transaction: (run) => transaction(pool, (tx) => run(tx).catch(() => {})) }, /must roll back/],
      [{ transaction: undefined }, /pass pool/], [{ handlers: [one] }, /move them into/], [listing(), /must be an array/],
      [listing(one, one), /same name, one/], [listing({ ...one, timeout: 1 }), /handler one has no option timeout/],
      [{ waitForDatabase: true, transaction: (run) => run(pool) }, refused],
      [{ binary: './missing' }, /ENOENT/], [{ binary: script('old', 'exit 2') }, /same release/], [{ binary: script('other', 'echo hi; exec cat') }, /does not speak/],
      [{ binary: script('new', `echo '{"type":"hello","version":"99.0.0"}'; exec cat`) }, /is version 99\.0\.0/],
    ]) await assert.rejects(work(optionsOf('wrong', wrong)), says);
  } finally {
    bare.release();
  }
  assert.equal(process.listeners('SIGTERM').filter((f) => f.name === 'onSignal').length, 0);
});

test('a name that another worker of the process uses for other code is refused', async (t) => {
  const first = await start(t, 'twin');
  const other = { handler: async () => {} };
  await assert.rejects(start(t, 'twin', other), /same name, twin, .* give each its own name/);
  void first.stop();
  await start(t, 'twin', other);
});

test('each way to fail rolls back, and only some spend the single attempt', async (t) => {
  let leaked;
  const firstCall = {
    snooze: () => Promise.reject(new Snooze(0.1)),
    unavailable: () => Promise.reject(new UnavailableError('down')),
    disconnected: (tx) => tx.query(isMysql ? 'KILL CONNECTION_ID()' : 'SELECT pg_terminate_backend(pg_backend_pid())').catch(() => {}).then(() => tx.query('SELECT 1')),
    error: () => Promise.reject(new Error('outer', { cause: new Error('inner') })),
    otherSocket: () => Promise.reject(Object.assign(new Error('the cache has reset'), { code: 'ECONNRESET' })),
    permanent: () => Promise.reject(new PermanentError('no such customer')),
    swallowed: (tx) => tx.query(isMysql ? 'ROLLBACK' : 'SELECT 1/0').catch(() => {}),
    committed: (tx) => tx.query('COMMIT').then(() => Promise.reject(failure)),
    ok: (tx) => { leaked = tx; },
  };
  const ids = await send('ways', ...Object.keys(firstCall));
  await transaction(pool, (tx) => enqueue(tx, { id: ids.at(-1), topic: 'ways', key: 'k', payload: 'duplicate' }));
  await send('ways', 'last');
  await start(t, 'ways', {
    transaction: (run) => transaction(pool, run).catch(() => {}), // must not look like success
    async handler(tx, m) {
      await effect(tx, m);
      const act = firstCall[m.payload];
      delete firstCall[m.payload];
      await act?.(tx);
    },
  });
  await expect('ways', ['snooze', 'unavailable', 'disconnected', 'committed', 'ok', 'last']);
  await listed('ways', 'failed', /inner \(outer\)/, /the cache has reset/, /no such customer/, /committed its own/, /rolled back during|did not await a failed query/);
  await assert.rejects(leaked.query('SELECT 1'), refused);
});

test('a timeout rolls back a handler that never returns', async (t) => {
  await send('stuck', 'a');
  await start(t, 'stuck', { timeoutSeconds: 0.5, handler: (tx, m) => effect(tx, m).then(() => new Promise(() => {})) });
  await listed('stuck', 'failed', /"k"/);
  assert.deepEqual(await effects('stuck'), []);
  if (!isMysql) assert.equal(pool.idleCount, pool.totalCount);
});

test('a timeout stops a slow statement', async (t) => {
  const slow = isMysql ? 'SELECT SLEEP(600)' : 'SELECT pg_sleep(600)';
  await send('slow', 'a', 'b');
  let calls = 0;
  await start(t, 'slow', { timeoutSeconds: 2, route: {}, handler: (tx, m) => (calls++ === 0 ? tx.query(slow) : effect(tx, m)) });
  await expect('slow', ['a', 'b']);
  const running = isMysql ? `SELECT 1 FROM information_schema.processlist WHERE db = DATABASE() AND info = '${slow}'` : `SELECT FROM pg_stat_activity WHERE datname = current_database() AND query = '${slow}'`;
  await until(async () => assert.deepEqual(await pool.query(running).then((r) => r.rows ?? r[0]), []));
});

const idleSetting = isMysql ? 'wait_timeout' : 'idle_in_transaction_session_timeout';
const withIdleLimit = (run) => transaction(pool, async (tx) => {
  await tx.query(isMysql ? `SET ${idleSetting} = 2` : `SET LOCAL ${idleSetting} = '2s'`);
  await run(tx).finally(() => isMysql && tx.query(`SET ${idleSetting} = DEFAULT`));
});
const sessionEnd = (tx) => new Promise((resolve) => tx.on('error', resolve));

test("a session's own idle limit spends an attempt", async (t) => {
  await send('idle', 'a');
  await start(t, 'idle', { transaction: withIdleLimit, handler: (tx, m) => sessionEnd(tx).then(() => effect(tx, m)) });
  await listed('idle', 'failed', new RegExp(idleSetting));
});

if (isMysql) {
  test('an idle limit spends an attempt if an ORM reports only a reset', async (t) => {
    await send('idle-reset', 'a');
    await start(t, 'idle-reset', {
      transaction: (run) => withIdleLimit((tx) => run(Object.create(tx, { release: {} }))),
      async handler(tx) {
        await sessionEnd(tx);
        // A real server gives this error only if a statement is under way when it closes the socket.
        throw Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
      },
    });
    await listed('idle-reset', 'failed', /wait_timeout/);
  });
}

test("an abandoned call spares the session that has its lost session's id", { skip: !isMysql }, async (t) => {
  const [holder, bystander] = await Promise.all([pool.getConnection(), pool.getConnection()]);
  t.after(() => [holder, bystander].forEach((connection) => connection.destroy()));
  await holder.query('SELECT GET_LOCK(DATABASE(), 0)');
  const waited = bystander.query('SELECT GET_LOCK(DATABASE(), 600) AS v').then(([[row]]) => row.v, String);
  let isLost = false, hasLooked = false, release;
  const released = new Promise((resolve) => { release = resolve; });
  t.after(() => release());
  await send('reused', 'a');
  await start(t, 'reused', {
    timeoutSeconds: 1,
    async transaction(run) {
      const isTermination = isLost;
      await transaction(pool, run);
      hasLooked ||= isTermination;
    },
    async handler(tx) {
      const { connection } = tx;
      await tx.query('KILL CONNECTION_ID()').catch(() => {});
      await until(async () => assert.deepEqual((await pool.query('SELECT 1 FROM information_schema.PROCESSLIST WHERE ID = ?', [connection.threadId]))[0], []));
      connection.threadId = bystander.threadId; // a restarted server gives out the same ids again
      isLost = true;
      await released;
    },
  });
  await until(() => assert.ok(hasLooked));
  await holder.query('DO RELEASE_LOCK(DATABASE())');
  assert.equal(await waited, 1);
});

test('after the relay dies, its handler rolls back, and the key waits until then', async (t) => {
  let calls = 0, orphan, release;
  const released = new Promise((resolve) => { release = resolve; });
  t.after(() => release());
  await send('killed', 'a', 'b');
  await start(t, 'killed', {
    binary: script('noted', 'echo $$ > relay.pid; exec postrider "$@"'),
    // As with an ORM, the package cannot close this connection.
    transaction: (run) => transaction(pool, (tx) => run(Object.create(tx, { release: {} }))),
    async handler(tx, m, { signal }) {
      if (calls++ > 0) return effect(tx, m);
      await effect(tx, { ...m, payload: 'orphan' });
      orphan = signal;
      process.kill(Number(readFileSync('relay.pid')), 'SIGKILL');
      await released;
    },
  });
  await listed('killed', 'pending', /holds its inbox record/);
  assert.deepEqual([orphan.aborted, calls], [true, 1]);
  release();
  await expect('killed', ['a', 'b']);
});

test('stop waits for a running handler', async (t) => {
  let stopped;
  const worker = await start(t, 'stop', {
    binary: '', // as from an empty environment variable
    drainSeconds: 120,
    async handler(tx, m) {
      stopped = worker.stop();
      await tx.query(isMysql ? 'DO SLEEP(0.3)' : 'SELECT pg_sleep(0.3)');
      await effect(tx, m);
    },
  });
  await send('stop', 'a');
  await until(() => assert.ok(stopped));
  await stopped;
  assert.deepEqual(await effects('stop'), ['a']);
});

if (!isMysql) {
  test('a message adds one statement to its transaction', async (t) => {
    let statements = 0;
    const counted = (tx) => Object.create(tx, { query: { value: (...args) => ++statements && tx.query(...args) } });
    const worker = await start(t, 'trips', { transaction: (run) => transaction(pool, (tx) => run(counted(tx))) });
    statements = 0;
    await send('trips', 'a');
    await expect('trips', ['a']);
    await worker.stop();
    assert.equal(statements, 2);
  });

  test('transaction reports a COMMIT that rolled back', () =>
    assert.rejects(transaction(pool, (tx) => tx.query('SELECT 1/0').catch(() => {})), /was rolled back/));

  // Runs a worker with one message in a process of its own, and returns its exit code, signal and effects.
  async function application(name, during, before = '') {
    await send(name, 'a');
    const app = spawn(process.execPath, ['--no-warnings', '--input-type=commonjs', '-e', `
      const { transaction, work } = require('postrider'), databaseUrl = process.env.DATABASE_URL;
      const pool = new (require('pg').Pool)({ connectionString: databaseUrl });
      setInterval(() => {}, 1000);
      ${before};
      work({ name: '${name}', topics: ['${name}'], databaseUrl, drainSeconds: 120, transaction: (run) => transaction(pool, run), async handler(tx, m) {
        ${during};
        await tx.query('SELECT pg_sleep(0.3)');
        await (${effect})(tx, m);
      } });`], { stdio: 'inherit', timeout: 120_000, killSignal: 'SIGKILL' });
    return [...await once(app, 'exit'), await effects(name)];
  }
  const terminate = "process.kill(process.pid, 'SIGTERM')";

  test('a signal that a launcher forwards counts once', async () =>
    assert.deepEqual(await application('twice', `process.emit('SIGTERM', 'SIGTERM'); ${terminate}`), [0, null, ['a']]));

  // proper-lockfile has version 3 of signal-exit.
  const signalExit = "require('proper-lockfile'); require('signal-exit').onExit(() => { process.exitCode = 7; })";

  test('signal-exit neither kills the handler nor keeps the process', async () =>
    assert.deepEqual(await application('watched', terminate, signalExit), [7, null, ['a']]));

  test("signal-exit does not kill the handler after the application's listener has removed itself", async () =>
    assert.deepEqual(await application('own', terminate, `process.once('SIGTERM', () => pool.on('release', () => process.exit())); ${signalExit}`), [7, null, ['a']]));

  test('a later signal ends the process at once', async () =>
    assert.deepEqual(await application('later', `await new Promise(() => setInterval(() => ${terminate}, 100))`), [null, 'SIGTERM', []]));

  test('a worker starts, delivers and stops under fake timers', async () =>
    assert.deepEqual(await application('fake', terminate, "require('node:test').mock.timers.enable()"), [0, null, ['a']]));
}
