// Two transactions on one key, for the tests on PostgreSQL and on MySQL.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { enqueue, transaction } from 'postrider';
import { until } from './calls.js';

const require = createRequire(import.meta.url);

export const createAccounts = 'CREATE TABLE accounts (id varchar(36) PRIMARY KEY, state text)';
export const Account = new (require('@mikro-orm/core').EntitySchema)({
  name: 'Account', tableName: 'accounts', properties: { id: { type: 'string', primary: true }, state: { type: 'string' } },
});
export const typeormEntities = [new (require('typeorm').EntitySchema)({
  name: 'Account', tableName: 'accounts', columns: { id: { type: 'varchar', primary: true }, state: { type: 'text' } },
})];

const update = (key, state = 'second') => `UPDATE accounts SET state = '${state}' WHERE id = '${key}'`;
export const send = (tx, key, type = 'second') => enqueue(tx, { topic: 'ordered', key, type, payload: {} });

// These reach the connection later than the same library's plain SQL.
const builders = {
  sequelize: (transaction, id) => transaction.sequelize.define('accounts', { state: 'text' }, { timestamps: false }).update({ state: 'second' }, { where: { id }, transaction }),
  typeorm: (tx, id) => tx.update('Account', id, { state: 'second' }),
  'typeorm-runner': (tx, id) => builders.typeorm(tx.manager, id),
};

/** Returns a function that changes a key's row in a transaction of the driver. */
export const updateWith = (name, d) => builders[name] ?? ((tx, key) => d.sql(tx, update(key)));

/**
 * Calls `second` with the key of a row that another transaction has changed. That one enqueues and commits
 * only when `second` waits for the row. Its message must still come first.
 *
 *   pool     a pool of pg or mysql2
 *   waiting  selects the sessions that wait for the row
 *   stored   selects the messages' types and keys, in the order in which a relay would send them
 */
export async function expectCommitOrder({ pool, waiting, stored }, second) {
  const rows = (sql) => pool.query(sql).then((result) => result.rows ?? result[0]);
  const key = randomUUID();
  await pool.query(`INSERT INTO accounts VALUES ('${key}', 'new')`);
  let ended;
  await transaction(pool, async (tx) => {
    await tx.query(update(key, 'first'));
    ended = second(key);
    await Promise.race([ended, until(async () => assert.equal((await rows(waiting)).length, 1))]);
    await send(tx, key, 'first');
  });
  await ended;
  assert.deepEqual(await rows(`SELECT state FROM accounts WHERE id = '${key}'`), [{ state: 'second' }]);
  assert.deepEqual((await rows(stored)).filter((m) => String(m.key) === key).map((m) => String(m.type)), ['first', 'second']);
}

/** A transaction of MikroORM that changes an entity, enqueues, and leaves the flush to the commit. */
export const withEntity = (orm) => (key) => orm.em.fork({ flushMode: 'commit' }).transactional(async (em) => {
  (await em.findOneOrFail(Account, key)).state = 'second';
  await send(em, key);
});
