// What typed topics decide without a database.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { inspect } from 'node:util';
import { topic, work } from 'postrider';
import { z } from 'zod';

const Order = z.object({ id: z.string(), lines: z.array(z.object({ cents: z.int() })) });
const messageOf = (payload, type = '') => ({ type, payload: Buffer.from(payload, 'latin1') });

/** A validator without a library. Like many, it quotes the value. */
const picky = (validate) => Object.assign(() => {}, { '~standard': { version: 1, vendor: 'test', validate } });

const says = (pattern) => (error) => {
  assert.match(error.message, pattern);
  assert.doesNotMatch(inspect(error), /secret/);
  return true;
};

describe('typed topics', () => {
  test('bad data names the topic and the field but no value, and sends no statement', async () => {
    const tx = { escapeLiteral() {}, query: () => assert.fail('a statement was sent') };
    const plain = topic('orders');
    const cycle = { a: {} };
    cycle.a.b = cycle;
    const issues = [{ message: 'secret is taken', path: [{ key: 'user' }, 'name'] }];
    for (const [target, data, pattern] of [
      [topic('orders', Order), { id: 'a', lines: [{ cents: 'secret' }] }, /topic orders: data\.lines\[0\]\.cents .*expected number/],
      [plain.event('paid', z.object({ at: z.date() })), { at: new Date() }, /topic orders, type paid: data\.at .*written as a string/],
      [topic('users', picky(async () => ({ issues }))), { user: { name: 'secret' } }, /topic users: data\.user\.name/],
      [topic('users', picky((value) => BigInt(value))), 'secret', /topic users threw SyntaxError/],
      [topic('users', picky(async (value) => BigInt(value))), 'secret', /topic users threw SyntaxError/],
      [plain, { a: [NaN] }, /topic orders: data\.a\[0\]/],
      [plain, { a: 1n }, /topic orders: data\.a is a bigint/],
      [plain, { a: 'secret\ud800' }, /topic orders: data\.a has half/],
      [plain, { a: new Map() }, /topic orders: data\.a is of type Map/],
      [plain, Buffer.from('secret'), /topic orders: data is bytes/],
      [plain, cycle, /topic orders: data\.a\.b contains itself/],
      [plain, '{"a":"secret"}', /topic orders: data is JSON text/],
      [plain, undefined, /enqueue\(tx, key, data\)/],
    ]) {
      await assert.rejects(target.enqueue(tx, 'k', data), says(pattern));
      await assert.rejects(target.enqueueMany(tx, [{ key: 'k', data }]), says(data === undefined ? /item 0: .*enqueueMany\(/ : pattern));
    }
    for (const items of [undefined, { key: 'k', data: 1 }]) await assert.rejects(plain.enqueueMany(tx, items), /takes an iterable/);
    for (const [item, pattern] of [[null, /an object/], [['k', 1], /an object/], [{ data: 1 }, /key is undefined/], [{ key: 'k', data: 1, delay: 1 }, /no option delay/]])
      await assert.rejects(plain.enqueueMany(tx, [{ key: 'k', data: 1 }, item]), says(new RegExp(`item 1: .*${pattern.source}`)));
    const broken = [1, 2].values().map((data) => (data === 1 ? { key: 'k', data } : assert.fail('the iterable has failed')));
    await assert.rejects(plain.enqueueMany(tx, broken), /the iterable has failed/);
    await assert.rejects(plain.enqueue(tx, 'k', {}, { delay: 1 }), /no option delay/);
    await assert.rejects(plain.enqueue(tx, undefined, {}), /topic orders: the key is undefined.* null/);
  });

  test('decode takes only its own type, and ignores unknown fields', async () => {
    const orders = topic('orders', Order);
    const refunds = orders.event('refunded', z.object({ at: z.coerce.date() }).refine(async () => true));
    assert.deepEqual(await orders.decode(messageOf('{"id":"a","lines":[{"cents":3.0}],"new":1}')), { id: 'a', lines: [{ cents: 3 }] });
    assert.deepEqual(await refunds.decode(messageOf('{"at":"1970-01-01T00:00:01.000000009Z"}', refunds.type)), { at: new Date(1000) });
    await assert.rejects(orders.decode({ ...messageOf('{}'), topic: 'carts' }), /topic orders cannot decode a message of topic carts/);
    await assert.rejects(orders.decode(messageOf('{}', 'refunded')), /topic orders cannot decode a message of type "refunded"/);
    await assert.rejects(refunds.decode(messageOf('{"at":"secret"}', 'refunded')), says(/topic orders, type refunded: data\.at/));
    await assert.rejects(orders.decode(messageOf('secret')), says(/topic orders: the payload is not JSON/));
    await assert.rejects(topic('orders').decode(messageOf('"\xff"')), /not UTF-8/);
  });

  test("a schema reads Go's null as an empty list or map", async () => {
    const carts = topic('carts', z.object({ list: z.array(z.string()), map: z.record(z.string(), z.int()), note: z.string().nullable() }));
    assert.deepEqual(await carts.decode(messageOf('{"list":null,"map":null,"note":null}')), { list: [], map: {}, note: null });
    assert.deepEqual(await topic('lists', z.array(z.int())).decode(messageOf('null')), []);
    await assert.rejects(carts.decode(messageOf('{"list":[null],"map":null,"note":null}')), /: data\.list\[0\] [^;]*$/);
  });

  test('an event can be declared again with another schema, as after a hot reload', async () => {
    const orders = topic('orders');
    const stale = orders.event('refunded', z.object({ id: z.string() }));
    const fresh = orders.event('refunded', z.object({ id: z.string(), cents: z.int() }));
    const message = messageOf('{"id":"a","cents":3}', 'refunded');
    assert.deepEqual([await stale.decode(message), await fresh.decode(message)], [{ id: 'a' }, { id: 'a', cents: 3 }]);
    const handlers = [stale, fresh].map((event) => event.handleWithoutTx('a', () => {}));
    await assert.rejects(work({ databaseUrl: 'postgres://unused', binary: './missing', handlers }), /two handlers of topic orders, type refunded/);
  });

  test('mistakes in a declaration are refused at once', async () => {
    const orders = topic('orders');
    const refunds = orders.event('refunded');
    const run = async () => {};
    for (const [declare, pattern] of [
      [() => topic(), /needs a name/],
      [() => topic('orders.*'), /pattern/],
      [() => topic('orders', new (class Joi {})()), /Standard Schema/],
      [() => topic('orders', { schema: Order }), /second argument/],
      [() => topic('orders', { typ: 'a' }), /no option typ/],
      [() => orders.handle(run), /needs a name/],
      [() => orders.handleWithoutTx('a', (tx, { data }) => data), /handler a .*only the message.* use handle/],
      [() => orders.handle('a', run, { batchSize: 2 }), /handler a has no option batchSize/],
      [() => orders.handleBatch('a', run, { batchSize: 1001 }), /batchSize must be an integer from 1 to 1000/],
      [() => orders.handleWithoutTx('a', run, { backoff: { initial: 1 } }), /backoff has no option initial/],
      [() => orders.handleWithoutTx('a', run, { onFailure: 'stop' }), /onFailure must be 'release' or 'hold'/],
    ]) assert.throws(declare, pattern);
    for (const [handlers, pattern] of [
      [[orders.handle('a', run), refunds.handleWithoutTx('a', run)], /both handle and handleWithoutTx/],
      [[orders.handleWithoutTx('a', run), orders.handleWithoutTx('a', run)], /two handlers of topic orders have the name a: /],
      [[refunds.handleWithoutTx('a', run), refunds.handleWithoutTx('a', run)], /two handlers of topic orders, type refunded have the name a: /],
      [[orders.handleWithoutTx('a', run, { rate: 1 }), refunds.handleWithoutTx('a', run, { rate: 2 })], /two values of rate/],
      [[orders.handleWithoutTx('a', run), { name: 'a', topics: ['b'], handler: run }], /same name/],
      [[orders.handleWithoutTx('a', run), topic('b', { schema: 'shop' }).handleWithoutTx('b', run)], /handler b is in schema shop/],
      [[orders.handle('a', run)], /pass pool/],
      [[orders], /topic orders is no handler/],
      [[run], /a function is no handler/],
    ]) await assert.rejects(work({ databaseUrl: 'postgres://unused', binary: './missing', handlers }), pattern);
  });
});
