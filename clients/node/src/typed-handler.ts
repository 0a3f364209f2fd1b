// The handlers of typed topics, and how those with the same name become one route.

import { isDeepStrictEqual } from 'node:util';
import type { HandlerOptions } from './handler-options.js';
import { promised } from './inbox.js';
import { type Attempt, type Incoming, type Message, refuse } from './message.js';
import type { Codec } from './payload.js';

/** A message as a handler gets it. */
export interface Received<Data> extends Attempt, Pick<Message, 'id' | 'topic' | 'key' | 'type' | 'headers'> {
  data: Data;
  /**
   * Fires on a timeout, a stop or a lost lease. The handler should then throw: one without a transaction counts as
   * successful if it returns.
   */
  signal: AbortSignal;
}

/** A handler of a topic, for `work` and `drain`. It needs a transaction of type `Tx`. */
export interface Handler<Tx> {
  readonly name: string;
  /** Exists only for the compiler. */
  readonly '~transaction': (tx: Tx) => void;
}

export type Kind = 'handle' | 'handleBatch' | 'handleWithoutTx';

/** One function, for one event type. */
export interface Part {
  kind: Kind;
  /** All events of a topic share it. */
  topic: { name: string; schema?: string; types: Set<string> };
  type: string;
  codec: Codec;
  options: HandlerOptions & { batchSize?: number };
  run(...args: unknown[]): PromiseLike<unknown>;
}

/** The handler of a route, in whichever form the application gave it. */
export interface Runner {
  name: string;
  kind: Kind;
  /** Whether it consists of handlers of typed topics. */
  typed: boolean;
  topics: readonly string[];
  schema?: string;
  options: HandlerOptions;
  /** Only a batch handler has it. */
  batchSize?: number;
  /** Whether the message has a declared type that the handler does not take. */
  skips(message: Message): boolean;
  /** Gets one message, unless it is a batch handler. `signal` is read only on demand. */
  run(tx: unknown, batch: readonly Incoming[], source: { readonly signal: AbortSignal }): PromiseLike<unknown>;
}

// Not instanceof, because an application can load this package twice: imported and required.
const mark = Symbol.for('postrider.handler');

export const handlerOf = (name: string, part: Part): Handler<unknown> =>
  ({ name, [mark]: part }) as unknown as Handler<unknown>;

export const partOf = (handler: unknown): Part | undefined => (handler as { [mark]?: Part } | undefined)?.[mark];

export const subjectOf = (name: string, type: string): string =>
  type ? `topic ${name}, type ${type}` : `topic ${name}`;

const defaultBatchSize = 100;

/** The parts with one name. */
export class TypedRunner implements Runner {
  readonly typed = true;
  readonly kind: Kind;
  readonly topics: string[];
  readonly schema?: string;
  readonly options: Part['options'];
  readonly batchSize?: number;

  constructor(
    readonly name: string,
    private readonly parts: [Part, ...Part[]],
  ) {
    const [first] = parts;
    for (const part of parts) {
      if (part.kind !== first.kind)
        refuse(`handler ${name} is made with both ${first.kind} and ${part.kind}: use one of them, or two names`);
      if ((part.topic.schema || 'postrider') !== (first.topic.schema || 'postrider'))
        refuse(`handler ${name} has topics in different schemas: give each its own name`);
      if (this.partFor(part.topic.name, part.type) !== part || parts.indexOf(part) !== parts.lastIndexOf(part))
        refuse(
          `two handlers of ${subjectOf(part.topic.name, part.type)} have the name ${name}: rename one, or list it only once`,
        );
    }
    this.kind = first.kind;
    this.topics = [...new Set(parts.map((part) => part.topic.name))];
    this.schema = first.topic.schema;
    this.options = mergedOptions(name, parts);
    if (this.kind === 'handleBatch') this.batchSize = this.options.batchSize ?? defaultBatchSize;
  }

  skips({ topic, type }: Message): boolean {
    const isDeclared = this.parts.some((part) => part.topic.name === topic && part.topic.types.has(type));
    return isDeclared && !this.partFor(topic, type);
  }

  async run(tx: unknown, batch: readonly Incoming[], source: { readonly signal: AbortSignal }): Promise<void> {
    for (const { part, messages } of await this.decode(batch, source)) {
      const { run } = part;
      if (this.kind === 'handleWithoutTx') await run(messages[0]);
      else await promised(run(tx, this.kind === 'handleBatch' ? messages : messages[0]));
    }
  }

  /** Returns the runs of consecutive messages that have the same function. */
  private async decode(batch: readonly Incoming[], source: { readonly signal: AbortSignal }): Promise<Run[]> {
    const runs: Run[] = [];
    for (const { message, attempt } of batch) {
      const { id, topic, key, type, headers, payload } = message;
      const part = this.partFor(topic, type);
      if (!part && this.skips(message)) continue;
      if (!part) throw undeclared(topic, type);
      const received = {
        data: await part.codec.decode(payload),
        id,
        topic,
        key,
        type,
        headers,
        ...attempt,
        get signal(): AbortSignal {
          return source.signal;
        },
      };
      const last = runs.at(-1);
      if (last?.part === part) last.messages.push(received);
      else runs.push({ part, messages: [received] });
    }
    return runs;
  }

  private partFor(topic: string, type: string): Part | undefined {
    return this.parts.find((part) => part.topic.name === topic && part.type === type);
  }
}

interface Run {
  part: Part;
  messages: Received<unknown>[];
}

const capturedTypes = ['created', 'updated', 'snapshot', 'deleted'];

function undeclared(topic: string, type: string): Error {
  const what = type ? `the type "${type}"` : 'messages without a type';
  const how = type ? `declare it with event("${type}")` : 'give the message a type, or declare the topic without one';
  const hint = capturedTypes.includes(type) ? `. For a captured table, declare ${capturedTypes.join(', ')}` : '';
  return new Error(`postrider: topic ${topic} does not declare ${what}: ${how}, deploy, and retry the message${hint}`);
}

function mergedOptions(name: string, parts: Part[]): Part['options'] {
  const merged: Record<string, unknown> = {};
  for (const [option, value] of parts.flatMap((part) => Object.entries(part.options))) {
    if (value === undefined) continue;
    if (option in merged && !isDeepStrictEqual(merged[option], value))
      refuse(`handler ${name} has two values of ${option}: its events share one route, so set it once`);
    merged[option] = value;
  }
  return merged;
}
