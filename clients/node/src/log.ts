// Where a worker's log goes, and how much of it a failing handler may fill.

import { clearTimeout, setTimeout } from './timers.js';

export interface LogRecord {
  level: 'debug' | 'info' | 'warn' | 'error';
  message: string;
  fields: Record<string, unknown>;
}

export type Log = (record: LogRecord) => void;

/** Returns a log that never throws: a broken logger must not stop deliveries. */
export function safeLog(log: Log = print): Log {
  return (record) => {
    try {
      log(record);
    } catch {
      print(record);
    }
  };
}

function print({ level, message, fields: { stack, ...fields } }: LogRecord): void {
  console.error(`postrider: ${level}: ${message} ${JSON.stringify(fields)}${stack ? `\n${stack}` : ''}`);
}

const windowMs = 60_000;
const maxLines = 10;
/** The other lines of a minute are kept for new error texts. */
const maxLinesWithRepeats = 5;

interface Failure {
  route: string;
  message_id?: string;
  /** The size of a batch. */
  messages?: number;
  error?: string;
  stack?: string;
}

/** Logs the errors of one handler, in at most ten lines in any minute. */
export class FailureLog {
  private recent: { at: number; error?: string }[] = [];
  private leftOut = 0;
  /** One of those left out, preferably with a new text. It is logged when there is room again. */
  private postponed?: Failure;
  private timer?: NodeJS.Timeout;

  constructor(private readonly log: Log) {}

  add(failure: Failure): void {
    const now = performance.now();
    this.recent = this.recent.filter(({ at }) => now - at < windowMs);
    const isRepeat = this.recent.some(({ error }) => error === failure.error);
    if (this.recent.length < (isRepeat ? maxLinesWithRepeats : maxLines)) return this.write(failure, now);
    this.leftOut++;
    if (!isRepeat || !this.postponed) this.postponed = failure;
    const untilRoom = (this.recent[0]?.at ?? now) + windowMs - now;
    this.timer ??= setTimeout(() => this.retry(), Math.ceil(untilRoom) + 1).unref();
  }

  close(): void {
    clearTimeout(this.timer);
  }

  private retry(): void {
    const failure = this.postponed;
    this.timer = undefined;
    this.postponed = undefined;
    if (!failure) return;
    this.leftOut = Math.max(this.leftOut - 1, 0);
    this.add(failure);
  }

  private write(failure: Failure, at: number): void {
    const fields = this.leftOut > 0 ? { ...failure, left_out: this.leftOut } : { ...failure };
    this.recent.push({ at, error: failure.error });
    this.leftOut = 0;
    if (this.postponed?.error === failure.error) this.postponed = undefined;
    this.log({ level: 'error', message: 'handler failed', fields });
  }
}
