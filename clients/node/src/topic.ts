// Typed topics: what the application declares, enqueues and handles.

import { cronOptionNames, type CronOptions, scheduleOf } from './cron.js';
import { has, type Options, type Transaction } from './drivers.js';
import { checkGiveUp, checkHandlerOptions, checkIgnore, type HandlerOptions } from './handler-options.js';
import { aboutItem, column, type Key, type NewMessage, refuse, type Row } from './message.js';
import { checkedRow, insert } from './outbox.js';
import { Codec, isSchema, type Parsed, type StandardSchema } from './payload.js';
import { deleteTimer, type NewTimer, writeTimer } from './schedule.js';
import { traceHeaders } from './trace.js';
import {
  type GivenUp,
  type Handler,
  handlerOf,
  type Kind,
  type Part,
  type Received,
  subjectOf,
} from './typed-handler.js';
import { tracked } from './unfinished.js';

// Without pg's types this is `any`. The directive is a doc comment, so that it reaches the declarations.
// eslint-disable-next-line @typescript-eslint/ban-ts-comment
/** @ts-ignore */
export type PgClient = import('pg').PoolClient;

interface TopicOptions extends Options {
  /** The type of the topic's own messages. By default they have none. */
  type?: string;
}

type EnqueueOptions = Pick<NewMessage, 'headers' | 'notBefore' | 'expires' | 'id'>;

/** One message of `enqueueMany`. */
export interface Item<Input> extends EnqueueOptions {
  key: Key;
  data: Input;
}

type ScheduleOptions = EnqueueOptions & Pick<NewTimer, 'notBefore' | 'latest'>;

interface TypedOptions<GiveUp> extends HandlerOptions, CronOptions {
  /**
   * Types of this topic that the handler does not need: '' is messages without a type, and '*' is all other types.
   * A worker does not start if one of its handlers has a function for a type that another neither takes nor ignores.
   * A message of a type that the worker does not know waits, with its key, and later fails.
   */
  ignore?: readonly string[];
  /**
   * Runs in place of the handler when a message of this topic and type would fail or expire. Only one of the two commits.
   * If it returns, the message is done and its key goes on. If it throws, the message fails.
   */
  giveUp?: GiveUp;
}

type GiveUpInTx<Tx, Data> = (tx: Tx, message: GivenUp<Data>) => PromiseLike<unknown>;

interface BatchOptions<GiveUp> extends TypedOptions<GiveUp> {
  /** The most messages in one call, up to 1000. The default is 100. No message waits for a batch to fill. */
  batchSize?: number;
}

/** The messages of one topic and event type. Producers pass an `Input`, and handlers get `Data`. */
export interface Topic<Input, Data = Parsed<Input>> {
  readonly name: string;
  /** The event type, or ''. Compare it with a message's `type` to choose what decodes that message. */
  readonly type: string;
  /** Declares another event type of the same topic. */
  event<Event>(type: string): Topic<Event>;
  /** Declares another event type of the same topic, with a schema. */
  event<In, Out>(type: string, schema: StandardSchema<In, Out>): Topic<In, Out>;
  /**
   * Writes a message in the transaction, and returns its id. Messages with the same key keep their order; null is no key.
   * Bad or oversized data rejects with a TypeError, and leaves the transaction as it was.
   */
  enqueue(tx: Transaction, key: Key, data: Input, options?: EnqueueOptions): Promise<string>;
  /**
   * Like `enqueue`, with one statement for many messages. It writes all in their order, or none, and returns their ids.
   * All are checked first, one after the other. The error for a bad item has its index.
   */
  enqueueMany(tx: Transaction, items: Iterable<Item<Input>>): Promise<string[]>;
  /**
   * Sets a timer in the transaction: a message that is enqueued at `notBefore`, unless it is replaced or cancelled first.
   * Each key has one timer of this topic and event type, so this replaces the one that is waiting. Returns the message's id.
   */
  schedule(tx: Transaction, key: NonNullable<Key>, data: Input, options: ScheduleOptions): Promise<string>;
  /**
   * Deletes the key's timer of this topic and event type. If it returns true and the transaction commits, the timer's
   * message is never sent. False means that the timer has fired, or was never scheduled.
   */
  cancel(tx: Transaction, key: NonNullable<Key>): Promise<boolean>;
  /**
   * Returns the data of a message from a broker or a webhook, also if it is inside a structured CloudEvent.
   * Rejects for bad data, and for another topic or type.
   */
  decode(message: { topic?: string; type?: string; contentType?: string; payload: Uint8Array | string }): Promise<Data>;
  /** Returns a handler whose changes through `tx` commit once for each message. By default `tx` is a client of pg. */
  handle<Tx extends Transaction = PgClient>(
    name: string,
    handler: (tx: Tx, message: Received<Data>) => PromiseLike<unknown>,
    options?: TypedOptions<GiveUpInTx<Tx, Data>>,
  ): Handler<Tx>;
  /** Like `handle`, for many messages in one transaction. A batch that fails is split, and runs again. `giveUp` gets one message. */
  handleBatch<Tx extends Transaction = PgClient>(
    name: string,
    handler: (tx: Tx, messages: Received<Data>[]) => PromiseLike<unknown>,
    options?: BatchOptions<GiveUpInTx<Tx, Data>>,
  ): Handler<Tx>;
  /** Returns a handler without a transaction, for mail or HTTP. It runs at least once for each message. */
  handleWithoutTx(
    name: string,
    handler: (message: Received<Data>) => unknown,
    options?: TypedOptions<(message: GivenUp<Data>) => unknown>,
  ): Handler<unknown>;
}

/** Declares a topic with JSON payloads. Only the compiler checks their type. */
export function topic<Data>(name: string, options?: TopicOptions): Topic<Data>;
/**
 * Declares a topic whose payloads a Standard Schema checks, when they are enqueued and when they arrive.
 * Enqueueing refuses a field that the schema drops.
 *
 * Go writes `null` for an empty slice or map, and Go and Python for an optional field without a value. Where the
 * schema refuses that `null`, it gets `[]`, `undefined` or `{}` instead. `z.coerce` turns `null` into a value, so
 * combine it with `.nullish()`.
 */
export function topic<Input, Data>(
  name: string,
  schema: StandardSchema<Input, Data>,
  options?: TopicOptions,
): Topic<Input, Data>;
export function topic(name: string, second?: StandardSchema | TopicOptions, third?: TopicOptions): Topic<unknown> {
  if (!column(name ?? '', "a topic's name")) refuse('a topic needs a name, such as "orders"');
  if (name.includes('*')) refuse(`topic ${name}: a name cannot have *, which routes read as a pattern`);
  const validator = isSchema(second) ? second : undefined;
  const options = validator ? third : (second ?? third);
  if (!validator && options !== undefined && !isPlainObject(options)) refuseSchema(name);
  const { type = '', schema, ...unknown } = (options ?? {}) as TopicOptions;
  for (const option of Object.keys(unknown))
    refuse(`topic ${name} has no option ${option}; its options are type and schema`);
  if (schema !== undefined && typeof schema !== 'string')
    refuse(`topic ${name}: the option schema names the database's schema; pass a validator as the second argument`);
  return declare({ name, schema }, type, validator);
}

// By name, because a test runner such as Jest has an Object of its own.
const isPlainObject = (value: object): boolean => value?.constructor?.name === 'Object';

const refuseSchema = (name: string): never =>
  refuse(`topic ${name}: the schema must implement Standard Schema, as those of zod 3.24 and later do`);

function declare(family: Part['topic'], type: string, validator?: StandardSchema): Topic<unknown> {
  const { name, schema } = family;
  const subject = subjectOf(name, column(type, `a type of topic ${name}`));
  const codec = new Codec(subject, validator);

  function handler(kind: Kind, route: string, run: unknown, given: BatchOptions<unknown> = {}): Handler<unknown> {
    if (typeof route !== 'string' || !route) refuse(`${subject}: a handler needs a name first, such as "billing"`);
    if (!has(run)) refuse(`handler ${route} needs a function after its name`);
    const ofBatch = kind === 'handleBatch' ? ['batchSize'] : [];
    checkHandlerOptions(route, given, ['ignore', 'giveUp', ...cronOptionNames, ...ofBatch]);
    const { ignore = [], giveUp, cron, timeZone, ...options } = given;
    const schedule = scheduleOf(route, { cron, timeZone });
    checkIgnore(route, ignore);
    checkGiveUp(route, giveUp);
    const functions = { run, giveUp } as Pick<Part, 'run' | 'giveUp'>;
    if (kind === 'handleWithoutTx' && Math.max(functions.run.length, functions.giveUp?.length ?? 0) > 1)
      refuse(
        `handler ${route} has no transaction, so it gets only the message: write (message) => …, or use handle for a tx`,
      );
    return handlerOf(route, { kind, topic: family, type, codec, options, ignore, schedule, ...functions });
  }

  /** Returns a promise only if the schema does. */
  function rowOf(key: Key, data: unknown, options: EnqueueOptions, usage: string): Row | Promise<Row> {
    const { headers, notBefore, expires, id, ...unknown } = options;
    for (const option of Object.keys(unknown))
      refuse(`${subject}: enqueue has no option ${option}; its options are headers, notBefore, expires and id`);
    if (data === undefined) refuse(`cannot enqueue to ${subject}: data is undefined; call ${usage}`);
    if (key === undefined)
      refuse(`cannot enqueue to ${subject}: the key is undefined; pass a key, or null if the order does not matter`);
    const contentType = 'application/json';
    const finish = (payload: string): Row =>
      checkedRow({ topic: name, key, type, payload, contentType, headers, notBefore, expires, id }, traceHeaders());
    const encoded = codec.encode(data);
    return typeof encoded === 'string' ? finish(encoded) : encoded.then(finish);
  }

  async function enqueue(tx: Transaction, key: Key, data: unknown, options: EnqueueOptions = {}): Promise<string> {
    const row = rowOf(key, data, options, 'enqueue(tx, key, data)');
    // Without a needless await, the first query starts at once, and calls reach the database in their order.
    const [id] = await insert(tx, ['then' in row ? await row : row], { schema });
    return id as string;
  }

  async function enqueueMany(tx: Transaction, items: Iterable<Item<unknown>>): Promise<string[]> {
    const usage = 'enqueueMany(tx, [{ key, data }])';
    if (!has(items?.[Symbol.iterator])) refuse(`${subject}: enqueueMany takes an iterable; call ${usage}`);
    const rows: Row[] = [];
    for (const item of items) {
      try {
        if (typeof item !== 'object' || item === null || Array.isArray(item))
          refuse(`cannot enqueue to ${subject}: an item must be an object; call ${usage}`);
        const { key, data, ...options } = item;
        const row = rowOf(key, data, options, usage);
        rows.push('then' in row ? await row : row);
      } catch (error) {
        throw aboutItem(rows.length, error);
      }
    }
    return insert(tx, rows, { schema });
  }

  async function schedule(
    tx: Transaction,
    key: NonNullable<Key>,
    data: unknown,
    options: ScheduleOptions,
  ): Promise<string> {
    const { headers, notBefore, latest, expires, id, ...unknown } = { ...options };
    for (const option of Object.keys(unknown))
      refuse(
        `${subject}: schedule has no option ${option}; its options are notBefore, latest, headers, expires and id`,
      );
    if (data === undefined || notBefore === undefined)
      refuse(`${subject}: a timer needs data and a time; call schedule(tx, key, data, { notBefore })`);
    const encoded = codec.encode(data, 'schedule on');
    const payload = typeof encoded === 'string' ? encoded : await encoded;
    const contentType = 'application/json';
    const timer = { topic: name, key, type, payload, contentType, headers, notBefore, latest, expires, id };
    return writeTimer(tx, timer, { schema });
  }

  return {
    name,
    type,
    event(eventType: string, eventValidator?: StandardSchema): Topic<never> {
      if (!eventType) refuse(`topic ${name}: an event needs a type, such as "order.refunded"`);
      if (eventValidator !== undefined && !isSchema(eventValidator)) refuseSchema(name);
      return declare(family, eventType, eventValidator) as Topic<never>;
    },
    enqueue: (tx, key, data, options) => tracked(tx, enqueue(tx, key, data, options)),
    enqueueMany: (tx, items) => tracked(tx, enqueueMany(tx, items)),
    schedule: (tx, key, data, options) => tracked(tx, schedule(tx, key, data, options)),
    cancel: (tx, key) => tracked(tx, deleteTimer(tx, { topic: name, key, type }, { schema })),
    async decode(message) {
      if (message?.payload === undefined) refuse(`${subject}: decode takes a message, with its type and payload`);
      if (message.topic && message.topic !== family.name) {
        throw new Error(
          `postrider: ${subject} cannot decode a message of topic ${message.topic}: choose the topic by message.topic`,
        );
      }
      const given = message.type ?? '';
      if (given === type) return codec.decode(message.payload, message.contentType);
      throw new Error(
        `postrider: ${subject} cannot decode a message of type "${given}": choose the event by message.type`,
      );
    },
    handle: (route, run, options) => handler('handle', route, run, options),
    handleBatch: (route, run, options) => handler('handleBatch', route, run, options),
    handleWithoutTx: (route, run, options) => handler('handleWithoutTx', route, run, options),
  };
}
