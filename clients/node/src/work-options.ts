// The options of `work`, and their translation for the relay.

import { constants } from 'node:os';
import type { HandlerStart } from './child.js';
import { has, type Options } from './drivers.js';
import { column, type Message, refuse } from './message.js';
import { type Pool, poolKind } from './pool.js';
import type { SslOptions } from './tls.js';

export interface LogRecord {
  level: string;
  message: string;
  fields: Record<string, unknown>;
}

export interface Subscription<Tx> extends Options {
  /** Names the route and its inbox. Workers with the same name share the messages. */
  name: string;
  /** Topics, or patterns such as "orders.*". */
  topics: readonly string[];
  /** Makes its changes with `tx`. Once `signal` is aborted they cannot commit, so it should return. */
  handler: (tx: Tx, message: Message, context: { signal: AbortSignal }) => PromiseLike<unknown>;
}

interface HandlerSettings {
  /** How many messages of a handler are in progress at once. The default is 8. The pool's size may lower it. */
  concurrency?: number;
  /** Cancels a handler after this time, which spends an attempt. By default there is no limit. */
  timeoutSeconds?: number;
  /** Route settings as in the configuration file, such as { retry: { max_attempts: 3 } }. */
  route?: Record<string, unknown>;
}

/** An element of `handlers`. Its settings replace those beside `handlers`; `route` does so key by key. */
export type Handler<Tx> = Omit<Subscription<Tx>, 'schema'> & HandlerSettings;

/** Calls `run` in a new transaction. It commits if `run` resolves, and otherwise rolls back. */
export type TransactionFunction<Tx> = (run: (tx: Tx) => Promise<void>) => PromiseLike<unknown>;

interface WorkerSettings extends Options, HandlerSettings {
  /** The outbox's database. Required; the type allows undefined so that it can come from process.env. */
  databaseUrl: string | undefined;
  /** TLS settings for the relay, instead of those of `pool`. `true` verifies the certificate and the host name. */
  ssl?: true | SslOptions;
  /** If the database is unreachable or not migrated, `work` resolves, and the worker logs why and keeps trying. */
  waitForDatabase?: boolean;
  /** How long running handlers get on a stop, pause or rebalance. The default is half a lease: 7.5. */
  drainSeconds?: number;
  /** Top-level settings as in the configuration file, such as { lease: '30s' }. */
  settings?: Record<string, unknown>;
  /** The path of the binary. The default is the bundled one, or else the one on the PATH. */
  binary?: string;
  /** Signals that stop the worker. The default is SIGINT and SIGTERM. */
  signals?: readonly NodeJS.Signals[];
  /** Receives the relay's log and the handlers' errors. The default writes to stderr. */
  log?: (record: LogRecord) => void;
}

interface OwnTransactions<Tx> {
  /** Calls `run` in a new transaction. It commits if `run` resolves, and otherwise rolls back. */
  transaction: TransactionFunction<Tx>;
  /** The pool of pg or mysql2/promise behind `transaction`. Handlers leave a quarter of it free, and the relay uses its TLS settings. */
  pool?: object;
}

interface LentConnections<Tx> {
  /** A pool of pg or mysql2/promise. Handlers get its connections, but leave a quarter free. The relay uses its TLS settings. */
  pool: Pool<Tx>;
  transaction?: undefined;
}

interface Several<Tx> {
  handlers: readonly Handler<Tx>[];
}

/** The options for one handler with a transaction function. */
export interface WorkOptions<Tx> extends Subscription<Tx>, WorkerSettings, OwnTransactions<Tx> {}

export type PoolOptions<Tx> = WorkerSettings & LentConnections<Tx> & (Several<Tx> | Subscription<Tx>);

export type SeveralOptions<Tx> = WorkerSettings & OwnTransactions<Tx> & Several<Tx>;

/** Any form of the options. */
export type AnyOptions = WorkerSettings & Partial<OwnTransactions<unknown> & Several<unknown> & Subscription<unknown>>;

export function checkSubscription<Tx>(s: Subscription<Tx>): void {
  if (!column(s?.name ?? '', 'name')) refuse('a handler needs a name, such as "billing"');
  if (!Array.isArray(s.topics) || s.topics.length === 0 || !s.topics.every((topic) => column(topic, 'each topic'))) {
    refuse('topics must be an array of topics, such as ["orders"]');
  }
  if (!has(s.handler)) refuse('handler must be a function, such as async (tx, message) => { … }');
}

const ofHandler = ['name', 'topics', 'handler', 'concurrency', 'timeoutSeconds', 'route'];

const known = [
  ...ofHandler,
  'handlers',
  'schema',
  'databaseUrl',
  'transaction',
  'waitForDatabase',
  'drainSeconds',
  'settings',
  'binary',
  'signals',
  'log',
  'pool',
  'ssl',
];

/** A handler with the defaults filled in. */
export interface CheckedHandler {
  handler: Subscription<unknown>['handler'];
  start: HandlerStart;
}

/** Checks the options, and returns the handlers. The relay checks the settings. */
export function checkOptions(o: AnyOptions): CheckedHandler[] {
  const handlers = o?.handlers === undefined ? [o as Handler<unknown>] : listedHandlers(o);
  handlers.forEach(checkSubscription);
  for (const name of Object.keys(o))
    if (!known.includes(name)) refuse(`work has no option ${name}; its options are ${known.join(', ')}`);
  if (!o.databaseUrl || typeof o.databaseUrl !== 'string')
    refuse('databaseUrl must be a string, such as "postgres://localhost/shop": is its environment variable set?');
  if (o.transaction === undefined && !poolKind(o.pool))
    refuse(
      'pass pool, a pool of pg or mysql2/promise; or else transaction must be a function, such as (run) => db.transaction(run)',
    );
  if (o.transaction !== undefined && !has(o.transaction))
    refuse('transaction must be a function, such as (run) => db.transaction(run)');
  if (o.log !== undefined && !has(o.log)) refuse('log must be a function');
  if (o.waitForDatabase !== undefined && typeof o.waitForDatabase !== 'boolean')
    refuse('waitForDatabase must be true or false');
  if (o.signals !== undefined && !Array.isArray(o.signals))
    refuse('signals must be an array, such as ["SIGTERM"] or []');
  for (const signal of o.signals ?? []) {
    if (!Object.hasOwn(constants.signals, signal) || ['SIGKILL', 'SIGSTOP'].includes(signal))
      refuse(`signals: cannot listen for ${signal}; use a name such as "SIGTERM"`);
  }
  if (o.settings?.schema) refuse('use the option schema instead of settings.schema');
  checkPositive('drainSeconds', o.drainSeconds);
  for (const settings of [o, ...handlers]) {
    checkPositive('concurrency', settings.concurrency);
    checkPositive('timeoutSeconds', settings.timeoutSeconds);
  }
  return handlers.map((h) => withDefaults(h, o));
}

function listedHandlers(o: AnyOptions): Handler<unknown>[] {
  if (!Array.isArray(o.handlers) || o.handlers.length === 0)
    refuse('handlers must be an array, such as [{ name: "billing", topics: ["orders"], handler }]');
  if ((o.name ?? o.topics ?? o.handler) !== undefined)
    refuse('name, topics and handler cannot stand beside handlers: move them into that array');
  const handlers = o.handlers as Handler<unknown>[];
  const names = new Set<string>();
  for (const h of handlers) {
    checkSubscription(h);
    for (const name of Object.keys(h)) {
      if (!ofHandler.includes(name))
        refuse(`handler ${h.name} has no option ${name}; its options are ${ofHandler.join(', ')}`);
    }
    if (names.has(h.name)) refuse(sameName(h.name));
    names.add(h.name);
  }
  return handlers;
}

export const sameName = (name: string): string =>
  `two handlers have the same name, ${name}, so each would get only some of the messages: give each its own name`;

function checkPositive(name: string, value: number | undefined): void {
  if (value !== undefined && !(Number.isFinite(value) && value > 0)) refuse(`${name} must be a positive number`);
}

function withDefaults(h: Handler<unknown>, defaults: HandlerSettings): CheckedHandler {
  const concurrency = h.route?.concurrency ?? h.concurrency ?? defaults.route?.concurrency ?? defaults.concurrency;
  return {
    handler: h.handler.bind(h),
    start: {
      name: h.name,
      topics: h.topics,
      timeout_ms: milliseconds(h.timeoutSeconds ?? defaults.timeoutSeconds),
      route: { ...defaults.route, ...h.route, concurrency },
    },
  };
}

const milliseconds = (seconds?: number): number | undefined => seconds && Math.ceil(seconds * 1000);

/** Returns the fields of the protocol's `start` that all handlers share. */
export function sharedStart(o: AnyOptions): object {
  return {
    database_url: o.databaseUrl,
    drain_ms: milliseconds(o.drainSeconds),
    settings: { ...o.settings, schema: o.schema || undefined },
  };
}
