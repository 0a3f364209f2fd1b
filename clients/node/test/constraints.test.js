// `drain` checks deferred constraints, although the test's transaction never commits.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { after, before, describe, test } from 'node:test';
import { topic } from 'postrider';
import { drain } from 'postrider/testing';
import { rollBack } from './calls.js';
import { drivers } from './drivers.js';

const require = createRequire(import.meta.url);
const tables = [
  'CREATE TEMP TABLE parents (id int PRIMARY KEY, code int UNIQUE DEFERRABLE)',
  'CREATE TEMP TABLE children (parent int PRIMARY KEY CONSTRAINT "child\'s parent" REFERENCES parents INITIALLY DEFERRED)',
  'CREATE TEMP TABLE fixtures (parent int REFERENCES parents INITIALLY DEFERRED)',
];
const violation = { code: '23503', message: /handler family .*commit.*"child's parent"/ };
const families = topic('families');

const withTables = (d, work) => rollBack(d, async (tx) => {
  for (const table of tables) await d.sql(tx, table);
  await families.enqueue(tx, 'k', {});
  await work(tx);
});

for (const [name, connect] of Object.entries(drivers)) {
  describe(`deferred constraints with ${name}`, () => {
    let d;
    before(async () => { d = await connect(process.env.DATABASE_URL); });
    after(() => d.close());
    const running = (...statements) => async (tx) => {
      for (const statement of statements) await d.sql(tx, statement);
    };
    const orphan = running('INSERT INTO children VALUES (1)');
    const childFirst = running('INSERT INTO children VALUES (1)', 'INSERT INTO parents VALUES (1)');

    test("a handler's violation fails its call, and undoes it", () => withTables(d, async (tx) => {
      await assert.rejects(drain(tx, families.handle('family', orphan)), violation);
      // If the first child were still there, this one would be a duplicate.
      assert.equal(await drain(tx, families.handle('other', childFirst)), 1);
    }));

    test("a fixture's violation fails no handler, and hides none of another constraint", () => withTables(d, async (tx) => {
      await d.sql(tx, 'INSERT INTO fixtures VALUES (2)');
      await assert.rejects(drain(tx, families.handle('family', orphan)), violation);
      assert.equal(await drain(tx, families.handle('other', childFirst)), 1);
    }));

    if (name !== 'pg') return;

    test('batch handlers and raw handlers are checked too, and a violation spends attempts', () => withTables(d, async (tx) => {
      await families.enqueue(tx, 'k', {});
      await assert.rejects(drain(tx, { name: 'family', topics: ['families'], handler: orphan }), violation);
      const afterBackoff = { now: new Date(Date.now() + 3_600_000) };
      await assert.rejects(drain(tx, families.handleBatch('family', orphan), afterBackoff), violation);
      const learns = (tx, { attempt }) => (attempt === 1 ? orphan(tx) : tx.query('SELECT'));
      assert.equal(await drain(tx, families.handle('learns', learns), { retry: true }), 2);
    }));

    test('each constraint keeps its mode', () => withTables(d, async (tx) => {
      await tx.query('SET CONSTRAINTS fixtures_parent_fkey IMMEDIATE');
      await drain(tx, families.handle('family', childFirst));
      await tx.query('INSERT INTO children VALUES (2); SAVEPOINT probe');
      await assert.rejects(tx.query('INSERT INTO fixtures VALUES (2)'), { code: '23503' });
      await tx.query('ROLLBACK TO probe');
      await assert.rejects(tx.query('INSERT INTO parents VALUES (3, 1), (4, 1)'), { code: '23505' });
    }));
  });
}

test('deferred constraints cover the entities that MikroORM would write at the commit', async (t) => {
  const { EntitySchema, MikroORM } = require('@mikro-orm/postgresql');
  const entityOf = (name) => new EntitySchema({ name, tableName: name, properties: { parent: { type: 'integer', primary: true, autoincrement: false } } });
  const [Child, Fixture] = [entityOf('children'), entityOf('fixtures')];
  const orm = await MikroORM.init({ clientUrl: process.env.DATABASE_URL, entities: [Child, Fixture], ensureDatabase: false });
  t.after(() => orm.close());
  const d = { transaction: (work) => orm.em.fork().transactional(work), sql: (tx, text) => tx.execute(text) };
  await withTables(d, async (tx) => {
    tx.create(Fixture, { parent: 2 });
    assert.equal(await drain(tx, families.handle('idle', async () => {})), 1);
    await assert.rejects(drain(tx, families.handle('family', async (em) => em.create(Child, { parent: 1 }))), violation);
  });
});
