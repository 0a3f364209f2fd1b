// Each driver, with plugins and codecs that change rows and parameters.
//
//   db          the pool
//   pool        the pool of pg, if `work` needs it
//   transaction runs a function, and commits unless it throws
//   plain       the library's own function, if `transaction` is the package's
//   sql         runs a statement in a transaction
//   others      runs a function with each further object that is no transaction
import { createRequire } from 'node:module';
import { transaction } from 'postrider';

const require = createRequire(import.meta.url);
const pg = require('pg');

const mangled = new Set([16, 17, 20, 114, 1184, 2950, 3802]); // bool, bytea, int8, json, timestamptz, uuid, jsonb
const types = { getTypeParser: (oid, format) => (mangled.has(oid) ? () => 'mangled' : pg.types.getTypeParser(oid, format)) };
const pool = (url, more) => new pg.Pool({ connectionString: url, max: 3, ...more });

async function postgres(url, more) {
  return (await import('postgres')).default(url, { max: 3, prepare: false, ...more });
}

function typeorm(url, entities) {
  return new (require('typeorm').DataSource)({ type: 'postgres', url, entities, poolSize: 3, installExtensions: false }).initialize();
}

export const drivers = {
  pg(url) {
    const db = pool(url, { types });
    async function connected(work) {
      const client = await db.connect();
      try {
        return await work(client);
      } finally {
        client.release();
      }
    }
    const transaction = (work) => connected(async (client) => {
      await client.query('BEGIN');
      try {
        const result = await work(client);
        await client.query('COMMIT');
        return result;
      } catch (error) {
        await client.query('ROLLBACK');
        throw error;
      }
    });
    return { db, transaction, sql: (tx, text) => tx.query(text), others: connected, close: () => db.end() };
  },

  async 'postgres.js'(url) {
    const odd = { to: 114, from: [17, 114, 3802], serialize: () => 'mangled', parse: () => 'mangled' };
    const db = await postgres(url, { transform: (await import('postgres')).default.pascal, types: { odd } });
    async function others(work) {
      const reserved = await db.reserve();
      await work(reserved).finally(() => reserved.release());
    }
    return { db, transaction: (work) => db.begin(work), sql: (tx, text) => tx.unsafe(text), others, close: () => db.end() };
  },

  knex(url) {
    const upper = (row) => Object.fromEntries(Object.entries(row).map(([name, value]) => [name.toUpperCase(), value]));
    const db = require('knex')({ client: 'pg', connection: url, pool: { min: 0, max: 3 }, postProcessResponse: (result) => result?.rows?.map(upper) });
    return { db, transaction: (work) => db.transaction(work), sql: (tx, text) => tx.raw(text), close: () => db.destroy() };
  },

  kysely(url) {
    const { Kysely, PostgresDialect, CamelCasePlugin, ParseJSONResultsPlugin, sql } = require('kysely');
    const own = pool(url, { types });
    const db = new Kysely({ dialect: new PostgresDialect({ pool: own, cursor: require('pg-cursor') }), plugins: [new ParseJSONResultsPlugin(), new CamelCasePlugin()] });
    return {
      db, pool: own, transaction: (work) => db.transaction().execute(work), sql: (tx, text) => sql.raw(text).execute(tx),
      others: (work) => db.connection().execute(work), close: () => db.destroy(),
    };
  },

  'drizzle-pg'(url) {
    const db = require('drizzle-orm/node-postgres').drizzle(pool(url), { casing: 'snake_case' });
    return { db, transaction: (work) => db.transaction(work), sql: (tx, text) => tx.execute(text), close: () => db.$client.end() };
  },

  async 'drizzle-postgres.js'(url) {
    const db = require('drizzle-orm/postgres-js').drizzle(await postgres(url));
    return { db, transaction: (work) => db.transaction(work), sql: (tx, text) => tx.execute(text), close: () => db.$client.end() };
  },

  prisma(url) {
    const { PrismaPg } = require('@prisma/adapter-pg');
    const plain = new (require('./generated/index.js').PrismaClient)({ adapter: new PrismaPg({ connectionString: url, max: 3 }) });
    const db = plain.$extends({ query: { $allOperations: ({ args, query }) => query(args) } });
    return {
      db, transaction: (work) => transaction(db, work, { maxWait: 600_000 }), sql: (tx, text) => tx.$executeRawUnsafe(text),
      plain: (work) => db.$transaction(work, { timeout: 600_000, maxWait: 600_000 }), others: (work) => work(plain), close: () => db.$disconnect(),
    };
  },

  sequelize(url) {
    const db = new (require('sequelize').Sequelize)(url, { logging: false, pool: { max: 3 } });
    return { db, transaction: (work) => db.transaction(work), sql: (transaction, text) => db.query(text, { transaction }), close: () => db.close() };
  },

  async 'mikro-orm'(url) {
    const orm = await require('@mikro-orm/postgresql').MikroORM.init({ clientUrl: url, discovery: { warnWhenNoEntities: false }, ensureDatabase: false, pool: { min: 0, max: 3 } });
    return { db: orm.em.fork(), transaction: (work) => orm.em.fork().transactional(work), sql: (tx, text) => tx.execute(text), close: () => orm.close() };
  },

  'pg-promise'(url) {
    const db = require('pg-promise')({ noWarnings: true })({ connectionString: url, max: 3 });
    return { db, transaction: (work) => db.tx(work), sql: (tx, text) => tx.any(text), others: (work) => db.task(work), close: () => db.$pool.end() };
  },

  async typeorm(url, entities) {
    const db = await typeorm(url, entities);
    return { db, transaction: (work) => db.transaction(work), sql: (tx, text) => tx.query(text), others: (work) => work(db.manager), close: () => db.destroy() };
  },

  async 'typeorm-runner'(url, entities) {
    const db = await typeorm(url, entities);
    async function others(work) {
      const runner = db.createQueryRunner();
      await work(runner).finally(() => runner.release());
    }
    return { db, transaction: (work) => db.transaction((manager) => work(manager.queryRunner)), sql: (tx, text) => tx.query(text), others, close: () => db.destroy() };
  },
};
