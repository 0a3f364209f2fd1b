// The same tests for each driver, directly and through PgBouncer. Afterwards a relay sends what
// they have committed, and test/clients/node compares it. Only messages with the topic "sent" may be there.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import pg from 'pg';
import { enqueue, enqueued, forget, lockKeys, once, topic } from 'postrider';
import { drain, reset } from 'postrider/testing';
import { calls, checkMany, checkTimers, failure, never, refused, rollBack } from './calls.js';
import { drivers } from './drivers.js';

const payloads = {
  object: { snake_case: 'C:\\101 ä 😀 $1 ?', a: [null, 1.5], big: 9007199254740993n, at: new Date(0) },
  array: [1, 2],
  text: '"C:\\101" \\x41 \0 ä',
  bytes: new Uint8Array([9, 0, 255, 92, 49, 9]).subarray(1, 5),
  empty: Buffer.alloc(0),
  null: null,
};

for (const [way, url] of [['direct', process.env.DATABASE_URL], ['pooled', process.env.POOLER_URL]]) {
  for (const [driver, connect] of Object.entries(drivers)) {
    const name = `${driver} ${way}`;
    describe(name, () => {
      let d;
      const observer = new pg.Client({ connectionString: process.env.DATABASE_URL });
      const count = async (from, ...params) => Number((await observer.query(`SELECT count(*) FROM ${from}`, params)).rows[0].count);
      before(async () => { [d] = await Promise.all([connect(url), observer.connect()]); });
      after(() => Promise.all([d.close(), observer.end()]));

      test('committed', () => (d.plain ?? d.transaction)(async (tx) => {
        const headers = { snake_case: '{"a":\0"ä"}' };
        const ids = await enqueue(tx, Object.entries(payloads).map(([type, payload]) => ({ topic: 'sent', key: name, type, payload, headers })));
        ids.push(await enqueue(tx, { topic: 'sent', key: name, type: 'json', payload: '{ "a": 1.0 }', contentType: 'application/json', headers }));
        const all = await enqueued(tx);
        assert.deepEqual(all.map((m) => m.id), ids);
        assert.deepEqual(all[1], { id: ids[1], topic: 'sent', key: name, type: 'array', headers, payload: Buffer.from('[1,2]'), contentType: 'application/json' });
      }));

      test('one message is stored like one of several', () => rollBack(d, async (tx) => {
        const at = '2200-01-01T00:00:00+01:00'; // a text that a driver could take for a time
        const message = { id: randomUUID(), topic: '["ä $1 ?"]', key: at, type: 'null', payload: Buffer.alloc(0), headers: { at }, notBefore: new Date(0), expires: new Date(at) };
        await enqueue(tx, message);
        await enqueue(tx, [message, message]);
        const [one, ...several] = await enqueued(tx);
        assert.deepEqual([one, one], several);
      }));

      test('enqueueMany writes all in their order, or none', () => rollBack(d, (tx) => checkMany(tx, driver === 'pg' ? 2000 : 50)));

      test('timers', () => rollBack(d, checkTimers));

      test("with an application's privileges, drain finds nothing and reset is refused", async () => {
        await rollBack(d, async (tx) => assert.equal(await drain(tx, topic('sent').handleWithoutTx('never', assert.ifError)), 0));
        await assert.rejects(reset(d.db), /connect as their owner/);
      });

      // A pooler without prepared statements may give the next transaction another session.
      test('enqueue leaves no prepared statement in its session', () => rollBack(d, async (tx) => {
        await topic('never').enqueue(tx, 'k', 1);
        await topic('never').enqueueMany(tx, [{ key: 'a', data: 1 }, { key: 'b', data: 2 }]);
        await d.sql(tx, "SELECT 1 / (count(*) = 0)::int FROM pg_prepared_statements WHERE statement ~ '[.]enqueue[(]'");
      }));

      test('rolled back', () => rollBack(d, (tx) => enqueue(tx, never)));

      test('another schema', () => rollBack(d, async (tx) => {
        const options = { schema: process.env.OTHER_SCHEMA };
        await lockKeys(tx, [1], options);
        await once(tx, name, { id: randomUUID() }, () => enqueue(tx, never, options), options);
        assert.deepEqual([(await enqueued(tx, options)).length, (await enqueued(tx)).length], [1, 0]);
      }));

      test('refused outside a transaction', async () => {
        for (const call of calls) {
          await assert.rejects(call(d.db), refused);
          await d.transaction(() => assert.rejects(call(d.db), refused));
          await d.others?.((other) => assert.rejects(call(other), refused));
        }
      });

      // Some drivers refuse these themselves, with their own errors.
      test('refused after the end of the transaction', async () => {
        const ended = [];
        await d.transaction(async (tx) => { ended.push(tx); });
        await rollBack(d, (tx) => ended.push(tx));
        for (const tx of ended) for (const call of calls) await assert.rejects(call(tx));
      });

      // A client of pg is the same object in the next transaction.
      if (driver !== 'pg') {
        test('refused while the connection is in the next transaction', async () => {
          let ended;
          await d.transaction((tx) => lockKeys((ended = tx), []));
          await d.transaction(() => assert.rejects(enqueue(ended, never)));
        });
      }

      test('a forgotten await writes nothing after the rollback', async () => {
        let settled;
        await rollBack(d, (tx) => { settled = Promise.allSettled([enqueue(tx, never)]); });
        await settled; // The statements may also have come before the ROLLBACK.
      });

      test('an enqueue that outlasts its transaction names the topic and the missing await', async () => {
        let validated, late;
        const validate = () => new Promise((resolve) => { validated = resolve; });
        await (d.plain ?? d.transaction)(async (tx) => { late = topic('never', { '~standard': { validate } }).enqueue(tx, 'k', 1); });
        validated({ value: 1 });
        await assert.rejects(late, /enqueue to topic never needs an open transaction.* await /);
      });

      test('lockKeys locks each key until the end', async () => {
        const keys = [`${name} {a,"b"}`, 7, null];
        const isLocked = async (key) => {
          await observer.query("BEGIN; SET LOCAL lock_timeout = '1ms'");
          const code = await observer.query('SELECT postrider.lock_keys($1::text)', [key]).then(() => '', (error) => error.code);
          await observer.query('ROLLBACK');
          return code === '55P03';
        };
        await d.transaction(async (tx) => {
          await lockKeys(tx, keys);
          assert.deepEqual([await isLocked(keys[0]), await isLocked('7'), await isLocked('')], [true, true, true]);
        });
        await d.transaction((tx) => lockKeys(tx, keys));
      });

      test('once takes effect once', async () => {
        const message = { id: randomUUID() };
        const bill = (tx, m) => d.sql(tx, `INSERT INTO invoices VALUES ('${m.id}')`);
        const invoices = () => count('invoices WHERE order_id = $1', message.id);
        const fail = async (tx, m) => { await bill(tx, m); throw failure; };
        await rollBack(d, (tx) => once(tx, name, message, bill));
        await d.transaction((tx) => assert.rejects(once(tx, name, message, fail), failure)); // commits
        const swallow = (tx) => Promise.resolve(d.sql(tx, 'SELECT 1/0')).catch(() => {});
        await assert.rejects(d.transaction((tx) => once(tx, name, message, swallow)));
        assert.equal(await invoices(), 0);

        const results = await Promise.all([1, 2, 3].map(() => d.transaction((tx) => once(tx, name, message, bill))));
        assert.deepEqual([results.sort(), await invoices()], [[false, false, true], 1]);

        await observer.query("INSERT INTO postrider.inbox SELECT $1, gen_random_uuid(), now() - interval '49 hours' FROM generate_series(1, 1001)", [name]);
        assert.deepEqual([await forget(d.db, name, { days: 3 }), await forget(d.db, name, { days: 2 })], [0, 1001]);
        assert.equal(await count('postrider.inbox WHERE consumer = $1', name), 1);
      });
    });
  }
}
