// The same tests for each driver of MySQL. test/internal/mysqlclients checks what they have committed.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { after, describe, test } from 'node:test';
import { cancel, enqueue, enqueued, forget, lockKeys, migrate, once, schedule, topic } from 'postrider';
import { reset } from 'postrider/testing';
import { calls, checkMany, checkTimers, failure, never, refused, rollBack } from './calls.js';
import { mysqlDrivers, pooled, prisma } from './mysql-drivers.js';
import './mysql-order.test.js';
import { inputOf, messageOf, vectors } from './vectors.js';

const require = createRequire(import.meta.url);
const mysql = require('mysql2');
const given = JSON.parse(process.env.MYSQL);
const { id, text } = given;

const drivers = mysqlDrivers(given.mariadb);
const root = pooled(given.admin);
const count = async (from, ...params) => (await root.db.query(`SELECT count(*) AS n FROM ${from}`, params))[0][0].n;
const uncommitted = async (tx) => (await enqueued(tx)).filter((m) => m.topic !== 'sent');
const nothing = async () => {};
const connected = [];
for (const [name, connect] of Object.entries(drivers)) connected.push({ name, d: await connect(given.application), admin: await connect(given.admin) });

for (const { name, d, admin } of connected) {
  describe(name, () => {
    after(() => Promise.all([d.close(), admin.close()]));

    test('committed', () => d.transaction((tx) => once(tx, name + text, { id }, () =>
      enqueue(tx, { id, topic: 'sent', key: name + text, headers: { [text]: text }, payload: Buffer.from([0, 255, 92]) }))));

    test('locks keys, for the comparison with the order of Go', () => d.transaction((tx) => lockKeys(tx, given.keys)));

    test('vectors, rolled back', () => rollBack(admin, async (tx) => {
      for (const c of vectors.enqueue) if (c.refuse) await assert.rejects(enqueue(tx, [never, inputOf(c)]), TypeError);
      await assert.rejects(enqueue(tx, never, { schema: 'shop' }), /remove the option/);
      assert.deepEqual([await enqueue(tx, []), await lockKeys(tx, [])], [[], undefined]);
      const good = vectors.enqueue.filter((c) => !c.refuse);
      const ids = await enqueue(tx, good.map(inputOf));
      assert.deepEqual(await uncommitted(tx), good.map((c, i) => ({ id: ids[i], ...messageOf(c) })));
    }));

    // A prepared statement has too few parameters for 7,300 messages.
    test('enqueueMany writes all in their order, or none', () => rollBack(admin, (tx) => checkMany(tx, name.startsWith('prisma-') ? 7300 : 50, uncommitted)));

    test('a list whose last message the server refuses commits nothing', async () => {
      await root.db.query("ALTER TABLE postrider_outbox ADD CONSTRAINT picky CHECK (message_key <> 'refused')");
      const items = Array.from({ length: 600 }, (_, n) => ({ key: n === 599 ? 'refused' : n, data: 'x'.repeat(500) }));
      await d.transaction((tx) => assert.rejects(topic('never').enqueueMany(tx, items), /picky/));
      await root.db.query('ALTER TABLE postrider_outbox DROP CONSTRAINT picky');
      assert.equal(await count("postrider_outbox WHERE topic = 'never'"), 0);
    });

    test('timers', () => rollBack(d, checkTimers));

    test('reset, rolled back', async () => {
      await assert.rejects(reset(d.db), /connect as their owner/);
      await rollBack(admin, (tx) => reset(tx).then(async () => assert.deepEqual(await enqueued(tx), [])));
    });

    test('a replaced timer leaves nothing behind', async () => {
      const timer = { topic: 'replaced', key: name, id, payload: Buffer.alloc(0), notBefore: new Date('2200-01-01') };
      const old = { id: randomUUID(), payload: 'old', contentType: 'text/csv', headers: { a: 'b' }, notBefore: new Date('2201-01-01'), expires: new Date('2202-01-01') };
      const stored = async (fields) => {
        await d.transaction((tx) => schedule(tx, { ...timer, ...fields }));
        const [rows] = await root.db.query("SELECT id, payload, content_type, headers, not_before, expires FROM postrider_timer WHERE topic = 'replaced' AND message_key = ?", [name]);
        return rows;
      };
      const fresh = await stored();
      assert.notDeepEqual(await stored(old), fresh);
      assert.deepEqual(await stored(), fresh);
    });

    test('a rollback between the statements of schedule or cancel keeps the timer', async () => {
      const timer = { topic: 'kept', key: name, payload: 'old', notBefore: new Date('2200-01-01') };
      await d.transaction((tx) => schedule(tx, timer));
      for (const call of [(tx) => schedule(tx, { ...timer, payload: 'new' }), (tx) => cancel(tx, timer)]) {
        for (let trips = 0; trips < 6; trips++) {
          let settled;
          await rollBack(d, async (tx) => {
            settled = Promise.allSettled([call(tx)]);
            for (let i = 0; i < trips; i++) await d.sql(tx, 'DO 1');
          });
          await settled;
        }
      }
      assert.equal(await count("postrider_timer WHERE message_key = ? AND payload = 'old'", name), 1);
    });

    test('calls at the same time', () => rollBack(admin, async (tx) => {
      await Promise.all([enqueue(tx, never), once(tx, name, { id }, () => enqueue(tx, never)), enqueue(tx, never), admin.sql(tx, 'DO 1')]);
      assert.equal((await uncommitted(tx)).length, 3);
    }));

    test('refused outside a transaction', async () => {
      let ended;
      await admin.transaction(async (tx) => {
        await admin.sql((ended = tx), 'DROP TABLE IF EXISTS missing'); // commits
        for (const call of calls) for (const db of [tx, admin.db]) await assert.rejects(call(db), refused);
      });
      for (const call of calls) await assert.rejects(call(ended));
    });

    test('a forgotten await writes nothing, whenever the rollback comes', async () => {
      for (const call of [calls[0], calls.at(-1)]) {
        for (let trips = 0; trips < 6; trips++) {
          let settled;
          await rollBack(d, async (tx) => {
            settled = Promise.allSettled([call(tx), call(tx)]);
            for (let i = 0; i < trips; i++) await d.sql(tx, 'DO 1');
          });
          await settled;
        }
      }
      assert.deepEqual([await count("postrider_outbox WHERE topic = 'never'"), await count("postrider_inbox WHERE consumer = 'never'")], [0, 0]);
    });

    // The other drivers let nothing come between the guard and the statement.
    if (name.startsWith('prisma')) {
      /** Returns a transaction in which the application's queries come just before the first statement that starts with `verb`. */
      function disturbed(tx, verb, queries) {
        async function execute(sql, ...params) {
          if (sql.startsWith(verb)) for (const query of queries.splice(0)) await query().catch(() => {});
          return tx.$executeRawUnsafe(sql, ...params);
        }
        return { _activeProvider: 'mysql', $queryRawUnsafe: (...statement) => tx.$queryRawUnsafe(...statement), $executeRawUnsafe: execute };
      }
      const table = `seats_${name.replace('-', '_')}`;

      test('a deadlock of a query beside enqueue leaves no message', async () => {
        await root.db.query(`CREATE TABLE ${table} (id INT PRIMARY KEY, n INT) SELECT bucket AS id, 0 AS n FROM postrider_key_lock ORDER BY 1 LIMIT 50`);
        const [[{ low, high }]] = await root.db.query(`SELECT min(id) AS low, max(id) AS high FROM ${table}`);
        const update = (where) => `UPDATE ${table} SET n = n + 1 WHERE ${where}`;
        // The server rolls back the transaction that has changed less.
        await rollBack(root, async (other) => {
          await other.query(update(`id > ${low}`));
          await admin.transaction(async (tx) => {
            await admin.sql(tx, update(`id = ${low}`));
            const waiting = other.query(update(`id = ${low}`));
            const deadlock = () => Promise.all([admin.sql(tx, update(`id = ${high}`)), waiting]);
            // A further query leaves no trace of the error.
            await assert.rejects(enqueue(disturbed(tx, 'INSERT', [deadlock, async () => admin.sql(tx, update('FALSE'))]), never), refused);
            await waiting;
          });
        });
        assert.equal(await count("postrider_outbox WHERE topic = 'never'"), 0);
      });

      test('a query that fails alone beside a call changes nothing', () => rollBack(admin, async (tx) => {
        const duplicate = async () => admin.sql(tx, 'INSERT INTO postrider_meta SELECT * FROM postrider_meta');
        const timer = { ...never, key: 'disturbed', notBefore: new Date(0) };
        await enqueue(disturbed(tx, 'INSERT', [duplicate]), never);
        await schedule(tx, timer);
        assert.deepEqual([await cancel(disturbed(tx, 'DELETE', [duplicate]), timer), await cancel(tx, timer)], [true, false]);
        assert.equal((await uncommitted(tx)).length, 1);
      }));
    }

    test('locks the same rows as Go, until the end', async () => {
      const free = () => Promise.all(Object.entries(given.buckets).map(([table, n]) => count(`${table} WHERE bucket = ${n} FOR UPDATE SKIP LOCKED`)));
      await rollBack(d, async (tx) => {
        await lockKeys(tx, [7, text, null, 7]);
        await once(tx, text, { id }, nothing);
        assert.deepEqual(await free(), [0, 0]);
        if (given.full) await assert.rejects(d.transaction((other) => once(other, text, { id }, nothing)), /execution was interrupted/);
      });
      assert.deepEqual(await free(), [1, 1]);
    });

    test('once takes effect once', async () => {
      const message = { id: randomUUID() };
      const bill = (tx) => d.sql(tx, `INSERT INTO effects VALUES ('${message.id}')`);
      await rollBack(d, (tx) => once(tx, name, message, bill));
      await d.transaction((tx) => assert.rejects(once(tx, name, message, async () => { await bill(tx); throw failure; }), failure)); // commits
      await d.transaction((tx) => assert.rejects(once(tx, name, message, () => d.sql(tx, 'ROLLBACK')), refused)); // as a deadlock does
      const results = await Promise.all([1, 2, 3].map(() => d.transaction((tx) => once(tx, name, message, bill))));
      assert.deepEqual([results.sort(), await count('effects WHERE id = ?', message.id)], [[false, false, true], 1]);
    });

    test('forget does not wait for a handler', async () => {
      await root.db.query("INSERT INTO postrider_inbox SELECT 'old', LPAD(bucket, 16, '0'), UTC_TIMESTAMP() - INTERVAL 49 HOUR FROM postrider_key_lock LIMIT 1001");
      await rollBack(d, (tx) => once(tx, 'old', { id }, async () => {
        for (const [days, deleted] of [[1e30, 0], [2.1, 0], [2, 1001]]) assert.equal(await forget(d.db, 'old', { days }), deleted);
      }));
    });
  });
}

describe('what cannot work', () => {
  after(root.close);

  test('other libraries', async (t) => {
    const { Kysely, MysqlDialect } = require('kysely');
    const knex = require('knex')({ client: 'mysql2', connection: given.admin });
    const kysely = new Kysely({ dialect: new MysqlDialect({ pool: mysql.createPool(given.admin) }) });
    const typeorm = await new (require('typeorm').DataSource)({ type: 'mysql', url: given.admin }).initialize();
    const mariadb = await require('mariadb').createConnection(`${given.admin.replace('mysql', 'mariadb')}?connectTimeout=60000`);
    t.after(() => Promise.all([knex.destroy(), kysely.destroy(), typeorm.destroy(), mariadb.end()]));
    const check = (tx) => assert.rejects(enqueue(tx, never), /must come from mysql2, Prisma or/);
    for (const db of [knex, typeorm, require('drizzle-orm/mysql2').drizzle(root.db)]) await db.transaction(check);
    await kysely.transaction().execute(check);
    await check(mariadb);

    const sequelize = new (require('sequelize').Sequelize)(given.admin, { logging: false });
    t.after(() => sequelize.close());
    for (const [name, db] of Object.entries({ Knex: knex, TypeORM: typeorm, Sequelize: sequelize })) {
      await rollBack(db, async (tx) => {
        const [, advice] = await enqueue(tx, never).catch((error) => error.message.match(`${name}: (.*)`));
        const connection = await eval(`async (tx) => ${advice}`)(tx);
        await enqueue(connection, never);
        assert.equal((await uncommitted(connection)).length, 1);
      });
    }
  });

  test('a payload above the limit of the outbox', () => root.transaction(async (tx) => {
    const items = [{ key: 'k', data: 1 }, { key: 'k', data: 'x'.repeat(2 ** 24) }];
    await assert.rejects(topic('never').enqueueMany(tx, items), /item 1: .*payload has 16777218 bytes.*--large-payloads/);
    assert.deepEqual(await uncommitted(tx), []);
  }));

  test('no autocommit, and no transaction yet', async (t) => {
    const connection = mysql.createConnection(given.admin).promise();
    t.after(() => connection.end());
    await connection.query('SET autocommit = 0');
    await assert.rejects(enqueue(connection, never), refused);
  });

  test('bulk loading on MariaDB, prepared statements on MySQL', async (t) => {
    const d = prisma(given.admin);
    t.after(d.close);
    await d.transaction(async (tx) => {
      await d.sql(tx, 'SET unique_checks = 0, foreign_key_checks = 0');
      await assert.rejects(enqueue(tx, never), given.mariadb ? /turn one of them on/ : /useTextProtocol: true/);
    });
  });
});

test('migrate names the step for a user who may not create the table of timers', async (t) => {
  const name = `old_${randomUUID().slice(0, 8)}`;
  const server = pooled(given.admin);
  await server.db.query(`CREATE DATABASE ${name}`);
  const url = Object.assign(new URL(given.admin), { pathname: name });
  const admin = pooled(url.href);
  const old = pooled(Object.assign(url, { username: name, password: '' }).href);
  t.after(async () => {
    await server.db.query(`DROP DATABASE ${name}`);
    await Promise.all([server.close(), admin.close(), old.close()]);
  });
  await migrate(admin.db, { shards: 1 });
  for (const sql of ['DROP TABLE postrider_timer', "UPDATE postrider_meta SET value = 2 WHERE name = 'version'",
    `CREATE USER ${name}`, `GRANT SELECT ON * TO ${name}`, `GRANT ALL ON postrider_meta TO ${name}`]) await admin.db.query(sql);

  await assert.rejects(migrate(old.db), /postrider_timer.*migrate print --roles/);
  const scheduleAs = (d) => d.transaction((tx) => schedule(tx, { topic: 'a', key: 'k', payload: '', notBefore: new Date() }));
  for (const d of [old, admin]) await assert.rejects(scheduleAs(d), /migrate print --roles/);
  await migrate(admin.db);
  await scheduleAs(admin);
});
