// The size limits of a message. The database has them too, but its error ends the transaction on PostgreSQL.
// On MySQL, an INSERT that fails halfway blocks other producers.

import { aboutItem, type NameRow, refuse, type Row } from './message.js';

const MiB = 2 ** 20;

/** Each outbox takes such a payload. */
export const usualPayloadBytes = 16 * MiB;

/** The limit after `postrider migrate up --large-payloads`. */
const largePayloadBytes = 64 * MiB;

const payloadBytes = (row: Row): number => Buffer.byteLength(row.payload, 'base64');

/** `action` is for the error, such as "enqueue to". */
export function checkNameSizes(action: string, name: NameRow): void {
  checkSize(action, name, 'topic has', Buffer.byteLength(name.topic), 255);
  checkSize(action, name, 'key has', Buffer.byteLength(name.key), 1024);
  checkSize(action, name, 'type has', Buffer.byteLength(name.type), 255);
}

/** Checks the limits that all outboxes have. */
export function checkSizes(action: string, row: Row): void {
  checkNameSizes(action, row);
  checkSize(action, row, 'contentType has', Buffer.byteLength(row.content_type), 255);
  checkSize(action, row, 'payload has', payloadBytes(row), largePayloadBytes);
  if (row.headers === null) return;
  const namesAndValues = Object.entries(JSON.parse(row.headers) as Record<string, string>).flat();
  checkSize(action, row, 'headers have', Buffer.byteLength(namesAndValues.join('')), MiB);
}

export const isLarge = (row: Row): boolean => payloadBytes(row) > usualPayloadBytes;

/** Returns the error for the first large row, if the outbox has the usual limit. */
export function largePayloadError(action: string, rows: Row[]): Error {
  const index = rows.findIndex(isLarge);
  const row = rows[index] as Row;
  const problem = sizeProblem(action, row, 'payload has', payloadBytes(row), usualPayloadBytes);
  const advice = 'send a reference instead, or raise the limit with "postrider migrate up --large-payloads"';
  const error = new TypeError(`postrider: ${problem}: ${advice}`);
  return rows.length > 1 ? aboutItem(index, error) : error;
}

function checkSize(action: string, name: NameRow, subject: string, bytes: number, limit: number): void {
  if (bytes > limit) refuse(sizeProblem(action, name, subject, bytes, limit));
}

const sizeProblem = (action: string, { topic }: NameRow, subject: string, bytes: number, limit: number): string =>
  `cannot ${action} topic ${topic.slice(0, 255)}: ${subject} ${bytes} bytes, at most ${limit} are allowed`;
