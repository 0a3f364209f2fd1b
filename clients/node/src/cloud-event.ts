// Which part of a structured CloudEvent a typed topic decodes. docs/brokers/cloudevents.md has the rule.

import { longNumbers } from './long-numbers.js';
import type { Validated } from './payload.js';

type Members = Record<string, unknown>;

export const isCloudEvent = (contentType = ''): boolean => /^\s*application\/cloudevents\+json/i.test(contentType);

type Validate = (value: unknown) => Validated<unknown> | Promise<Validated<unknown>>;

/** What a schema shows of itself when it gets the whole event. */
export interface Reading {
  /** The members that it declares. */
  names: Set<unknown>;
  /** It accepts the event and passes `data` on without declaring it, so its handler may expect either part. */
  isOpen: boolean;
}

/** Without a schema, the topic has no `validate`. */
export async function readingOf(event: Members, validate?: Validate): Promise<Reading> {
  if (!validate) return { names: new Set(), isOpen: true };
  const outputFor = async (input: Members): Promise<{ value: unknown } | undefined> => {
    const result = await Promise.try(validate, input).catch(() => undefined);
    return result?.issues ? undefined : result;
  };
  const names = new Set<unknown>();
  await outputFor(probe(event, names));
  const whole = names.has('specversion') ? undefined : await outputFor({ ...event });
  if (!whole) return { names, isOpen: false };
  // A schema that copies its input asks the probe for nothing, but misses a member that it requires.
  for (const name of ['specversion', 'data'].filter((each) => !names.has(each))) {
    const others = Object.fromEntries(Object.entries(event).filter(([other]) => other !== name));
    if (!(await outputFor(others))) names.add(name);
  }
  return { names, isOpen: !names.has('data') && hasData(whole.value) };
}

/** Notes the names that it is asked for. It lists none, so a schema asks only for those that it declares. */
function probe(event: Members, names: Set<unknown>): Members {
  const noting = (name: string | symbol): Members => {
    names.add(name);
    return event;
  };
  return new Proxy<Members>(
    {},
    {
      get: (_, name) => Reflect.get(noting(name), name),
      has: (_, name) => name in noting(name),
      getOwnPropertyDescriptor: (_, name) => Reflect.getOwnPropertyDescriptor(noting(name), name),
    },
  );
}

const hasData = (value: unknown): boolean => Object.hasOwn(Object(value) as object, 'data');

/** Says what a schema with these fields describes. Both the event and its data can have a field `data`. */
export function described({ names, isOpen }: Reading, event: Members): 'event' | 'data' | 'either' | 'unread base64' {
  if (names.has('specversion')) return 'event';
  const hasOwnData = hasData(event.data);
  if (!names.has('data') && !names.has('data_base64')) return isOpen && hasOwnData ? 'either' : 'data';
  if (!names.has('data_base64') && typeof event.data_base64 === 'string') return 'unread base64';
  const hasOtherField = Object.keys(event.data ?? {}).some((name) => names.has(name) && !Object.hasOwn(event, name));
  return hasOwnData || hasOtherField ? 'either' : 'event';
}

/** Returns the JSON of the event's data, with all digits of its numbers. `text` is the event's JSON. */
export function dataOf(event: Members, text: string): Uint8Array | string | undefined {
  if (typeof event.data_base64 === 'string') return Buffer.from(event.data_base64, 'base64');
  if (longNumbers(text, event).length === 0) return JSON.stringify(event.data);
  const exact = (_: string, value: unknown, context?: { source: string }): unknown =>
    typeof value === 'number' ? (JSON as JSON & { rawJSON(text?: string): unknown }).rawJSON(context?.source) : value;
  return JSON.stringify((JSON.parse(text, exact) as Members).data);
}

/** With an open schema, only the code that reads one of the event's members shows that it was written for the event. */
export function guarded(data: unknown, members: string[], refusal: (member: string) => Error): unknown {
  if (typeof data !== 'object' || data === null || !Object.isExtensible(data)) return data;
  for (const name of members.filter((member) => !(member in data))) {
    const get = (): never => {
      throw refusal(name);
    };
    const set = (value: unknown): unknown =>
      Object.defineProperty(data, name, { value, writable: true, enumerable: true });
    Object.defineProperty(data, name, { get, set, configurable: true });
  }
  return data;
}
