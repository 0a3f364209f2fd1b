// Transactions on the pools of pg and mysql2, which have no helper of their own, and on Prisma, whose helper has a timeout.

import { has } from './drivers.js';
import { failedToConnect } from './errors.js';
import { type Connection, Loan } from './loan.js';
import { refuse } from './message.js';
import { isPrismaClient, type PrismaClient, unlimited } from './prisma.js';
import { nextTurn, tracking } from './unfinished.js';

// TypeScript infers from overloads by position, so this repeats both of pg's.
export type Pool<Tx> =
  { getConnection(): Promise<Tx> } | { connect(): Promise<Tx>; connect(callback: never): void; totalCount: number };

/** Tells a worker which connection `transaction` has borrowed for its callback, before BEGIN. */
export const onLoan = new WeakMap<object, (loan: Loan) => void>();

/**
 * Runs `work` in a transaction on a pool of pg or mysql2/promise, and commits unless it throws.
 * It waits for an `enqueue` that `work` has not awaited, and rolls back if that fails.
 * Afterwards `tx` rejects queries, so a late one cannot reach another transaction.
 *
 * It also waits for `lockKeys` and `once`, but sees only calls on the `tx` that it gave to `work`. The function `once`
 * and a handler's transaction wait in the same way.
 */
export function transaction<Tx, T>(pool: Pool<Tx>, work: (tx: Tx) => PromiseLike<T>): Promise<T>;
/** Runs `work` in a transaction of Prisma without its timeout, as `once` requires. It waits for calls in the same way. */
export function transaction<Tx, T>(
  prisma: PrismaClient<Tx>,
  work: (tx: Tx) => PromiseLike<T>,
  options?: { isolationLevel?: string; maxWait?: number },
): Promise<T>;
export function transaction<T>(db: object, work: (tx: unknown) => PromiseLike<T>, options?: object): Promise<T> {
  if (!isPrismaClient(db)) return onPool(db, work);
  const run = (tx: unknown): Promise<T> =>
    tracking(tx, async (calls) => {
      const value = await work(tx);
      await calls.finish();
      return value;
    });
  return db.$transaction(run, { ...unlimited, ...options, timeout: unlimited.timeout });
}

async function onPool<T>(pool: object, work: (tx: unknown) => PromiseLike<T>): Promise<T> {
  const loan = await borrow(pool);
  onLoan.get(work)?.(loan);
  try {
    await loan.connection.query('BEGIN');
    const result = await tracking(loan.tx, async (calls) => {
      const value = await work(loan.tx);
      await calls.finish();
      // A query that is not awaited can lead to a call.
      while (loan.isBusy) {
        await loan.idle();
        await nextTurn();
        await calls.finish();
      }
      loan.end();
      return value;
    });
    checkCommit((await loan.connection.query('COMMIT')).command);
    return result;
  } catch (error) {
    await loan.rollBack();
    throw error;
  } finally {
    loan.release();
  }
}

/** PostgreSQL responds to the COMMIT of a failed transaction with another tag, and not with an error. */
export function checkCommit(tag: string | undefined): void {
  if (tag === 'ROLLBACK') {
    throw new Error(
      'postrider: the transaction was rolled back, because one of its statements failed: rethrow that error, or use a savepoint',
    );
  }
}

type Shapes = Record<'connect' | 'getConnection', () => Promise<Connection>> & Record<string, unknown>;

/** Returns the driver of a pool that the package can borrow from. */
export function poolKind(pool: unknown): 'pg' | 'mysql2' | undefined {
  const p = (pool ?? {}) as Shapes;
  if (typeof p.totalCount === 'number') return 'pg';
  return has(p.getConnection) && has(p.escapeId) && !has(p.promise) ? 'mysql2' : undefined;
}

export async function borrow(pool: object): Promise<Loan> {
  const kind = poolKind(pool);
  if (!kind) {
    refuse(
      "transaction takes a pool of pg or mysql2/promise, or Prisma's client: with another library, use that library's transaction function",
    );
  }
  const p = pool as Shapes;
  try {
    return new Loan(pool, await (kind === 'pg' ? p.connect() : p.getConnection()));
  } catch (error) {
    failedToConnect.add(Object(error));
    throw error;
  }
}
