import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { connect as connectSocket, createServer } from 'node:net';
import { test } from 'node:test';
import express from 'express';
import pg from 'pg';
import { PermanentError, Snooze, transaction, UnavailableError, verifyWebhook, WebhookError, webhookReceiver } from 'postrider';
import { drivers } from './drivers.js';
import { bytes, messageOf, vectors } from './vectors.js';

/** Sends the case's request to an app of Express. */
async function post(t, c, handlers, method = 'POST') {
  t.mock.method(Date, 'now', () => c.now * 1000);
  const server = express().use(...handlers).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const [response] = await once(request({ host: '127.0.0.1', port: server.address().port, method, headers: c.headers, agent: false }).end(bytes(c.body)), 'response');
  return { status: response.statusCode, headers: response.headers, text: (await response.toArray()).join('') };
}

for (const c of vectors.webhook) {
  test(`vector of a webhook: ${c.name}`, async (t) => {
    t.mock.method(Date, 'now', () => c.now * 1000);
    const verify = (headers) => verifyWebhook(headers, bytes(c.body), { secrets: c.secrets });
    const isRefusal = (error) => (c.status ? error.status === c.status : /S3|^postrider: .*secret/.test(error.message));
    const hidesSecrets = (error) => !c.secrets.some((secret) => error.message.includes(secret.slice(6)));
    if (c.refuse) assert.throws(() => verify(c.headers), (error) => isRefusal(error) && hidesSecrets(error));
    else if (c.message) assert.deepEqual(verify(new Headers(c.headers)), messageOf(c));
    if (!c.status) return;
    const handled = [];
    const { status, headers } = await post(t, c, [webhookReceiver({ secrets: c.secrets.join('\r\n') + '\n' }, (m) => handled.push(m))]);
    assert.deepEqual([status, handled], [c.status, c.message ? [messageOf(c)] : []]);
    for (const [name, value] of Object.entries(c.responseHeaders ?? {})) assert.equal(headers[name], value);
  });
}

const [good] = vectors.webhook;
const fail = (error) => () => Promise.reject(error);

for (const c of [
  { name: 'the handler fails', handler: fail(Object.assign(new Error('private'), { status: 422 })), status: 500, logged: 1 },
  { name: 'the handler says unavailable', handler: fail(new WebhookError(503, 'later')), status: 503, logged: 1 },
  { name: 'the handler says permanent', handler: fail(new WebhookError(422, 'never')), status: 422, logged: 1, error: 'permanent' },
  { name: 'express.json has read the body', parser: express.json(), status: 503, logged: 1, says: /before express.json/ },
  { name: 'express.raw has kept the body', parser: express.raw({ type: '*/*' }), status: 204 },
  { name: 'rawBody has the body', parser: express.json({ verify: (req, _, body) => { req.rawBody = body; } }), status: 204 },
  { name: 'the largest body', maxBytes: good.body.length, status: 204 },
  { name: 'too large', maxBytes: good.body.length - 1, status: 413 },
  { name: 'too large, behind express.raw', parser: express.raw({ type: '*/*' }), maxBytes: 1, status: 413 },
  { name: 'PUT', method: 'PUT', status: 405 },
]) {
  test(`receiver: ${c.name}`, async (t) => {
    const logged = [];
    const receiver = webhookReceiver({ secrets: good.secrets, maxBytes: c.maxBytes, onError: (error) => logged.push(error) }, c.handler ?? (() => {}));
    const { status, headers, text } = await post(t, good, [c.parser, receiver].filter(Boolean), c.method);
    assert.deepEqual([status, headers['postrider-error'], logged.length], [c.status, c.error, c.logged ?? 0]);
    assert.match(text, c.says ?? /^(?!.*private)/);
  });
}

test('wrong settings and a parsed body are refused', () => {
  assert.throws(() => webhookReceiver({ secrets: undefined }, () => {}), /no secret/);
  assert.throws(() => webhookReceiver({ secrets: good.secrets, toleranceSeconds: NaN }, () => {}), /positive/);
  assert.throws(() => webhookReceiver({ secrets: good.secrets, tolerance: 30 }, () => {}), /no option tolerance;.*toleranceSeconds/);
  assert.throws(() => verifyWebhook(good.headers, bytes(good.body), { secrets: good.secrets, limit: 1 }), /no option limit;/);
  assert.throws(() => verifyWebhook(good.headers, JSON.parse(good.body), { secrets: good.secrets }), /bytes of the body/);
});

/** Returns the port of a server that resets each established connection, like a proxy without its database. */
async function dropping(t, drop = (socket) => socket.once('data', () => socket.resetAndDestroy())) {
  const server = createServer(drop).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return server.address().port;
}

const quiet = { secrets: good.secrets, onError() {} };

// After a reset, these throw a socket error without an address or any other sign of its origin.
const withBareErrors = ['knex', 'pg-promise', 'typeorm', 'typeorm-runner'];

for (const [name, connect] of Object.entries(drivers)) {
  test(`receiver: the database is down, with ${name}`, async (t) => {
    const port = await dropping(t);
    async function handler() {
      const d = await connect(`postgres://shop@127.0.0.1:${port}/shop`);
      await d.transaction((tx) => d.sql(tx, 'SELECT 1')).finally(d.close);
    }
    assert.equal((await post(t, good, [webhookReceiver(quiet, handler)])).status, withBareErrors.includes(name) ? 502 : 503);
  });
}

test('receiver: MySQL is down, or only another service', async (t) => {
  const port = await dropping(t, (socket) => socket.resetAndDestroy()); // its client sends nothing first
  const { createConnection } = await import('mysql2/promise');
  const status = async (handler) => (await post(t, good, [webhookReceiver(quiet, handler)])).status;
  assert.deepEqual([await status(() => createConnection({ host: '127.0.0.1', port })), await status(() => fetch(`http://127.0.0.1:${port}`))], [503, 500]);
});

test("receiver: another server's reset is no outage of the database", async (t) => {
  const at = { host: '127.0.0.1', port: await dropping(t) };
  const wrapped = (cause) => Promise.reject(new Error('cannot notify the customer', { cause }));
  const call = () => once(request({ ...at, agent: false }).end(), 'response');
  for (const handler of [call, () => call().catch(wrapped), () => once(connectSocket(at, function () { this.write('hello'); }), 'data')]) {
    const { status, text } = await post(t, good, [webhookReceiver(quiet, handler)]);
    assert.deepEqual([status, text.includes('database')], [502, false]);
  }
});

test('receiver: the pool of transaction is down, and the stack names no driver, as in a bundle', async (t) => {
  const pool = new pg.Pool({ host: '127.0.0.1', port: await dropping(t) });
  t.after(() => pool.end());
  const withoutStack = (error) => Promise.reject(Object.assign(error, { stack: '' }));
  const handler = () => transaction(pool, () => assert.fail()).catch(withoutStack);
  assert.equal((await post(t, good, [webhookReceiver(quiet, handler)])).status, 503);
});

test('receiver: a Request', async (t) => {
  t.mock.method(Date, 'now', () => good.now * 1000);
  const receive = (body, handler) =>
    webhookReceiver({ ...quiet, maxBytes: 4096 }, handler)(new Request('http://127.0.0.1/', { method: 'POST', headers: good.headers, body, duplex: 'half' }), { params: {} });
  assert.equal((await receive(bytes(good.body), (m) => assert.deepEqual(m, messageOf(good)))).status, 204);
  assert.equal((await receive(null)).status, 401);
  let chunks = 0;
  const large = new ReadableStream({ pull: (c) => (++chunks < 1000 ? c.enqueue(new Uint8Array(1024)) : c.close()) });
  assert.deepEqual([(await receive(large)).status, chunks < 10], [413, true]);
  for (const [error, ...want] of [[new Snooze(30), 429, '30'], [new PermanentError('no'), 422, null], [new UnavailableError('later'), 503, null]]) {
    const { status, headers } = await receive(bytes(good.body), fail(error));
    assert.deepEqual([status, headers.get('postrider-snooze')], want);
  }
});
