// The database session behind a handler's transaction: how it ends, and how to end it.

import { driverOf, has, isPrisma } from './drivers.js';
import { causesOf, errorCode, hasSqlState } from './errors.js';
import { type Connection, disconnect, loanOf } from './loan.js';
import { mysqlDriverOf } from './mysql-drivers.js';
import { poolKind } from './pool.js';

/** Returns the pooled connection of pg or mysql2 behind a transaction, if it is visible. */
export function connectionOf(tx: unknown): Connection | undefined {
  return [tx, behindDrizzle(tx)].find(isPooledConnection) as Connection | undefined;
}

export const behindDrizzle = (tx: unknown): unknown =>
  (tx as { session?: { client?: unknown } } | undefined)?.session?.client;

function isPooledConnection(candidate: unknown): boolean {
  const { release, escapeLiteral, escapeId } = (candidate ?? {}) as Record<string, unknown>;
  return has(release) && has(escapeLiteral ?? escapeId);
}

/** Closes the transaction's connection. Returns false if the driver hides it. */
export function closeSession(tx: unknown, reason: unknown): boolean {
  const connection = connectionOf(tx);
  if (!connection) return false;
  const loan = loanOf(tx);
  if (loan) loan.close(reason);
  else disconnect(connection);
  return true;
}

/**
 * Prepares the driver for a session that is terminated under a running handler. Returns what the user
 * must change if that would end the process, or let the handler's later statements commit.
 */
export function prepareForTermination(tx: unknown, pool: object | undefined): string | undefined {
  const shape = tx as Record<string, unknown>;
  if (connectionOf(tx) || isPrisma(tx)) return undefined;
  if (has(shape.escapeLiteral ?? shape.escapeId)) return 'take the connection from a pool';
  if (isOnPostgresJs3(tx)) return 'upgrade postgres.js to version 4';
  const isKysely = has(shape.executeQuery);
  if (!isKysely) return undefined;
  if (poolKind(pool) !== 'pg') return "give work the option pool, with Kysely's pool";
  ignoreConnectionErrors(pool as Emitter);
  return undefined;
}

export const isOnPostgresJs3 = (tx: unknown): boolean => [tx, behindDrizzle(tx)].some(isPostgresJs3);

// It reconnects, and then runs the old transaction's statements on the new session (`begin` in its src/index.js).
// Bun.SQL has the same methods and more, but refuses those statements.
function isPostgresJs3(candidate: unknown): boolean {
  const { unsafe, savepoint, rollback, beginDistributed } = (candidate ?? {}) as Record<string, unknown>;
  const isBun = has(beginDistributed);
  return has(unsafe) && has(savepoint) && !has(rollback) && !isBun;
}

interface Emitter {
  on(event: string, listener: (client: Emitter) => void): unknown;
}

const listenedTo = new WeakSet<object>();

// pg emits `error` when a session ends, and Kysely does not listen. The next query reports the error.
function ignoreConnectionErrors(pool: Emitter): void {
  const listen = (emitter: Emitter): void => {
    if (!listenedTo.has(emitter)) emitter.on('error', () => undefined);
    listenedTo.add(emitter);
  };
  if (!listenedTo.has(pool)) pool.on('acquire', listen);
  listen(pool);
}

/** The setting after which the server ends a transaction that sends nothing. */
export interface IdleLimit {
  setting: string;
  ms: number;
}

export async function idleLimitOf(tx: unknown): Promise<IdleLimit | undefined> {
  const mysql = mysqlDriverOf(tx);
  if (mysql) {
    const [row] = (await mysql.run('SELECT CAST(@@wait_timeout AS CHAR) AS v')) as { v: string }[];
    return { setting: 'wait_timeout', ms: 1000 * Number(row?.v) };
  }
  const setting = 'idle_in_transaction_session_timeout';
  const ms = Number(
    await driverOf(tx).value(`SELECT setting AS v FROM pg_catalog.pg_settings WHERE name = '${setting}'`),
  );
  return ms > 0 ? { setting, ms } : undefined;
}

const mysqlInactivity = 4031; // ER_CLIENT_INTERACTION_TIMEOUT

/** Returns the setting that an error names as the reason for ending a session. */
export function expiredSetting(error: unknown): string | undefined {
  if (hasSqlState(error, '25P03')) return 'idle_in_transaction_session_timeout';
  if (hasSqlState(error, '25P04')) return 'transaction_timeout';
  if (errorCode(error) === mysqlInactivity) return 'wait_timeout';
  // PgBouncer has one code for all its errors. The text is from src/janitor.c.
  const fromPgBouncer = causesOf(error).some((e) => e.code === '08P01' && e.message === 'idle transaction timeout');
  return fromPgBouncer ? "PgBouncer's idle_transaction_timeout" : undefined;
}
