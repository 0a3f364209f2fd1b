import { databaseOf } from './database.js';
import { type Options, schemaOf, type Transaction } from './drivers.js';
import { checkNames } from './handler-options.js';
import { checkSizes } from './limits.js';
import {
  aboutItem,
  fromRow,
  type Key,
  keyText,
  type Message,
  type NewMessage,
  refuse,
  type Row,
  toRow,
} from './message.js';
import { callForEach } from './postgres.js';
import { traceHeaders } from './trace.js';
import { explainEnded } from './transaction.js';
import { tracked } from './unfinished.js';

/**
 * Writes a message in the transaction, and returns its id. It is published if and only if the
 * transaction commits. Without an open transaction the call throws, and writes nothing.
 * On MySQL and MariaDB, it first flushes an EntityManager of MikroORM.
 */
export function enqueue(tx: Transaction, message: NewMessage, options?: Options): Promise<string>;
/** Writes all messages in their order, or none, and returns their ids. */
export function enqueue(tx: Transaction, messages: readonly NewMessage[], options?: Options): Promise<string[]>;
export function enqueue(
  tx: Transaction,
  given: NewMessage | readonly NewMessage[],
  options?: Options,
): Promise<string | string[]> {
  async function write(): Promise<string | string[]> {
    const ids = await insert(tx, rowsOf(given), options);
    return Array.isArray(given) ? ids : (ids[0] as string);
  }
  return tracked(tx, write());
}

/** Writes checked rows with one statement, so all or none, and returns their ids. The caller must be tracked. */
export async function insert(tx: Transaction, rows: Row[], options?: Options): Promise<string[]> {
  const caller = rows[0] ? `enqueue to topic ${rows[0].topic}` : 'enqueue';
  const database = databaseOf(tx, options);
  try {
    await database.write(caller, (writer) => writer.insert(rows));
  } catch (error) {
    throw explainEnded(tx, caller, error);
  }
  return rows.map((row) => row.id);
}

/**
 * Makes transactions with the same keys run one after the other, so that their messages have the
 * order of the commits. Call it once, with all keys. The locks end with the transaction.
 */
export function lockKeys(tx: Transaction, keys: readonly Key[], options?: Options): Promise<void> {
  return tracked(tx, lock(tx, keys, options));
}

async function lock(tx: Transaction, keys: readonly Key[], options?: Options): Promise<void> {
  if (!Array.isArray(keys)) refuse('lockKeys takes an array of keys');
  const texts = Array.from(keys, keyText);
  await databaseOf(tx, options).write('lockKeys', (writer) => writer.lockKeys(texts));
}

/**
 * For tests: returns the messages that this transaction has enqueued. Those of one key are in their order.
 * With `committed`, it also returns those of committed transactions, which needs SELECT on the message tables.
 * On MySQL it always does, as far as no relay has seen them yet.
 */
export async function enqueued(tx: Transaction, options?: Options & { committed?: boolean }): Promise<Message[]> {
  checkNames('enqueued', options ?? {}, ['committed', 'schema']);
  const open = await databaseOf(tx, options).open('enqueued');
  return (await open.enqueued(options?.committed)).map(fromRow);
}

/**
 * Returns a PostgreSQL statement that enqueues the messages, for drivers that only have atomic batches.
 * Nothing checks for a transaction: run it in the same batch as your own changes.
 */
export function enqueueStatement(
  given: NewMessage | readonly NewMessage[],
  options?: Options,
): { text: string; values: string[]; ids: string[] } {
  const rows = rowsOf(given);
  // The caller may prepare the statement under a name.
  const [text, ...values] = callForEach(`${schemaOf(options)}.enqueue`, rows, { fixedText: true });
  return { text, values, ids: rows.map((row) => row.id) };
}

function rowsOf(given: NewMessage | readonly NewMessage[]): Row[] {
  const added = traceHeaders();
  if (!Array.isArray(given)) return [checkedRow(given as NewMessage, added)];
  return Array.from(given as readonly NewMessage[], (message, index) => {
    try {
      return checkedRow(message, added);
    } catch (error) {
      throw aboutItem(index, error);
    }
  });
}

export function checkedRow(message: NewMessage, addedHeaders: Record<string, string>): Row {
  const row = toRow(message, addedHeaders);
  checkSizes('enqueue to', row);
  return row;
}
