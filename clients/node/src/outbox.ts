import { databaseOf } from './database.js';
import { type Options, schemaOf, type Transaction } from './drivers.js';
import { checkSizes } from './limits.js';
import { fromRow, type Key, keyText, type Message, type NewMessage, refuse, type Row, toRow } from './message.js';
import { enqueueAll } from './postgres.js';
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
  return tracked(tx, write(tx, given, options));
}

/** Like `enqueue`, for a caller that is tracked itself. */
export async function write(
  tx: Transaction,
  given: NewMessage | readonly NewMessage[],
  options?: Options,
): Promise<string | string[]> {
  const rows = rowsOf(given);
  const caller = rows[0] ? `enqueue to topic ${rows[0].topic}` : 'enqueue';
  const database = databaseOf(tx, options);
  try {
    await database.write(caller, (writer) => writer.insert(rows));
  } catch (error) {
    throw explainEnded(tx, caller, error);
  }
  const ids = rows.map((row) => row.id);
  return Array.isArray(given) ? ids : (ids[0] as string);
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
 * On MySQL it also returns committed messages that no relay has seen yet.
 */
export async function enqueued(tx: Transaction, options?: Options): Promise<Message[]> {
  const open = await databaseOf(tx, options).open('enqueued');
  return (await open.enqueued()).map(fromRow);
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
  const [text, ...values] = enqueueAll(schemaOf(options), rows);
  return { text, values, ids: rows.map((row) => row.id) };
}

function rowsOf(given: NewMessage | readonly NewMessage[]): Row[] {
  const added = traceHeaders();
  const rows = [given].flat().map((message) => toRow(message, added));
  for (const row of rows) checkSizes('enqueue to', row);
  return rows;
}
