// A batch handler with each driver and a real relay, on the empty database in BATCHES_URL.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { migrate, once, topic, transaction, work } from 'postrider';
import { z } from 'zod';
import { endPool, list, until } from './calls.js';

const databaseUrl = process.env.BATCHES_URL;
const isMysql = databaseUrl.startsWith('mysql');
const drivers = isMysql
  ? (await import('./mysql-drivers.js')).mysqlDrivers(process.env.MARIADB === 'true')
  : (await import('./drivers.js')).drivers;
const pool = isMysql
  ? (await import('mysql2/promise')).createPool(databaseUrl)
  : new (await import('pg')).Pool({ connectionString: databaseUrl });
const rowsOf = (result) => result.rows ?? result[0];

describe('batches', () => {
  before(async () => {
    await migrate(pool, { shards: 1 });
    await pool.query('CREATE TABLE effects (n SERIAL, route text, body integer)');
  });
  after(() => endPool(pool));

  const lent = () => ({ pool, sql: (tx, text) => tx.query(text), close() {} });
  for (const [name, connect] of Object.entries({ lent, ...drivers })) {
    test(`${name}: new messages commit once and in order, and a held record spends no attempt`, async (t) => {
      const d = await connect(databaseUrl);
      const numbers = topic(name);
      const ids = Array.from({ length: 5 }, () => randomUUID());
      await transaction(pool, async (tx) => {
        for (const n of [0, 1, 2, 2, 3]) await numbers.enqueue(tx, 'k', n, { id: ids[n] });
        await once(tx, name, { id: ids[1] }, async () => {});
      });
      const batches = [];
      const handler = numbers.handleBatch(name, (tx, messages) => {
        batches.push(messages.map(({ data, attempt }) => [data, attempt]));
        return d.sql(tx, `INSERT INTO effects (route, body) VALUES ${messages.map(({ data }) => `('${name}', ${data})`)}`);
      }, { maxAttempts: 1, concurrency: 1 }); // with free calls, the relay would make smaller batches
      const worker = await work({ databaseUrl, pool: d.pool, transaction: d.transaction, handlers: [handler], log() {} });
      t.after(() => worker.stop().then(d.close));
      const committed = (want) => until(async () => {
        const rows = rowsOf(await pool.query(`SELECT body FROM effects WHERE route = '${name}' ORDER BY n`));
        assert.deepEqual(rows.map(({ body }) => body), want);
      });
      await committed([0, 2, 3]);
      assert.deepEqual(batches.flat(), [[0, 1], [2, 1], [3, 1]]);
      assert.ok(batches.length < 3, 'the messages came one by one'); // the relay's first read may end among them

      // These cover both forms of the statement, and an ORM that wraps its error.
      if (!['lent', 'prisma'].includes(name) && process.env.FULL !== 'true') return;
      const rollback = new Error('roll back');
      await assert.rejects(transaction(pool, async (holder) => {
        await once(holder, name, { id: ids[4] }, async () => {});
        await transaction(pool, async (tx) => {
          await numbers.enqueue(tx, 'k', 5);
          await numbers.enqueue(tx, 'k', 4, { id: ids[4] });
        });
        await committed([0, 2, 3, 5]);
        await until(async () => assert.match(await list(databaseUrl, name, 'pending'), /holds its inbox record/));
        throw rollback;
      }), rollback);
      await committed([0, 2, 3, 5, 4]);
    });

    if (!['lent', 'prisma'].includes(name) && process.env.FULL !== 'true') continue;
    test(`${name}: a handler that does not await its enqueue fails, and is rolled back`, async (t) => {
      const d = await connect(databaseUrl);
      const hasty = topic(`${name}-hasty`);
      const next = topic(`${name}-next`, z.int().positive().refine(() => sleep(5, true)));
      const forgetful = (route) => async (tx, given) => {
        for (const { data } of [given].flat()) {
          await d.sql(tx, `INSERT INTO effects (route, body) VALUES ('${route}', ${data})`);
          next.enqueue(tx, 'k', data);
        }
      };
      const routes = ['handle', 'handleBatch'].map((kind) => [kind, `${hasty.name}-${kind.toLowerCase()}`]);
      const handlers = routes.map(([kind, route]) => hasty[kind](route, forgetful(route), { maxAttempts: 1, onFailure: 'release' }));
      await transaction(pool, async (tx) => {
        for (const n of [-1, 1]) await hasty.enqueue(tx, 'k', n);
      });
      const worker = await work({ databaseUrl, pool: d.pool, transaction: d.transaction, handlers, log() {} });
      t.after(() => worker.stop().then(d.close));
      for (const [, route] of routes) {
        await until(async () => {
          const failed = await list(databaseUrl, route, 'failed');
          for (const error of [/cannot enqueue to topic/, /await each query and enqueue/]) assert.match(failed, error);
        });
        assert.deepEqual(rowsOf(await pool.query(`SELECT body FROM effects WHERE route = '${route}'`)), []);
      }
    });
  }
});
