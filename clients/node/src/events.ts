// Which messages a handler takes, ignores and gives up. A worker tells the relay, and `drain` decides for itself.

import type { Message } from './message.js';

/** The messages of one type in one topic. */
export type Event = Pick<Message, 'topic' | 'type'>;

/** Among the ignored events, the type "*" stands for all others of its topic. One that is taken is never ignored. */
export interface Events {
  taken: Event[];
  ignored: Event[];
}

/** In the list of events with a give-up function, it stands for all. */
export const everyEvent: Event = { topic: '*', type: '*' };

/** How users ignore a type, for the error about one without a function. */
export const ignoreOption = 'the option ignore: [TYPE]';

export const includes = (events: Event[], { topic, type }: Event): boolean =>
  events.some((event) => event === everyEvent || (event.topic === topic && event.type === type));

/** A handler without `events` takes all messages. */
export const takes = (events: Events | undefined, event: Event): boolean => !events || includes(events.taken, event);

export function ignores(events: Events | undefined, event: Event): boolean {
  if (!events || takes(events, event)) return false;
  return includes(events.ignored, event) || includes(events.ignored, { topic: event.topic, type: '*' });
}

/** Has the relay's words. */
export function noFunction(event: Event): Error {
  const [topic, type] = [JSON.stringify(event.topic), JSON.stringify(event.type)];
  const what = event.type ? `topic ${topic}, type ${type}` : `topic ${topic} without a type`;
  const option = ignoreOption.replace('TYPE', () => type);
  return new Error(`postrider: the handler has no function for ${what}: deploy one, or add ${option}`);
}
