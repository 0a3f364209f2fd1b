// What typed topics decide without a database.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { inspect } from 'node:util';
import { topic, work } from 'postrider';
import { drain } from 'postrider/testing';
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

  test('a field that the schema drops is refused, and one that it renames, converts or passes on is not', async () => {
    const tx = { escapeLiteral() {}, query: () => assert.fail('a statement was sent') };
    const User = z.object({ id: z.string() });
    const Renamed = User.transform(({ id }) => ({ userId: id }));
    const row = { id: 'a', resetToken: 'secret' };
    for (const [schema, data, field] of [
      [User, row, 'data.resetToken'],
      [User, { id: 'a', resetToken: null, constructor: 1 }, 'data.resetToken, data.constructor'],
      [User.refine(async () => true), row, 'data.resetToken'],
      [Renamed, row, 'data.resetToken'],
      [z.object({ users: z.array(User) }), { users: [{ id: 'b' }, row] }, 'data.users[1].resetToken'],
      [z.object({ user: User }).transform(({ user }) => [user]), { user: row }, 'data.user.resetToken'],
      [z.object({ user: z.object({}) }), { user: { resetToken: 'secret' } }, 'data.user.resetToken'],
      [z.union([z.object({ name: z.string() }), User]), row, 'data.resetToken'],
      [User, { id: 'a', login: row }, 'data.login'],
    ]) {
      const users = topic('users', schema);
      const refusal = says(new RegExp(`topic users: the schema drops ${RegExp.escape(field)}, `));
      await assert.rejects(users.enqueue(tx, 'k', data), refusal);
      await assert.rejects(users.enqueueMany(tx, [{ key: 'k', data }]), refusal);
      await assert.rejects(users.schedule(tx, 'k', data, { notBefore: new Date() }), refusal);
    }
    const hide = (value) => () => value;
    for (const [schema, data] of [
      [User, { id: 'a', resetToken: undefined }],
      [Renamed, { id: 'a' }],
      [Renamed.refine(async () => true), { id: 'a' }],
      [User.loose(), row],
      [z.record(z.string(), z.string()).transform((all) => new Map(Object.entries(all))), row],
      [z.object({ user: z.unknown() }).transform(({ user }) => ({ owner: user })), { user: row }],
      [z.object({ user: z.any().refine(({ id }) => id) }).transform(({ user }) => [user]), { user: row }],
      [z.object({ user: z.unknown().transform(hide) }), { user: row }],
      [z.array(z.unknown()).transform((all) => new Set(all)), [row]],
      [z.array(User).transform((all) => all.slice(1)), [{ id: 'a' }, { id: 'b' }]],
      [z.preprocess(({ user_id }) => ({ id: user_id }), User), { user_id: 'a' }],
      [z.preprocess((value) => structuredClone(value), Renamed), { id: 'a' }],
    ]) await assert.rejects(topic('users', schema).enqueue(tx, 'k', data), /a statement was sent/);
  });

  test('a topic decodes the data of a structured CloudEvent, unless its schema is for the event', async () => {
    const decode = (schema, members) => topic('orders', schema).decode({
      contentType: 'Application/CloudEvents+JSON; charset=utf-8',
      payload: `{"specversion":"1.0","id":"event","source":"/shop","type":"orders",${members}}`,
    });
    const [plain, nested] = ['"data":{"id":"7"}', '"data":{"id":"7","user":"ann","data":{"id":"8"}}'];
    const Id = z.object({ id: z.string() });
    const [Event, Note] = [Id.extend({ data: Id }), z.object({ user: z.string(), data: Id.optional() })];
    for (const [schema, members, data] of [
      [Id, plain, { id: '7' }],
      [undefined, plain, { id: '7' }],
      [Id, nested, { id: '7' }],
      [Id.loose(), plain, { id: '7' }],
      [z.record(z.string(), z.string()), plain, { id: '7' }],
      [z.array(z.coerce.bigint()), '"data":[9007199254740993]', [9007199254740993n]],
      [Id, '"data_base64":"eyJpZCI6IjcifQ=="', { id: '7' }],
      [Event, plain, { id: 'event', data: { id: '7' } }],
      [Event, `${plain},"data_base64":null`, { id: 'event', data: { id: '7' } }],
      [z.object({ data: Id.optional(), data_base64: z.string() }), '"data_base64":"e30="', { data_base64: 'e30=' }],
      [z.preprocess((event) => event.data, Id), plain, { id: '7' }],
      [z.object({ specversion: z.string(), data: Id }), nested, { specversion: '1.0', data: { id: '7' } }],
      [z.preprocess((event) => ({ ...event }), Event), plain, { id: 'event', data: { id: '7' } }],
      [z.preprocess((event) => ({ ...event }), z.object({ specversion: z.string() })), nested, { specversion: '1.0' }],
      [z.any().transform((event) => Object.hasOwn(event, 'data') && event.data), plain, { id: '7' }], // as Effect reads
    ]) assert.deepEqual(await decode(schema, members), data);
    for (const schema of [Event, Note]) await assert.rejects(decode(schema, nested), /specversion: z\.string/);
    await assert.rejects(decode(Note, '"data":{"user":"ann"}'), /specversion: z\.string/);
    await assert.rejects(decode(Note, '"data_base64":"eyJpZCI6IjcifQ=="'), /add a field data_base64/);
    await assert.rejects(decode(Id, '"dataref":"s3://shop/7"'), /without data/);
    for (const open of [undefined, z.any(), z.record(z.string(), z.unknown()), Id.loose()]) {
      await assert.rejects(decode(open, nested), /specversion: z\.string/);
      const order = await decode(open, plain);
      for (const name of ['data', 'type', 'source']) assert.throws(() => order[name], /the event's data already/);
      order.source = 'import';
      assert.deepEqual(order, { id: '7', source: 'import' });
    }
    assert.equal((await decode(Id.extend({ type: z.string().optional() }).loose(), plain)).type, undefined);
    assert.deepEqual(await decode(Id.loose().readonly(), plain), { id: '7' });
  });

  test('a handler must take or ignore each type that its worker handles', async () => {
    const applied = topic('credit', { type: 'credit.apply' });
    const failed = applied.event('credit.failed');
    const start = (handlers) => work({ databaseUrl: 'postgres://unused', binary: './missing', handlers, log() {} });
    const handler = (event, name, ignore) => event.handleWithoutTx(name, () => {}, { ignore });
    const split = [handler(applied, 'apply'), handler(failed, 'undo')];
    const refusal = /handler apply .*ignore: \["credit.failed"\][^]*handler undo .*ignore: \["credit.apply"\]/;
    await assert.rejects(start(split), refusal);
    await assert.rejects(drain({}, split), refusal);
    const right = [
      handler(applied, 'apply', ['credit.failed', 'credit.obsolete']), handler(failed, 'undo', ['*']),
      handler(applied, 'both'), handler(failed, 'both'), handler(topic('other'), 'other'),
    ];
    await assert.rejects(start(right), /missing/);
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
      [() => orders.handle('a', run, { inboxRetentionDays: 0.04 }), /inboxRetentionDays must be a number of days, such as 30, and at least an hour/],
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
