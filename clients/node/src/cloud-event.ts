// Which part of a structured CloudEvent a typed topic decodes. docs/brokers/cloudevents.md has the rule.

import { longNumbers } from './long-numbers.js';

type Members = Record<string, unknown>;

export const isCloudEvent = (contentType = ''): boolean => /^\s*application\/cloudevents\+json/i.test(contentType);

/** Returns the names that `validate` asks the event for. It cannot list them, so it asks only for those it declares. */
export async function declaredNames(event: Members, validate: (value: unknown) => unknown): Promise<Set<unknown>> {
  const names = new Set<unknown>();
  const noting = (name: string | symbol): Members => {
    names.add(name);
    return event;
  };
  const probe = new Proxy<Members>(
    {},
    { get: (_, name) => Reflect.get(noting(name), name), has: (_, name) => name in noting(name) },
  );
  await Promise.try(validate, probe).catch(() => undefined);
  return names;
}

/** Says what a schema with these fields describes. Both the event and its data can have a field `data`. */
export function described(names: Set<unknown>, event: Members): 'event' | 'data' | 'either' {
  if (names.has('specversion')) return 'event';
  if (!names.has('data') && !names.has('data_base64')) return 'data';
  const inner = Object.keys(event.data ?? {});
  const hasOwnData = inner.includes('data');
  const hasOtherField = inner.some((name) => names.has(name) && !Object.hasOwn(event, name));
  if (hasOwnData !== hasOtherField) return 'either';
  return hasOwnData ? 'data' : 'event';
}

/** Returns the JSON of the event's data, with all digits of its numbers. `text` is the event's JSON. */
export function dataOf(event: Members, text: string): Uint8Array | string | undefined {
  if (typeof event.data_base64 === 'string') return Buffer.from(event.data_base64, 'base64');
  if (longNumbers(text, event).length === 0) return JSON.stringify(event.data);
  const exact = (_: string, value: unknown, context?: { source: string }): unknown =>
    typeof value === 'number' ? (JSON as JSON & { rawJSON(text?: string): unknown }).rawJSON(context?.source) : value;
  return JSON.stringify((JSON.parse(text, exact) as Members).data);
}

/** Without a schema, only the code that reads the data shows that it was written for the whole event. */
export function guarded(data: unknown, refusal: () => Error): unknown {
  if (typeof data !== 'object' || data === null || 'data' in data) return data;
  const get = (): never => {
    throw refusal();
  };
  return Object.defineProperty(data, 'data', { get, configurable: true });
}
