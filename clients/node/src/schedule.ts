// Timers: messages that a transaction can replace or cancel until they fire.

import { databaseOf } from './database.js';
import type { Options, Transaction } from './drivers.js';
import { checkNameSizes, checkSizes } from './limits.js';
import { column, type Key, keyText, type NewMessage, refuse, time, toRow } from './message.js';
import { traceHeaders } from './trace.js';
import { explainEnded, type Writer } from './transaction.js';
import { tracked } from './unfinished.js';

/** What names a timer. At most one waits under each name. */
export interface TimerName {
  topic: string;
  key: NonNullable<Key>;
  type?: string | undefined;
}

/** A timer to schedule. */
export interface NewTimer extends Omit<NewMessage, keyof TimerName>, TimerName {
  /** When the timer is due, by the database's clock. */
  notBefore: Date;
  /** The timer is due at this time at the latest, however often it is replaced. */
  latest?: Date | undefined;
}

/**
 * Creates a timer in the transaction, or replaces the waiting one with the same topic, key and type.
 * Returns the id of its message. A rollback undoes it.
 */
export function schedule(tx: Transaction, timer: NewTimer, options?: Options): Promise<string> {
  return tracked(tx, writeTimer(tx, timer, options));
}

/**
 * Deletes a timer in the transaction. If it returns true and the transaction commits, the timer's message is
 * never sent. False means that the timer has fired, or was never scheduled.
 */
export function cancel(tx: Transaction, name: TimerName, options?: Options): Promise<boolean> {
  return tracked(tx, deleteTimer(tx, name, options));
}

/** Like `schedule`, for a caller that is tracked itself. */
export async function writeTimer(tx: Transaction, timer: NewTimer, options?: Options): Promise<string> {
  if (Array.isArray(timer)) refuse('schedule takes one timer: call it for each');
  const { latest, ...message } = { ...timer };
  const row = { ...toRow(message, traceHeaders()), latest: time(latest, 'latest') };
  const caller = `schedule on topic ${row.topic}`;
  checkKey(caller, row.key);
  checkSizes('schedule on', row);
  if (!row.not_before) refuse(`${caller} needs notBefore, the Date at which the timer is due`);
  await run(tx, caller, options, (writer) => writer.schedule(row));
  return row.id;
}

/** Like `cancel`, for a caller that is tracked itself. */
export async function deleteTimer(tx: Transaction, given: TimerName, options?: Options): Promise<boolean> {
  if (!given?.topic) refuse('cancel needs the name of a timer: call cancel(tx, { topic, key, type })');
  // A whole timer names itself. Any other field may be a misspelled type, which would cancel nothing.
  for (const field of Object.keys(given)) if (!timerFields.includes(field)) refuse(`a timer has no field ${field}`);
  const name = { topic: column(given.topic, 'topic'), key: keyText(given.key), type: column(given.type ?? '', 'type') };
  const caller = `cancel on topic ${name.topic}`;
  checkKey(caller, name.key);
  checkNameSizes('cancel on', name);
  return run(tx, caller, options, (writer) => writer.cancel(name));
}

const timerFields = 'topic key type payload headers contentType notBefore latest expires id'.split(' ');

function checkKey(caller: string, key: string): void {
  if (key === '') refuse(`${caller} needs a key, such as the order's id: a timer is replaced and cancelled by it`);
}

async function run<T>(
  tx: Transaction,
  caller: string,
  options: Options | undefined,
  call: (writer: Writer) => Promise<T>,
): Promise<T> {
  const database = databaseOf(tx, options);
  try {
    return await database.write(caller, call);
  } catch (error) {
    throw explainEnded(tx, caller, error);
  }
}
