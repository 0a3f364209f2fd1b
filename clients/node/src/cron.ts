// The schedules of handlers. Only the relay reads expressions and time zones.

import { refuse } from './message.js';
import type { Codec } from './payload.js';

/** The payload of the messages that a schedule enqueues. */
export interface Run {
  /** The time of the schedule, such as '2027-01-08T02:00:00Z'. The message may be handled later. */
  at: string;
}

export interface CronOptions {
  /**
   * Enqueues a `Run` on the handler's topic at each time of an expression, such as '0 3 * * *' or '@daily'. Each time
   * gets one message, however many workers there are. A topic has one schedule, and all of its handlers get the runs.
   */
  cron?: string;
  /** The time zone of `cron`, such as 'Europe/Berlin'. The default is UTC. */
  timeZone?: string;
}

/** As the relay gets it. Without a topic, it is for the only topic of its handler. */
export interface Schedule {
  topic?: string;
  type?: string;
  cron: string;
  time_zone?: string;
}

export const cronOptionNames = ['cron', 'timeZone'];

export function scheduleOf(name: string, { cron, timeZone }: CronOptions): Schedule | undefined {
  if (cron === undefined && timeZone === undefined) return undefined;
  if (cron === undefined)
    refuse(`handler ${name}: timeZone needs cron: add one such as '0 3 * * *', or remove timeZone`);
  if (typeof cron !== 'string') refuse(`handler ${name}: cron must be a string, such as '0 3 * * *'`);
  if (timeZone !== undefined && typeof timeZone !== 'string')
    refuse(`handler ${name}: timeZone must be a string, such as 'Europe/Berlin'`);
  return { cron, time_zone: timeZone };
}

/** Rejects if each run would fail. */
export async function checkRunPayload(name: string, codec: Codec): Promise<void> {
  const sample = JSON.stringify({ at: new Date().toISOString().replace(/[\d.]+Z$/, '00Z') });
  await codec.decode(sample).catch((error: Error) => {
    const advice = 'use z.object({ at: z.coerce.date() }) or no schema, or give the schedule a topic of its own';
    const reason = error.message.replace(/^postrider: /, '');
    refuse(`handler ${name} has cron, but its topic refuses the payload of a run, ${sample}: ${advice} (${reason})`);
  });
}
