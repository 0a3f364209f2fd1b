// MySQL has no hook at commit, so an enqueue must reach the server after the application's changes.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { after, before, describe, test } from 'node:test';
import { enqueued, forget, lockKeys } from 'postrider';
import { drain } from 'postrider/testing';
import { refused, rollBack } from './calls.js';
import { mysqlDrivers, pooled } from './mysql-drivers.js';
import { Account, createAccounts, expectCommitOrder, send, typeormEntities, updateWith, withEntity } from './order.js';

const require = createRequire(import.meta.url);
const { admin: url } = JSON.parse(process.env.MYSQL);

describe('the order of commits', () => {
  const { db: pool } = pooled(url);
  const database = {
    pool,
    waiting: "SELECT 1 FROM information_schema.PROCESSLIST WHERE DB = DATABASE() AND INFO LIKE 'update%accounts%'",
    stored: 'SELECT type, message_key AS `key` FROM postrider_outbox ORDER BY arrival',
  };
  let orm;
  before(async () => {
    await pool.query(createAccounts);
    orm = await require('@mikro-orm/mysql').MikroORM.init({ clientUrl: url, entities: [Account], ensureDatabase: false });
  });
  after(async () => {
    await pool.query("DELETE FROM postrider_outbox WHERE topic = 'ordered'");
    await Promise.all([pool.end(), orm.close()]);
  });

  const libraries = {
    ...mysqlDrivers(false),
    knex() {
      const db = require('knex')({ client: 'mysql2', connection: url });
      return { transaction: (work) => db.transaction(work), sql: (tx, sql) => tx.raw(sql), connection: (tx) => tx.client.acquireConnection(), close: () => db.destroy() };
    },
    sequelize() {
      const db = new (require('sequelize').Sequelize)(url, { logging: false });
      return { transaction: (work) => db.transaction(work), connection: (tx) => tx.connection, close: () => db.close() };
    },
    async typeorm() {
      const db = await new (require('typeorm').DataSource)({ type: 'mysql', url, entities: typeormEntities }).initialize();
      return { transaction: (work) => db.transaction(work), connection: (tx) => tx.queryRunner.connect(), close: () => db.destroy() };
    },
  };
  for (const [name, connect] of Object.entries(libraries)) {
    test(`Promise.all([update, enqueue]) with ${name}`, async (t) => {
      const d = await connect(url);
      t.after(d.close);
      await expectCommitOrder(database, (key) => d.transaction(async (tx) => {
        const connection = (await d.connection?.(tx)) ?? tx;
        await Promise.all([updateWith(name, d)(tx, key), send(connection, key)]);
      }));
    });
  }

  describe('MikroORM', () => {
    const rolledBack = (work) => rollBack({ transaction: (run) => orm.em.fork({ freshEventManager: true }).transactional(run) }, (em) => work(em, randomUUID()));
    const add = (em, id) => em.persist(em.create(Account, { id, state: 'new' }));
    const isWritten = async (em, id) => (await em.execute('SELECT 1 FROM accounts WHERE id = ?', [id])).length === 1;
    const types = async (em, key) => (await enqueued(em)).filter((m) => m.key === key).map((m) => m.type).join(' ');

    test('an entity is written before the message', () => expectCommitOrder(database, withEntity(orm)));

    test('an enqueue waits for a flush beside it', () => expectCommitOrder(database, (key) => orm.em.fork().transactional(async (em) => {
      (await em.findOneOrFail(Account, key)).state = 'second';
      em.getEventManager().registerSubscriber({ beforeUpdate: () => em.execute('DO 0').then(() => em.execute('DO 0')) });
      await Promise.all([em.flush(), send(em, key)]);
    }, { freshEventManager: true })));

    test('calls that are awaited together keep their order', () => rolledBack(async (em, key) => {
      add(em, key);
      await Promise.all(['a', 'b', 'c'].map((type) => send(em, key, type)));
      assert.equal(await types(em, key), 'a b c');
    }));

    test('calls that are awaited together fail with their flush', () => rolledBack(async (em, key) => {
      add(em, 'too long'.repeat(9));
      const results = await Promise.allSettled([send(em, key), send(em, key)]);
      for (const { reason } of results) assert.match(reason.message, /too long/);
      em.clear();
      await send(em, key, 'later');
      assert.equal(await types(em, key), 'later');
    }));

    for (const [cause, begin] of Object.entries({ enqueue: (em, key) => send(em, key, 'own'), flush: (em, key) => Promise.all([em.flush(), send(em, key, 'own')]) })) {
      test(`hooks may enqueue during ${cause}`, () => rolledBack(async (em, key) => {
        const events = ['beforeFlush', 'onFlush', 'beforeCreate', 'afterCreate', 'afterFlush'];
        const pending = new Set(events);
        const hook = (event) => async () => pending.delete(event) && send(em, key, event);
        em.getEventManager().registerSubscriber(Object.fromEntries(events.map((event) => [event, hook(event)])));
        add(em, key);
        await begin(em, key);
        assert.equal(await types(em, key), `${events.join(' ')} own`);
      }));
    }

    test('lockKeys comes before the locks of entities', () => rolledBack(async (em, key) => {
      add(em, key);
      await lockKeys(em, [key]);
      assert.equal(await isWritten(em, key), false);
    }));

    test('a refused call writes no entity', async () => {
      const [em, key] = [orm.em.fork(), randomUUID()];
      add(em, key);
      await assert.rejects(send(em, key), refused);
      let late;
      await rolledBack(async (tx) => {
        add(tx, key);
        late = assert.rejects(send(tx, key), refused);
      });
      await late;
      assert.equal(await isWritten(em, key), false);
    });

    test('an entity manager that has not connected yet', async (t) => {
      const d = await mysqlDrivers(false)['mikro-orm'](url);
      t.after(d.close);
      await assert.rejects(send(d.db, 'early'), refused);
      assert.equal(await forget(d.db, 'nobody', { days: 1 }), 0);
    });

    test("drain writes a handler's entities", () => rolledBack(async (em, key) => {
      await send(em, key);
      await drain(em, { name: 'entities', topics: ['ordered'], handler: async (tx, m) => m.key === key && add(tx, key) });
      assert.equal(await isWritten(em, key), true);
    }));
  });
});
