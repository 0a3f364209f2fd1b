// Reads messages for `drain`. Those that its handlers enqueue get the time of the test's clock.

import { databaseOf } from './database.js';
import type { Transaction } from './drivers.js';
import { fromRow, type Row } from './message.js';
import type { Stored } from './retries.js';

/** Outlives a call of `drain`, so that a later one sees the same time. */
const clockTimes = new Map<string, number>();

// The time tells apart the messages of tests that use the same id.
const keyOf = (row: Row): string => `${row.id} ${row.created_at}`;

/** Reads the messages of one schema during one call of `drain`. */
export class Reader {
  /** The messages that were there at the first read. */
  private original?: Set<string>;

  constructor(
    private readonly tx: Transaction,
    readonly schema: string | undefined,
    private readonly options: { committed?: boolean; now?: Date },
  ) {}

  async read(): Promise<Stored[]> {
    const { committed, now } = this.options;
    const open = await databaseOf(this.tx, { schema: this.schema }).open('drain');
    const rows = await open.enqueued(committed);
    const original = (this.original ??= new Set(rows.map(keyOf)));
    return rows.map((row) => {
      const key = keyOf(row);
      if (now && !original.has(key)) clockTimes.set(key, now.getTime());
      return { message: fromRow(row), enqueuedAt: new Date(clockTimes.get(key) ?? String(row.created_at)) };
    });
  }
}
