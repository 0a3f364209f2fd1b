// Runs a statement with any driver of PostgreSQL. Each is recognized by its shape, so none is imported.

import { causesOf, errorCode } from './errors.js';

type Method = (...args: never[]) => unknown;

/**
 * An open transaction. A pool does not compile. For pg, mysql2, TypeORM, MikroORM and pg-promise, the type
 * does not tell whether a transaction is open: that is checked at run time, as for all others.
 */
export type Transaction =
  | { query: Method; escapeLiteral: Method } // pg: a client after BEGIN
  | { unsafe: Method; savepoint: Method } // postgres.js
  | { raw: Method; commit: Method } // Knex
  | { executeQuery: Method; isTransaction: true } // Kysely
  | { execute: Method; rollback: Method; getConnection?: never } // Drizzle; mysql2: a connection after beginTransaction
  | { $queryRawUnsafe: Method; $connect?: never } // Prisma
  | { afterCommit: Method; commit: Method } // Sequelize
  | { getTransactionContext: Method } // MikroORM: an EntityManager
  | { oneOrNone: Method; ctx: object } // pg-promise
  | { exec: Method; rollback: Method } // PGlite
  | { query: Method; getRepository: Method; save: Method } // TypeORM: an EntityManager
  | { query: Method; isTransactionActive: boolean }; // TypeORM: a QueryRunner

export interface Driver {
  /** Runs a statement. It has $1, $2 and so on once each, in this order. Returns the first value. */
  value(sql: string, ...params: string[]): Promise<string | undefined>;
  /** The object says that it is no transaction. If it does not, only the server knows. */
  outside: boolean;
  /** Is appended to the error about a missing transaction. */
  advice?: string;
  /** An object that belongs to one transaction, if the driver has one. */
  scope?: object;
  /** Only for a plain connection: whether it is known to be idle in a transaction that can commit. */
  surelyOpen?(): boolean;
}

type Query = (sql: string, params: string[]) => PromiseLike<unknown>;

interface Sequelize {
  query(sql: string, options: object): Promise<unknown[]>;
}

interface Shapes {
  getTransactionContext?(): object | undefined;
  getKnex?(): object; // MikroORM 6
  getKysely?(): object; // MikroORM 7
  sequelize?: Sequelize;
  afterCommit?: Method;
  getDialect?: Method;
  finished?: string;
  oneOrNone?: Method;
  ctx?: { inTransaction: boolean; finish?: Date };
  exec?: Method;
  closed?: boolean;
  prepare?: Method;
  run?: Method;
  getTransactionStatus?(): string;
  readyForQuery?: boolean;
  $queryRawUnsafe?(sql: string, ...params: string[]): PromiseLike<unknown>;
  $connect?: Method;
  unsafe?: Query;
  savepoint?: Method;
  executeQuery?(query: object): PromiseLike<unknown>;
  getExecutor?(): object;
  isTransaction?: boolean;
  raw?: Query;
  isCompleted?(): boolean;
  execute?(query: object): PromiseLike<unknown>;
  rollback?: Method;
  _?: object;
  query?: Query;
  escapeLiteral?: Method;
  isTransactionActive?: boolean;
  queryRunner?: { isTransactionActive: boolean };
}

export function driverOf(db: unknown): Driver {
  const d = (db ?? {}) as Required<Shapes>;
  // Prisma comes first: it has a property for each model, and a model can have any name.
  if (isPrisma(d)) return driver((sql, params) => d.$queryRawUnsafe(sql, ...params), has(d.$connect));
  if (has(d.getTransactionContext)) return driverOf(d.getTransactionContext() ?? d.getKnex?.() ?? d.getKysely?.());
  if (has(d.afterCommit)) return driver(sequelize(d.sequelize, d), Boolean(d.finished));
  if (has(d.getDialect)) return driver(sequelize(db as Sequelize), true);
  if (has(d.oneOrNone))
    return driver((sql, params) => d.query(sql, params), !d.ctx?.inTransaction || Boolean(d.ctx.finish));
  if (has(d.exec) && has(d.prepare)) refuseSqlite();
  if (has(d.exec) && has(d.query)) return driver((sql, params) => d.query(sql, params), !has(d.rollback) || d.closed); // PGlite
  if (has(d.unsafe) && has(d.query)) {
    // Neon over HTTP
    return {
      ...driver((sql, params) => d.query(sql, params), true),
      advice: '; with a driver that only has batches, use enqueueStatement',
    };
  }
  if (has(d.unsafe)) return driver((sql, params) => d.unsafe(sql, params), !has(d.savepoint), d.savepoint);
  if (has(d.executeQuery)) {
    const compiled = (sql: string, parameters: string[]) => ({
      sql,
      parameters,
      query: { kind: 'RawNode', sqlFragments: [sql], parameters: [] },
      queryId: { queryId: 'postrider' },
    });
    return driver((sql, params) => d.executeQuery(compiled(sql, params)), !d.isTransaction, d.getExecutor?.());
  }
  if (has(d.raw))
    return driver((sql, params) => d.raw(sql.replace(/\$\d+/g, '?'), params), !d.isTransaction || d.isCompleted());
  if (has(d.execute)) {
    return driver(
      (sql, params) => d.execute({ getSQL: () => ({ toQuery: () => ({ sql, params }) }) }),
      !has(d.rollback),
      d._,
    );
  }
  if (has(d.query) && has(d.escapeLiteral)) {
    // pg rejects a failed query before it learns the new status. Until then it is not ready.
    return {
      ...driver((sql, params) => d.query(sql, params), false),
      surelyOpen: () => d.readyForQuery === true && d.getTransactionStatus?.() === 'T',
    };
  }
  if (has(d.query)) return driver((sql, params) => d.query(sql, params), !(d.queryRunner ?? d).isTransactionActive);
  if (has(d.run)) refuseSqlite(); // Drizzle
  throw new TypeError(
    'postrider: the first argument must come from pg, postgres.js, pg-promise, PGlite, mysql2, Knex, Kysely, Drizzle, Prisma, TypeORM, Sequelize or MikroORM',
  );
}

// With `bind`, even an empty one, Sequelize rewrites dollar quotes.
const sequelize =
  (db: Sequelize, transaction?: object): Query =>
  async (sql, bind) =>
    (await db.query(sql, { transaction, raw: true, type: 'RAW', ...(bind.length > 0 && { bind }) }))[0];

export const has = (method: unknown): boolean => typeof method === 'function';

/** Is true for Prisma's client and for its transactions. */
export const isPrisma = (db: unknown): boolean =>
  has((db as { $queryRawUnsafe?: unknown } | undefined)?.$queryRawUnsafe);

export function refuseOnMysql(): never {
  throw new TypeError(`postrider: on MySQL and MariaDB the first argument must come from mysql2, Prisma or @mikro-orm/mysql. Pass the transaction's mysql2 connection:
  Knex: await tx.client.acquireConnection()
  Sequelize: tx.connection
  TypeORM: await tx.queryRunner.connect()
Other libraries can use the SQL of docs/reference/mysql-sql.md`);
}

function refuseSqlite(): never {
  throw new TypeError(
    'postrider: this package does not support SQLite: use PostgreSQL, MySQL or MariaDB, or PGlite for tests without a server',
  );
}

// An ORM has the same shape on each database. The others reject our first statement.
function explain(error: unknown): never {
  const mysqlSyntaxError = 1064;
  if (errorCode(error) === mysqlSyntaxError) refuseOnMysql();
  if (causesOf(error).some((e) => String(e.originalCode ?? e.code).includes('SQLITE_'))) refuseSqlite();
  throw error;
}

// Parameters and results are only text, and a column's name does not matter. So a driver's
// codecs for JSON, bytea, arrays and times, and a plugin that renames columns, change nothing.
function driver(query: Query, outside: boolean, scope?: object): Driver {
  async function value(sql: string, ...params: string[]): Promise<string | undefined> {
    const answer = Promise.resolve(query(sql, params)).catch(explain);
    const result = (await answer) as object[] | { rows?: object[] } | undefined;
    const row = (Array.isArray(result) ? result : result?.rows)?.[0];
    return row && String(Object.values(row)[0]);
  }
  return { value, outside, scope };
}

export interface Options {
  /** The schema of Postrider's tables. The default is "postrider". */
  schema?: string;
}

/** Returns the schema as an identifier. Other characters are escaped, since Knex reads ? even in quotes. */
export function schemaOf(options: Options | undefined): string {
  const name = options?.schema || 'postrider';
  const escaped = name.replace(/\W/gu, (c) => '\\+' + Number(c.codePointAt(0)).toString(16).padStart(6, '0'));
  return escaped === name ? `"${name}"` : `U&"${escaped}"`;
}
