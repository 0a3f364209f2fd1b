// Each driver of MySQL, in the shape of drivers.js.
import { createRequire } from 'node:module';
import { transaction } from 'postrider';

const require = createRequire(import.meta.url);
const mysql = require('mysql2');

export function pooled(url) {
  const pool = mysql.createPool(url).promise();
  return { db: pool, transaction: (work) => transaction(pool, work), sql: (tx, sql) => tx.query(sql), close: () => pool.end() };
}

export function prisma(url, options) {
  const adapter = new (require('@prisma/adapter-mariadb').PrismaMariaDb)(`${url}?connectionLimit=3&connectTimeout=60000&acquireTimeout=90000`, options);
  const db = new (require('./generated/index.js').PrismaClient)({ adapter }).$extends({ query: { $allOperations: ({ args, query }) => query(args) } });
  return { db, transaction: (work) => transaction(db, work, { maxWait: 600_000 }), sql: (tx, sql) => tx.$executeRawUnsafe(sql), close: () => db.$disconnect() };
}

export const mysqlDrivers = (isMariaDb) => ({
  mysql2: pooled,
  'mysql2-callbacks'(url) { // with settings that change rows and parameters
    const d = pooled(`${url}?charset=latin1&rowsAsArray=true&nestTables=true&namedPlaceholders=true&typeCast=false`);
    d.db.pool.on('connection', (c) => c.query("SET sql_mode = 'NO_BACKSLASH_ESCAPES,ANSI', time_zone = '+09:00'"));
    return { ...d, db: d.db.pool, transaction: (work) => d.transaction((tx) => work(tx.connection)), sql: (tx, sql) => tx.promise().query(sql) };
  },
  async 'mikro-orm'(url) {
    const orm = await require('@mikro-orm/mysql').MikroORM.init({ clientUrl: url, discovery: { warnWhenNoEntities: false }, ensureDatabase: false, pool: { min: 0, max: 3 } });
    return { db: orm.em.fork(), transaction: (work) => orm.em.fork().transactional(work), sql: (tx, sql) => tx.execute(sql), close: () => orm.close() };
  },
  prisma: (url) => prisma(url, { useTextProtocol: true }),
  ...(isMariaDb && { 'prisma-prepared': prisma }),
});
