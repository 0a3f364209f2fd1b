import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { after, afterEach, before, beforeEach, describe, test } from 'node:test';
import { runInNewContext } from 'node:vm';
import pg from 'pg';
import * as postrider from 'postrider';
import { bytes, inputOf, messageOf, vectors } from './vectors.js';

const { enqueue, enqueued, forget, fromKafka, fromSqs, lockKeys, once } = postrider;
const require = createRequire(import.meta.url);

test('import and require give the same few names', () => {
  const names = ['PermanentError', 'Snooze', 'UnavailableError', 'WebhookError', 'binaryPath', 'cancel', 'enqueue', 'enqueueStatement', 'enqueued', 'forget',
    'fromKafka', 'fromSqs', 'lockKeys', 'migrate', 'once', 'schedule', 'topic', 'transaction', 'verifyWebhook', 'webhookReceiver', 'work'];
  assert.deepEqual([Object.keys(postrider), Object.keys(require('postrider')).sort()], [names, names]);
});

describe('in a transaction', () => {
  const tx = new pg.Client({ connectionString: process.env.DATABASE_URL });
  before(() => tx.connect());
  after(() => tx.end());
  beforeEach(() => tx.query('BEGIN'));
  afterEach(() => tx.query('ROLLBACK'));

  test('the text of enqueueStatement can be prepared once for all messages', async () => {
    const plain = { topic: 'a', payload: 1 };
    for (const given of [plain, { ...plain, notBefore: new Date() }, [plain, { ...plain, key: 'k' }], []]) {
      const { text, values } = postrider.enqueueStatement(given);
      const { rows } = await tx.query({ name: 'enqueue', text, values });
      assert.deepEqual(rows, [{ count: String([given].flat().length) }]);
    }
  });

  test('a tag or an iterator of its own does not change a value', async () => {
    const list = Object.assign([new Date(0), 1], { *[Symbol.iterator]() { yield NaN; } });
    await enqueue(tx, { topic: 'a', payload: { tagged: { [Symbol.toStringTag]: 'Order', id: 1 }, list } });
    assert.equal(String((await enqueued(tx))[0].payload), '{"tagged":{"id":1},"list":["1970-01-01T00:00:00.000Z",1]}');
  });

  for (const c of vectors.enqueue) {
    test(`vector: ${c.name}`, async () => {
      const call = enqueue(tx, inputOf(c));
      if (c.refuse) return assert.rejects(call, /bytes|needs a (topic|name)|NUL|expires/);
      const id = await call;
      assert.match(id, /^.{14}7.{4}[89ab]/);
      assert.deepEqual(await enqueued(tx), [{ id, ...messageOf(c) }]);
    });
  }

  test('what cannot arrive exactly is refused, and so is the rest of its list', async () => {
    const circle = {};
    circle.self = circle;
    for (const [wrong, says] of [
      [{ payload: undefined }, /payload is undefined/], [{ payload: { a: [undefined] } }, /payload.a\[0\] is undefined/],
      [{ payload: { a: [NaN] } }, /payload.a\[0\] is NaN/], [{ payload: new Array(1) }, /undefined/], [{ payload: Infinity }, /Infinity/],
      [{ payload: new Map() }, /Map/], [{ payload: [new Set()] }, /Set/], [{ payload: Promise.resolve() }, /Promise/], [{ payload: { f() {} } }, /Function/],
      [{ payload: [Buffer.alloc(1)] }, /bytes/], [{ payload: [new Date(NaN)] }, /valid Date/], [{ payload: circle }, /itself/],
      [{ payload: '\ud800' }, /surrogate/], [{ payload: { '\ud800': 1 } }, /surrogate/], [{ key: '\ud800' }, /surrogate/], [{ headers: { a: '\ud800' } }, /surrogate/],
      [{ key: 1.5 }, /integer/], [{ key: 2 ** 53 }, /integer/], [{ key: {} }, /key must be/], [{ headers: { a: 1 } }, /header a/], [{ headers: new Map() }, /headers/],
      [{ id: '4711' }, /UUID/], [{ id: '00000000-0000-0000-0000-000000000000' }, /UUID/], [{ notBefore: 5 }, /Date/], [{ content_type: 'a/b' }, /no field content_type/],
    ]) {
      await assert.rejects(enqueue(tx, [{ topic: 'a', payload: 1 }, { topic: 'a', payload: 1, ...wrong }]), says);
    }
    await assert.rejects(lockKeys(tx, 'ab'), /array/);
    await assert.rejects(once(tx, '', { id: randomUUID() }, async () => {}), /name/);
    await assert.rejects(forget(tx, 'billing', 30), /days/);
    await assert.rejects(forget(tx, 'billing', { days: 0.04 }), /at least an hour/);
    assert.equal(await forget(tx, 'nobody', { days: 1 / 24 }), 0);
    await assert.rejects(enqueue(undefined, []), /first argument/);
    assert.deepEqual(await enqueued(tx), []);
  });

  test('a payload is the same whether or not JSON.stringify can write all of it', async () => {
    const plain = { a: [-0, 1e21, 'ä"\n', null, true], at: new Date(0), none: undefined, bare: Object.create(null) };
    const deep = Array.from({ length: 40 }).reduce((inner) => [inner], plain);
    await enqueue(tx, [plain, deep, [plain, 1n, { toJSON: () => 2n }]].map((payload) => ({ topic: 'a', key: 'k', payload })));
    assert.deepEqual((await enqueued(tx)).map((m) => String(m.payload)), [plain, deep, [plain, 1, 2]].map((value) => JSON.stringify(value)));
  });

  test('toJSON is called once, and the data stays as it was', async () => {
    class Money { cents = 1; toJSON() { return Object.assign(new Money(), { cents: this.cents + 1 }); } }
    const shared = Object.freeze([new Money()]);
    const payload = Object.freeze({ a: shared, ['__proto__']: new Money(), b: shared, heir: Object.create({ inherited: NaN }) });
    await enqueue(tx, { topic: 'a', payload });
    assert.equal(String((await enqueued(tx))[0].payload), JSON.stringify(payload));
  });

  test('a new id begins with the time', async (t) => {
    t.mock.method(Date, 'now', () => 0x01ff_ffff_000a);
    assert.match(await enqueue(tx, { topic: 'a', payload: 1 }), /^01ffffff-000a-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
  });

  test('enqueueMany reads each item before it asks for the next', async () => {
    const item = { key: 'k', data: {}, headers: {} };
    await postrider.topic('a').enqueueMany(tx, ['1', '2'].values().map((n) => ((item.data.n = item.headers.n = n), item)));
    assert.deepEqual((await enqueued(tx)).map((m) => `${m.payload} ${m.headers.n}`), ['{"n":"1"} 1', '{"n":"2"} 2']);
  });

  test('undefined properties are omitted', async () => {
    await enqueue(tx, { topic: 'a', payload: new (class { note; id = 1; items = [{ a: undefined, b: null }]; })(), headers: { tenant: undefined } });
    assert.deepEqual((await enqueued(tx)).map((m) => [String(m.payload), m.headers]), [['{"id":1,"items":[{"b":null}]}', {}]]);
  });

  test('SQLite is named in the error', async () => {
    const drizzle = require('drizzle-orm/sqlite-proxy').drizzle(async () => ({ rows: [] }));
    const orm = { isTransactionActive: true, query: () => Promise.reject({ driverError: { code: 'SQLITE_ERROR' } }) };
    for (const db of [drizzle, orm, { prepare() {}, exec() {} }]) await assert.rejects(enqueue(db, []), /does not support SQLite/);
  });

  test('instances of classes, and values of another context, with require', async () => {
    const payloads = [new (class { id = 1; price = { toJSON: () => '1.10' }; })(), ...runInNewContext('[{ at: new Date(0) }, new Uint8Array([65]).buffer]')];
    await require('postrider').enqueue(tx, payloads.map((payload) => ({ topic: 'a', key: 1, payload })));
    assert.deepEqual((await enqueued(tx)).map((m) => String(m.payload)), ['{"id":1,"price":"1.10"}', '{"at":"1970-01-01T00:00:00.000Z"}', 'A']);
  });

  test('a forgotten await is refused after the commit', async () => {
    const calls = [enqueue(tx, { topic: 'never', payload: 1 }), once(tx, 'never', { id: randomUUID() }, async () => {})];
    await Promise.all([tx.query('COMMIT'), ...calls.map((call) => assert.rejects(call, { code: 'POSTRIDER_NO_TRANSACTION' }))]);
  });

  test('once refuses to overlap, and keeps the earlier messages of its transaction', async () => {
    const [a, b] = [{ id: randomUUID() }, { id: randomUUID() }];
    assert.equal(await once(tx, 'never', a, async () => {}), true);
    await assert.rejects(once(tx, 'never', b, () => once(tx, 'other', b, async () => {})), /another call of once/);
    await assert.rejects(once(tx, 'never', b, () => {}), /no promise/);
    assert.deepEqual([await once(tx, 'never', a, async () => {}), await once(tx, 'never', b, async () => {})], [false, true]);
  });

  test('the trace context is what the propagators of OpenTelemetry write', async () => {
    const { context, createTraceState, defaultTextMapSetter, INVALID_SPAN_CONTEXT, propagation, trace } = require('@opentelemetry/api');
    const { W3CBaggagePropagator, W3CTraceContextPropagator } = require('@opentelemetry/core');
    context.setGlobalContextManager(new (require('@opentelemetry/context-async-hooks').AsyncLocalStorageContextManager)().enable());
    const span = { traceId: '0af7651916cd43dd8448eb211c80319c', spanId: 'b7ad6b7169203331', traceFlags: 1, traceState: createTraceState('a=b') };
    const active = propagation.setBaggage(trace.setSpanContext(context.active(), span), propagation.createBaggage({ user: { value: 'ä, b' }, c: { value: '1' } }));
    const want = {};
    for (const Propagator of [W3CTraceContextPropagator, W3CBaggagePropagator]) new Propagator().inject(active, want, defaultTextMapSetter);
    const message = { topic: 'a', key: 1, payload: 1 };
    await context.with(active, () => enqueue(tx, [message, { ...message, headers: { baggage: 'own=1' } }]));
    await context.with(trace.setSpanContext(context.active(), INVALID_SPAN_CONTEXT), () => enqueue(tx, message));
    context.disable();
    assert.equal(Object.keys(want).length, 3);
    assert.deepEqual((await enqueued(tx)).map((m) => m.headers), [want, { ...want, baggage: 'own=1' }, {}]);
  });
});

const check = (c, decode) => (c.refuse ? assert.throws(decode, /postrider: /) : assert.deepEqual(decode(), messageOf(c)));

for (const c of vectors.sqs) {
  test(`vector of SQS: ${c.name}`, () => {
    for (const a of Object.values(c.delivery.MessageAttributes ?? {})) a.BinaryValue &&= new Uint8Array(Buffer.from(a.BinaryValue, 'base64'));
    check(c, () => fromSqs(c.delivery, c.options));
  });
}

for (const c of vectors.kafka) {
  test(`vector of Kafka: ${c.name}`, () => {
    const { topic, partition, offset, key, value } = c.delivery;
    const headers = Object.create(null); // KafkaJS makes an array of a name's values
    for (const [name, v] of c.delivery.headers) headers[name] = name in headers ? [headers[name], bytes(v)].flat() : bytes(v);
    check(c, () => fromKafka({ topic, partition, message: { offset: String(offset), key: bytes(key ?? null), value: bytes(value), headers } }, c.options));
  });
}
