// How schedules are declared. test/clients/contract checks when their runs arrive.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { once, topic, work } from 'postrider';
import { drain, reset } from 'postrider/testing';
import { z } from 'zod';
import { until } from './calls.js';
import { isMysql, pool, rolledBack, rowsOf, start } from './database.js';

const nothing = async () => {};
const table = isMysql ? 'postrider_cron' : 'postrider.cron';

test('a schedule belongs to one topic and type, and not to the name of its handler', async (t) => {
  const nightly = topic('cron.nightly').event('night', z.object({ at: z.coerce.date() }));
  const got = [];
  const note = (m) => got.push([m.topic, m.type, m.data.at]);
  const handlers = [
    nightly.handleWithoutTx('cron', note, { cron: '@yearly', timeZone: 'Asia/Tokyo' }),
    topic('cron.other').handleWithoutTx('cron', note, { cron: '0 0 1 7 *' }),
    topic('cron.none').handleWithoutTx('cron', note),
  ];
  const declared = async () => rowsOf(await pool.query(`SELECT * FROM ${table} ORDER BY topic`)).map((r) => `${r.topic} ${r.expression} ${r.time_zone}`);
  const first = await start(t, handlers);
  await until(async () => assert.deepEqual(await declared(), ['cron.nightly @yearly Asia/Tokyo', 'cron.other 0 0 1 7 * UTC']));
  await first.stop();
  await pool.query(`UPDATE ${table} SET reached = ${isMysql ? 1 : "'2000-01-01'"} WHERE topic = 'cron.nightly'`);
  const second = await start(t, handlers);
  await until(() => assert.ok(got.length > 0));
  assert.match(`${got[0][0]} ${got[0][1]} ${got[0][2].toISOString()}`, /^cron.nightly night \d+-12-31T15:00:00.000Z$/);
  await second.stop();
  await reset(pool); // or the next test's worker would make up for a missed time
  assert.deepEqual(await declared(), []);
});

test('drain takes handlers with cron, and runs what the test has enqueued', () => rolledBack(async (tx) => {
  const cleanup = topic('cron.drained');
  const times = [];
  const handlers = [
    cleanup.handle('cron-typed', async (tx, { data }) => times.push(data.at), { cron: '* * * * *' }),
    { name: 'cron-raw', topics: [cleanup.name], handler: async (tx, m) => times.push(JSON.parse(m.payload).at), cron: '* * * * *' },
  ];
  await cleanup.enqueue(tx, null, { at: '2027-01-08T02:00:00Z' });
  assert.equal(await drain(tx, handlers), 2);
  assert.deepEqual(times, ['2027-01-08T02:00:00Z', '2027-01-08T02:00:00Z']);
}));

test('drain refuses one name twice, and needs no binary', (t) => rolledBack(async (tx) => {
  const raw = { name: 'unchecked', topics: ['cleanup'], handler: nothing };
  await assert.rejects(drain(tx, [raw, raw]), /same name, unchecked/);
  const { PATH } = process.env;
  t.after(() => Object.assign(process.env, { PATH }));
  process.env.PATH = '';
  assert.equal(await drain(tx, { ...raw, cron: '0 0 3 * * *' }), 0);
}));

test('mistakes in a schedule stop work and drain', async () => {
  const cleanup = topic('cleanup');
  const purge = (options, target = cleanup) => target.handle('purge', nothing, options);
  const raw = { name: 'raw', topics: ['cleanup'], handler: nothing };
  for (const [options, message] of [
    [{ cron: 3 }, /handler \w+: cron must be a string/],
    [{ cron: null }, /handler \w+: cron must be a string/],
    [{ timeZone: 'UTC' }, /handler \w+: timeZone needs cron/],
    [{ cron: '@daily', timeZone: 1 }, /handler \w+: timeZone must be a string/],
    [{ cron: '@daily', timezone: 'UTC' }, /has no option timezone; .* timeZone/],
  ]) {
    assert.throws(() => purge(options), message);
    await assert.rejects(work({ pool, ...raw, ...options }), message);
    await rolledBack((tx) => assert.rejects(drain(tx, { ...raw, ...options }), message));
  }
  const cron = '@daily';
  for (const [options, message] of [
    [{ handlers: [purge()], cron }, /cron cannot stand beside handlers/],
    [{ handlers: [purge({ cron: '' })] }, /handler "purge": cron expression "": it needs 5 fields/],
    [{ handlers: [purge({ cron, timeZone: 'Berlin' })] }, /handler "purge": timeZone: time zone "Berlin" is unknown/],
    [{ handlers: [purge({ cron: '0 8 ? * 3' })] }, /write "0 8 \? \* WED" if Sunday is 0/],
    [{ handlers: [purge({ cron, timeZone: 'EST' })] }, /timeZone: time zone "EST" is not a place: write "America/],
    [{ handlers: [purge({ cron }), { ...raw, cron: '@hourly' }] }, /two schedules, .* handler "purge" and .* handler "raw"/],
    [{ ...raw, topics: ['cleanup.*'], cron }, /handler "raw": cron needs exactly one topic/],
    [{ handlers: [purge({ cron }, topic('cleanup', z.object({ at: z.date() })))] }, /purge has cron, but .* a run, \{"at":"[\d:T-]+:00Z"\}: .*data.at/],
  ]) {
    await assert.rejects(work({ pool, log() {}, ...options }), message);
    if (!options.handlers || !options.cron) await rolledBack((tx) => assert.rejects(drain(tx, options.handlers ?? options), message));
  }
  await rolledBack((tx) => assert.rejects(once(tx, 'purge', { id: randomUUID() }, nothing, { cron }), /only a worker enqueues runs/));
});
