// A message that is too large is refused, and its transaction stays usable.
import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { enqueue, enqueued, enqueueStatement, topic } from 'postrider';
import { z } from 'zod';
import { cli, rollBack } from './calls.js';
import { drivers } from './drivers.js';

const MiB = 2 ** 20;
const notBefore = new Date(0);
const tooLarge = (message) => ({ name: 'TypeError', message });

/** Returns data whose JSON has this many bytes. */
const dataOf = (bytes) => 'x'.repeat(bytes - 2);

describe('limits', () => {
  const d = drivers.pg(process.env.DATABASE_URL);
  after(() => d.close());
  const orders = topic('orders');

  test('each field may reach its limit in bytes, but not exceed it', () => rollBack(d, async (tx) => {
    const key = 'ä'.repeat(512);
    for (const [target, given, headers, says] of [
      [orders, `${key}x`, {}, /topic orders: key has 1025 bytes, at most 1024/],
      [orders.event('ä'.repeat(128)), key, {}, /topic orders: type has 256 bytes, at most 255/],
      [topic('ä'.repeat(128)), key, {}, /: topic has 256 bytes, at most 255/],
      [orders, key, { a: 'x'.repeat(MiB) }, /topic orders: headers have 1048577 bytes, at most 1048576/],
    ]) {
      await assert.rejects(target.enqueue(tx, given, {}, { headers }), tooLarge(says));
      await assert.rejects(target.schedule(tx, given, {}, { headers, notBefore }), tooLarge(says));
    }
    await assert.rejects(orders.cancel(tx, `${key}x`), tooLarge(/cancel on topic orders: key has 1025 bytes/));
    assert.throws(() => enqueueStatement({ topic: 'a', payload: 1, contentType: 'x'.repeat(256) }), tooLarge(/contentType has 256 bytes/));
    await topic('x'.repeat(255), { type: 'x'.repeat(255) }).enqueue(tx, key, {}, { headers: { a: '"'.repeat(MiB - 1) } });
    assert.equal((await enqueued(tx)).length, 1);
  }));

  test("a payload may reach the outbox's limit, but not exceed it", () => rollBack(d, async (tx) => {
    const says = tooLarge(/topic orders: payload has 16777217 bytes, at most 16777216 .*--large-payloads/);
    const data = dataOf(16 * MiB + 1);
    await assert.rejects(orders.enqueue(tx, 'k', data), says);
    await assert.rejects(orders.schedule(tx, 'k', data, { notBefore }), says);
    await assert.rejects(enqueue(tx, [{ topic: 'orders', payload: 1 }, { topic: 'orders', payload: `"${data}"` }]), says);
    await assert.rejects(orders.enqueueMany(tx, [{ key: 'k', data: 1 }, { key: 'k', data }]), tooLarge(/item 1: .*payload has 16777217 bytes/));
    await assert.rejects(enqueue(tx, { topic: 'orders', payload: Buffer.alloc(64 * MiB + 1) }), tooLarge(/67108865 bytes, at most 67108864/));
    assert.deepEqual(await enqueued(tx), []);
    await orders.enqueue(tx, 'k', dataOf(16 * MiB));
  }));

  test('an outbox for large payloads takes more than 16 MiB', async (t) => {
    const [schema, admin] = ['large', drivers.pg(process.env.ADMIN_URL)];
    t.after(() => admin.close());
    await cli(process.env.ADMIN_URL, 'migrate', 'up', '--schema', schema, '--large-payloads');
    await rollBack(admin, (tx) => topic('orders', { schema }).enqueue(tx, 'k', dataOf(16 * MiB + 1)));
  });

  test('data that is nested too deeply is refused in plain words', () => rollBack(d, async (tx) => {
    const text = '['.repeat(100_000) + ']'.repeat(100_000);
    const deep = JSON.parse(text);
    await assert.rejects(orders.enqueue(tx, 'k', deep), tooLarge(/topic orders: data is nested too deeply/));
    await assert.rejects(enqueue(tx, { topic: 'orders', payload: deep }), tooLarge(/payload is nested too deeply/));
    const tree = z.lazy(() => z.array(tree));
    await assert.rejects(topic('trees', tree).decode({ payload: text }), /topic trees: data is nested too deeply/);
    await assert.rejects(orders.enqueue(tx, 'k', { toJSON: () => 'x'.repeat(-1) }), RangeError);
  }));
});
