// `drain` does what the relay does in the section "helpers" of clients/vectors.json.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import pg from 'pg';
import { PermanentError, Snooze, topic } from 'postrider';
import { drain } from 'postrider/testing';
import { failure } from './calls.js';
import { vectors } from './vectors.js';

const errors = { error: failure, permanent: new PermanentError('refused'), snooze: new Snooze(1200) };

function handlerOf(steps, { handler: o, outcomes = {} }, calls) {
  const attemptOf = (m) => `${m.data} #${m.attempt}${m.lastAttempt ? ' last' : ''}`;
  async function play(name, call) {
    const outcome = outcomes[name]?.shift() ?? 'ok';
    calls.push(`${call}: ${outcome}`);
    if (outcome !== 'ok') throw errors[outcome];
  }
  const handle = (_, messages) => play(messages.map((m) => m.data).join(' '), messages.map(attemptOf).join(', '));
  const giveUp = (_, m) => play(`give up ${m.data}`, `${attemptOf(m)}, given up as ${m.failure.state}`);
  const backoff = { initialSeconds: o.retry_initial, factor: o.retry_factor, maxSeconds: o.retry_max };
  const options = { maxAttempts: o.max_attempts, order: o.order, onFailure: o.on_failure, backoff, giveUp: o.give_up ? giveUp : undefined };
  if (o.batch_size) return steps.handleBatch('steps', handle, { ...options, batchSize: o.batch_size });
  return steps.handle('steps', (tx, m) => handle(tx, [m]), options);
}

async function write(tx, steps, step, now) {
  for (const action of ['enqueue', 'schedule']) {
    for (const { name, ...delays } of step[action] ?? []) {
      const times = Object.entries(delays).map(([field, seconds]) => [field, new Date(now + 1000 * seconds)]);
      await steps[action](tx, name[0].replace('_', ''), name, Object.fromEntries(times));
    }
  }
  if (step.cancel) await steps.cancel(tx, step.cancel);
}

// drain rethrows each error of a handler, and the next call goes on. It does not tell which messages have failed for good.
async function deliverDue(tx, handler, now) {
  try {
    await drain(tx, handler, { now: new Date(now) });
  } catch (error) {
    if (error !== errors.error && error !== errors.permanent) throw error;
    await deliverDue(tx, handler, now);
  }
}

for (const scenario of vectors.helpers) {
  test(`drain: ${scenario.name}`, async (t) => {
    const tx = new pg.Client(process.env.DATABASE_URL);
    await tx.connect();
    t.after(() => tx.end());
    await tx.query('BEGIN');
    const steps = topic('steps');
    const calls = [];
    const handler = handlerOf(steps, scenario, calls);
    let now = Date.now();
    for (const step of scenario.steps) {
      await write(tx, steps, step, now);
      now += 1000 * (step.advance ?? 0);
      await deliverDue(tx, handler, now);
      assert.deepEqual(calls.splice(0).sort((a, b) => a[0].localeCompare(b[0])), step.calls ?? []);
    }
  });
}
