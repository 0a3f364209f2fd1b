// The worker for Node.js. ../description_test.go says what the description and the steps mean.
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import * as postrider from 'postrider';

const { transaction, work } = postrider;
const description = JSON.parse(process.env.WORKER);
const databaseUrl = description.database_url;
const mysql = databaseUrl.startsWith('mysql');
const pool = mysql
  ? (await import('mysql2/promise')).createPool({ uri: databaseUrl, connectionLimit: description.pool })
  : new (await import('pg')).Pool({ connectionString: databaseUrl, max: description.pool }).on('error', () => {});
const insert = `INSERT INTO effects (handler, k, n) VALUES (${mysql ? '?, ?, ?' : '$1, $2, $3'})`;
const value = new AsyncLocalStorage();
const otel = description.caller_trace ? await import('@opentelemetry/api') : undefined;

const isOpen = (gate) => existsSync(join(description.gates, gate));

async function waitFor(gate, signal) {
  while (!isOpen(gate)) await sleep(50, undefined, { signal });
}

async function takeSteps(name, tx, message) {
  const { signal } = message;
  const { n = 0, at } = message.data;
  const own = at ? description.run_steps : message.data.steps;
  const steps = message.failure ? message.data.give_up : own;
  const actions = {
    insert: () => tx.query(insert, [name, message.key, n]),
    execute: (statement) => tx.query(statement),
    async stream(gate) {
      // The result exceeds the stream's buffer, but fits into the socket's.
      const { default: copy } = await import('pg-copy-streams');
      const rows = tx.query(copy.to("COPY (SELECT repeat('x', 1000) FROM generate_series(1, 300)) TO STDOUT"));
      await pipeline(rows, async (chunks) => {
        await waitFor(gate, signal);
        await chunks.toArray();
      });
    },
    commit: () => tx.query('COMMIT'),
    pool: () => pool.query('SELECT 1'),
    fail: (text) => Promise.reject(new Error(text)),
    closed(gate) {
      if (!isOpen(gate)) throw new Error(gate);
    },
    reject: (text) => Promise.reject(new postrider.PermanentError(text)),
    postpone: () => Promise.reject(new postrider.Snooze(3600, 'not yet')),
    wait: (gate) => waitFor(gate, signal),
    hang: (gate) => waitFor(gate),
    async outlast(gate) {
      if (!signal.aborted) await once(signal, 'abort');
      console.log('cancelled', message.key);
      await waitFor(gate);
    },
    snooze(gate) {
      if (!isOpen(gate)) throw new postrider.Snooze(0.2, 'not yet');
    },
    sleep: (ms) => sleep(Number(ms), undefined, { signal }),
    block: (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(ms)),
    kill: () => process.kill(process.pid, 'SIGKILL'),
    context() {
      console.log('context', message.key, otel.trace.getActiveSpan()?.spanContext().traceId, value.getStore());
      value.enterWith('leaked');
    },
  };
  console.log('started', name, message.key);
  try {
    for (const step of steps ?? []) await actions[step.do](step.arg);
  } finally {
    console.log('ended', name, message.key);
  }
}

async function obeyCommands() {
  let held = [];
  for await (const command of createInterface({ input: process.stdin })) {
    try {
      if (command === 'query') await pool.query('SELECT 1');
      if (command === 'hold') held = await Promise.all(Array.from({ length: description.pool }, () => pool.connect()));
      if (command === 'release') held.forEach((connection) => connection.release());
      console.log('done', command);
    } catch (error) {
      console.log('failed', command, error.message);
    }
  }
  process.exit(1); // the test is gone
}

async function handle(h, tx, messages) {
  if (messages.length === 0) console.log('empty batch', h.name);
  for (const message of messages) {
    const receipt = {
      handler: h.name,
      event: h.event,
      id: message.id,
      topic: message.topic,
      key: message.key,
      type: message.type,
      tenant: message.headers.tenant,
      n: message.data.n,
      at: message.data.at,
      attempt: message.attempt,
      last_attempt: message.lastAttempt,
      enqueued_ms: message.enqueuedAt?.getTime(),
      among: messages.length,
      failure: message.failure,
    };
    console.log('received', JSON.stringify(receipt));
  }
  for (const message of messages) await takeSteps(h.name, tx, message);
}

/** Returns the handler under the name that its give-up function reports. */
const givingUp = (h) => ({ ...h, name: `give up ${h.name}` });

function untypedFunction(h) {
  return (tx, message, { signal, attempt, lastAttempt, enqueuedAt }) => {
    const data = JSON.parse(Buffer.from(message.payload).toString());
    const { failure } = message; // it is not enumerable
    return handle(h, tx, [{ ...message, failure, data, signal, attempt, lastAttempt, enqueuedAt }]);
  };
}

function untypedHandler(h) {
  return {
    name: h.name,
    topics: [h.topic],
    concurrency: h.concurrency,
    timeoutSeconds: h.timeout_ms / 1000 || undefined,
    route: {
      continue: h.continue || undefined,
      retry: { max_attempts: h.max_attempts, initial: `${h.retry_ms}ms`, max: `${h.retry_ms}ms` },
    },
    handler: untypedFunction(h),
    ...(h.give_up && { giveUp: untypedFunction(givingUp(h)) }),
    ...(h.cron && { cron: h.cron, timeZone: h.time_zone }),
  };
}

const topics = new Map();

/** Declares the topic with all its events at its first use. */
function eventOf(h) {
  if (!topics.has(h.topic)) {
    const topic = postrider.topic(h.topic);
    topics.set(h.topic, [topic, ...description.events.map((type) => topic.event(type))]);
  }
  return topics.get(h.topic).find((event) => event.type === h.event);
}

/** Returns a function for one message. */
function typedFunction(h) {
  return h.kind === 'call' ? (message) => handle(h, pool, [message]) : (tx, message) => handle(h, tx, [message]);
}

function typedHandler(h) {
  const event = eventOf(h);
  const settings = {
    concurrency: h.concurrency,
    timeoutSeconds: h.timeout_ms / 1000 || undefined,
    maxAttempts: h.max_attempts,
    backoff: { initialSeconds: h.retry_ms / 1000, maxSeconds: h.retry_ms / 1000 },
    route: h.continue ? { continue: h.continue } : undefined,
    ...(h.ignore && { ignore: h.ignore }),
    ...(h.give_up && { giveUp: typedFunction(givingUp(h)) }),
    ...(h.cron && { cron: h.cron, timeZone: h.time_zone }),
  };
  if (h.kind === 'handle') return event.handle(h.name, typedFunction(h), settings);
  if (h.kind === 'call') return event.handleWithoutTx(h.name, typedFunction(h), settings);
  return event.handleBatch(h.name, (tx, messages) => handle(h, tx, messages), { ...settings, batchSize: h.batch_size });
}

const handlers = description.handlers.map((h) => (h.kind ? typedHandler(h) : untypedHandler(h)));

function options(http) {
  return {
    databaseUrl,
    pool,
    binary: description.binary,
    drainSeconds: description.drain_ms / 1000 || undefined,
    settings: { lease: `${description.lease_ms}ms`, http },
    ...(description.wait && { waitForDatabase: true }),
  };
}

async function run() {
  const separately = (handler, i) =>
    work({
      ...options(i === 0 ? description.http : 'off'),
      ...(description.handlers[i].kind
        ? { handlers: [handler] }
        : { ...handler, transaction: (run) => transaction(pool, run) }),
    });
  const calls = description.separate ? handlers.map(separately) : [work({ ...options(description.http), handlers })];
  const workers = await Promise.all(calls);
  await Promise.all(workers.map((worker) => worker.done));
}

async function runInCallersTrace() {
  const { AsyncLocalStorageContextManager } = await import('@opentelemetry/context-async-hooks');
  otel.context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  const span = { traceId: description.caller_trace, spanId: 'b7ad6b7169203331', traceFlags: 1 };
  await otel.context.with(otel.trace.setSpanContext(otel.context.active(), span), run);
}

// The application has no listener for SIGTERM, so the package ends the process after the stop.
void obeyCommands();
try {
  await value.run('caller', otel ? runInCallersTrace : run);
} catch (error) {
  console.log('raised', error.message);
  process.exit(1);
}
