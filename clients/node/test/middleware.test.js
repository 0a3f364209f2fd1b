// The option middleware of `work` and `drain`.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { test } from 'node:test';
import { PermanentError, Snooze, topic, transaction, UnavailableError, work } from 'postrider';
import { drain } from 'postrider/testing';
import { failure, until } from './calls.js';
import { effect, effects, expect, isMysql, listed, pool, quickly, rolledBack, send, start } from './database.js';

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

test('middleware cannot change what has committed', async (t) => {
  const facts = topic('facts');
  const [endings, logged] = [[], []];
  async function contrary(_, next) {
    if (await next().catch(() => false)) throw new Error('too late');
  }
  await send([facts, 'a'], [facts, 'b']);
  const handler = facts.handle('facts', (tx, m) => (m.data === 'a' && m.attempt === 1 ? Promise.reject(failure) : effect(tx, m)), quickly);
  await start(t, [handler], { middleware: [noting(endings), contrary], log: ({ fields }) => logged.push(fields.error) });
  await until(() => assert.deepEqual(endings, [failure, true, true]));
  assert.equal(endings[0], failure);
  assert.deepEqual(await effects('facts'), ['a', 'b']);
  assert.equal(logged.filter((error) => error === 'too late').length, 2);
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
