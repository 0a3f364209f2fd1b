// Runs handlers in tests, without a relay.

import { AsyncResource } from 'node:async_hooks';
import { Call } from './call.js';
import { deleteData, unhandledEvents } from './committed.js';
import { withConstraintCheck } from './constraints.js';
import type { Options, Transaction } from './drivers.js';
import { type Event, ignores, noFunction, takes } from './events.js';
import { checkNames } from './handler-options.js';
import { onceEach, promised } from './inbox.js';
import { loanOf } from './loan.js';
import { safeLog } from './log.js';
import { type Failure, type Incoming, refuse } from './message.js';
import { checkMiddleware, type Middleware, surround } from './middleware.js';
import { type Delivered, requestedBy, resultOf } from './outcomes.js';
import { checkLikeWork } from './preflight.js';
import { forgetClockTimes, Reader } from './reader.js';
import { forgetRetries, Retries, type Stored } from './retries.js';
import { type AnyHandler, runnersOf, sameName } from './runners.js';
import { clearTimeout, setTimeout } from './timers.js';
import type { PgClient } from './topic.js';
import { inTraceOfBatch } from './trace.js';
import type { Runner } from './typed-handler.js';
import { tracking, unawaitedQuery } from './unfinished.js';

export interface DrainOptions extends Options {
  /**
   * Also handles messages of committed transactions. It needs SELECT on the message tables. Always so on MySQL.
   * Without this option, `drain` warns if it finds only committed messages. With false, it does not.
   */
  committed?: boolean;
  /** Functions around each call, as for `work`. */
  middleware?: readonly Middleware[];
  /**
   * The test's clock. It decides which timers, scheduled messages, snoozes and retries are due, and which have expired.
   * It is also the `enqueuedAt` of the messages that handlers enqueue.
   */
  now?: Date;
  /** Retries without backoff, and rethrows only the error with which a message fails. One that is given up does not fail. */
  retry?: boolean;
}

type Drained<Tx> = AnyHandler<Tx> | readonly AnyHandler<Tx>[];

type PGliteTransaction = Extract<Transaction, { exec: unknown }>;

const maxRounds = 100;

/** A longer timer would fire at once. */
const maxTimerMs = 2 ** 31 - 1;
/** The relay's default. */
const defaultTimeoutSeconds = 600;

/**
 * Runs the handlers in `tx` on the messages that it has enqueued, and on those that the handlers enqueue
 * in turn. Returns the number of messages that they have handled. A handler's error undoes that call, and is rethrown.
 * So does its violation of a deferred constraint, unless the test had already violated that one.
 *
 * After a snooze or an error, a message and its key wait for a call with a later `now`. After the last error, the next
 * call runs the give-up function. Messages that are given up count as handled, and ignored ones do not.
 *
 * It refuses handlers with which `work` would not start. For that it asks the binary, if one is installed.
 *
 * `drain` sees a handler's own options, and not the defaults of `work`. `timeoutSeconds` runs in real time: it fires
 * `signal`, and `drain` waits for the handler to return. The attempt then fails, unless a handler without a
 * transaction succeeds.
 */
export function drain<Tx extends Transaction>(tx: Tx, handlers: Drained<Tx>, options?: DrainOptions): Promise<number>;
/** PGlite can stand in for pg, if the handlers use only `tx.query`. */
export function drain<Tx extends PGliteTransaction>(
  tx: Tx,
  handlers: Drained<Tx & PgClient>,
  options?: DrainOptions,
): Promise<number>;
export async function drain(tx: Transaction, handlers: Drained<never>, given: DrainOptions = {}): Promise<number> {
  checkNames('drain', given, ['committed', 'middleware', 'now', 'retry', 'schema']);
  const middleware = checkMiddleware(given.middleware);
  const options = { ...given, middleware, now: given.now == null ? undefined : new Date(given.now) };
  if (Number.isNaN(options.now?.getTime())) refuse('drain: now must be a valid Date');
  const readers = new Map<string | undefined, Reader>();
  const routes = runnersOf([handlers].flat()).map((runner) => {
    const schema = runner.schema ?? options.schema;
    const reader = readers.get(schema) ?? new Reader(tx, schema, options);
    readers.set(schema, reader);
    return new TestRoute(tx, runner, reader, options);
  });
  const names = routes.map(({ schema, runner }) => `${schema ?? ''}/${runner.name}`);
  const twin = routes.find((_, i) => names.indexOf(names[i] as string) !== i);
  if (twin) refuse(sameName(twin.runner.name));
  for (const schema of readers.keys()) {
    const runners = routes.filter((route) => route.schema === schema).map(({ runner }) => runner);
    await checkLikeWork(runners, schema);
  }
  // A reader tells follow-up messages from those of its first read, and must see them before the clock changes.
  const clocked = options.now ? [...readers.values()] : [];
  for (const reader of clocked) await reader.read();
  try {
    const handled = await runUntilIdle(routes, [...readers.values()]);
    if (options.committed === undefined && !routes.some((route) => route.hasMessages))
      for (const route of routes) if (await route.warnOfCommitted()) break;
    return handled;
  } catch (error) {
    for (const reader of clocked) await reader.read().catch(() => undefined); // the transaction may have ended
    throw error;
  }
}

/**
 * Deletes all messages, timers, schedules and inbox records, so that a test starts clean. **Use it only on a database for tests.**
 * `db` is a pool, a connection or a transaction of the tables' owner. Rejects while a relay or worker is running there.
 */
export async function reset(db: object, options: Options = {}): Promise<void> {
  checkNames('reset', options, ['schema']);
  await deleteData(db, options);
  forgetRetries();
  forgetClockTimes();
}

async function runUntilIdle(routes: TestRoute[], readers: Reader[]): Promise<number> {
  const handled = (): number => routes.reduce((sum, route) => sum + route.handled, 0);
  for (let round = 0; round < maxRounds; round++) {
    const before = handled();
    for (const route of routes) await route.runDue();
    if (handled() > before) continue;
    // Timers fire one at a time, and only when handlers are idle, because a handler can cancel one.
    const fired = [];
    for (const reader of readers) fired.push(await reader.fireTimer());
    if (!fired.some(Boolean)) return before;
    if (fired.includes('test')) round = 0; // many timers are no endless chain
  }
  throw new Error(
    `postrider: the handlers still enqueue messages after ${maxRounds} rounds: does one enqueue to its own topic?`,
  );
}

/** One handler during one call of `drain`. */
class TestRoute {
  handled = 0;
  /** Whether it has seen a message of its topics, due or not. */
  hasMessages = false;
  readonly schema?: string;
  private readonly retries: Retries;
  /** The ids that the inbox knows. */
  private readonly seen = new Set<string>();
  /** The ids for which the handler has succeeded, but not yet its middleware. */
  private readonly unconfirmed = new Set<string>();
  /** Without a clock, a brief snooze must not end while `drain` runs. */
  private readonly startedAt = new Date();

  constructor(
    private readonly tx: Transaction,
    readonly runner: Runner,
    private readonly reader: Reader,
    private readonly options: DrainOptions & { middleware: readonly Middleware[] },
  ) {
    this.schema = reader.schema;
    this.retries = new Retries(runner);
  }

  async runDue(): Promise<void> {
    const { runner, retries } = this;
    const size = runner.batchSize ?? 1;
    const batch: Stored[] = [];
    const own = (await this.reader.read()).filter(({ message }) => this.subscribesTo(message));
    this.hasMessages ||= own.length > 0;
    for (const next of retries.inOrder(this.due(own))) {
      if (!this.isReady(next)) continue;
      const isTaken = takes(runner.events, next.message);
      // What an earlier call has handled must not take a place in a batch, reach middleware, or lack a function.
      const mustBeNew = size > 1 || this.options.middleware.length > 0 || !isTaken;
      if (mustBeNew && (await this.reader.isRecorded(runner.name, next.message.id))) {
        this.seen.add(next.message.id);
      } else if (isTaken && !retries.failureOf(next)) {
        if (batch.push(next) === size) await this.runBatch(batch.splice(0));
      } else {
        await this.runBatch(batch.splice(0));
        if (this.isReady(next)) await this.runAlone(next);
      }
    }
    await this.runBatch(batch);
  }

  /** The code under test has probably committed. An error would be a guess: an earlier test may have left the message. */
  async warnOfCommitted(): Promise<boolean> {
    const { name, events } = this.runner;
    const unhandled = await unhandledEvents(this.tx, name, { schema: this.schema });
    const found = unhandled.find((event) => this.subscribesTo(event) && !ignores(events, event));
    if (!found) return false;
    process.emitWarning(
      `postrider: drain found no message in its transaction, but topic ${found.topic} has a committed message or timer for handler ${name}: pass { committed: true } to handle it, or { committed: false } to leave it`,
    );
    return true;
  }

  private subscribesTo({ topic }: Event): boolean {
    return this.runner.topics.some((pattern) => matches(pattern, topic));
  }

  /** Scheduled messages come last, in the order of their times. */
  private due(own: Stored[]): Stored[] {
    const now = this.options.now ?? new Date();
    return own
      .filter(({ message: m }) => !ignores(this.runner.events, m) && (m.notBefore ?? now) <= now)
      .filter((stored) => (stored.message.expires ?? Infinity) > now || this.retries.expire(stored))
      .sort((a, b) => Number(a.message.notBefore ?? 0) - Number(b.message.notBefore ?? 0));
  }

  private isReady(stored: Stored): boolean {
    return !this.seen.has(stored.message.id) && this.retries.admits(stored, this.options.now ?? this.startedAt);
  }

  /** As in the relay, only the error of a single message counts. */
  private async runBatch(batch: Stored[]): Promise<void> {
    if (batch.length === 0) return;
    if (batch.length === 1) return this.runAlone(batch[0] as Stored);
    try {
      await this.run(batch);
    } catch (error) {
      for (const stored of batch) if (this.isReady(stored)) await this.runAlone(stored);
      // The relay would recover, but a handler that fails only in batches has a bug.
      if (!this.options.retry && requestedBy(error)?.outcome !== 'snooze') throw error;
    }
  }

  private async runAlone(stored: Stored): Promise<void> {
    const { retry } = this.options;
    const failure = this.retries.failureOf(stored);
    try {
      if (!takes(this.runner.events, stored.message)) throw noFunction(stored.message);
      await this.run([stored]);
    } catch (error) {
      const result = resultOf(error);
      const { outcome, delay_ms: delayMs = 0 } = result;
      if (outcome === 'unavailable') throw error;
      const now = this.options.now ?? new Date();
      if (outcome === 'snooze') return this.retries.snooze(stored, now.getTime() + delayMs);
      const willRetry = this.retries.spend(stored, result, retry ? undefined : now);
      if (!retry) throw error;
      if (!willRetry) throw failure ? afterGivingUp(failure, error) : error;
      await this.runAlone(stored);
    }
  }

  private async run(stored: Stored[]): Promise<void> {
    const batch = stored.map((each) => this.incomingOf(each, stored.length === 1));
    const inner = {
      runner: this.runner,
      batch,
      run: () => this.deliver(batch),
      isFailure: ({ outcome }: Delivered) => outcome !== 'ok',
      log: safeLog(),
    };
    // As in a worker, each call has a scope of its own, so that `enterWith` cannot reach the next one.
    const delivered = await new AsyncResource('postrider.message').runInAsyncScope(() =>
      inTraceOfBatch(batch, () => surround(this.options.middleware, inner)),
    );
    for (const { message } of batch) await this.settle(message.id, delivered);
    if (delivered.outcome !== 'ok') throw delivered.cause;
  }

  private async settle(id: string, { outcome }: Delivered): Promise<void> {
    if (outcome === 'ok') {
      this.seen.add(id);
      if (this.unconfirmed.delete(id)) this.handled++;
    } else if (this.runner.kind === 'handleWithoutTx' && this.unconfirmed.delete(id)) {
      // A relay would have recorded nothing. If the transaction has failed, the middleware's error says more.
      await this.reader.deleteRecord(this.runner.name, id).catch(() => undefined);
    }
  }

  private async deliver(batch: Incoming[]): Promise<Delivered> {
    const { tx, runner, schema } = this;
    const ids = batch.map(({ message }) => message.id);
    const handle = (fresh: string[]): Promise<void> => {
      const incoming = fresh.map((id) => batch[ids.indexOf(id)] as Incoming);
      return withConstraintCheck(tx, runner.name, () => this.runHandler(incoming));
    };
    try {
      const fresh = await onceEach(tx, runner.name, ids, handle, { schema });
      for (const id of fresh) this.unconfirmed.add(id);
      return { outcome: 'ok' };
    } catch (cause) {
      return { outcome: 'error', cause };
    }
  }

  private async runHandler(incoming: Incoming[]): Promise<void> {
    const { tx, runner } = this;
    const call = new Call(runner.name);
    const seconds = runner.options.timeoutSeconds ?? defaultTimeoutSeconds;
    const cancel = (): void => call.cancel(new Error(`the handler took longer than ${seconds}s`));
    const timer = seconds < Infinity ? setTimeout(cancel, Math.min(1000 * seconds, maxTimerMs)) : undefined;
    try {
      await tracking(tx, async (calls) => {
        await promised(runner.run(tx, incoming, call));
        await calls.finishHandler();
        if (loanOf(tx)?.isBusy) throw new Error(unawaitedQuery);
      });
    } finally {
      clearTimeout(timer);
    }
    if (runner.kind !== 'handleWithoutTx') call.throwIfCancelled(); // without a transaction, a late success counts
  }

  private incomingOf(stored: Stored, isAlone: boolean): Incoming {
    const message = { ...stored.message };
    delete message.notBefore; // as from a relay
    delete message.expires;
    const { attempt, lastAttempt } = this.retries.attemptOf(stored);
    // The error of a batch fails no message.
    const ofAttempt = { attempt, lastAttempt: lastAttempt && isAlone, enqueuedAt: stored.enqueuedAt };
    return { message, attempt: ofAttempt, failure: this.retries.failureOf(stored) };
  }
}

/** Has both errors, as the relay stores them. */
function afterGivingUp(first: Failure, cause: unknown): unknown {
  const { error } = resultOf(cause);
  return error === first.error
    ? cause
    : new Error(`${first.error}; then its give-up function failed: ${error}`, { cause });
}

function matches(pattern: string, topic: string): boolean {
  return new RegExp(
    `^${pattern.replace(/[\\^$.+?()[\]{}|]/g, '\\$&').replace(/\*+/g, (stars) => (stars === '*' ? '[^.]*' : '.*'))}$`,
    's',
  ).test(topic);
}
