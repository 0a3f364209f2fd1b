// The options ignore and giveUp, in `drain` and with a real relay.
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { enqueue, once, PermanentError, topic, webhookReceiver, work } from 'postrider';
import { drain } from 'postrider/testing';
import { z } from 'zod';
import { until } from './calls.js';
import { effect, effects, expect, inSeconds, pool, quickly, rolledBack, send, start } from './database.js';

const decline = () => Promise.reject(new PermanentError('declined'));

test('drain skips only ignored types, and leaves no inbox record of them', () => rolledBack(async (tx) => {
  const [plain, other] = [topic('typed'), topic('typed-other')];
  const [paid, viewed] = [plain.event('paid'), plain.event('viewed')];
  for (const [target, data] of [[plain, 'plain'], [viewed, 'viewed'], [paid, 'paid']]) await target.enqueue(tx, 'k', data);
  assert.equal(await drain(tx, paid.handle('typed', effect, { ignore: ['*', 'paid'] })), 1);
  assert.equal(await drain(tx, [plain.handle('typed', effect, { ignore: ['viewed'] }), paid.handle('typed', effect, { ignore: [''] })]), 1);
  assert.equal(await drain(tx, viewed.handleBatch('typed', (tx, [m]) => effect(tx, m))), 1);
  assert.deepEqual(await effects('typed', tx), ['paid', 'plain', 'viewed']);

  const options = { giveUp: () => assert.fail('given up') };
  const mixed = [plain.handle('mixed', async () => {}, options), other.handle('mixed', effect, { ignore: ['*'] })];
  await assert.rejects(drain(tx, mixed, { retry: true }), {
    message: 'postrider: the handler has no function for topic "typed", type "viewed": deploy one, or add the option ignore: ["viewed"]',
  });
  assert.equal(await drain(tx, mixed), 0);
  await assert.rejects(drain(tx, paid.handle('untyped', effect)), /for topic "typed" without a type: .* ignore: \[""\]/);
}));

test('a give-up function belongs to one type, and its error joins the first', () => rolledBack(async (tx) => {
  const orders = topic('declined', z.string());
  const refunds = orders.event('refunded');
  const giveUp = async (tx, m) => (m.data === 'worse' ? assert.fail('no table') : effect(tx, m));
  const handlers = [orders.handle('declined', decline, { giveUp, maxAttempts: 1 }), refunds.handle('declined', decline)];
  for (const [target, data] of [[orders, 'bad'], [orders, 'worse'], [topic('declined'), 7], [refunds, 'plain']]) await target.enqueue(tx, null, data);
  for (const message of [/^declined; then its give-up function failed: no table$/, /^postrider: cannot decode(?!.*give-up)/, /^declined$/]) {
    await assert.rejects(drain(tx, handlers, { retry: true }), { message });
  }
  assert.equal(await drain(tx, handlers, { retry: true }), 0);
  assert.deepEqual(await effects('declined', tx), ['bad']);
}));

test("an untyped handler's expired message is given up, and can be enqueued again", () => rolledBack(async (tx) => {
  await enqueue(tx, { topic: 'raw.late', payload: 'a', expires: inSeconds(60) });
  const seen = [];
  async function giveUp(tx, message, { attempt, lastAttempt }) {
    seen.push([message.failure, attempt, lastAttempt]);
    await enqueue(tx, { ...message, id: undefined, topic: 'dead' });
  }
  assert.equal(await drain(tx, { name: 'raw', topics: ['raw.*'], handler: decline, giveUp }, { now: inSeconds(90) }), 1);
  assert.deepEqual(seen, [[{ state: 'expired', error: 'the message expired before it was handled' }, 1, true]]);
}));

test('a worker gives a message up with each kind of handler, and its key goes on', async (t) => {
  const payments = topic('payments');
  const pay = async (tx, name, data) => {
    await effect(tx, { topic: name, data });
    if (data === 'bad') throw new Error('declined');
  };
  const note = (tx, name, { failure, attempt }) => effect(tx, { topic: name, data: `${failure.state} #${attempt}: ${failure.error}` });
  const options = (name) => ({ ignore: ['viewed'], giveUp: (tx, m) => note(tx, name, m) });
  const logged = [];
  await send([payments, 'bad'], [payments.event('viewed'), 'viewed'], [payments, 'good']);
  await start(t, [
    payments.handle('pay-one', (tx, m) => pay(tx, 'pay-one', m.data), options('pay-one')),
    payments.handleBatch('pay-batch', async (tx, all) => {
      for (const m of all) await pay(tx, 'pay-batch', m.data);
    }, options('pay-batch')),
    payments.handleWithoutTx('pay-call', (m) => (m.data === 'bad' ? Promise.reject(new Error('declined')) : pay(pool, 'pay-call', m.data)), {
      ignore: ['*'], giveUp: (m) => note(pool, 'pay-call', m),
    }),
    {
      name: 'pay-raw', topics: ['payments'], handler: async (tx, m) => m.type || pay(tx, 'pay-raw', JSON.parse(m.payload)),
      giveUp: (tx, { failure }, { attempt }) => note(tx, 'pay-raw', { failure, attempt }),
    },
  ], { maxAttempts: 2, ...quickly, log: ({ message, fields }) => /given up|gave up/.test(message) && logged.push(fields.route) });
  const names = ['pay-batch', 'pay-call', 'pay-one', 'pay-raw'];
  for (const name of names) await expect(name, ['failed #3: declined', 'good']);
  await until(() => assert.deepEqual(logged.toSorted(), names));
});

test('ignore and giveUp are refused where they cannot work', async () => {
  const orders = topic('orders');
  const giveUp = async () => {};
  for (const [options, message] of [
    [{ ignore: 'paid' }, /ignore must be an array of event types/],
    [{ ignore: [orders.event('paid')] }, /ignore must be an array of event types/],
    [{ ignore: ['order.*'] }, /ignore takes no pattern/],
    [{ giveUp: true }, /giveUp must be a function/],
    [{ giveUp: (tx, message) => message }, /gets only the message/],
  ]) assert.throws(() => orders.handleWithoutTx('mail', giveUp, options), message);
  const handlers = [orders.handle('billing', effect)];
  await assert.rejects(work({ pool, handlers, giveUp }), /giveUp cannot stand beside handlers/);
  await assert.rejects(work({ pool, handlers, ignore: ['*'] }), /work has no option ignore/);
  await rolledBack((tx) => assert.rejects(once(tx, 'billing', { id: randomUUID() }, giveUp, { giveUp }), /only a worker gives messages up/));
  assert.throws(() => webhookReceiver({ secrets: [`whsec_${randomBytes(32).toString('base64')}`], giveUp }, giveUp), /has no option giveUp/);
});
