// tsc must accept each transaction, and refuse each pool. This file is not run.
import type { PGlite } from '@electric-sql/pglite';
import type { EntityManager } from '@mikro-orm/core';
import type { NodePgDatabase } from 'drizzle-orm/node-postgres';
import type { PostgresJsDatabase } from 'drizzle-orm/postgres-js';
import type { Express } from 'express';
import type { Knex } from 'knex';
import type { Kysely } from 'kysely';
import type { Pool as MysqlPool } from 'mysql2/promise';
import type { Client, Pool, PoolClient } from 'pg';
import type { IDatabase } from 'pg-promise';
import type { Sql } from 'postgres';
import { enqueue, forget, lockKeys, type LogRecord, once, transaction, webhookReceiver, work } from 'postrider';
import { drain, type DrainOptions } from 'postrider/testing';
import type { Sequelize } from 'sequelize';
import type { DataSource } from 'typeorm';
import type { Prisma, PrismaClient } from './generated/index.js';

declare const pool: Pool, client: Client, sql: Sql, knex: Knex, kysely: Kysely<{ orders: { id: string } }>;
declare const drizzle: NodePgDatabase,
  drizzleJs: PostgresJsDatabase,
  prisma: PrismaClient,
  source: DataSource,
  app: Express;
declare const mysql: MysqlPool, sequelize: Sequelize, em: EntityManager, pgp: IDatabase<object>, lite: PGlite;
const message = { topic: 'orders', payload: {} };

(await enqueue(client, message)) satisfies string;
(await enqueue(await pool.connect(), [message])) satisfies string[];
await enqueue(await mysql.getConnection(), message);
await sql.begin((tx) => enqueue(tx, message));
await knex.transaction((tx) => enqueue(tx, message));
await kysely.transaction().execute((tx) => enqueue(tx, message));
await enqueue(await kysely.startTransaction().execute(), message);
await drizzle.transaction((tx) => enqueue(tx, message));
await drizzleJs.transaction((tx) => enqueue(tx, message));
await transaction(prisma, (tx) =>
  once(tx, 'billing', { id: '', order: '' }, (tx, m) => tx.order.create({ data: { id: m.order } })),
);
await prisma.$extends({}).$transaction((tx) => enqueue(tx, message));
(await transaction(prisma.$extends({}), (tx) => tx.order.count(), { isolationLevel: 'Serializable' })) satisfies number;
await source.transaction((tx) => enqueue(tx, message));
await enqueue(source.createQueryRunner(), message);
await forget(pool, 'billing', { days: 30 });
app.post(
  '/hooks',
  webhookReceiver({ secrets: [] }, (m) => m.payload.toString()),
);
(await webhookReceiver({ secrets: [] }, (m) => m)(new Request(''))) satisfies Response;
await sequelize.transaction((tx) => enqueue(tx, message));
await em.transactional((tx) => enqueue(tx, message));
await pgp.tx((tx) => enqueue(tx, message));
await transaction(pool, (tx) => enqueue(tx, message));
await transaction(mysql, (tx) => enqueue(tx, message));

const billing = { name: 'billing', topics: ['orders'], databaseUrl: process.env.DATABASE_URL };
await lite.transaction((tx) => drain(tx, { ...billing, handler: (tx) => tx.exec('') }));
await work<PoolClient>({
  ...billing,
  transaction: (run) => transaction(pool, run),
  handler: (tx, m) => tx.query('', [m.key]),
});
await work({ ...billing, prisma, handler: (tx, m) => tx.order.create({ data: { id: m.key } }) });
await work<Prisma.TransactionClient>({
  ...billing,
  transaction: (run) => transaction(prisma, run),
  handler: (tx, m) => tx.order.create({ data: { id: m.key } }),
});
await work({ ...billing, transaction: (run) => knex.transaction(run), handler: (tx: Knex.Transaction) => tx.raw('') });
const { databaseUrl } = billing;
const shipping = { name: 'shipping', topics: ['orders'], concurrency: 2, handler: (tx: PoolClient) => tx.query('') };
await work({
  databaseUrl,
  pool,
  waitForDatabase: true,
  handlers: [shipping, { name: 'mail', topics: ['orders'], handler: (tx, m) => tx.query('', [m.key]) }],
});
await work({ ...billing, pool: mysql, handler: (tx) => tx.execute('') });
await work<Knex.Transaction>({
  databaseUrl,
  transaction: (run) => knex.transaction(run),
  handlers: [{ name: 'mail', topics: ['orders'], handler: (tx) => tx.raw('') }],
});
await transaction(pool, (tx) => drain(tx, [shipping], { schema: 'shop' } satisfies DrainOptions));
declare const logger: Record<'debug' | 'info' | 'warn' | 'error', (fields: object, message: string) => void>;
const log = ({ level, message, fields }: LogRecord) => logger[level](fields, message);
await work({
  pool,
  log,
  handlers: [shipping],
  // @ts-expect-error the error is at the misspelled option, and not at the handlers
  drainSecond: 1,
});
// @ts-expect-error neither pool nor transaction
await work({ databaseUrl, handlers: [shipping] });

// @ts-expect-error this is a pool
await enqueue(pool, message);
// @ts-expect-error this is a pool
await enqueue(mysql, message);
// @ts-expect-error this is a pool
await enqueue(sql, message);
// @ts-expect-error this is a pool
await enqueue(knex, message);
// @ts-expect-error this is a pool
await enqueue(kysely, message);
// @ts-expect-error this is a pool
await enqueue(drizzle, message);
// @ts-expect-error this is a pool
await enqueue(drizzleJs, message);
// @ts-expect-error this is a pool
await enqueue(prisma, message);
// @ts-expect-error this is a pool
await enqueue(prisma.$extends({}), message);
// @ts-expect-error this is a pool
await enqueue(source, message);
// @ts-expect-error this is a pool
await once(prisma, 'billing', { id: '' }, async () => undefined);
await prisma.$transaction((tx) =>
  // @ts-expect-error this query never runs
  once(tx, 'billing', { id: '' }, () => {
    tx.order.create({ data: { id: '' } });
  }),
);
// @ts-expect-error this is a pool
await lockKeys(pool, ['a']);
// @ts-expect-error not a list
await lockKeys(client, 'a');
