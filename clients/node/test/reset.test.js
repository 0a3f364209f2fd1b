// Tests of code that commits: `reset`, and the option committed of `drain`.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { enqueued, migrate, once, topic, transaction } from 'postrider';
import { drain, reset } from 'postrider/testing';
import { failure } from './calls.js';
import { effect, effects, expect, inSeconds, isMysql, listed, pool, rolledBack, send, start } from './database.js';

const drainCommitted = (handler, now) => transaction(pool, (tx) => drain(tx, handler, { committed: true, now }));

test('reset deletes messages, timers and inbox records', async () => {
  const requests = topic('requests');
  const handler = requests.handle('requests', effect);
  const id = randomUUID();
  const request = (data) => transaction(pool, (tx) => requests.enqueue(tx, 'k', data, { id }));
  await request('first');
  assert.deepEqual(await transaction(pool, async (tx) => (await enqueued(tx, { committed: true })).map((m) => m.id)), [id]);
  await rolledBack((tx) => assert.rejects(enqueued(tx, { comitted: true }), /no option comitted/));
  assert.equal(await drainCommitted(handler), 1);
  await send([requests, 'left']);
  await transaction(pool, (tx) => requests.schedule(tx, 'k', 'timer', { notBefore: inSeconds(60) }));
  await reset(pool);
  await request('second');
  assert.equal(await drainCommitted(handler, inSeconds(90)), 1);
  assert.deepEqual(await effects('requests'), ['first', 'second']);
});

test('reset refuses while a worker runs, and a worker starts clean after it', async (t) => {
  const live = topic('live');
  const handlers = [live.handle('live', (tx, m) => (m.data === 'bad' ? Promise.reject(failure) : effect(tx, m)), { maxAttempts: 1 })];
  await send([live, 'bad']);
  const worker = await start(t, handlers);
  await listed('live', 'failed', /has failed/);
  await assert.rejects(reset(pool), /the relay or worker \S+ is running on this database/);
  await listed('live', 'failed', /has failed/);
  await worker.stop();
  await reset(pool);
  await send([live, 'good']);
  await start(t, handlers);
  await expect('live', ['good']);
});

if (!isMysql) {
  test('reset takes a schema, and spares the tables of the application', async () => {
    await assert.rejects(reset(pool, { schema: 'consumer' }), /reset needs a migrated database/);
    await assert.rejects(reset(pool, { shema: 'consumer' }), /reset has no option shema/);
    await migrate(pool, { schema: 'consumer', inboxOnly: true });
    await pool.query('CREATE TABLE consumer.timer AS SELECT 1; CREATE TABLE consumer.outbox AS SELECT 1');
    await transaction(pool, (tx) => once(tx, 'a', { id: randomUUID() }, async () => {}, { schema: 'consumer' }));
    await reset(pool, { schema: 'consumer' });
    const sizes = await Promise.all(['inbox', 'timer', 'outbox'].map(async (name) => (await pool.query(`TABLE consumer.${name}`)).rowCount));
    assert.deepEqual(sizes, [0, 1, 1]);

    await migrate(pool, { schema: 'shared', shards: 1 });
    await pool.query('CREATE TABLE shared.outbox AS SELECT 1; CREATE TABLE shared.log_2026 AS SELECT 1');
    await reset(pool, { schema: 'shared' });
    assert.equal((await pool.query('TABLE shared.outbox UNION ALL TABLE shared.log_2026')).rowCount, 2);

    // Older tables have no timers.
    await pool.query('DROP TABLE shared.timer CASCADE; CREATE TABLE shared.timer AS SELECT 1');
    await reset(pool, { schema: 'shared' });
    await pool.query('CREATE SCHEMA mail; CREATE TABLE mail.inbox AS SELECT 1');
    await assert.rejects(reset(pool, { schema: 'mail' }), /reset needs a migrated database/);
    assert.equal((await pool.query('TABLE shared.timer UNION ALL TABLE mail.inbox')).rowCount, 2);
  });

  test('drain warns if it finds only committed messages', async (t) => {
    const warn = t.mock.method(process, 'emitWarning', () => {});
    async function warnings(handler, options, prepare) {
      warn.mock.resetCalls();
      await rolledBack(async (tx) => {
        await prepare?.(tx);
        await drain(tx, handler, options);
      });
      return warn.mock.calls.map((call) => call.arguments[0]).join();
    }
    const [forgotten, alarms] = [topic('forgotten'), topic('alarms')];
    const handler = forgotten.handle('forgotten', effect, { ignore: ['viewed'] });
    await send([forgotten.event('viewed'), 'a'], [topic('unrelated'), 'a']);
    assert.equal(await warnings(handler), '');
    await send([forgotten, 'a']);
    assert.match(await warnings(handler), /topic forgotten has a committed message .* pass { committed: true }/);
    assert.equal(await warnings(handler, { committed: false }), '');
    assert.equal(await warnings(handler, {}, (tx) => forgotten.enqueue(tx, 'k', 'own', { notBefore: inSeconds(60) })), '');
    await drainCommitted(handler);
    assert.equal(await warnings(handler), '');
    await transaction(pool, (tx) => alarms.schedule(tx, 'k', 'a', { notBefore: inSeconds(60) }));
    assert.match(await warnings(alarms.handle('alarms', effect), { now: inSeconds(90) }), /topic alarms has a committed/);
  });
}
