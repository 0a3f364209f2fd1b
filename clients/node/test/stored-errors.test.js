// What a relay stores of each library's errors, on the empty PostgreSQL or MySQL database in DATABASE_URL.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import 'postgres'; // Drizzle cannot require it while another test imports it
import { migrate, PermanentError, topic, transaction, work } from 'postrider';
import { cli, until } from './calls.js';
import { drivers } from './drivers.js';

const require = createRequire(import.meta.url);
const url = process.env.DATABASE_URL;
const isMysql = url.startsWith('mysql');
const pool = isMysql ? require('mysql2/promise').createPool(url) : new (require('pg').Pool)({ connectionString: url });
const closers = [() => pool.end()];
after(() => Promise.all(closers.map((close) => close())));

const customers = ['Elm Street', `O'Elm - "Lane"\n - rear`, 'Elm Road '.repeat(300)];

/** Each case has a function that fails for a customer, and the text that is stored for all of them. */
async function casesOnPostgres() {
  const db = {};
  for (const [name, connect] of Object.entries(drivers)) {
    const driver = await connect(url);
    db[name] = driver.db;
    closers.push(driver.close);
  }
  const { sql } = require('drizzle-orm');
  const drizzle = (id) => db['drizzle-pg'].execute(sql`INSERT INTO orders (id) VALUES (${id})`);
  const wrapping = (wrap) => (id) => drizzle(id).catch((cause) => Promise.reject(wrap(cause)));
  const insert = 'INSERT INTO orders (id) VALUES ';
  const cause = 'new row for relation "orders" violates check constraint "deliverable"';
  return {
    pg: [(id) => db.pg.query(`${insert}($1)`, [id]), cause],
    'postgres.js': [(id) => db['postgres.js'].unsafe(`${insert}($1)`, [id]), cause],
    'pg-promise': [(id) => db['pg-promise'].any(`${insert}($1)`, [id]), cause],
    knex: [(id) => db.knex('orders').insert({ id }), cause],
    kysely: [(id) => db.kysely.insertInto('orders').values({ id }).execute(), cause],
    'mikro-orm': [(id) => db['mikro-orm'].execute(`${insert}(?)`, [id]), cause],
    sequelize: [(id) => db.sequelize.query(`${insert}(?)`, { replacements: [id] }), cause],
    typeorm: [(id) => db.typeorm.query(`${insert}($1)`, [id]), cause],
    prisma: [(id) => db.prisma.order.create({ data: { id } }), cause],
    'prisma refuses an argument': [(id) => db.prisma.order.create({ data: { id, x: 1 } }), /^Unknown argument `x`/],
    drizzle: [drizzle, cause],
    wrapped: [wrapping((e) => new Error('cannot bill', { cause: e })), `${cause} (cannot bill)`],
    repeated: [wrapping((e) => new PermanentError(`cannot bill: ${e.message}`, { cause: e })), `${cause} (cannot bill: …)`],
    'without its cause': [wrapping((e) => new PermanentError(e.message)), `Failed query: ${insert}($1)`],
    'the server quotes the value': [(id) => db.knex.raw('SELECT ?::int', [id]), 'invalid input syntax for type integer: "…"'],
    'a dash of the server': [() => pool.query("DO $$ BEGIN RAISE 'no credit - call us'; END $$"), 'no credit - call us'],
    'a verb of the server': [() => pool.query("DO $$ BEGIN RAISE 'Cannot delete a shipped order - 42'; END $$"), 'Cannot delete a shipped order - 42'],
    'a short cause': [() => Promise.reject(new Error('order 4041: 404', { cause: new Error('404') })), '404 (order 4041: 404)'],
    'chosen words': [(id) => Promise.reject(new PermanentError('invalid address', { cause: new Error(id) })), 'invalid address'],
    'lines of the application': [() => Promise.reject(new Error('update failed - twice\nask Bob')), 'update failed - twice\nask Bob'],
  };
}

async function casesOnMysql() {
  const knex = require('knex')({ client: 'mysql2', connection: url });
  const orm = await require('@mikro-orm/mysql').MikroORM.init({ clientUrl: url, discovery: { warnWhenNoEntities: false }, ensureDatabase: false });
  closers.push(() => knex.destroy(), () => orm.close());
  const cause = /^(Check constraint 'deliverable' is violated|CONSTRAINT `deliverable` failed)/;
  const wrap = (words) => (e) => Promise.reject(new PermanentError(`${words}: ${e.message}`, { cause: e }));
  const twice = (id) => pool.query('INSERT INTO orders (name) VALUES (?), (?)', [id.slice(0, 50), id.slice(0, 50)]);
  return {
    knex: [(id) => knex('orders').insert({ id }), cause],
    'mikro-orm': [(id) => orm.em.execute('INSERT INTO orders (id) VALUES (?)', [id]), cause],
    'wrapped twice': [(id) => knex('orders').insert({ id }).catch(wrap('cannot save')).catch(wrap('cannot bill')), cause],
    duplicate: [twice, /^Duplicate entry '…' for key '(orders.)?name'$/],
    'wrong type': [(id) => pool.query('INSERT INTO orders (n) VALUES (?)', [id]), /^Incorrect integer value: '…' for column/],
    syntax: [(id) => pool.query('INSERT INTO orders (id) VALU (?)', [id]), /^You have an error .* near '…' at line 1$/],
  };
}

before(async () => {
  await migrate(pool, { shards: 1 });
  await pool.query("CREATE TABLE orders (id text, name varchar(50) UNIQUE, n int, CONSTRAINT deliverable CHECK (id = ''))");
});

test('a stored error begins with the cause, and is the same for each customer', async (t) => {
  const cases = await (isMysql ? casesOnMysql() : casesOnPostgres());
  const orders = topic('orders');
  await transaction(pool, async (tx) => {
    for (const name of Object.keys(cases)) for (const id of customers) await orders.enqueue(tx, name, { id });
  });
  const bill = orders.handleWithoutTx('billing', async ({ key, data }) => cases[key][0](data.id), { maxAttempts: 1, onFailure: 'release' });
  const worker = await work({ databaseUrl: url, pool, handlers: [bill], log() {} });
  const failed = await until(async () => {
    const { messages } = JSON.parse(await cli(url, 'list', '--state', 'failed', '--limit', '100', '--json'));
    assert.equal(messages.length, Object.keys(cases).length * customers.length);
    return messages;
  }).finally(worker.stop);

  for (const [name, [, want]] of Object.entries(cases)) {
    await t.test(name, () => {
      const texts = [...new Set(failed.filter(({ key }) => key === name).map(({ error }) => error))];
      assert.deepEqual(texts, [typeof want === 'string' ? want : texts[0]]);
      if (want instanceof RegExp) assert.match(texts[0], want);
      assert.doesNotMatch(texts[0], /Elm/);
    });
  }
});
