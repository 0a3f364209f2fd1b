// Checks the handlers that `work` and `drain` get, and gives both forms one shape.

import { type CronOptions, scheduleOf } from './cron.js';
import { has, type Options } from './drivers.js';
import { everyEvent, ignoreOption, ignores, takes } from './events.js';
import { checkGiveUp, type HandlerOptions } from './handler-options.js';
import { type Attempt, column, type Failure, type Incoming, type Message, refuse } from './message.js';
import { type Handler, type Part, partOf, type Runner, TypedRunner } from './typed-handler.js';

/** A handler that gets the bytes of any topics. */
export interface Subscription<Tx> extends Options, CronOptions {
  /** Names the route and its inbox. Workers with the same name share the messages. */
  name: string;
  /** Topics, or patterns such as "orders.*". */
  topics: readonly string[];
  /** Makes its changes with `tx`. Once `signal` is aborted they cannot commit, so it should return. */
  handler: (tx: Tx, message: Message, context: Context) => PromiseLike<unknown>;
  /** Runs in place of `handler` when a message would fail or expire. If it returns, the message is done. */
  giveUp?: (tx: Tx, message: Message & { failure: Failure }, context: Context) => PromiseLike<unknown>;
}

type Context = { signal: AbortSignal } & Attempt;

export type AnyHandler<Tx> = Handler<Tx> | (Subscription<Tx> & HandlerOptions);

export const sameName = (name: string): string =>
  `two handlers have the same name, ${name}, so each would get only some of the messages: give each its own name`;

/** Handlers of typed topics with the same name become one runner, in the place of the first. */
export function runnersOf(handlers: readonly AnyHandler<never>[]): Runner[] {
  const runners: Runner[] = [];
  const typedNames = new Set<string>();
  for (const handler of handlers) {
    if (!partOf(handler)) {
      runners.push(untypedRunner(handler as Subscription<unknown>));
    } else if (!typedNames.has(handler.name)) {
      typedNames.add(handler.name);
      const parts = handlers.flatMap((other) => (other?.name === handler.name && partOf(other)) || []);
      runners.push(new TypedRunner(handler.name, parts as [Part]));
    }
  }
  const problems = runners.flatMap((runner) => unservedTypes(runner, runners));
  if (problems.length > 0) refuse(problems.join('\n'));
  return runners;
}

/** A type that another handler takes is in the topic, so each key of this handler would stop at it. */
function unservedTypes({ name, topics, schema, events }: Runner, all: Runner[]): string[] {
  const neighbours = all.filter((other) => (other.schema || 'postrider') === (schema || 'postrider'));
  const known = neighbours.flatMap((other) => other.events?.taken ?? []);
  const unserved = known.filter((event) => !takes(events, event) && !ignores(events, event));
  return topics.flatMap((topic) => {
    const types = new Set(unserved.filter((event) => event.topic === topic).map(({ type }) => JSON.stringify(type)));
    if (types.size === 0) return [];
    const list = [...types].join(', ');
    const option = ignoreOption.replace('TYPE', () => list);
    return `handler ${name} would stop at each message of topic ${topic} with a type that only other handlers take (${list}): give it a function for each, or add ${option}`;
  });
}

function untypedRunner(s: Subscription<unknown> & HandlerOptions): Runner {
  if (has(s) && s.topics === undefined) refuse('a function is no handler: pass orders.handle("billing", thatFunction)');
  if (has((s as { handle?: unknown } | undefined)?.handle) && s.topics === undefined)
    refuse(`topic ${s.name} is no handler: pass the result of its handle, handleBatch or handleWithoutTx`);
  if (!column(s?.name ?? '', 'name')) refuse('a handler needs a name, such as "billing"');
  if (!Array.isArray(s.topics) || s.topics.length === 0 || !s.topics.every((topic) => column(topic, 'each topic'))) {
    refuse('topics must be an array of topics, such as ["orders"]');
  }
  if (!has(s.handler)) refuse('handler must be a function, such as async (tx, message) => { … }');
  checkGiveUp(s.name, s.giveUp);
  const schedule = scheduleOf(s.name, s);
  return {
    name: s.name,
    kind: 'handle',
    typed: false,
    topics: s.topics,
    schema: s.schema,
    options: s,
    givesUp: s.giveUp ? [everyEvent] : [],
    schedules: schedule ? [schedule] : [],
    source: s.handler.toString(),
    run(tx, batch, call) {
      // Programs pass the message on to `enqueue`. So the attempt is not in it, and the failure is not enumerable.
      const { message, attempt, failure } = batch[0] as Incoming;
      const context = {
        ...attempt,
        get signal(): AbortSignal {
          return call.signal;
        },
      };
      if (!failure || !s.giveUp) return s.handler(tx, message, context);
      call.gaveUp = true;
      return s.giveUp(tx, Object.defineProperty({ ...message, failure }, 'failure', { enumerable: false }), context);
    },
  };
}
