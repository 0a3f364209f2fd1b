// Runs a statement with mysql2, or with Prisma or MikroORM on MySQL. A savepoint proves that a
// transaction is open: outside of one, the server cannot release it.

import { has, isPrisma, refuseOnMysql } from './drivers.js';
import { errorCode } from './errors.js';
import { type EntityManager, flush } from './mikro-orm.js';

export type Params = (string | null)[];

export interface MysqlDriver {
  /** Returns the rows of a SELECT, or else the number of changed rows. */
  run(sql: string, params?: Params): Promise<unknown>;
  /** Like `run`, but it throws the error noSavepoint outside a transaction. */
  guarded(sql: string, params?: Params): Promise<unknown>;
  /** A condition in SQL. A guarded statement must write nothing unless it is true. */
  proof: string;
  isOutside(): Promise<boolean>;
  /** Writes the changes that an ORM holds back. */
  flush?(): Promise<void>;
  scope: object;
}

export const codes = {
  duplicate: 1062,
  tableDenied: 1142,
  columnDenied: 1143,
  noTable: 1146,
  lockTimeout: 1205,
  deadlock: 1213,
  cannotPrepare: 1295,
  noSavepoint: 1305,
  outOfRange: 1690,
  mariadbCheckFailed: 4025,
};

const guard: [string, string] = ['SAVEPOINT postrider_guard', 'RELEASE SAVEPOINT postrider_guard'];
const guardHasPassed = 'ROW_COUNT() = 0';

interface Mysql2 {
  query(options: object, params?: Params): Promise<[{ affectedRows?: number; serverStatus: number }]>;
  promise?(): Mysql2;
  connection?: object; // a pool has none
  escapeId: unknown;
  execute: unknown;
}

interface Prisma {
  $queryRawUnsafe(sql: string, ...params: Params): PromiseLike<unknown>;
  $executeRawUnsafe(sql: string, ...params: Params): PromiseLike<unknown>;
  $connect: unknown;
  _activeProvider: string;
}

interface KnexClient {
  dialect: string;
  acquireConnection(): Promise<object>;
  releaseConnection(connection: object): Promise<unknown>;
}

interface KyselyConnection {
  executeQuery(query: object): Promise<{ numAffectedRows?: bigint; rows: unknown[] }>;
}

interface Kysely {
  getExecutor(): { provideConnection<T>(call: (connection: KyselyConnection) => Promise<T>): Promise<T> };
  isCommitted?: boolean;
  isRolledBack?: boolean;
}

interface MikroOrm extends EntityManager {
  getTransactionContext(): (Kysely & { client?: KnexClient; isCompleted(): boolean }) | undefined;
  getKnex?(): { client: KnexClient };
  getKysely: unknown;
  getConnection(): { ensureConnection(): Promise<void>; getClient(): Kysely };
  getPlatform(): { getDefaultClientUrl(): string };
}

export function mysqlDriverOf(db: unknown): MysqlDriver | undefined {
  const d = (db ?? {}) as Mysql2 & Prisma & MikroOrm;
  if (isPrisma(d)) return d._activeProvider === 'mysql' ? prisma(d) : undefined;
  if (has(d.getTransactionContext)) {
    if (has(d.getKysely)) return d.getPlatform().getDefaultClientUrl().startsWith('mysql:') ? mikroOrm7(d) : undefined;
    const client = (d.getTransactionContext() ?? d.getKnex?.())?.client;
    return client?.dialect === 'mysql' ? mikroOrm6(d, client) : undefined;
  }
  if (!has(d.escapeId)) return undefined;
  // The package mysql cannot execute. The package mariadb can import files.
  return has(d.execute) && !('importFile' in d) ? mysql2(d.promise?.() ?? d) : refuseOnMysql();
}

// A connection outlives its transaction, so a ROLLBACK must not come between guard and statement.
// Therefore they enter the connection's queue together. ROW_COUNT() is -1 if the guard has failed.
function mysql2(db: Mysql2): MysqlDriver {
  const plain = { rowsAsArray: false, nestTables: false, typeCast: (field: { string(): unknown }) => field.string() };
  const run: MysqlDriver['run'] = (sql, params) =>
    db.query({ ...plain, sql }, params).then(([result]) => result.affectedRows ?? result);
  const inTransaction = 1; // SERVER_STATUS_IN_TRANS of the protocol
  return {
    run,
    guarded: async (sql, params) => (await Promise.all([...guard.map((step) => run(step)), run(sql, params)])).pop(),
    proof: guardHasPassed,
    isOutside: async () => !db.connection || !((await db.query({ sql: 'DO 0' }))[0].serverStatus & inTransaction),
    scope: db.connection ?? db,
  };
}

// MikroORM 6 runs on Knex. The client of a transaction lends its own connection, and refuses that after the end.
function mikroOrm6(em: MikroOrm, client: KnexClient): MysqlDriver {
  const transaction = em.getTransactionContext();
  const isOpen = (): boolean => transaction?.isCompleted() === false;
  async function connected<T>(call: (driver: MysqlDriver) => Promise<T>): Promise<T> {
    const connection = await client.acquireConnection();
    try {
      return await call(mysqlDriverOf(connection) ?? refuseOnMysql());
    } finally {
      await client.releaseConnection(connection);
    }
  }
  return {
    run: (sql, params) => connected((driver) => driver.run(sql, params)),
    guarded: (sql, params) => connected((driver) => driver.guarded(sql, params)),
    proof: guardHasPassed,
    // After a forgotten await, the transaction can end during the question. A flush would then commit by itself.
    isOutside: async () => !isOpen() || (await connected((driver) => driver.isOutside())) || !isOpen(),
    flush: () => flush(em, client),
    scope: client,
  };
}

// MikroORM 7 runs on Kysely, which lends a transaction's connection to one caller at a time, and refuses that after
// the end. So nothing comes between guard and statement. Kysely hides the server's status, so only the guard tells it.
function mikroOrm7(em: MikroOrm): MysqlDriver {
  const transaction = em.getTransactionContext();
  const isOpen = (): boolean => transaction !== undefined && !transaction.isCommitted && !transaction.isRolledBack;
  async function send(before: string[], sql: string, parameters: Params = []): Promise<unknown> {
    if (!transaction) await em.getConnection().ensureConnection();
    return (transaction ?? em.getConnection().getClient()).getExecutor().provideConnection(async (connection) => {
      for (const step of before) await connection.executeQuery({ sql: step, parameters: [] });
      const { numAffectedRows, rows } = await connection.executeQuery({ sql, parameters });
      return numAffectedRows === undefined ? rows : Number(numAffectedRows);
    });
  }
  const hasEnded = (error: unknown): true | Promise<never> =>
    errorCode(error) === codes.noSavepoint || Promise.reject(error);
  return {
    run: (sql, params) => send([], sql, params),
    guarded: (sql, params) => send(guard, sql, params),
    proof: 'TRUE',
    isOutside: async () => !isOpen() || send([guard[0]], guard[1]).then(() => !isOpen(), hasEnded),
    flush: () => flush(em, transaction ?? em),
    scope: transaction ?? em,
  };
}

/** The protocol's limit for a prepared statement. */
const maxParams = 65_535;

/** Writes the parameters into the statement if there are too many. They are base64, digits or times, so need no escapes. */
function preparable(sql: string, params: Params): [sql: string, ...params: Params] {
  if (params.length <= maxParams) return [sql, ...params];
  const literals = params.values().map((param) => (param === null ? 'NULL' : `'${param}'`));
  return [sql.replaceAll('?', () => literals.next().value as string)];
}

// The last call in each transaction of Prisma. Two guards at once would release each other's savepoint.
const lastCall = new WeakMap<object, Promise<unknown>>();

// With Prisma, a query of the application can come between guard and statement, and end the transaction by a deadlock.
// So the statement needs its own proof. MySQL has no @@in_transaction, but counts the session's rollbacks. Each user may
// read that, also if the Performance Schema is off. Each server runs only one of the comments.
const rollbacks =
  "(SELECT VARIABLE_VALUE FROM performance_schema.session_status WHERE VARIABLE_NAME = 'Handler_rollback')";
const countRollbacks = `SET @postrider_rollbacks = /*!80000 ${rollbacks} + */ 0`;
const isUndisturbed = `/*!80000 @postrider_rollbacks = ${rollbacks} */ /*M! @@in_transaction */`;
/** It overflows instead of being false, with which an UPDATE or a DELETE would silently do nothing. */
const prismaProof = `(~0 + ((${isUndisturbed}) IS NOT TRUE)) > 0`;

/** Only a query of the application that fails meanwhile causes another try. */
const maxTries = 100;

// Prisma itself refuses a statement after it has ended the transaction. The guard finds an end by the server.
function prisma(db: Prisma): MysqlDriver {
  async function send(before: string[], sql: string, params: Params = [], tries = 1): Promise<unknown> {
    const hasProof = sql.includes(prismaProof);
    try {
      if (hasProof) await db.$executeRawUnsafe(countRollbacks);
      for (const step of before) await db.$executeRawUnsafe(step);
      const statement = preparable(sql, params);
      const isQuery = !hasProof && sql.includes('SELECT');
      return await (isQuery ? db.$queryRawUnsafe(...statement) : db.$executeRawUnsafe(...statement));
    } catch (cause) {
      // The count includes a query that has failed alone, as for a duplicate key. The guard tells which it was.
      if (hasProof && errorCode(cause) === codes.outOfRange && tries < maxTries)
        return send(before, sql, params, tries + 1);
      if (errorCode(cause) !== codes.cannotPrepare) throw cause;
      throw new TypeError(
        'postrider: MySQL cannot prepare a SAVEPOINT: use new PrismaMariaDb(settings, { useTextProtocol: true })',
        { cause },
      );
    }
  }
  const inTurn =
    (before: string[]): MysqlDriver['run'] =>
    (sql, params) => {
      const call = Promise.allSettled([lastCall.get(db)]).then(() => send(before, sql, params));
      lastCall.set(db, call);
      return call;
    };
  return {
    run: inTurn([]),
    guarded: inTurn(guard),
    proof: prismaProof,
    isOutside: async () => has(db.$connect),
    scope: db,
  };
}
