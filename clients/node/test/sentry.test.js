// Runs the recipe for error trackers with Sentry's SDK, against a mock of its server.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import * as Sentry from '@sentry/node';
import { Snooze, topic, transaction } from 'postrider';
import { until } from './calls.js';
import { pool } from './database.js';

/** Returns the events that the SDK sends. An envelope is a header, and then a header and a body for each item. */
async function mockSentry(t) {
  const events = [];
  const server = createServer(async (request, response) => {
    const body = await buffer(request);
    const lines = String(request.headers['content-encoding'] === 'gzip' ? gunzipSync(body) : body).split('\n').map((line) => JSON.parse(line));
    events.push(...lines.filter((_, i) => lines[i - 1]?.type === 'event'));
    response.end('{}');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  process.env.SENTRY_DSN = `http://key@127.0.0.1:${server.address().port}/1`;
  return events;
}

test('each failed call and each message that is given up is reported with the tag that its handler has set, and no snooze is', async (t) => {
  const events = await mockSentry(t);
  const { start } = await import('./observed.mjs');
  await pool.query('CREATE TABLE seats (id text UNIQUE DEFERRABLE INITIALLY DEFERRED)');
  const bookings = topic('bookings');
  const orders = ['a', 'b', 'c', 'd', 'e'];
  await transaction(pool, async (tx) => {
    for (const order of orders) await bookings.enqueue(tx, order, order);
  });
  const made = [];
  /** The pause lets other calls set their tags meanwhile. */
  async function tag(handler, order) {
    Sentry.setTag('order', `${handler} ${order}`);
    made.push(`${handler} ${order}`);
    await sleep(20);
  }
  const fail = (handler, order) => tag(handler, order).then(() => Promise.reject(new Error('declined')));
  const snoozed = new Set();
  const logged = [];
  const logger = Object.fromEntries(['debug', 'info', 'warn', 'error'].map((level) => [level, (_, message) => logged.push(message)]));
  const last = { maxAttempts: 1 };
  const worker = await start(pool, [
    bookings.handle('plain', (_, { data }) => fail('plain', data), { ...last, giveUp: (_, { data }) => fail('plain', `${data} given up`) }),
    bookings.handle('lenient', (_, { data }) => fail('lenient', data), { ...last, giveUp: (_, { data }) => tag('lenient', `${data} given up`) }),
    bookings.handle('commit', (tx, { data }) => tag('commit', data).then(() => tx.query('INSERT INTO seats VALUES ($1), ($1)', [data])), last),
    bookings.handle('timeout', (_, { data, signal }) => tag('timeout', data).then(() => sleep(600_000, null, { signal })), { ...last, timeoutSeconds: 0.2 }),
    bookings.handleBatch('batch', (_, all) => fail('batch', all.map(({ data }) => data).join()), { ...last, concurrency: 1 }),
    bookings.handleWithoutTx('call', ({ data }) => fail('call', data), last),
    bookings.handleWithoutTx('snooze', ({ data }) => {
      snoozed.add(data);
      throw new Snooze(600);
    }),
  ], logger);
  t.after(worker.stop);
  const failed = async () => (await pool.query("SELECT FROM postrider.messages WHERE state = 'failed'")).rowCount;
  const givenUp = async () => (await pool.query("SELECT FROM postrider.inbox WHERE consumer = 'lenient'")).rowCount;
  await until(async () => assert.deepEqual([await failed(), await givenUp(), snoozed.size], [25, 5, 5]));
  await worker.stop();
  await Sentry.close(120_000);

  // A batch that is split adds calls to the 40.
  assert.ok(made.length >= 40 && made.some((call) => call.includes(',')), made.join('; '));
  assert.deepEqual(events.map(({ tags }) => tags.order).sort(), made.sort());
  const errors = { commit: /duplicate key/, timeout: /^TimeoutError: the handler took longer than 0.2s/ };
  for (const { tags, exception, message } of events) {
    assert.equal(tags.order.split(' ')[0], tags.handler);
    if (/^lenient . given up/.test(tags.order)) {
      assert.equal(message, 'given up: declined');
      continue;
    }
    const { type, value } = exception.values.at(-1);
    assert.match(`${type}: ${value}`, errors[tags.handler] ?? /^Error: declined/);
  }
  assert.ok(logged.includes('handler failed'));
  t.diagnostic(`${events.length} of ${made.length} failed calls were reported`);
});
