// Runs handlers in tests, without a relay.

import { databaseOf } from './database.js';
import type { Options, Transaction } from './drivers.js';
import { once } from './inbox.js';
import { fromRow, type Message, refuse } from './message.js';
import { inTraceOf } from './trace.js';
import { checkSubscription, type Handler, sameName, type Subscription } from './work-options.js';

interface DrainOptions extends Options {
  /** Also handles messages of committed transactions. It needs SELECT on the message tables. Always so on MySQL. */
  committed?: boolean;
  /** The time that `notBefore` and `expires` are compared with. */
  now?: Date;
}

/** As for `work`. Settings such as `concurrency` have no effect here. */
type Drained<Tx> = Handler<Tx> & Subscription<Tx>;

const maxRounds = 100;

/**
 * Runs the handlers in `tx` on the messages that it has enqueued, and on those that the handlers
 * enqueue in turn. Returns the number of calls. A handler's error undoes that call, and is rethrown.
 */
export async function drain<Tx extends Transaction>(
  tx: Tx,
  handlers: Drained<Tx> | readonly Drained<Tx>[],
  options: DrainOptions = {},
): Promise<number> {
  const { committed, now, schema, ...unknown } = options;
  for (const name of Object.keys(unknown))
    refuse(`drain has no option ${name}; its options are committed, now and schema`);
  const all = [handlers].flat();
  all.forEach(checkSubscription);
  const names = all.map((s) => `${s.schema ?? schema ?? ''}/${s.name}`);
  const twin = all.find((_, i) => names.indexOf(names[i] as string) !== i);
  if (twin) process.emitWarning(`postrider: ${sameName(twin.name)}`);
  const { signal } = new AbortController();
  const seen = new Set<string>();
  let calls = 0;
  for (let round = 0; round < maxRounds; round++) {
    const before = calls;
    for (const s of all) {
      const where = { schema: s.schema ?? schema };
      const open = await databaseOf(tx, where).open('drain');
      for (const message of due((await open.enqueued(committed)).map(fromRow), now ?? new Date())) {
        if (seen.has(message.id + s.name) || !s.topics.some((pattern) => matches(pattern, message.topic))) continue;
        seen.add(message.id + s.name);
        delete message.notBefore; // as from a relay
        delete message.expires;
        const handle = (): PromiseLike<unknown> => inTraceOf(message.headers, () => s.handler(tx, message, { signal }));
        if (await once(tx, s.name, message, handle, where)) calls++;
      }
    }
    if (calls === before) return calls;
  }
  throw new Error(
    `postrider: the handlers still enqueue messages after ${maxRounds} rounds: does one enqueue to its own topic?`,
  );
}

/** Scheduled messages come last, in the order of their times. */
function due(messages: Message[], now: Date): Message[] {
  return messages
    .filter((m) => (m.notBefore ?? now) <= now && !(m.expires && m.expires <= now))
    .sort((a, b) => Number(a.notBefore ?? 0) - Number(b.notBefore ?? 0));
}

function matches(pattern: string, topic: string): boolean {
  return new RegExp(
    `^${pattern.replace(/[\\^$.+?()[\]{}|]/g, '\\$&').replace(/\*+/g, (stars) => (stars === '*' ? '[^.]*' : '.*'))}$`,
    's',
  ).test(topic);
}
