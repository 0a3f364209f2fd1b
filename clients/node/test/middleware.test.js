// The option middleware of `work` and `drain`.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { test } from 'node:test';
import { PermanentError, Snooze, topic, transaction, UnavailableError, work } from 'postrider';
import { drain } from 'postrider/testing';
import { failure, until } from './calls.js';
import { effect, effects, expect, isMysql, listed, pool, quickly, rolledBack, send, start } from './database.js';

const internal = (name) => import(new URL(name, import.meta.resolve('postrider')));
const [{ Call }, { Handlers }, { runnersOf }] = await Promise.all(['call.js', 'handlers.js', 'runners.js'].map(internal));

const late = new Error('too late');

/** Notes how each call has ended. */
const noting = (endings) => (_, next) => next().then((isDone) => endings.push(isDone), (error) => endings.push(error));

test('middleware surrounds the commit, in order and in the context of its call', async (t) => {
  const wrapped = topic('wrapped');
  const storage = new AsyncLocalStorage();
  const [events, calls] = [[], []];
  async function outer(call, next) {
    calls.push(call);
    await storage.run(call.handler, next);
    events.push(`committed ${await effects('wrapped')}`);
  }
  const inner = (_, next) => events.push(`inner ${storage.getStore()}`) && next();
  await send([wrapped.event('ignored'), 'no']);
  const id = await transaction(pool, (tx) => wrapped.enqueue(tx, 'k', 'a', { headers: { a: 'b' } }));
  const handler = wrapped.handle('wrapped', (tx, m) => events.push(`handler ${storage.getStore()}`) && effect(tx, m), { ignore: ['*'] });
  await start(t, [handler], { middleware: [outer, inner] });
  await until(() => assert.deepEqual(events, ['inner wrapped', 'handler wrapped', 'committed a']));
  const { enqueuedAt } = calls[0].messages[0];
  const message = { id, topic: 'wrapped', key: 'k', type: '', headers: { a: 'b' }, attempt: 1, lastAttempt: false, enqueuedAt };
  assert.deepEqual(calls, [{ handler: 'wrapped', messages: [message] }]);
});

/** Swallows the call's error, and fails after a success in the first attempt. */
async function contrary({ messages }, next) {
  if ((await next().catch(() => false)) && messages[0].attempt === 1) throw late;
}

test('a swallowed error still fails the call, and so does an error after the commit', async (t) => {
  const facts = topic('facts');
  const endings = [];
  await send([facts, 'a'], [facts, 'b']);
  const handler = facts.handle('facts', (tx, m) => (m.data === 'a' && m.attempt === 1 ? Promise.reject(failure) : effect(tx, m)), quickly);
  await start(t, [handler], { middleware: [noting(endings), contrary] });
  await until(() => assert.deepEqual(endings, [failure, true, late, true]));
  assert.equal(endings[0], failure);
  assert.deepEqual(await effects('facts'), ['a', 'b']);
});

test("a call without a transaction does not take over a success that the earlier call's middleware fails", async () => {
  const attempts = [];
  const [runner] = runnersOf([topic('twice').handleWithoutTx('twice', async (m) => void attempts.push(m.attempt))]);
  const checked = { handlers: [{ runner, start: { name: 'twice', route: {} } }], middleware: [contrary] };
  const handlers = new Handlers({}, checked, () => {});
  const message = { id: 'a', topic: 'twice', key: '', type: '', headers: {}, payload: Buffer.from('1') };
  const results = await Promise.all([1, 2].map((attempt) => handlers.deliver([{ message, attempt: { attempt } }], new Call('twice'))));
  handlers.close();
  assert.deepEqual([results.map(({ outcome }) => outcome), attempts], [['error', 'ok'], [1, 2]]);
});

test("middleware's errors count as the handler's, except after a commit halfway", async (t) => {
  const judged = topic('judged');
  const attempts = [];
  const replace = (error) => (_, next) => next().catch(() => Promise.reject(error));
  const middlewareOf = {
    outage: replace(new UnavailableError('down')),
    halfway: replace(new Snooze(0)),
    early: () => Promise.reject(new PermanentError('forbidden')),
    lazy: async () => {},
    twice: (_, next) => next().catch(next),
  };
  const fail = () => Promise.reject(failure);
  await send([judged, 'a']);
  await start(t, [
    judged.handle('outage', (tx, m) => (attempts.push(m.attempt) === 1 ? fail() : effect(tx, m))),
    judged.handle('halfway', (tx) => tx.query(isMysql ? 'CREATE TABLE halfway (n int)' : 'SELECT 1; COMMIT')),
    ...['early', 'lazy', 'twice'].map((name) => judged.handle(name, fail)),
  ], { maxAttempts: 1, middleware: [(call, next) => middlewareOf[call.handler](call, next)] });
  await listed('halfway', 'failed', /committed its own transaction/);
  await listed('early', 'failed', /forbidden/);
  await listed('lazy', 'failed', /returned without calling next/);
  await listed('twice', 'failed', /call next only once/);
  await expect('judged', ['a']);
  assert.deepEqual(attempts, [1, 1]);
});

test('a call that is held, or cancelled by a stop, is no failure', async (t) => {
  const stopped = topic('stopped');
  const endings = [];
  let isRunning = false;
  const handler = stopped.handle('stopped', async (_, { signal }) => {
    isRunning = true;
    if (!signal.aborted) await once(signal, 'abort');
    signal.throwIfAborted();
  });
  const id = await transaction(pool, (tx) => stopped.enqueue(tx, 'k', 'a'));
  let worker;
  await rolledBack(async (holder) => {
    await drain(holder, stopped.handle('stopped', async (_, m) => assert.equal(m.id, id)), { committed: true });
    worker = await start(t, [handler], { middleware: [noting(endings)], drainSeconds: 0.01 });
    await until(() => assert.ok(endings.length > 0));
  });
  await until(() => assert.ok(isRunning));
  const held = endings.length;
  await worker.stop();
  await until(() => assert.deepEqual(endings, Array(held + 1).fill(false)));
});

test("drain's middleware sees each call once, also that of a give-up function", () => rolledBack(async (tx) => {
  const watched = topic('watched');
  const [endings, states] = [[], []];
  const storage = new AsyncLocalStorage();
  function entering({ messages }, next) {
    states.push(storage.getStore() ?? messages.map((m) => m.failure?.state ?? m.attempt).join());
    storage.enterWith('left over');
    return next();
  }
  const handler = watched.handle('watched', () => Promise.reject(failure), { maxAttempts: 2, giveUp: effect });
  const options = { retry: true, middleware: [entering, noting(endings)] };
  await watched.enqueue(tx, 'k', 'a');
  assert.deepEqual([await drain(tx, handler, options), await drain(tx, handler, options)], [1, 0]);
  assert.deepEqual([states, endings], [['1', '2', 'failed'], [failure, failure, true]]);
  await assert.rejects(drain(tx, handler, { middleware: entering }), /middleware must be an array of functions/);
  await assert.rejects(work({ pool, handlers: [handler], middleware: [undefined] }), /middleware must be an array of functions/);
}));

test('after an error of middleware, drain repeats what has no inbox record', () => rolledBack(async (tx) => {
  const audited = topic('audited');
  async function atomic(call, next) {
    await tx.query('SAVEPOINT atomic');
    await contrary(call, next).catch((error) => tx.query('ROLLBACK TO SAVEPOINT atomic').then(() => Promise.reject(error)));
  }
  await audited.enqueue(tx, 'a', 'a');
  await audited.enqueue(tx, 'b', 'b');
  for (const [kind, middleware, want] of [['handle', contrary, 'ab'], ['handleBatch', atomic, 'abaabb'], ['handleWithoutTx', contrary, 'aabb']]) {
    let seen = '';
    const handler = audited[kind](kind, async (...args) => void (seen += [args.at(kind === 'handleWithoutTx' ? 0 : 1)].flat().map((m) => m.data).join('')));
    assert.equal(await drain(tx, handler, { retry: true, middleware: [middleware] }), 2);
    assert.equal(seen, want);
  }
}));
