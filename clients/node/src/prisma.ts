// Keeps Prisma's own timeout away from handlers. When it ends a transaction, by default after 5 s, the rest of
// a nested write commits outside of it: https://github.com/prisma/orm/issues/29762

import { has, isPrisma } from './drivers.js';
import { refuse } from './message.js';

/** A client of Prisma, also an extended one. A transaction has no `$connect`. */
export interface PrismaClient<Tx> {
  $connect(): unknown;
  $transaction<T>(run: (tx: Tx) => Promise<T>, options?: object): Promise<T>;
}

/** Node.js runs a longer timer at once. */
export const unlimited = { maxWait: 60_000, timeout: 2 ** 31 - 1 };

export const timeoutHarm = "after Prisma's own timeout, a part of the handler could commit outside its transaction";

export const isPrismaClient = (db: unknown): db is PrismaClient<unknown> =>
  isPrisma(db) && has((db as PrismaClient<unknown>).$connect);

const scopeContext = Symbol.for('prisma.client.transaction.scope_context');

/** Returns an object that a transaction of Prisma shares with those nested in it. */
export const prismaScopeOf = (tx: unknown): object | undefined =>
  (tx as { [scopeContext]?: { scopeState?: object } } | undefined)?.[scopeContext]?.scopeState;

/** The options that a transaction starts with, or the handle that the engine returns for it. */
interface Timed {
  timeout?: number;
}

/** From getPrismaClient.ts of @prisma/client. */
interface Internals {
  _engine?: { transaction(action: string, headers: unknown, options: Timed): Promise<Timed | undefined> };
  _createPrismaPromise?(request: (handle?: Timed) => Promise<number | undefined>): PromiseLike<number | undefined>;
}

/**
 * Prisma does not tell a transaction's timeout. So while `work` runs, the client behind `tx` copies the timeout
 * of each new transaction to its handle, where `checkTimeout` finds it.
 */
export async function revealingTimeouts<T>(tx: unknown, work: () => Promise<T>): Promise<T> {
  const engine = (tx as Internals | undefined)?._engine;
  if (!engine) return work();
  const original = engine.transaction;
  const revealing: typeof original = async (action, headers, options) => {
    const handle = await original.call(engine, action, headers, options);
    return action === 'start' ? { ...handle, timeout: options.timeout } : handle;
  };
  engine.transaction = revealing;
  try {
    return await work();
  } finally {
    if (engine.transaction === revealing) engine.transaction = original; // or else another worker still needs it
  }
}

/** Refuses a transaction of Prisma, unless it is known to have no timeout. */
export async function checkTimeout(tx: unknown): Promise<void> {
  const timeout = await (tx as Internals)._createPrismaPromise?.((handle) => Promise.resolve(handle?.timeout));
  if (timeout === unlimited.timeout) return;
  refuse(
    `${timeoutHarm}: replace the option transaction with the client, as in work({ prisma, databaseUrl, handlers }). ` +
      'A function of your own must call transaction(prisma, run) instead of prisma.$transaction(run)',
  );
}
