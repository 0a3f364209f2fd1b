import { databaseOf } from './database.js';
import type { Options, Transaction } from './drivers.js';
import { type Key, keyText, type Message, type NewMessage, refuse, toRow } from './message.js';
import { traceHeaders } from './trace.js';

/**
 * Writes a message in the transaction, and returns its id. It is published if and only if the
 * transaction commits. Without an open transaction the call throws, and writes nothing.
 */
export function enqueue(tx: Transaction, message: NewMessage, options?: Options): Promise<string>;
/** Writes all messages in their order, or none, and returns their ids. */
export function enqueue(tx: Transaction, messages: readonly NewMessage[], options?: Options): Promise<string[]>;
export async function enqueue(tx: Transaction, given: NewMessage | readonly NewMessage[], options?: Options): Promise<string | string[]> {
  const added = traceHeaders();
  const rows = [given].flat().map((message) => toRow(message, added));
  await (await databaseOf(tx, options).open('enqueue')).insert(rows);
  const ids = rows.map((row) => row.id);
  return Array.isArray(given) ? ids : (ids[0] as string);
}

/**
 * Makes transactions with the same keys run one after the other, so that their messages have the
 * order of the commits. Call it once, with all keys. The locks end with the transaction.
 */
export async function lockKeys(tx: Transaction, keys: readonly Key[], options?: Options): Promise<void> {
  if (!Array.isArray(keys)) refuse('lockKeys takes an array of keys');
  const texts = Array.from(keys, keyText);
  await (await databaseOf(tx, options).open('lockKeys')).lockKeys(texts);
}

/**
 * For tests: returns the messages that this transaction has enqueued. Those of one key are in their order.
 * On MySQL it also returns committed messages that no relay has seen yet.
 */
export async function enqueued(tx: Transaction, options?: Options): Promise<Message[]> {
  const open = await databaseOf(tx, options).open('enqueued');
  return (await open.enqueued()).map((row) => ({
    id: row.id,
    topic: row.topic,
    key: row.key,
    type: row.type,
    headers: JSON.parse(row.headers ?? '{}') as Record<string, string>,
    payload: Buffer.from(row.payload, 'base64'),
    contentType: row.content_type,
    ...(row.not_before && { notBefore: new Date(row.not_before) }),
    ...(row.expires && { expires: new Date(row.expires) }),
  }));
}
