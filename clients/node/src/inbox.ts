import { rememberDatabase } from './addresses.js';
import { databaseOf } from './database.js';
import { isPrisma, type Options, type Transaction } from './drivers.js';
import { survived } from './errors.js';
import { isInboxRetention } from './handler-options.js';
import { column, refuse, uuid } from './message.js';
import { timeoutHarm } from './prisma.js';
import { isTracked, tracked, tracking } from './unfinished.js';

// The transactions in which a handler runs. Two at once would roll back each other's savepoint.
const busy = new Set<unknown>();

/**
 * Records the message in the consumer's inbox and calls the handler, unless the inbox knows the
 * message. Returns false for such a duplicate. Acknowledge the message after the commit.
 *
 * The handler makes its changes with `tx`. If it throws, its changes and the record are undone, even
 * if you catch the error and commit. In one transaction, only one call may run at a time.
 *
 * While another consumer holds the message, the call waits 10 seconds and then throws.
 *
 * With Prisma, get `tx` from `transaction(prisma, run)`.
 */
export function once<Tx extends Transaction, M extends { id: string }>(
  tx: Tx,
  consumer: string,
  message: M,
  handler: (tx: Tx, message: M) => PromiseLike<unknown>,
  options?: Options,
): Promise<boolean> {
  async function run(): Promise<boolean> {
    if (options && 'giveUp' in options)
      refuse('once has no option giveUp, because only a worker gives messages up: run the handler with work');
    if (options && 'cron' in options)
      refuse('once has no option cron, because only a worker enqueues runs: run the handler with work');
    // The timeout of a transaction that has already begun cannot be seen.
    if (isPrisma(tx) && !isTracked(tx)) {
      await databaseOf(tx, options).open('once'); // a missing transaction is the greater mistake
      refuse(
        `once: ${timeoutHarm}: import { transaction } from 'postrider', and replace prisma.$transaction(run) with transaction(prisma, run)`,
      );
    }
    const fresh = await onceEach(tx, nameOf(consumer), [uuid(message?.id)], () => handler(tx, message), options);
    return fresh.length > 0;
  }
  return tracked(tx, run());
}

/** Like `once`, for several messages. `run` gets the ids that were new, unless there are none. Returns those ids. */
export async function onceEach(
  tx: Transaction,
  consumer: string,
  ids: string[],
  run: (fresh: string[]) => PromiseLike<unknown>,
  options?: Options,
): Promise<string[]> {
  const open = await databaseOf(tx, options).open('once');
  if (busy.has(open.id))
    throw new Error('postrider: another call of once is running in this transaction: await each call before the next');
  busy.add(open.id);
  try {
    await rememberDatabase(tx);
    // The record comes before the savepoint, because this statement proves the transaction.
    const fresh: string[] = [];
    for (const id of ids) if (await open.record(consumer, id)) fresh.push(id);
    if (fresh.length === 0) return fresh;
    await open.savepoint('SAVEPOINT');
    try {
      await tracking(tx, async (calls) => {
        await promised(run(fresh));
        await calls.finish();
      });
      // This fails if the handler has caught an error that ruins the transaction. COMMIT would not report that.
      await open.savepoint('RELEASE SAVEPOINT');
      return fresh;
    } catch (error) {
      try {
        await open.savepoint('ROLLBACK TO SAVEPOINT');
        await open.savepoint('RELEASE SAVEPOINT');
        for (const id of fresh) await open.deleteRecord(consumer, id);
        survived.add(Object(error));
      } catch {
        // The transaction has ended or failed, so it cannot commit. The handler's error says more.
      }
      throw error;
    }
  } finally {
    busy.delete(open.id);
  }
}

/**
 * Deletes the consumer's records that are older than `days`, and returns their number. That must be
 * longer than the broker can bring a message back. Pass the pool: each page then commits by itself.
 */
export async function forget(db: object, consumer: string, options: Options & { days: number }): Promise<number> {
  if (!isInboxRetention(options?.days))
    refuse('forget needs a number of days, such as { days: 30 }, and at least an hour');
  const database = databaseOf(db, options);
  for (let total = 0; ;) {
    const page = await database.forget(nameOf(consumer), options.days);
    if (!page) return total;
    total += page;
  }
}

/** Checks a handler's result. Prisma, Knex and Drizzle run a query only when it is awaited. */
export function promised(work: PromiseLike<unknown>): PromiseLike<unknown> {
  return typeof work?.then === 'function'
    ? work
    : refuse('the handler returned no promise, so its work may not be done: return or await each query');
}

const nameOf = (consumer: string): string =>
  column(consumer, "the consumer's name") || refuse('the consumer needs a name, such as "billing"');
