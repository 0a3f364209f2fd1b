// Reads and sets OpenTelemetry's active context. Each copy of @opentelemetry/api 1.x keeps it under the same
// global symbols. So nothing is imported, and no bundler looks for a package that may be missing.

import type { Incoming } from './message.js';

interface Api {
  context?: { active(): Context; with<T>(context: Context, run: () => T): T };
  propagation?: { extract(context: Context, headers: Headers, getter: object): Context };
}
interface Context {
  getValue(key: symbol): unknown;
  setValue(key: symbol, value: unknown): Context;
  deleteValue(key: symbol): Context;
}
interface Span {
  spanContext(): { traceId: string; spanId: string; traceFlags: number; traceState?: { serialize(): string } };
}
interface Baggage {
  getAllEntries(): [string, { value: string; metadata?: { toString(): string } }][];
}

type Headers = Record<string, string>;

const apiKey = Symbol.for('opentelemetry.js.api.1');
const spanKey = Symbol.for('OpenTelemetry Context Key SPAN');

const registeredApi = (): Api | undefined => (globalThis as Record<symbol, Api | undefined>)[apiKey];

/** Returns the headers of W3C Trace Context and Baggage, as Go's tracing.Headers does. */
export function traceHeaders(): Record<string, string> {
  const context = registeredApi()?.context?.active();
  const span = (context?.getValue(spanKey) as Span | undefined)?.spanContext();
  const baggage = (context?.getValue(Symbol.for('OpenTelemetry Baggage Key')) as Baggage | undefined)?.getAllEntries();
  const headers: Record<string, string> = {};
  if (span && /[^0]/.test(span.traceId) && /[^0]/.test(span.spanId)) {
    headers.traceparent = `00-${span.traceId}-${span.spanId}-0${span.traceFlags & 3}`;
    const state = span.traceState?.serialize();
    if (state) headers.tracestate = state;
  }
  if (baggage?.length) {
    const escape = (text: string): string => encodeURIComponent(String(text).toWellFormed());
    const all = baggage
      .map(([name, { value, metadata }]) => `${escape(name)}=${escape(value)}${metadata ? `;${metadata}` : ''}`)
      .join();
    if (all.length <= 8192) headers.baggage = all; // receivers need not accept more
  }
  return headers;
}

const getter = {
  keys: (headers: Headers): string[] => Object.keys(headers),
  get: (headers: Headers, name: string): string | undefined =>
    Object.entries(headers).find(([other]) => other.toLowerCase() === name)?.[1],
};

/** Calls `run` in the trace of a message's headers, or else in none. The other values of the context stay. */
export function inTraceOf<T>(headers: Headers, run: () => T): T {
  const api = registeredApi();
  if (!api?.context) return run();
  let context = api.context.active().deleteValue(spanKey);
  context = api.propagation?.extract(context, headers, getter) ?? context;
  // `enqueue` writes W3C's header, whichever propagator the application has.
  const span = context.getValue(spanKey) ?? remoteSpan(headers);
  return api.context.with(span ? context.setValue(spanKey, span) : context, run);
}

/** Several messages have no common trace. */
export function inTraceOfBatch<T>(batch: readonly Incoming[], run: () => T): T {
  return inTraceOf(batch.length === 1 ? (batch[0] as Incoming).message.headers : {}, run);
}

/** The methods of the interface Span that change a span. */
const spanSetters = [
  'setAttribute',
  'setAttributes',
  'addEvent',
  'addLink',
  'addLinks',
  'setStatus',
  'updateName',
  'recordException',
  'end',
];

/** Returns a span that records nothing, for the header traceparent. */
function remoteSpan(headers: Headers): Span | undefined {
  const parts = /^00-([\da-f]{32})-([\da-f]{16})-([\da-f]{2})$/.exec(getter.get(headers, 'traceparent') ?? '');
  if (!parts) return undefined;
  const [, traceId = '', spanId = '', flags = ''] = parts;
  const span = {
    spanContext: () => ({ traceId, spanId, traceFlags: parseInt(flags, 16), isRemote: true }),
    isRecording: () => false,
  };
  for (const name of spanSetters) Object.assign(span, { [name]: () => span });
  return span;
}
