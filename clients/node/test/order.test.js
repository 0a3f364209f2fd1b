// A key's messages follow their commits, whichever statement a driver sends first. ORDER_URL is a migrated database.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { after, before, describe, test } from 'node:test';
import pg from 'pg';
import { transaction } from 'postrider';
import { drain } from 'postrider/testing';
import { drivers } from './drivers.js';
import { Account, createAccounts, expectCommitOrder, send, typeormEntities, updateWith, withEntity } from './order.js';

const require = createRequire(import.meta.url);
const url = process.env.ORDER_URL;

describe('the order of commits', () => {
  const pool = new pg.Pool({ connectionString: url });
  const database = {
    pool,
    waiting: "SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'transactionid'",
    stored: 'SELECT type, key FROM postrider.log_0 ORDER BY seq',
  };
  before(() => pool.query(createAccounts));
  after(() => pool.end());

  for (const [driver, connect] of Object.entries(drivers)) {
    describe(driver, () => {
      let d;
      before(async () => { d = await connect(url, typeormEntities); });
      after(() => d.close());

      // After a write, an enqueue takes only one statement. With some drivers, that overtakes the update.
      test('Promise.all([update, enqueue])', () => expectCommitOrder(database, (key) => d.transaction(async (tx) => {
        await d.sql(tx, "INSERT INTO accounts VALUES (gen_random_uuid(), 'other')");
        await Promise.all([updateWith(driver, d)(tx, key), send(tx, key)]);
      })));

      test('enqueue, and then update', () => expectCommitOrder(database, (key) => d.transaction(async (tx) => {
        await send(tx, key);
        await updateWith(driver, d)(tx, key);
      })));
    });
  }

  // The trigger shows by using up the budget of a sleeping relay.
  test('drain leaves the trigger to the commit', () => transaction(pool, async (tx) => {
    await tx.query("CREATE TEMP TABLE deferring (id int UNIQUE DEFERRABLE) ON COMMIT DROP; SELECT setval('postrider.wake_budget', 1)");
    await send(tx, 'drained');
    assert.equal(await drain(tx, { name: 'a', topics: ['ordered'], async handler() {} }), 1);
    assert.deepEqual((await tx.query('SELECT last_value FROM postrider.wake_budget')).rows, [{ last_value: '1' }]);
  }));

  test('an entity that MikroORM writes at the commit', async (t) => {
    const orm = await require('@mikro-orm/postgresql').MikroORM.init({ clientUrl: url, entities: [Account], ensureDatabase: false });
    t.after(() => orm.close());
    await expectCommitOrder(database, withEntity(orm));
  });
});
