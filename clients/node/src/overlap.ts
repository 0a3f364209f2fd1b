// Tells whether a call may write with its first statement.
//
// A call that needs two statements would be overtaken by a later one that needs only one. So a call that
// overlaps another takes two. It does not wait: by then its connection could be in another transaction.

import { keyOf } from './unfinished.js';

interface Running {
  /** The number of calls on each transaction. */
  counts: WeakMap<object, number>;
  /** The calls that began in this turn of the event loop. Their objects may wrap the same connection. */
  recent: Set<object>;
}

// Global, because an application can load this package twice: imported and required.
const shared = globalThis as Record<symbol, Running | undefined>;
const { counts, recent } = (shared[Symbol.for('postrider.overlap')] ??= { counts: new WeakMap(), recent: new Set() });

/** Runs the call at once, and tells it whether no other one can be running in its transaction. */
export async function noteOverlap<T>(tx: unknown, call: (isAlone: boolean) => Promise<T>): Promise<T> {
  const key = keyOf(tx);
  const others = counts.get(key) ?? 0;
  const isAlone = others === 0 && recent.size === 0;
  counts.set(key, others + 1);
  recent.add(call);
  // A tick that a promise schedules comes after all code that waits only for settled promises.
  void Promise.resolve().then(() => process.nextTick(() => recent.delete(call)));
  try {
    return await call(isAlone);
  } finally {
    counts.set(key, (counts.get(key) ?? 1) - 1);
    recent.delete(call);
  }
}
