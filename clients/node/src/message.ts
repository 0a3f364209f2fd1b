// Messages, and how JavaScript's values become their bytes and text.

import { randomBytes } from 'node:crypto';
import { types } from 'node:util';

/** A key. An integer becomes its digits. null and '' mean no key. */
export type Key = string | number | bigint | null;

/** A message to enqueue. */
export interface NewMessage {
  /** Routes select messages by it. */
  topic: string;
  /**
   * Bytes go as they are, a string as UTF-8, anything else as JSON. In JSON, undefined properties are omitted, and a
   * bigint keeps its digits. Values that JSON would corrupt are refused, such as NaN, a Map or nested bytes.
   */
  payload: unknown;
  /** Messages with the same key keep their order. */
  key?: Key | undefined;
  /** The kind of event, such as "order.created". */
  type?: string | undefined;
  headers?: Record<string, string> | undefined;
  /** The default fits the payload: application/octet-stream, text/plain; charset=utf-8 or application/json. */
  contentType?: string | undefined;
  /** The message is not sent earlier. */
  notBefore?: Date | undefined;
  /** The message is not sent later. */
  expires?: Date | undefined;
  /** A UUID, by which inboxes recognize duplicates. The default is a new one of version 7. */
  id?: string | undefined;
}

/** A message that was received or enqueued. A text that it does not have is ''. */
export interface Message {
  id: string;
  topic: string;
  key: string;
  type: string;
  headers: Record<string, string>;
  payload: Buffer;
  contentType: string;
  /** Only `enqueued` sets the times. Brokers do not carry them. */
  notBefore?: Date;
  expires?: Date;
}

/** What the relay knows of a message's history. */
export interface Attempt {
  /** The number of this attempt, from 1. A snooze or an outage spends none. */
  attempt: number;
  /** Whether an error now fails the message, or gives it up. */
  lastAttempt: boolean;
  enqueuedAt: Date;
}

/** Why a message is given up. */
export interface Failure {
  /** The state that the message would get without a give-up function. */
  state: 'failed' | 'expired';
  /** The text of the last error, or that the message has expired. */
  error: string;
}

/** A message on its way to a handler. */
export interface Incoming {
  message: Message;
  attempt: Attempt;
  /** If it is set, the message is alone in its call, and goes to the give-up function. */
  failure?: Failure;
}

/** A message on its way to or from SQL. The payload is in base64, and the headers are JSON. */
export interface Row {
  id: string;
  topic: string;
  key: string;
  type: string;
  headers: string | null;
  payload: string;
  content_type: string;
  not_before: string | null;
  expires: string | null;
  /** Only a row that was read has it. */
  created_at?: string | null;
}

/** The name of a timer, as it is stored. */
export type NameRow = Pick<Row, 'topic' | 'key' | 'type'>;

/** A timer on its way to SQL. */
export type TimerRow = Row & { latest: string | null };

export function refuse(what: string): never {
  throw new TypeError(`postrider: ${what}`);
}

/** Checks all but the sizes. */
export function toRow(message: NewMessage, added: Record<string, string>): Row {
  const { id, topic, key, type, headers, payload, contentType, notBefore, expires, ...unknown } = message;
  for (const name of Object.keys(unknown)) refuse(`a message has no field ${name}`);
  if (!topic) refuse('a message needs a topic');
  if (headers != null && (kindOf(headers) !== 'Object' || '' in headers))
    refuse('headers must be an object, and each header needs a name');
  const all = Object.entries({ ...added, ...Object.fromEntries(defined(headers ?? {})) }).map(([name, value]) => [
    text(name, "a header's name"),
    text(value, `header ${name}`),
  ]);
  const [bytes, usualType] = encode(payload);
  const row = {
    id: id == null ? newId() : uuid(id),
    topic: column(topic, 'topic'),
    key: keyText(key),
    type: column(type ?? '', 'type'),
    headers: all.length > 0 ? JSON.stringify(Object.fromEntries(all)) : null,
    payload: bytes.toString('base64'),
    content_type: column(contentType || usualType, 'contentType'),
    not_before: time(notBefore, 'notBefore'),
    expires: time(expires, 'expires'),
  };
  if (notBefore && expires && expires <= notBefore)
    refuse('expires is not after notBefore: the message could never be sent');
  return row;
}

export const fromRow = (row: Row): Message => ({
  id: row.id,
  topic: row.topic,
  key: row.key,
  type: row.type,
  headers: JSON.parse(row.headers ?? '{}') as Record<string, string>,
  payload: Buffer.from(row.payload, 'base64'),
  contentType: row.content_type,
  ...(row.not_before && { notBefore: new Date(row.not_before) }),
  ...(row.expires && { expires: new Date(row.expires) }),
});

export function keyText(key: Key | undefined): string {
  if (typeof key === 'number' && !Number.isSafeInteger(key))
    refuse(`key ${key} is not a safe integer: pass a string or a bigint`);
  return typeof key === 'number' || typeof key === 'bigint' ? String(key) : column(key ?? '', 'key');
}

/** Refuses the UUID of zeros: all messages with it would be duplicates of the first. */
export function uuid(id: unknown): string {
  if (typeof id !== 'string' || !/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(id) || /^[0-]+$/.test(id))
    refuse("the message's id is not a UUID");
  return id.toLowerCase();
}

/** Writes 16 bytes as a UUID of the version (RFC 9562). */
export function formatUuid(bytes: Buffer, version: number): string {
  bytes[6] = (bytes.readUInt8(6) & 0x0f) | (version << 4);
  bytes[8] = (bytes.readUInt8(8) & 0x3f) | 0x80;
  return withDashes(bytes.toString('hex', 0, 16));
}

export const withDashes = (hex: string): string => hex.replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

function newId(): string {
  const bytes = randomBytes(16);
  bytes.writeUIntBE(Date.now(), 0, 6);
  return formatUuid(bytes, 7);
}

function text(value: unknown, name: string): string {
  if (typeof value !== 'string') refuse(`${name} must be a string`);
  if (!value.isWellFormed()) refuse(`${name} has half of a surrogate pair, which UTF-8 cannot hold`);
  return value;
}

export function column(value: unknown, name: string): string {
  if (text(value, name).includes('\0')) refuse(`${name} has a NUL character, which databases refuse in text`);
  return value as string;
}

export function time(value: Date | undefined, name: string): string | null {
  if (value == null) return null;
  if (!types.isDate(value) || Number.isNaN(value.getTime())) refuse(`${name} must be a valid Date`);
  const year = value.getUTCFullYear();
  if (year > 9999) refuse(`${name} is in the year ${year}, but 9999 is the last: a Date counts milliseconds`);
  return value.toISOString();
}

// Unlike instanceof, this also works for the values of another context, such as Jest's.
const kindOf = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1);

function encode(payload: unknown): [bytes: Buffer, contentType: string] {
  if (types.isAnyArrayBuffer(payload)) payload = new Uint8Array(payload);
  if (ArrayBuffer.isView(payload))
    return [Buffer.from(payload.buffer, payload.byteOffset, payload.byteLength), 'application/octet-stream'];
  if (typeof payload === 'string') return [Buffer.from(text(payload, 'payload')), 'text/plain; charset=utf-8'];
  return [Buffer.from(json(payload, 'payload', 'write')), 'application/json'];
}

const defined = (object: object): [string, unknown][] =>
  Object.entries(object).filter(([, value]) => value !== undefined);

/** Like JSON.stringify, but it refuses values that would be lost or changed, and it can write a bigint's digits. */
export function json(value: unknown, path: string, bigints: 'write' | 'refuse'): string {
  try {
    return nestedJson(value, path, [], bigints);
  } catch (error) {
    if (isStackOverflow(error)) refuse(`${path} is nested too deeply: flatten it`);
    throw error;
  }
}

export const isStackOverflow = (error: unknown): boolean =>
  (error as Error | undefined)?.message === 'Maximum call stack size exceeded';

function nestedJson(value: unknown, path: string, parents: unknown[], bigints: 'write' | 'refuse'): string {
  if (isPlain(value, 0)) return JSON.stringify(value);
  if (ArrayBuffer.isView(value)) refuse(`${path} is bytes, which JSON cannot hold: encode them, for example in base64`);
  if (types.isDate(value) && Number.isNaN(value.getTime())) refuse(`${path} must be a valid Date`);
  const own = value as { toJSON?: () => unknown } | null | undefined;
  if (typeof own?.toJSON === 'function') value = own.toJSON();
  if (typeof value === 'string') return JSON.stringify(text(value, path));
  if (typeof value === 'bigint' && bigints === 'refuse')
    refuse(`${path} is a bigint, which would not arrive as one: pass a string`);
  if (value === null || typeof value === 'boolean' || typeof value === 'bigint' || Number.isFinite(value))
    return String(value);
  if (parents.includes(value)) refuse(`${path} contains itself`);
  const inside = [...parents, value];
  if (Array.isArray(value))
    return `[${Array.from(value, (item, i) => nestedJson(item, `${path}[${i}]`, inside, bigints)).join()}]`;
  if (kindOf(value) !== 'Object')
    refuse(
      `${path} is ${value === undefined || typeof value === 'number' ? value : `of type ${kindOf(value)}`}, which JSON cannot hold`,
    );
  let members = '';
  for (const name of Object.keys(value as object)) {
    const item = (value as Record<string, unknown>)[name];
    if (item === undefined) continue;
    const quoted = JSON.stringify(text(name, `a name in ${path}`));
    members += `${members && ','}${quoted}:${nestedJson(item, `${path}.${name}`, inside, bigints)}`;
  }
  return `{${members}}`;
}

/** Ends the search in a value that contains itself. */
const maxPlainDepth = 32;

/** Reports whether JSON.stringify writes the value exactly, which is several times faster. */
function isPlain(value: unknown, depth: number): boolean {
  if (typeof value === 'string') return value.isWellFormed();
  if (typeof value === 'number') return Number.isFinite(value);
  if (typeof value === 'boolean' || value === null) return true;
  if (typeof value !== 'object' || depth > maxPlainDepth) return false;
  const { toJSON } = value as { toJSON?: unknown };
  if (toJSON !== undefined)
    return toJSON === Date.prototype.toJSON && types.isDate(value) && !Number.isNaN(value.getTime());
  if (Array.isArray(value)) {
    for (const item of value) if (!isPlain(item, depth + 1)) return false;
    return true;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype && kindOf(value) !== 'Object') return false;
  for (const name in value) {
    const item = (value as Record<string, unknown>)[name];
    if (item !== undefined && !(name.isWellFormed() && isPlain(item, depth + 1))) return false;
  }
  return true;
}
