// Errors with which a handler chooses what happens to its message.

import { causesOf, errorText, ownText } from './errors.js';
import { refuse } from './message.js';

/** The outcome of a delivery. clients/PROTOCOL.md defines the values. */
export interface Result {
  outcome: 'ok' | 'error' | 'permanent' | 'snooze' | 'unavailable' | 'silent' | 'disconnected' | 'held' | 'unstarted';
  error?: string;
  delay_ms?: number;
  /** The ids that the inbox has although their handler has not finished. */
  incomplete?: string[];
}

/** `cause` is what was thrown. */
export type Delivered = Result & { cause?: unknown };

// Not instanceof, because an application can load this package twice: imported and required.
const mark = Symbol.for('postrider.outcome');

export const withOutcome = (error: Error, result: Result): Error =>
  Object.defineProperty(error, mark, { value: result });

/** Gives a call back whose handler has not started. */
export const unstarted = (): Error =>
  withOutcome(new Error('the handler could not start in time'), { outcome: 'unstarted' });

/** Throw it to get the message again later. It spends no attempt, and only the message's key waits. */
export class Snooze extends Error {
  override name = 'Snooze';
  constructor(
    readonly seconds: number,
    reason = 'requested by the handler',
  ) {
    super(reason);
    if (!Number.isFinite(seconds)) refuse('Snooze takes a number of seconds, such as new Snooze(30)');
    const tenYears = 3650 * 86_400;
    withOutcome(this, { outcome: 'snooze', delay_ms: Math.ceil(Math.min(Math.max(seconds, 0.1), tenYears) * 1000) });
  }
}

/** Throw it to fail the message without further attempts. */
export class PermanentError extends Error {
  override name = 'PermanentError';
  constructor(message: string, options?: { cause?: unknown }) {
    super(message, options);
    withOutcome(this, { outcome: 'permanent' });
  }
}

/** Throw it when a service that all messages need is down. The route waits, and spends no attempts. */
export class UnavailableError extends Error {
  override name = 'UnavailableError';
  constructor(message: string, options?: { cause?: unknown }) {
    super(message, options);
    withOutcome(this, { outcome: 'unavailable' });
  }
}

/** Returns what a handler's error means, unless the database is at fault. */
export const resultOf = (error: unknown): Result => requestedBy(error) ?? { outcome: 'error', error: errorText(error) };

/** Returns the outcome that the error asks for, if any. */
export function requestedBy(error: unknown): Result | undefined {
  const result = (error as { [mark]?: Result } | undefined)?.[mark];
  if (!result) return undefined;
  // The handler chose these words. A cause is added only if they repeated it, with its statement.
  const [own = {}, ...causes] = causesOf(error);
  const words = ownText(own, causes);
  return { ...result, error: words === ownText(own) ? words : errorText(error) };
}
