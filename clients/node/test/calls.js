// What the tests on PostgreSQL and on MySQL share.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { cancel, enqueue, enqueued, lockKeys, once, schedule, topic } from 'postrider';

/** The first line of a binary of this release. */
export const hello = { type: 'hello', version: createRequire(import.meta.url)('postrider/package.json').version };

export const never = { topic: 'never', payload: {} };
export const refused = { code: 'POSTRIDER_NO_TRANSACTION' };
export const failure = new Error('the application has failed');
export const rollBack = (d, work) => assert.rejects(d.transaction(async (tx) => { await work(tx); throw failure; }), (error) => {
  assert.ifError(error === failure ? null : error);
  return true;
});

export const calls = [
  (tx) => enqueue(tx, never),
  (tx) => enqueue(tx, []),
  (tx) => topic('never').enqueueMany(tx, [{ key: 'a', data: 1 }, { key: 'b', data: 2 }]),
  (tx) => topic('never').enqueueMany(tx, []),
  (tx) => schedule(tx, { ...never, key: 'k', notBefore: new Date(0) }),
  (tx) => cancel(tx, { topic: 'never', key: 'k' }),
  (tx) => lockKeys(tx, ['a']),
  (tx) => enqueued(tx),
  (tx) => once(tx, 'never', { id: randomUUID() }, async () => {}),
];

export async function checkTimers(tx) {
  const timer = { topic: 'never', key: "ä ' $1 ?", type: 'a', payload: {}, notBefore: new Date(0), latest: new Date(0) };
  assert.notEqual(await schedule(tx, timer), await schedule(tx, timer));
  assert.deepEqual([await cancel(tx, { ...timer, type: 'A' }), await cancel(tx, timer), await cancel(tx, timer)], [false, true, false]);
}

/** Checks enqueueMany with `count` messages. `read` returns the messages of the transaction. */
export async function checkMany(tx, count, read = enqueued) {
  const texts = ['', 'NULL', ' a,b ', '{"\\"}', "ä 😀 ' $1 ? $&", '\\'];
  const items = Array.from({ length: count }, (_, n) => ({
    key: texts[n % texts.length],
    data: { n, text: texts[n % 5] },
    ...(n % 7 === 1 && { headers: { text: texts[n % 4] }, notBefore: new Date(n), expires: new Date(9e12 + n), id: randomUUID() }),
  }));
  const check = (value) => (value.n < 0 ? { issues: [{ path: ['n'] }] } : { value });
  const orders = topic('never', { '~standard': { validate: (value) => (value.n % 3 === 0 ? Promise.resolve(check(value)) : check(value)) } });
  for (const [wrong, says] of [[{ data: { n: -1 } }, 'data.n '], [{ data: { n: -3 } }, 'data.n '], [{ key: 'k'.repeat(1025) }, 'key has'], [{ id: '1' }, 'UUID']]) {
    const message = new RegExp(`^postrider: item ${count}: .*${says}`);
    await assert.rejects(orders.enqueueMany(tx, [...items, { ...items[0], ...wrong }, items[0]]), { name: 'TypeError', message });
  }
  assert.deepEqual([await orders.enqueueMany(tx, []), (await read(tx)).length], [[], 0]);

  const ids = await orders.enqueueMany(tx, items.values());
  const want = items.map(({ data, id, ...fields }, n) =>
    ({ id: id ?? ids[n], topic: 'never', type: '', headers: {}, payload: Buffer.from(JSON.stringify(data)), contentType: 'application/json', ...fields }));
  const byKey = (messages) => [...Map.groupBy(messages, (m) => m.key)].sort(([a], [b]) => (a < b ? -1 : 1)).flatMap(([, ofKey]) => ofKey);
  const got = byKey(await read(tx));
  assert.deepEqual([got.length, new Set(ids).size], [count, count]);
  // One by one, because the diff of two long lists would exhaust the memory.
  for (const [n, message] of byKey(want).entries()) assert.deepEqual([got[n], ids[n]], [message, want[n].id]);
}

/** Runs the binary, and returns its output. */
export const cli = async (url, ...args) => (await promisify(execFile)('postrider', args, { env: { PATH: process.env.PATH, POSTRIDER_DB: url } })).stdout;

/** Returns a route's messages of one state, as JSON. `work` resolves before its relay has created the route, so `until` may retry that. */
export async function list(url, route, state) {
  try {
    return await cli(url, 'list', '--route', route, '--state', state, '--json');
  } catch (error) {
    assert.doesNotMatch(error.message, /there is no such route/);
    throw error;
  }
}

/** Waits until an assertion holds. */
export async function until(check) {
  const deadline = performance.now() + 120_000;
  for (let pause = 50; ; pause = Math.min(2 * pause, 1000)) {
    try {
      return await check();
    } catch (error) {
      if (error.code !== 'ERR_ASSERTION' || performance.now() > deadline) throw error;
      await sleep(pause);
    }
  }
}

/** Waits until a pool of pg or mysql2 has all its connections back. */
function expectWhole(pool) {
  const lent = () => (pool.pool ? pool.pool._allConnections.length - pool.pool._freeConnections.length : pool.totalCount - pool.idleCount);
  return until(() => assert.equal(lent(), 0, 'connections were not returned'));
}

/** Ends a pool, which must be whole and must have no open transaction (pg) or changed lock timeout (mysql2). */
export async function endPool(pool) {
  try {
    await expectWhole(pool);
    await (pool.pool ? expectDefaultLockWait(pool) : expectNoTransaction(pool));
  } catch (error) {
    console.error(error);
    process.exit(1); // a lent connection would keep the process alive
  }
  await pool.end();
}

async function expectDefaultLockWait(pool) {
  const connections = await Promise.all(Array.from({ length: pool.pool._freeConnections.length }, () => pool.getConnection()));
  for (const connection of connections) {
    const [[{ own, usual }]] = await connection.query('SELECT @@innodb_lock_wait_timeout AS own, @@global.innodb_lock_wait_timeout AS usual');
    assert.equal(own, usual, 'a connection was returned with another innodb_lock_wait_timeout');
    connection.release();
  }
}

async function expectNoTransaction(pool) {
  const clients = await Promise.all(Array.from({ length: pool.idleCount }, () => pool.connect()));
  for (const client of clients) {
    await assert.rejects(client.query('SAVEPOINT probe'), 'a connection was returned with an open transaction');
    client.release();
  }
}
