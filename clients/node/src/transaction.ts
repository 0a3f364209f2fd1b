// What the package does in a database. postgres.ts and mysql.ts each prove that a transaction is open.

import type { Row } from './message.js';
import { withOutcome } from './outcomes.js';

export interface Database {
  /** `caller` is the function that a refusal names. */
  open(caller: string): Promise<Open>;
  /**
   * Records messages in a transaction that has just begun, and that ends if its handler fails.
   * Returns undefined if all are duplicates. Throws `held` instead of waiting for another transaction.
   */
  claim(records: Records): Promise<Claim | undefined>;
  /** Deletes one page of old inbox records, and returns their number. */
  forget(consumer: string, days: number): Promise<number>;
}

/** The inbox records of one call. */
export interface Records {
  consumer: string;
  /** Without repetitions, in the order of delivery. */
  ids: [string, ...string[]];
  /** Whether they are for a batch handler, which may also get a single message. */
  batch: boolean;
}

export interface Claim {
  /** The ids that were new. */
  ids: ReadonlySet<string>;
  /** Tells what became of the transaction. Throws if it is open but cannot commit. `connection` replaces `tx`. */
  state(connection?: unknown): Promise<'open' | 'committed' | 'rolled back'>;
  /** Stops this transaction's statement from another transaction. Returns true if that has also ended its session. */
  terminate(other: unknown): Promise<boolean>;
}

export const held = (advice: string): Error =>
  withOutcome(new Error(`another transaction holds its inbox record${advice}`), { outcome: 'held' });

/** A transaction. If it is not open, the first four methods throw and write nothing. */
export interface Open {
  insert(rows: Row[]): Promise<unknown>;
  lockKeys(keys: string[]): Promise<unknown>;
  enqueued(alsoCommitted?: boolean): Promise<Row[]>;
  /** Returns false if the inbox has the record already. */
  record(consumer: string, id: string): Promise<boolean>;
  deleteRecord(consumer: string, id: string): Promise<unknown>;
  /** Runs a command on the savepoint of a handler. */
  savepoint(command: 'SAVEPOINT' | 'RELEASE SAVEPOINT' | 'ROLLBACK TO SAVEPOINT'): Promise<unknown>;
  /** Differs from that of each other open transaction. */
  id: unknown;
}

export const noTransaction = (caller: string, more = ''): Error =>
  Object.assign(
    new Error(
      `postrider: ${caller} needs an open transaction: pass the transaction and not the pool, and await the call before the transaction ends${more}`,
    ),
    { code: 'POSTRIDER_NO_TRANSACTION' },
  );
