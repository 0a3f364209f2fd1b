// Messages, and how JavaScript's values become their bytes and text.

import { randomUUID } from 'node:crypto';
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

/** Returns the error again, with the index of the item of a list that has caused it. */
export function aboutItem(index: number, cause: unknown): Error {
  const problem = String((cause as Error | undefined)?.message ?? cause).replace(/^postrider: /, '');
  return new (cause instanceof TypeError ? TypeError : Error)(`postrider: item ${index}: ${problem}`, { cause });
}

/** Checks all but the sizes. */
export function toRow(message: NewMessage, added: Record<string, string>): Row {
  const { id, topic, key, type, headers, payload, contentType, notBefore, expires, ...unknown } = message;
  for (const name of Object.keys(unknown)) refuse(`a message has no field ${name}`);
  if (!topic) refuse('a message needs a topic');
  const [bytes, usualType] = encode(payload);
  const row = {
    id: id == null ? newId() : uuid(id),
    topic: column(topic, 'topic'),
    key: keyText(key),
    type: column(type ?? '', 'type'),
    headers: headersText(headers, added),
    payload: bytes.toString('base64'),
    content_type: column(contentType || usualType, 'contentType'),
    not_before: time(notBefore, 'notBefore'),
    expires: time(expires, 'expires'),
  };
  if (notBefore && expires && expires <= notBefore)
    refuse('expires is not after notBefore: the message could never be sent');
  return row;
}

function headersText(own: NewMessage['headers'], added: Record<string, string>): string | null {
  if (own != null && (kindOf(own) !== 'Object' || '' in own))
    refuse('headers must be an object, and each header needs a name');
  const all = own ? { ...added, ...Object.fromEntries(defined(own)) } : added;
  const names = Object.keys(all);
  for (const name of names) text(all[text(name, "a header's name")], `header ${name}`);
  return names.length > 0 ? JSON.stringify(all) : null;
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

/** Returns a UUID of version 7: the time replaces the start of a random one. randomBytes would be much slower. */
function newId(): string {
  const now = Date.now();
  const time = `${hex(Math.floor(now / 2 ** 16), 8)}-${hex(now % 2 ** 16, 4)}`;
  return `${time}-7${randomUUID().slice('xxxxxxxx-xxxx-4'.length)}`;
}

const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');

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
    return JSON.stringify(plain(value, { root: path, steps: [], parents: [], bigints }));
  } catch (error) {
    if (isStackOverflow(error)) refuse(`${path} is nested too deeply: flatten it`);
    throw error;
  }
}

export const isStackOverflow = (error: unknown): boolean =>
  (error as Error | undefined)?.message === 'Maximum call stack size exceeded';

/** Where `plain` is in a value. The path becomes a text only for an error. */
interface Walk {
  root: string;
  steps: (string | number)[];
  parents: unknown[];
  bigints: 'write' | 'refuse';
}

const pathOf = ({ root, steps }: Walk): string =>
  root + steps.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`)).join('');

const isExactScalar = (value: unknown): boolean =>
  typeof value === 'string'
    ? value.isWellFormed()
    : Number.isFinite(value) || typeof value === 'boolean' || value === null;

const isRecord = (value: unknown): boolean =>
  kindOf(value) === 'Object' || (value != null && Object.getPrototypeOf(value) === Object.prototype);

/** Returns a value that JSON.stringify writes exactly. It copies only the arrays and objects that have to change. */
function plain(given: unknown, walk: Walk): unknown {
  if (ArrayBuffer.isView(given))
    refuse(`${pathOf(walk)} is bytes, which JSON cannot hold: encode them, for example in base64`);
  const own = given as { toJSON?: () => unknown } | null | undefined;
  const hasToJson = typeof own?.toJSON === 'function';
  if (hasToJson && types.isDate(given) && Number.isNaN(given.getTime())) refuse(`${pathOf(walk)} must be a valid Date`);
  const value = hasToJson ? own.toJSON?.() : given;
  if (isExactScalar(value)) return value;
  if (typeof value === 'string') return text(value, pathOf(walk));
  if (typeof value === 'bigint') {
    if (walk.bigints === 'refuse') refuse(`${pathOf(walk)} is a bigint, which would not arrive as one: pass a string`);
    return (JSON as JSON & { rawJSON(text: string): unknown }).rawJSON(String(value));
  }
  if (!Array.isArray(value) && !isRecord(value)) {
    const what = value === undefined || typeof value === 'number' ? value : `of type ${kindOf(value)}`;
    refuse(`${pathOf(walk)} is ${what}, which JSON cannot hold`);
  }
  if (walk.parents.includes(value)) refuse(`${pathOf(walk)} contains itself`);
  walk.parents.push(value);
  // The result of toJSON is copied, because JSON.stringify would also call the toJSON that it inherits.
  const result = Array.isArray(value)
    ? plainArray(hasToJson ? copyOf(value) : value, walk)
    : plainObject(hasToJson ? { ...(value as Members) } : (value as Members), walk);
  walk.parents.pop();
  return result;
}

type Members = Record<string, unknown>;

/** Reads by index, as JSON.stringify does. An array may have an iterator of its own. */
const copyOf = (items: unknown[]): unknown[] => Array.from({ length: items.length }, (_, index) => items[index]);

function plainArray(items: unknown[], walk: Walk): unknown[] {
  let copy: unknown[] | undefined;
  for (let index = 0; index < items.length; index++) {
    const item = items[index];
    const written = plainAt(index, item, walk);
    if (written !== item) (copy ??= copyOf(items))[index] = written;
  }
  return copy ?? items;
}

function plainObject(members: Members, walk: Walk): Members {
  let copy: Members | undefined;
  // for…in is faster than Object.keys, but also finds inherited names.
  for (const name in members) {
    const item = members[name];
    if (isExactScalar(item) && name.isWellFormed()) continue;
    if (item === undefined || !Object.hasOwn(members, name)) continue;
    if (!name.isWellFormed()) text(name, `a name in ${pathOf(walk)}`);
    const written = plainAt(name, item, walk);
    if (written !== item) (copy ??= { ...members })[name] = written;
  }
  return copy ?? members;
}

function plainAt(step: string | number, item: unknown, walk: Walk): unknown {
  if (isExactScalar(item)) return item;
  walk.steps.push(step);
  const written = plain(item, walk);
  walk.steps.pop();
  return written;
}
