// The options of `work`, and their translation for the relay.

import { constants } from 'node:os';
import type { HandlerStart } from './child.js';
import { cronOptionNames } from './cron.js';
import { databaseUrlOf } from './database-url.js';
import { has, type Options } from './drivers.js';
import { ignoreOption } from './events.js';
import {
  checkHandlerOptions,
  checkNames,
  checkValues,
  handlerOptionNames,
  type HandlerOptions,
  milliseconds,
  routeOf,
} from './handler-options.js';
import type { LogRecord } from './log.js';
import { refuse } from './message.js';
import { checkMiddleware, type Middleware } from './middleware.js';
import { type Pool, poolKind } from './pool.js';
import { isPrismaClient, type PrismaClient } from './prisma.js';
import { runnersOf, sameName, type Subscription } from './runners.js';
import type { SslOptions } from './tls.js';
import type { Handler, Runner } from './typed-handler.js';

/** An element of `handlers`. Its options replace those beside `handlers`; `route` does so key by key. */
type Listed<Tx> = Handler<Tx> | (Omit<Subscription<Tx>, 'schema'> & HandlerOptions);

/** Calls `run` in a new transaction. It commits if `run` resolves, and otherwise rolls back. */
export type TransactionFunction<Tx> = (run: (tx: Tx) => Promise<void>) => PromiseLike<unknown>;

interface WorkerSettings extends Options, HandlerOptions {
  /** The relay's database and user. The default is that of `pool`. Undefined is refused, as an unset variable. */
  databaseUrl?: string | undefined;
  /** TLS settings for the relay, instead of the driver's. `true` verifies the certificate and the host name, and `false` leaves it to the URL. */
  ssl?: boolean | SslOptions;
  /** If the database is unreachable or not migrated, `work` resolves, and the worker logs why and keeps trying. */
  waitForDatabase?: boolean;
  /** How long running handlers get on a stop or pause. The default is 23 for a stop, and 7.5 for a pause. */
  drainSeconds?: number;
  /** Top-level settings as in the configuration file, such as { lease: '30s' }. */
  settings?: Record<string, unknown>;
  /** The path of the binary. The default is the bundled one, or else the one on the PATH. */
  binary?: string;
  /** Signals that stop the worker. The default is SIGINT and SIGTERM. */
  signals?: readonly NodeJS.Signals[];
  /** Receives the relay's log and the handlers' errors. The default writes to stderr. */
  log?: (record: LogRecord) => void;
  /** Functions around each call of each handler, the first outermost. Use them for error trackers, spans and logs. */
  middleware?: readonly Middleware[];
}

interface OwnTransactions<Tx> {
  /** Calls `run` in a new transaction. It commits if `run` resolves, and otherwise rolls back. */
  transaction: TransactionFunction<Tx>;
  /** The pool of pg or mysql2/promise behind `transaction`. Handlers leave a quarter of it free, and the relay uses its TLS settings. */
  pool?: object;
  /** The size of a pool that the worker cannot see. Handlers leave one connection free. The default is 10. */
  poolSize?: number;
}

interface LentConnections<Tx> {
  /** A pool of pg or mysql2/promise. Handlers get its connections, but leave a quarter free. The relay uses its TLS settings. */
  pool: Pool<Tx>;
  transaction?: undefined;
}

interface PrismaTransactions<Tx> {
  /** Prisma's client. Handlers get its transactions, which `timeoutSeconds` limits instead of Prisma's timeout. */
  prisma: PrismaClient<Tx>;
  /** The size of the adapter's pool, if that is not the adapter for pg. The default is 10. */
  poolSize?: number;
}

interface Several<Tx> {
  handlers: readonly Listed<Tx>[];
}

/** The options for one handler with a transaction function. */
export interface WorkOptions<Tx> extends Subscription<Tx>, WorkerSettings, OwnTransactions<Tx> {}

export type PoolOptions<Tx> = WorkerSettings & LentConnections<Tx> & (Several<Tx> | Subscription<Tx>);

export type PrismaOptions<Tx> = WorkerSettings & PrismaTransactions<Tx> & (Several<Tx> | Subscription<Tx>);

export type SeveralOptions<Tx> = WorkerSettings & OwnTransactions<Tx> & Several<Tx>;

/** Handlers without a transaction need no pool. */
export type CallOptions = WorkerSettings & { databaseUrl: string | undefined; handlers: readonly Handler<unknown>[] };

/** Any form of the options. */
export type AnyOptions = WorkerSettings &
  Partial<OwnTransactions<unknown> & PrismaTransactions<unknown> & Several<unknown> & Subscription<unknown>>;

const ofSubscription = ['name', 'topics', 'handler', 'giveUp', ...cronOptionNames];

const known = [
  ...ofSubscription,
  ...handlerOptionNames,
  'handlers',
  'schema',
  'databaseUrl',
  'transaction',
  'prisma',
  'waitForDatabase',
  'drainSeconds',
  'settings',
  'binary',
  'signals',
  'log',
  'middleware',
  'pool',
  'poolSize',
  'ssl',
];

/** A handler with the defaults filled in. */
export interface CheckedHandler {
  runner: Runner;
  start: HandlerStart;
}

/** What the options say, or else what follows from the pool and the topics. */
export interface Checked extends Options {
  databaseUrl: string;
  poolSize?: number;
  handlers: CheckedHandler[];
  middleware: readonly Middleware[];
}

/** The relay checks the settings. */
export function checkOptions(o: AnyOptions): Checked {
  const runners = o?.handlers === undefined ? runnersOf([o as Subscription<unknown>]) : listedRunners(o);
  checkNames('work', o, known);
  checkValues('work', o);
  const databaseUrl = 'databaseUrl' in o ? o.databaseUrl : databaseUrlOf(o.pool);
  if (!databaseUrl || typeof databaseUrl !== 'string')
    refuse('databaseUrl must be a string, such as "postgres://localhost/shop": is its environment variable set?');
  const needsTransactions = runners.some(({ kind }) => kind !== 'handleWithoutTx');
  if (o.prisma !== undefined && !isPrismaClient(o.prisma)) refuse('prisma must be a PrismaClient');
  if (o.prisma && o.transaction) refuse('pass either prisma or transaction, and not both');
  if (needsTransactions && !o.prisma && o.transaction === undefined && !poolKind(o.pool))
    refuse(
      'pass pool, a pool of pg or mysql2/promise, or prisma; or else transaction must be a function, such as (run) => db.transaction(run)',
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
  if (o.drainSeconds !== undefined && !(Number.isFinite(o.drainSeconds) && o.drainSeconds > 0))
    refuse('drainSeconds must be a positive number');
  const { poolSize } = o;
  if (poolSize !== undefined && !(Number.isInteger(poolSize) && poolSize > 0))
    refuse('poolSize must be a positive integer: the most connections that the pool behind transaction opens');
  const handlers = runners.map((runner) => withDefaults(runner, o));
  return {
    databaseUrl,
    poolSize,
    schema: commonSchema(o, runners),
    handlers,
    middleware: checkMiddleware(o.middleware),
  };
}

function listedRunners(o: AnyOptions): Runner[] {
  if (!Array.isArray(o.handlers) || o.handlers.length === 0)
    refuse('handlers must be an array, such as [orders.handle("billing", bill)]');
  if ((o.name ?? o.topics ?? o.handler) !== undefined)
    refuse('name, topics and handler cannot stand beside handlers: move them into that array');
  for (const option of ['giveUp', 'cron', 'timeZone'] as const) {
    if (o[option] !== undefined)
      refuse(`${option} cannot stand beside handlers: give it to each handler that needs it`);
  }
  const runners = runnersOf(o.handlers);
  const names = new Set<string>();
  for (const { name, options, typed } of runners) {
    if (!typed) checkHandlerOptions(name, options, ofSubscription);
    if (names.has(name)) refuse(sameName(name));
    names.add(name);
  }
  return runners;
}

/** One relay serves one schema. A handler that listened in another one than its topic's would get nothing. */
function commonSchema(o: AnyOptions, runners: Runner[]): string | undefined {
  const schemaOf = (runner: Runner): string => (runner.typed ? runner.schema : o.schema) || 'postrider';
  const common = o.schema || schemaOf(runners[0] as Runner);
  const other = runners.find((runner) => schemaOf(runner) !== common);
  if (other) {
    refuse(
      `handler ${other.name} is in schema ${schemaOf(other)}, and the worker in ${common}: give work and each topic the same option schema`,
    );
  }
  return common === 'postrider' ? o.schema : common;
}

/** For `drain`, where a raw handler can also be all the options of `work`. A typed one has checked its own. */
export function checkRawOptions({ name, options, typed }: Runner): void {
  if (!typed)
    checkHandlerOptions(
      name,
      options,
      known.filter((option) => !handlerOptionNames.includes(option)),
    );
}

export function withDefaults(runner: Runner, defaults: HandlerOptions): CheckedHandler {
  const { name, topics, options, kind, batchSize, events, givesUp, schedules } = runner;
  const timeoutSeconds = options.timeoutSeconds ?? defaults.timeoutSeconds;
  const start = {
    name,
    topics,
    timeout_ms: timeoutSeconds === Infinity ? 0 : milliseconds(timeoutSeconds),
    route: routeOf(options, routeOf(defaults)),
    batch_size: batchSize,
    transaction: kind === 'handleWithoutTx' ? false : undefined,
    events,
    give_up: givesUp.length > 0 ? givesUp : undefined,
    schedules,
  };
  return { runner, start };
}

/** Returns the fields of the protocol's `start` that all handlers share. */
export function sharedStart(
  o: AnyOptions,
  { databaseUrl, schema }: Pick<Checked, 'databaseUrl' | 'schema'>,
): { database_url: string } & Record<string, unknown> {
  return {
    database_url: databaseUrl,
    drain_ms: milliseconds(o.drainSeconds),
    timeout_option: 'timeoutSeconds (Infinity means no limit)',
    ignore_option: ignoreOption,
    time_zone_option: 'timeZone',
    settings: { ...o.settings, schema: schema || undefined },
  };
}
