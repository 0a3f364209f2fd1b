// Typed topics with a real relay, on the empty PostgreSQL or MySQL database in DATABASE_URL.
import assert from 'node:assert/strict';
import { createHook } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { cancel, enqueued, migrate, once, PermanentError, Snooze, topic, transaction, work } from 'postrider';
import { drain } from 'postrider/testing';
import { z } from 'zod';
import { cli, failure, hello, until } from './calls.js';
import { databaseUrl, effect, effects, expect, inSeconds, isMysql, listed, pool, poolOf, quickly, rolledBack, send, start } from './database.js';

const require = createRequire(import.meta.url);

function script(name, text) {
  writeFileSync(name, `#!/usr/bin/env bash\n${text}\n`, { mode: 0o755 });
  return `./${name}`;
}

/** Returns the line `start` that these options send. */
async function startLine(options) {
  const binary = script('recorder', `echo '${JSON.stringify(hello)}'; head -n 1 > start.json`);
  await assert.rejects(work({ handlers: [topic('a').handleWithoutTx('a', () => {})], binary, log() {}, ...options }), /exited/);
  return JSON.parse(readFileSync('start.json'));
}

test('bad data leaves the transaction usable, and good data is JSON', () => rolledBack(async (tx) => {
  const words = topic('words', z.string().refine(async (word) => word !== 'bad'), { type: 'said' });
  await assert.rejects(words.enqueue(tx, 7, 'bad'), /topic words, type said: data does not match/);
  const id = await words.enqueue(tx, 7, 'ä', { headers: { a: 'b' } });
  const written = { id, topic: 'words', key: '7', type: 'said', headers: { a: 'b' }, payload: Buffer.from('"ä"'), contentType: 'application/json' };
  assert.deepEqual(await enqueued(tx), [written]);
}));

test('drain runs each kind of handler, and splits a batch', () => rolledBack(async (tx) => {
  const orders = topic('drained');
  const refunds = orders.event('refunded');
  const calls = [];
  const note = (name) => async (_, messages) => calls.push([name, ...messages.map(({ data }) => data)]);
  const handlers = [
    orders.handleBatch('stats', note('orders'), { batchSize: 4 }),
    refunds.handleBatch('stats', note('refunds')),
    refunds.handleWithoutTx('mail', ({ data }) => void calls.push(['mail', data]), { ignore: [''] }),
    orders.handle('billing', effect, { ignore: ['refunded'] }),
  ];
  for (const [i, target] of [orders, orders, refunds, orders, orders].entries()) await target.enqueue(tx, 'k', i);
  assert.deepEqual([await drain(tx, handlers), await drain(tx, handlers)], [10, 0]);
  assert.deepEqual(calls, [['orders', 0, 1], ['refunds', 2], ['orders', 3], ['orders', 4], ['mail', 2]]);
  assert.deepEqual(await effects('drained', tx), ['0', '1', '3', '4']);

  const onlyAlone = (name) => orders.handleBatch(name, async (_, messages) => assert.equal(messages.length, 1, 'too many'), { ignore: ['*'] });
  await assert.rejects(drain(tx, onlyAlone('strict')), /too many/);
  assert.equal(await drain(tx, onlyAlone('retried'), { retry: true }), 4);
}));

test("drain's clock ends delays, snoozes and backoff, and keys wait for them", () => rolledBack(async (tx) => {
  const steps = topic('steps');
  const seen = [];
  const mishaps = [new Snooze(3600), failure];
  const handler = steps.handleWithoutTx('steps', ({ data, attempt }) => {
    seen.push(`${data} ${attempt}`);
    if (data === 'first' && mishaps.length > 0) throw mishaps.shift();
  }, { backoff: { initialSeconds: 7200 } });
  await steps.enqueue(tx, 'k', 'first');
  await steps.enqueue(tx, 'k', 'second');
  await steps.enqueue(tx, 'k', 'expired', { expires: inSeconds(9000) });
  await steps.enqueue(tx, 'other', 'delayed', { notBefore: inSeconds(9000) });
  const at = (seconds) => drain(tx, handler, { now: inSeconds(seconds) });
  assert.deepEqual([await drain(tx, handler), await at(1800)], [0, 0]);
  await assert.rejects(at(3700), failure);
  assert.deepEqual([await at(8000), await at(11_000)], [0, 3]);
  assert.deepEqual(seen, ['first 1', 'first 1', 'first 2', 'second 1', 'delayed 1']);
}));

test('a bad timer leaves the transaction usable', () => rolledBack(async (tx) => {
  const words = topic('words', z.string());
  const notBefore = inSeconds(60);
  await assert.rejects(words.schedule(tx, 7, 1, { notBefore }), /cannot schedule on topic words: data does not match/);
  await assert.rejects(words.schedule(tx, 7, 'a', { notBefore: new Date(1000 * Date.now()) }), /notBefore is in the year/);
  await assert.rejects(words.schedule(tx, null, 'a', { notBefore }), /schedule on topic words needs a key/);
  await assert.rejects(words.schedule(tx, 7, 'a', notBefore), /call schedule\(tx, key, data, { notBefore }\)/);
  await assert.rejects(words.schedule(tx, 7, 'a', { notBefore, delay: 5 }), /has no option delay/);
  await assert.rejects(words.schedule(tx, 7, 'a', { notBefore, latest: 5 }), /latest must be a valid Date/);
  await assert.rejects(words.cancel(tx), /cancel on topic words needs a key/);
  await assert.rejects(cancel(tx, { topic: 'words', key: 7, typ: 'a' }), /has no field typ/);
  assert.equal(await words.cancel(tx, 7), false);
}));

test("drain's clock fires the timers that are left", () => rolledBack(async (tx) => {
  const alarms = topic('alarms');
  const seen = [];
  const handler = alarms.handle('alarms', async (tx, { key, data, headers }) => {
    seen.push(data + (headers.a ?? ''));
    if (key === 'moved') await alarms.cancel(tx, 'withdrawn');
    if (key === 'repeats') await alarms.schedule(tx, key, data, { notBefore: inSeconds(3000) });
  });
  const set = (key, data, seconds, more) => alarms.schedule(tx, key, data, { notBefore: inSeconds(seconds), ...more });
  await set('moved', 'old', 1000);
  await set('moved', 'moved', 2500, { headers: { a: '!' } });
  await set('capped', 'old', 1000, { latest: inSeconds(1500) });
  await set('capped', 'capped', 9000, { latest: inSeconds(9000) });
  await set('cancelled', 'cancelled', 1000);
  await set('withdrawn', 'withdrawn', 2600);
  await set('expired', 'expired', 1000, { expires: inSeconds(1100) });
  await set('repeats', 'repeats', 3000);
  assert.equal(await alarms.cancel(tx, 'cancelled'), true);
  const at = (seconds) => drain(tx, handler, { now: inSeconds(seconds) });
  assert.deepEqual([await drain(tx, handler), await at(1200), await at(2000), await at(4000), await at(8000)], [0, 0, 1, 2, 1]);
  assert.deepEqual(seen, ['capped', 'moved!', 'repeats', 'repeats']);
  assert.equal(await alarms.cancel(tx, 'moved'), false);
}));

test('a worker fires a timer whose cancellation was rolled back', async (t) => {
  const alarms = topic('fired');
  await transaction(pool, (tx) => alarms.schedule(tx, 'k', 'rang', { notBefore: new Date() }));
  await rolledBack(async (tx) => {
    if (!isMysql) assert.equal(await drain(tx, alarms.handle('drained', effect)), 0); // it is another transaction's
    assert.equal(await alarms.cancel(tx, 'k'), true);
  });
  await start(t, [alarms.handle('fired', effect)]);
  await expect('fired', ['rang']);
});

test('drain retries up to the last attempt', () => rolledBack(async (tx) => {
  const jobs = topic('jobs');
  const seen = [];
  const handlerWith = (onFailure) => jobs.handleWithoutTx(onFailure, ({ data, attempt, lastAttempt }) => {
    seen.push([data, attempt, lastAttempt]);
    if (data === 'bad') throw failure;
  }, { maxAttempts: 2, onFailure });
  await jobs.enqueue(tx, 'k', 'bad');
  await jobs.enqueue(tx, 'k', 'good');
  await assert.rejects(drain(tx, handlerWith('release'), { retry: true }), failure);
  assert.equal(await drain(tx, handlerWith('release'), { retry: true }), 1);
  assert.deepEqual(seen, [['bad', 1, false], ['bad', 2, true], ['good', 1, false]]);
  await assert.rejects(drain(tx, handlerWith('hold'), { retry: true }), failure);
  assert.equal(await drain(tx, handlerWith('hold')), 0);
}));

test('in drain a batch is never the last attempt', () => rolledBack(async (tx) => {
  const jobs = topic('jobs');
  const seen = [];
  const handler = jobs.handleBatch('last', async (_, messages) => {
    seen.push(messages.map(({ lastAttempt }) => lastAttempt));
    if (messages.length > 1) throw failure;
  }, { maxAttempts: 1 });
  await jobs.enqueue(tx, 'k', 'a');
  await jobs.enqueue(tx, 'k', 'b');
  await drain(tx, handler, { retry: true });
  assert.deepEqual(seen, [[false, false], [true], [true]]);
}));

test('added fields and event types lose nothing while an old handler runs', async (t) => {
  const Order = z.object({ id: z.string() });
  const old = topic('shop', Order);
  const orders = require('postrider').topic('shop', Order.extend({ coupon: z.string().optional() })); // a second copy of the package
  const [views, refunds] = [orders.event('viewed'), orders.event('refunded', Order)];
  await send([orders, { id: 'a', coupon: 'new' }], [views, { id: 'skipped' }], [refunds, { id: 'b' }], [orders, { id: 'c' }]);
  const worker = await start(t, [old.handle('shop', effect, { maxAttempts: 1, ignore: ['viewed'] })]);
  await until(async () => assert.match(await cli(databaseUrl, 'list', '--state', 'retrying', '--json'), /add the option ignore: \[\\"refunded\\"\]/));
  await worker.stop();
  assert.deepEqual(await effects('shop'), ['a']);
  await start(t, [orders.handle('shop', effect), refunds.handle('shop', effect)]);
  await expect('shop', ['a', 'b', 'c']);
});

test('each kind of handler sees its attempts', async (t) => {
  const tries = topic('tries');
  const seen = { handle: [], call: [], batch: [], untyped: [] };
  const noting = (name) => async ({ attempt, lastAttempt, enqueuedAt, signal }) => {
    seen[name].push([attempt, lastAttempt, Math.abs(enqueuedAt - Date.now()) < 600_000, signal.aborted]);
    throw Object.assign(new Error('refused'), name === 'call' && { code: '08006' }); // another database's outage
  };
  await send([tries, 'a']);
  await start(t, [
    tries.handle('tries-handle', (_, m) => noting('handle')(m)),
    tries.handleWithoutTx('tries-call', noting('call')),
    tries.handleBatch('tries-batch', (_, [m]) => noting('batch')(m)),
    { name: 'tries-untyped', topics: ['tries'], handler: (_, m, context) => noting('untyped')(context) },
  ], { maxAttempts: 2, ...quickly });
  for (const name of Object.keys(seen)) {
    await listed(`tries-${name}`, 'failed', /refused/);
    assert.deepEqual(seen[name], [[1, false, true, false], [2, true, true, false]], name);
  }
});

test('a batch isolates messages that fail or cannot be decoded, and keeps the order of the rest', async (t) => {
  const lines = topic('lines', z.string());
  const logged = [];
  await send([lines, 'a'], [lines, 'poison'], [lines, 'b'], [topic('lines'), 7], [lines, 'c']);
  const handler = lines.handleBatch('lines', async (tx, messages) => {
    for (const m of messages) await effect(tx, m);
    if (messages.some(({ data }) => data === 'poison')) throw new PermanentError('poisoned');
  }, { maxAttempts: 1, concurrency: 1, onFailure: 'release' });
  await start(t, [handler], { log: ({ message, fields }) => logged.push(`${message}: ${fields.error}`) });
  await expect('lines', ['a', 'b', 'c']);
  await listed('lines', 'failed', /poisoned/);
  await listed('lines', 'failed', /cannot decode a message of topic lines: data /);
  assert.equal(logged.filter((line) => line === 'handler failed: poisoned').length, 1);
  assert.match(logged.join(), /batch failed, and is split/);
});

test('a batch that hangs is abandoned, and its messages run alone', async (t) => {
  const hung = topic('hung');
  await send([hung, 'a'], [hung, 'b']);
  const sizes = [];
  await start(t, [hung.handleBatch('hung', async (tx, messages) => {
    const isFirst = sizes.push(messages.length) === 1;
    for (const m of messages) await effect(tx, m);
    if (isFirst) await new Promise(() => {});
  }, { timeoutSeconds: 1, concurrency: 1, ...quickly })]);
  await expect('hung', ['a', 'b']);
  assert.deepEqual(sizes.slice(0, 2), [2, 1]);
});

test('a call needs no pool, keeps its key after a timeout, and is not repeated', async (t) => {
  const mails = topic('mails');
  const events = [];
  const id = await transaction(pool, (tx) => mails.enqueue(tx, 'k', 'slow'));
  await transaction(pool, (tx) => mails.enqueue(tx, 'k', 'duplicate', { id }));
  await send([mails, 'next']);
  const worker = await work({ databaseUrl, handlers: [mails.handleWithoutTx('mails', async ({ data, signal }) => {
    if (data === 'slow' && !signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve));
    events.push(data);
  }, { timeoutSeconds: 0.1 })] });
  t.after(worker.stop);
  await until(() => assert.deepEqual(events, ['slow', 'next']));
});

test('a call that outlives its relay is not started again', async (t) => {
  const calls = topic('calls');
  const events = [];
  await send([calls, 'a'], [calls, 'b']);
  const binary = script('noted', 'echo $$ > relay.pid; exec postrider "$@" > >(exec tee -a relay.out)');
  writeFileSync('relay.out', '');
  await start(t, [calls.handleWithoutTx('calls', async ({ data, id }) => {
    events.push(`start ${data}`);
    if (events.length === 1) {
      process.kill(Number(readFileSync('relay.pid')), 'SIGKILL');
      const deliveries = () => readFileSync('relay.out', 'utf8').split('\n').filter((line) => line.includes('"deliver"') && line.includes(id));
      await until(() => assert.ok(deliveries().length > 1));
      await new Promise((resolve) => setImmediate(() => setImmediate(resolve))); // the worker has read that line, too
    }
    events.push(`end ${data}`);
  })], { binary });
  await until(() => assert.ok(events.includes('end b')));
  assert.deepEqual(events, ['start a', 'end a', 'start b', 'end b']);
});

test('a call has the default timeout unless that is off, and a prompt one sends no line for it', async (t) => {
  const timed = topic('timed');
  const binary = script('tapped', 'exec postrider "$@" < <(exec tee timed.in) > >(exec tee timed.out)');
  let calls = 0;
  const count = async () => void calls++;
  await send([timed, 'a']);
  await start(t, [timed.handle('timed-default', count), timed.handleWithoutTx('timed-off', count, { timeoutSeconds: Infinity })], { binary });
  const lines = (file, type) => readFileSync(file, 'utf8').split('\n').slice(0, -1).map((line) => JSON.parse(line)).filter((line) => line.type === type);
  await until(() => assert.deepEqual([calls, lines('timed.in', 'result').length, lines('timed.out', 'deliver').length], [2, 2, 2]));
  const timeouts = Object.fromEntries(lines('timed.out', 'deliver').map((line) => [line.handler, line.timeout_ms]));
  assert.deepEqual(timeouts, { 'timed-default': 600_000, 'timed-off': undefined });
  assert.equal(lines('timed.in', 'begin').length, lines('timed.in', 'ask').length);
  assert.match(lines('timed.in', 'start')[0].timeout_option, /timeoutSeconds/);
});

test('typed options become route settings that the relay accepts', async (t) => {
  const handlers = [topic('options').handleWithoutTx('options', () => {}, {
    concurrency: 2, timeoutSeconds: 1.5, backoff: { initialSeconds: 0.5, factor: 3, maxSeconds: 60, jitter: 0 }, rate: 10, totalRate: 20,
    order: 'key', onFailure: 'hold', start: 'now', tenantHeader: 'tenant', inboxRetentionDays: 30,
  })];
  assert.deepEqual((await startLine({ pool, handlers, maxAttempts: 4, rate: 1 })).handlers, [{
    name: 'options', topics: ['options'], timeout_ms: 1500, transaction: false, schedules: [],
    events: { taken: [{ topic: 'options', type: '' }], ignored: [] },
    route: {
      concurrency: 2, retry: { max_attempts: 4, initial: '500ms', factor: 3, max: '60000ms', jitter: 0 }, rate: 10, total_rate: 20,
      order: 'key', on_failure: 'hold', start: 'now', tenant_header: 'tenant', inbox_retention: '2592000000ms',
    },
  }]);
  await start(t, handlers);
});

test("the relay's URL comes from the pool, or the error says why it cannot", async () => {
  const login = { host: '::1', port: 1, user: 'a@b', password: 'p:/?#%ä ', database: 'my shop' };
  const urlOf = async (settings) => (await startLine({ pool: poolOf({ ...login, ...settings }) })).database_url.replace(/^\w+:\/\/a%40b:p%3A%2F%3F%23%25%C3%A4%20@/, '');
  assert.equal(await urlOf(), '[::1]:1/my%20shop');
  if (isMysql) assert.equal(await urlOf({ socketPath: '/none/s' }), 'localhost/my%20shop?socket=%2Fnone%2Fs');
  else assert.equal(await urlOf({ host: '/none', options: '-c role=x' }), '/my%20shop?host=%2Fnone&port=1&options=-c%20role%3Dx');
  const handlers = [topic('a').handleWithoutTx('a', () => {})];
  for (const settings of [{ stream: () => assert.fail('connected') }, isMysql ? { authPlugins: {} } : { password: () => 'token' }]) {
    await assert.rejects(work({ pool: poolOf({ ...login, ...settings }), handlers }), /give work the option databaseUrl/);
  }
  await assert.rejects(work({ pool, databaseUrl: undefined, handlers }), /is its environment variable set/);
});

const slowInt = z.int().refine(() => sleep(5, true));

test('a transaction waits for calls that are not awaited, and rolls back if one fails', async () => {
  const [plain, slow] = [topic('forgotten', z.int()), topic('forgotten', slowInt)];
  const write = (body, forget) => transaction(pool, async (tx) => {
    await effect(tx, { topic: 'forgotten', data: body });
    await forget(tx);
  });
  await write('typed', (tx) => void plain.enqueue(tx, 'k', 1));
  await write('slow', (tx) => void slow.enqueue(tx, 'k', 2));
  await write('untyped', (tx) => void require('postrider').enqueue(tx, { topic: 'forgotten', key: 'k', payload: 3 }));
  await write('chained', (tx) => void tx.query('SELECT 1').then(() => slow.enqueue(tx, 'k', 4)).then(() => plain.enqueue(tx, 'k', 5)));
  await write('caught', (tx) => assert.rejects(plain.enqueue(tx, 'k', 'bad')));
  await write('once', (tx) => void once(tx, 'forgotten', { id: randomUUID() }, () => slow.enqueue(tx, 'k', 6)));
  for (const forget of [
    (tx) => void plain.enqueue(tx, 'k', 'bad'),
    (tx) => void slow.enqueue(tx, 'k', 'bad'),
    (tx) => [1, 'bad', 2].forEach(async (n) => await plain.enqueue(tx, 'k', n)),
    (tx) => void once(tx, 'forgotten', { id: randomUUID() }, () => slow.enqueue(tx, 'k', 'bad')),
    async (tx) => {
      plain.enqueue(tx, 'k', 'bad');
      await sleep(5); // it fails before the function returns
    },
  ]) await assert.rejects(write('lost', forget), /cannot enqueue to topic forgotten/);
  assert.deepEqual(await effects('forgotten'), ['typed', 'slow', 'untyped', 'chained', 'caught', 'once']);
  const seen = [];
  await rolledBack((tx) => drain(tx, plain.handleWithoutTx('forgotten-reader', ({ data }) => seen.push(data)), { committed: true }));
  assert.deepEqual(seen, [1, 2, 3, 4, 5, 6]);
});

test('drain fails a handler that does not await its enqueue', () => rolledBack(async (tx) => {
  const [first, next] = [topic('hasty'), topic('hasty-next', slowInt)];
  const handlers = [first.handle('hasty', async (tx, { data }) => void next.enqueue(tx, 'k', data)), next.handleWithoutTx('hasty-next', () => {})];
  await first.enqueue(tx, 'k', 1);
  await assert.rejects(drain(tx, handlers), /await each query and enqueue/);
  assert.equal((await enqueued(tx)).filter((m) => m.topic === next.name).length, 0);
  await assert.rejects(drain(tx, first.handle('hasty-query', async (tx) => void tx.query('SELECT 1'))), /await each query/);
  await first.enqueue(tx, 'other', 'bad');
  await assert.rejects(drain(tx, handlers, { now: new Date(0) }), /cannot enqueue to topic hasty-next/);
}));

test('drain cancels a handler after its timeout, and only a call can succeed late', () => rolledBack(async (tx) => {
  const slow = topic('slow');
  const options = { timeoutSeconds: 0.01 };
  const reasons = [];
  async function outlast({ signal }) {
    await sleep(20); // timers fire in their order
    reasons.push(signal.reason?.message);
  }
  await slow.enqueue(tx, 'k', 'a');
  await assert.rejects(drain(tx, slow.handle('slow', (tx, m) => effect(tx, m).then(() => outlast(m)), options)), /took longer than 0.01s/);
  assert.deepEqual(await effects('slow', tx), []);
  assert.equal(await drain(tx, slow.handleWithoutTx('slow-call', outlast, options)), 1);
  assert.deepEqual(reasons, Array(2).fill('the handler took longer than 0.01s'));
}));

test('drain has the default timeout unless that is off', (t) => rolledBack(async (tx) => {
  const endless = topic('endless');
  const delays = []; // the package ignores fake timers
  const hook = createHook({ init: (id, type, trigger, timer) => type === 'Timeout' && delays.push(timer._idleTimeout) }).enable();
  t.after(() => hook.disable());
  await endless.enqueue(tx, 'k', 'a');
  await drain(tx, [endless.handle('endless-default', async () => {}), endless.handle('endless-off', async () => {}, { timeoutSeconds: Infinity })]);
  assert.deepEqual(delays.filter((ms) => ms > 60_000), [600_000]);
}));

test("follow-up messages are enqueued at the time of drain's clock", () => rolledBack(async (tx) => {
  const [first, next] = [topic('clock'), topic('clock-next')];
  const times = [];
  const note = (target) => target.handleWithoutTx(`${target.name}-time`, ({ enqueuedAt }) => times.push(enqueuedAt));
  const follow = first.handle('clock', (tx, { data }) => (data === 'bad' ? Promise.reject(failure) : next.enqueue(tx, 'k', data)));
  const [now, later] = [inSeconds(7200), inSeconds(9000)];
  await first.enqueue(tx, 'k', 'a');
  await drain(tx, [note(first), follow, note(next)], { now });
  assert.ok(times.shift() < inSeconds(3600));
  for (const data of ['b', 'bad']) await first.enqueue(tx, 'k', data);
  await assert.rejects(drain(tx, follow, { now: later }), failure);
  await drain(tx, note(next), { now: inSeconds(10_000).getTime() });
  assert.deepEqual(times, [now, later]);
  await assert.rejects(drain(tx, follow, { now: 'soon' }), /now must be a valid Date/);
}));

test('an enqueue before the migration names the fix', async (t) => {
  if (isMysql) {
    await pool.query('RENAME TABLE postrider_outbox TO hidden');
    t.after(() => pool.query('RENAME TABLE hidden TO postrider_outbox'));
  }
  const cases = isMysql ? [[undefined, 'ER_NO_SUCH_TABLE']] : [['missing', '3F000'], ['public', '42883']];
  for (const [schema, code] of cases) {
    await assert.rejects(send([topic('early', { schema }), 1]), (error) => {
      assert.match(error.message, /enqueue to topic early .*migrate\(/);
      assert.deepEqual([error.code, error.cause.code], [code, code]);
      return true;
    });
  }
});

if (!isMysql) {
  test("a single message does not wait for a record without a lock, and handlers keep the session's lock_timeout", async (t) => {
    const waits = topic('waits');
    const patient = poolOf({ connectionString: databaseUrl, lock_timeout: 3_600_000 });
    const note = (tx) => tx.query("INSERT INTO effects (topic, body) VALUES ('waits', current_setting('lock_timeout'))");
    const id = await transaction(pool, (tx) => waits.enqueue(tx, 'k', 'a'));
    await rolledBack(async (holder) => {
      await holder.query("SELECT postrider.inbox_record('waits', $1)", [id]);
      await start(t, [waits.handle('waits', note), waits.handleBatch('waits-batch', note)], { pool: patient, maxAttempts: 1 });
      t.after(() => patient.end());
      await listed('waits', 'pending', /holds its inbox record/);
    });
    await expect('waits', ['1h', '1h']);
  });

  test("a worker takes its topics' schema", async (t) => {
    await migrate(pool, { schema: 'elsewhere', shards: 1 });
    const moved = topic('moved', { schema: 'elsewhere' });
    await send([moved, 'a']);
    await start(t, [moved.handleBatch('moved', (tx, [m]) => effect(tx, m))]);
    await expect('moved', ['a']);
    assert.equal((await pool.query('TABLE elsewhere.inbox')).rowCount, 1);
  });
}
