// The handlers of typed topics, and how those with the same name become one route.

import { isDeepStrictEqual } from 'node:util';
import type { Call } from './call.js';
import { checkRunPayload, type Schedule } from './cron.js';
import type { Event, Events } from './events.js';
import type { HandlerOptions } from './handler-options.js';
import { promised } from './inbox.js';
import { type Attempt, type Failure, type Incoming, type Message, refuse } from './message.js';
import type { Codec } from './payload.js';

/** A message as a handler gets it. */
export interface Received<Data> extends Attempt, Pick<Message, 'id' | 'topic' | 'key' | 'type' | 'headers'> {
  data: Data;
  /**
   * Fires on a timeout, a stop or a lost lease. The handler should then throw: one without a transaction counts as
   * successful if it returns.
   */
  signal: AbortSignal;
  /** Only a give-up function gets it. */
  failure?: Failure;
}

/** A message as a give-up function gets it. */
export interface GivenUp<Data> extends Received<Data> {
  failure: Failure;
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
  topic: { name: string; schema?: string };
  type: string;
  codec: Codec;
  /** Those of the whole name. */
  options: HandlerOptions & { batchSize?: number };
  /** Other types of this topic. */
  ignore: readonly string[];
  schedule?: Schedule;
  run(...args: unknown[]): PromiseLike<unknown>;
  giveUp?: Part['run'];
}

/** What a runner uses of its call. `signal` is read only on demand. */
export type RunningCall = Pick<Call, 'signal' | 'gaveUp'>;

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
  /** Without it, the handler takes all messages. */
  events?: Events;
  /** The events that have a give-up function. */
  givesUp: Event[];
  schedules: Schedule[];
  /** The code of its functions. */
  readonly source: string;
  /** Rejects if a topic refuses the payload of its schedule's runs. */
  checkRuns?(): Promise<void>;
  /** Gets one message, unless it is a batch handler. Gets only events that it takes. */
  run(tx: unknown, batch: readonly Incoming[], call: RunningCall): PromiseLike<unknown>;
}

// Not instanceof, because an application can load this package twice: imported and required.
const mark = Symbol.for('postrider.handler');

export const handlerOf = (name: string, part: Part): Handler<unknown> =>
  ({ name, [mark]: part }) as unknown as Handler<unknown>;

export const partOf = (handler: unknown): Part | undefined => (handler as { [mark]?: Part } | undefined)?.[mark];

export const subjectOf = (name: string, type: string): string =>
  type ? `topic ${name}, type ${type}` : `topic ${name}`;

const defaultBatchSize = 100;

const eventOf = ({ topic, type }: Part): Event => ({ topic: topic.name, type });

/** The parts with one name. */
export class TypedRunner implements Runner {
  readonly typed = true;
  readonly kind: Kind;
  readonly topics: string[];
  readonly schema?: string;
  readonly options: Part['options'];
  readonly batchSize?: number;
  readonly events: Events;
  readonly givesUp: Event[];
  readonly schedules: Schedule[];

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
    const ignored = parts.flatMap(({ topic, ignore }) => ignore.map((type) => ({ topic: topic.name, type })));
    this.events = { taken: parts.map(eventOf), ignored };
    this.givesUp = parts.filter((part) => part.giveUp).map(eventOf);
    this.schedules = parts.flatMap((part) => (part.schedule ? { ...eventOf(part), ...part.schedule } : []));
  }

  get source(): string {
    return this.parts
      .map((part) => part.run.toString())
      .sort()
      .join();
  }

  async checkRuns(): Promise<void> {
    for (const { schedule, codec } of this.parts) if (schedule) await checkRunPayload(this.name, codec);
  }

  async run(tx: unknown, batch: readonly Incoming[], call: RunningCall): Promise<void> {
    for (const { part, messages } of await this.decode(batch, call)) {
      const isGivenUp = messages[0]?.failure !== undefined;
      const run = isGivenUp ? (part.giveUp as Part['run']) : part.run;
      call.gaveUp = isGivenUp;
      if (this.kind === 'handleWithoutTx') await run(messages[0]);
      else await promised(run(tx, this.kind === 'handleBatch' && !isGivenUp ? messages : messages[0]));
    }
  }

  /** Returns the runs of consecutive messages that have the same function. */
  private async decode(batch: readonly Incoming[], call: RunningCall): Promise<Run[]> {
    const runs: Run[] = [];
    for (const { message, attempt, failure } of batch) {
      const { id, topic, key, type, headers, payload, contentType } = message;
      const part = this.partFor(topic, type) as Part;
      const received = {
        data: await part.codec.decode(payload, contentType),
        id,
        topic,
        key,
        type,
        headers,
        ...attempt,
        ...(failure && { failure }),
        get signal(): AbortSignal {
          return call.signal;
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

function mergedOptions(name: string, parts: Part[]): Part['options'] {
  const merged: Record<string, unknown> = {};
  for (const [option, value] of parts.flatMap((part) => Object.entries(part.options))) {
    if (value === undefined) continue;
    if (option in merged && !isDeepStrictEqual(merged[option], value))
      refuse(
        `handler ${name} has two values of ${option}: its events share one route, so set it once, or use two names`,
      );
    merged[option] = value;
  }
  return merged;
}
