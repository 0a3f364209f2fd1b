// What `drain` remembers of messages that a handler has not finished, in place of the relay.

import { includes } from './events.js';
import { routeOf } from './handler-options.js';
import type { Failure, Message } from './message.js';
import type { Result } from './outcomes.js';
import type { Runner } from './typed-handler.js';

/** A message, and when it was written. */
export interface Stored {
  message: Message;
  enqueuedAt: Date;
}

interface History {
  spent: number;
  /** Infinity once the message has failed. */
  dueAt: number;
  /** Once it is set, the message goes to the give-up function. */
  failure?: Failure;
}

interface Route {
  order?: string;
  on_failure?: string;
  retry?: { max_attempts?: number; initial?: string; factor?: number; max?: string };
}

/** Outlives a call of `drain` and its transaction, as the relay's records outlive a handler's. */
const histories = new Map<string, History>();

/** Numbers the messages in the order in which they became due. It outlives a call too. */
const positions = new Map<string, number>();

export function forgetRetries(): void {
  histories.clear();
  positions.clear();
}

/** The relay's defaults. */
const defaults = { maxAttempts: 10, initialMs: 1000, factor: 2, maxMs: 300_000 };

/** The default for a message whose failure would block its key. */
const blockingRetry = { max_attempts: 25, max: '1h' };

const expiry: Failure = { state: 'expired', error: 'the message expired before it was handled' };

/** Serves one handler during one call of `drain`. */
export class Retries {
  private readonly route: Route;
  private readonly blockedKeys = new Set<string>();

  constructor(private readonly runner: Runner) {
    this.route = routeOf(runner.options);
  }

  /** Sorts due messages, so that none overtakes those that were due in an earlier call. */
  inOrder(due: Stored[]): Stored[] {
    for (const stored of due) {
      if (!positions.has(this.keyOf(stored))) positions.set(this.keyOf(stored), positions.size);
    }
    const positionOf = (stored: Stored): number => positions.get(this.keyOf(stored)) ?? 0;
    return [...due].sort((a, b) => positionOf(a) - positionOf(b));
  }

  /** Returns false if the message has failed or must wait, also behind an earlier one of its key. */
  admits(stored: Stored, now: Date): boolean {
    const { dueAt } = this.historyOf(stored);
    if (dueAt <= now.getTime()) return !this.blockedKeys.has(stored.message.key);
    if (dueAt !== Infinity || this.route.on_failure !== 'release') this.block(stored);
    return false;
  }

  attemptOf(stored: Stored): { attempt: number; lastAttempt: boolean } {
    const { spent, failure } = this.historyOf(stored);
    const maxAttempts = this.retryOf(stored).max_attempts ?? defaults.maxAttempts;
    return { attempt: spent + 1, lastAttempt: failure !== undefined || spent + 1 >= maxAttempts };
  }

  failureOf(stored: Stored): Failure | undefined {
    return this.historyOf(stored).failure;
  }

  /** Gives an expired message up, and ends its wait for a retry. Returns false if it has no give-up function. */
  expire(stored: Stored): boolean {
    if (!includes(this.runner.givesUp, stored.message)) return false;
    const { spent, dueAt, failure } = this.historyOf(stored);
    if (!failure && dueAt !== Infinity) histories.set(this.keyOf(stored), { spent, dueAt: -Infinity, failure: expiry });
    return true;
  }

  snooze(stored: Stored, until: number): void {
    histories.set(this.keyOf(stored), { ...this.historyOf(stored), dueAt: until });
    this.block(stored);
  }

  /** Spends an attempt. Returns false if the message has failed. Without `now`, the next one is due at once. */
  spend(stored: Stored, { outcome, error = '' }: Result, now?: Date): boolean {
    const { attempt, lastAttempt } = this.attemptOf(stored);
    const history: History = { spent: attempt, dueAt: -Infinity };
    if (!lastAttempt && outcome !== 'permanent') {
      if (now) history.dueAt = now.getTime() + this.backoffMs(stored, attempt);
    } else if (!this.failureOf(stored) && includes(this.runner.givesUp, stored.message)) {
      history.failure = { state: 'failed', error };
    } else {
      history.dueAt = Infinity;
    }
    histories.set(this.keyOf(stored), history);
    return history.dueAt !== Infinity;
  }

  private block({ message: { key } }: Stored): void {
    if (key !== '' && this.route.order !== 'none') this.blockedKeys.add(key);
  }

  private retryOf({ message }: Stored): NonNullable<Route['retry']> {
    const { retry = {}, order, on_failure } = this.route;
    const isSet = Object.values<unknown>(retry).some((value) => value !== undefined && value !== null);
    const blocks = message.key !== '' && order !== 'none' && on_failure !== 'release';
    return !isSet && blocks && !includes(this.runner.givesUp, message) ? blockingRetry : retry;
  }

  /** Has no jitter, so that tests are repeatable. */
  private backoffMs(stored: Stored, attempt: number): number {
    const { initial, factor, max } = this.retryOf(stored);
    const initialMs = initial ? parseDuration(initial) : defaults.initialMs;
    const maxMs = max ? parseDuration(max) : Math.max(defaults.maxMs, initialMs);
    return Math.min(initialMs * (factor ?? defaults.factor) ** (attempt - 1), maxMs);
  }

  private historyOf(stored: Stored): History {
    return histories.get(this.keyOf(stored)) ?? { spent: 0, dueAt: -Infinity };
  }

  // The time tells apart the messages of tests that use the same id.
  private keyOf({ message, enqueuedAt }: Stored): string {
    return `${message.id} ${enqueuedAt.getTime()} ${this.runner.name}`;
  }
}

const unitMs: Record<string, number> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Returns the milliseconds of a setting such as "1m30s". */
function parseDuration(text: string): number {
  let total = 0;
  for (const [, number, unit = ''] of text.matchAll(/([\d.]+)(ms|[smhd])/g))
    total += Number(number) * (unitMs[unit] ?? 0);
  return total;
}
