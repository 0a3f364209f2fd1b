// Finds the pool behind another library's transaction. Few libraries document these properties, so each is optional.

import { sizeOf } from './budget.js';
import { has, isPrisma } from './drivers.js';
import { nativePoolOf } from './mikro-orm.js';
import { behindDrizzle, connectionOf } from './session.js';

export interface OrmPool {
  /** Is the same for all transactions of the pool. */
  identity: object;
  /** Undefined if the pool has no limit. */
  size: number | undefined;
}

interface Shapes {
  _engineConfig?: { adapter?: PrismaAdapter };
  getTransactionContext?(): unknown;
  client?: KnexClient;
  sequelize?: { connectionManager?: { config?: { pool?: { max?: unknown } } } };
  dataSource?: DataSource;
  connection?: DataSource;
  unsafe?(sql: string): { handler?: { options?: object } };
  options?: object;
}

interface PrismaAdapter {
  adapterName?: string;
  externalPool?: object | null;
  config?: { max?: unknown; poolSize?: unknown };
}

interface KnexClient {
  config?: { pool?: { max?: unknown }; connectionPool?: object };
  poolDefaults?(): { max?: unknown };
}

interface DataSource {
  driver?: { master?: object };
}

/** From the constructor in index.js of pg-pool. */
const defaultSizeOfPg = 10;

/** Returns undefined if the library hides its pool, as Kysely and pg-promise do. */
export async function ormPoolOf(tx: unknown): Promise<OrmPool | undefined> {
  const shape = tx as Shapes;
  // Prisma comes first: it has a property for each model, and a model can have any name.
  if (isPrisma(shape)) return ofPrisma(shape._engineConfig?.adapter);
  const native: { pool?: object } | undefined = await nativePoolOf(tx);
  if (native) return { identity: native.pool ?? native, size: sizeOf(native) }; // mysql2/promise wraps its pool
  if (shape.getTransactionContext) return ormPoolOf(shape.getTransactionContext() ?? {}); // MikroORM 6 runs on Knex
  if (shape.client?.poolDefaults) return ofKnex(shape.client);

  const ofSequelize = shape.sequelize?.connectionManager;
  if (ofSequelize) return sized(ofSequelize, ofSequelize.config?.pool?.max);

  const ofTypeOrm = (shape.dataSource ?? shape.connection)?.driver?.master; // before version 1, it is `connection`
  if (ofTypeOrm) return ofDriver(ofTypeOrm);

  return ofMysql2(tx) ?? ofSqlTag(shape) ?? ofSqlTag(behindDrizzle(tx) as Shapes | undefined);
}

function sized(identity: object, max: unknown): OrmPool | undefined {
  const size = Number(max);
  return size > 0 ? { identity, size } : undefined;
}

function ofDriver(pool: object): OrmPool | undefined {
  return sized(pool, sizeOf(pool));
}

/** The adapter for MariaDB keeps its settings in private fields. */
function ofPrisma(adapter: PrismaAdapter | undefined): OrmPool | undefined {
  if (adapter?.adapterName !== '@prisma/adapter-pg' || !adapter.config) return undefined;
  const { max, poolSize } = adapter.config;
  return sized(adapter.externalPool ?? adapter, max || poolSize || defaultSizeOfPg);
}

/** A transaction has a client of its own, but shares `config` (`makeTxClient` in lib/execution/transaction.js). */
function ofKnex(client: KnexClient): OrmPool | undefined {
  const { config } = client;
  if (!config) return undefined;
  if (config.connectionPool) return ofDriver(config.connectionPool);
  return sized(config, config.pool?.max ?? client.poolDefaults?.().max);
}

/** A pooled connection knows its pool (lib/pool_connection.js). The one of mysql2/promise wraps such a connection. */
function ofMysql2(tx: unknown): OrmPool | undefined {
  const pooled = connectionOf(tx) as { _pool?: object; connection?: { _pool?: object } } | undefined;
  const pool = pooled?._pool ?? pooled?.connection?._pool;
  return pool && { identity: pool, size: sizeOf({ pool }) };
}

/** Bun.SQL has the options on a transaction, and postgres.js 4 on a query. That runs only if it is awaited. */
function ofSqlTag(sql: Shapes | undefined): OrmPool | undefined {
  if (!has(sql?.unsafe)) return undefined;
  const options = sql?.options ?? sql?.unsafe?.('SELECT 1').handler?.options;
  return options && sized(options, sizeOf({ options }));
}
