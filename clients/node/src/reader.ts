// Reads messages for `drain`, and fires timers. Those that its handlers enqueue get the time of the test's clock.

import { databaseOf } from './database.js';
import type { Transaction } from './drivers.js';
import { fromRow, type Row } from './message.js';
import type { Stored } from './retries.js';
import type { Open } from './transaction.js';

/** Outlives a call of `drain`, so that a later one sees the same time. */
const clockTimes = new Map<string, number>();

export const forgetClockTimes = (): void => clockTimes.clear();

// The time tells apart the messages of tests that use the same id.
const keyOf = (row: Row): string => `${row.id} ${row.created_at}`;

/** Reads the messages of one schema during one call of `drain`. */
export class Reader {
  /** The messages that were there at the first read. */
  private original?: Set<string>;
  /** The ids of the timers that were due then. */
  private originalTimers?: Set<string>;

  constructor(
    private readonly tx: Transaction,
    readonly schema: string | undefined,
    private readonly options: { committed?: boolean; now?: Date },
  ) {}

  async read(): Promise<Stored[]> {
    const { committed, now } = this.options;
    const open = await this.open();
    const rows = await open.enqueued(committed);
    const original = (this.original ??= new Set(rows.map(keyOf)));
    this.originalTimers ??= new Set((await open.dueTimers(now ?? new Date(), committed)).map(({ id }) => id));
    return rows.map((row) => {
      const key = keyOf(row);
      if (now && !original.has(key)) clockTimes.set(key, now.getTime());
      return { message: fromRow(row), enqueuedAt: new Date(clockTimes.get(key) ?? String(row.created_at)) };
    });
  }

  /**
   * Fires the first due timer, and tells who has scheduled it. A handler's timer must be due in real time, too.
   * Otherwise one that schedules its next run would repeat without end.
   */
  async fireTimer(): Promise<'test' | 'handler' | undefined> {
    const { committed, now = new Date() } = this.options;
    const open = await this.open();
    for (const timer of await open.dueTimers(now, committed)) {
      const isOriginal = this.originalTimers?.delete(timer.id);
      if (!isOriginal && Date.parse(String(timer.not_before)) > Date.now()) continue;
      if (!(await open.cancel(timer))) continue;
      await open.insert([{ ...timer, not_before: null }]);
      return isOriginal ? 'test' : 'handler';
    }
    return undefined;
  }

  /** Tells whether the consumer's inbox knows the message, and leaves the inbox as it was. */
  async isRecorded(consumer: string, id: string): Promise<boolean> {
    const open = await this.open();
    const isNew = await open.record(consumer, id);
    if (isNew) await open.deleteRecord(consumer, id);
    return !isNew;
  }

  async deleteRecord(consumer: string, id: string): Promise<void> {
    await (await this.open()).deleteRecord(consumer, id);
  }

  private open(): Promise<Open> {
    return databaseOf(this.tx, { schema: this.schema }).open('drain');
  }
}
