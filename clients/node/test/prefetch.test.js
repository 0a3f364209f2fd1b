// Prefetched calls, on the empty PostgreSQL database in DATABASE_URL. The test plays the relay, which would
// prefetch only if the machine is fast enough.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { on, once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import pg from 'pg';
import { migrate, transaction, work } from 'postrider';
import { endPool, hello, until } from './calls.js';

const databaseUrl = process.env.DATABASE_URL;
const pool = new pg.Pool({ connectionString: databaseUrl });
before(() => migrate(pool, { shards: 1 }));
after(() => endPool(pool));

const hour = 3_600_000;

/** Starts a worker whose binary forwards its lines to the test. */
async function start(t, options) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const forward = `const s = require("net").connect(${server.address().port}, "127.0.0.1"); process.stdin.pipe(s).on("close", () => process.exit()).pipe(process.stdout)`;
  writeFileSync('forwarder', `#!/bin/sh\nexec '${process.execPath}' -e '${forward}'\n`, { mode: 0o755 });
  const starting = work({ databaseUrl, binary: './forwarder', pool, name: 'billing', topics: ['orders'], ...options });
  const [socket] = await once(server, 'connection');
  server.close();
  const lines = on(createInterface({ input: socket }), 'line');
  const next = async () => JSON.parse((await lines.next()).value[0]);
  const send = (line) => socket.write(`${JSON.stringify(line)}\n`);
  send(hello);
  const first = await next();
  send({ type: 'ready' });
  const worker = await starting;
  t.after(async () => {
    const done = worker.stop();
    assert.equal((await next()).type, 'stop');
    socket.end();
    await done;
  });
  function deliver(call, waitMs, { until = Date.now() + hour, id = randomUUID() } = {}) {
    const prefetched = waitMs === undefined ? undefined : { concurrency: 2, wait_ms: waitMs, until_ms: until };
    send({ type: 'deliver', call, handler: 'billing', prefetched, message: { id, key: String(call), headers: {}, payload: '' } });
  }
  const result = () => next().then(({ call, outcome }) => `${call} ${outcome}`);
  return { first, send, deliver, result };
}

/** Returns a handler whose call with this number returns after `finish(number)`. */
function heldHandler() {
  const started = [];
  const finishers = [];
  const finished = Array.from({ length: 10 }, (_, call) => new Promise((resolve) => (finishers[call] = resolve)));
  function handler(tx, { key }) {
    started.push(Number(key));
    return finished[key];
  }
  return { handler, started, finish: (call) => finishers[call]() };
}

test('a prefetched call waits for a slot, and is given back or cancelled without running', async (t) => {
  const { handler, started, finish } = heldHandler();
  const records = [];
  const relay = await start(t, { handler, log: (record) => records.push(record) });
  assert.equal(relay.first.prefetch, true);
  [3, 4, 5].forEach(finish);
  relay.deliver(1);
  relay.deliver(2);
  relay.deliver(3, hour);
  relay.deliver(4, hour);
  relay.deliver(5, 1);
  assert.equal(await relay.result(), '5 unstarted');
  relay.send({ type: 'cancel', call: 3 });
  assert.equal(await relay.result(), '3 error');
  finish(1);
  assert.deepEqual([await relay.result(), await relay.result()].sort(), ['1 ok', '4 ok']);
  finish(2);
  assert.equal(await relay.result(), '2 ok');
  assert.deepEqual(started.sort(), [1, 2, 4]);
  assert.deepEqual(records, []);
});

// After a blocked event loop, a slot can become free before the timer fires, or before the line is read.
test('a prefetched call that gets its slot too late is given back, and leaves no inbox record', async (t) => {
  const { handler, started, finish } = heldHandler();
  const records = [];
  const relay = await start(t, { handler, log: (record) => records.push(record) });
  const late = { until: Date.now(), id: randomUUID() };
  [1, 4, 5, 6].forEach(finish);
  relay.deliver(1, hour, late);
  assert.equal(await relay.result(), '1 unstarted');

  relay.deliver(2);
  relay.deliver(3);
  relay.deliver(4, hour, late);
  relay.deliver(5, 1);
  assert.equal(await relay.result(), '5 unstarted'); // so 4 is waiting
  finish(2);
  assert.deepEqual([await relay.result(), await relay.result()].sort(), ['2 ok', '4 unstarted']);

  finish(3);
  relay.deliver(6, undefined, late);
  assert.deepEqual([await relay.result(), await relay.result()].sort(), ['3 ok', '6 ok']);
  assert.deepEqual(started.sort(), [2, 3, 6]);
  assert.deepEqual(records, []);
});

test('an ordinary call has no limit, also behind a prefetched one', async (t) => {
  const { handler, finish } = heldHandler();
  const relay = await start(t, { handler });
  finish(4);
  relay.deliver(1);
  relay.deliver(2);
  relay.deliver(3, hour);
  relay.deliver(4);
  relay.send({ type: 'cancel', call: 3 });
  assert.deepEqual([await relay.result(), await relay.result()], ['3 error', '4 ok']);
  [1, 2].forEach(finish);
  assert.deepEqual([await relay.result(), await relay.result()].sort(), ['1 ok', '2 ok']);
});

test('a worker with the option transaction asks for no prefetch', async (t) => {
  const relay = await start(t, { handler() {}, transaction: (run) => transaction(pool, run) });
  assert.equal(relay.first.prefetch, undefined);
});

// This comes last, because all tests share the pool and its budget.
test('the calls that were given back have left all places free', async (t) => {
  const { handler, started, finish } = heldHandler();
  const relay = await start(t, { handler });
  const calls = [1, 2, 3, 4, 5, 6, 7, 8]; // two of the ten connections are the application's
  for (const call of calls) relay.deliver(call);
  try {
    await until(() => assert.deepEqual(started.sort(), calls));
  } finally {
    calls.forEach(finish);
  }
  for (let left = calls.length; left > 0; left--) assert.match(await relay.result(), /ok/);
});
