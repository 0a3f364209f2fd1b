// Stops all workers of the process on a signal.

import { setImmediate, setTimeout } from './timers.js';

/** Under `npm start`, one Ctrl-C can arrive twice within this time: from the terminal, and from npm. */
const duplicateMs = 500;

type Stop = () => Promise<void>;

const workers = new Map<Stop, readonly NodeJS.Signals[]>();
const stopsFor = (signal: NodeJS.Signals): Stop[] =>
  [...workers].filter(([, signals]) => signals.includes(signal)).map(([stop]) => stop);

/**
 * Counts the listeners of the package signal-exit. They leave exiting to any other listener, and kill the process
 * if they find none. Its versions 3 and 4 publish their number in these two places (src/index.ts of version 4).
 */
function signalExitListeners(): number {
  type Emitters = Record<string | symbol, { count?: number } | undefined>;
  const version3 = (process as unknown as Emitters).__signal_exit_emitter__;
  const version4 = (globalThis as unknown as Emitters)[Symbol.for('signal-exit emitter')];
  return (version3?.count ?? 0) + (version4?.count ?? 0);
}

// A listener turns off Node's default, which is to exit. So this exits, unless the application has a
// listener too. It runs only once, so that a later signal ends the process at once.
function onSignal(signal: NodeJS.Signals): void {
  const watchers = signalExitListeners();
  const alone = process.listenerCount(signal) - watchers <= 1;
  const ignore = (): void => undefined;
  if (alone) {
    process.on(signal, ignore);
    setTimeout(() => process.off(signal, ignore), duplicateMs);
  } else if (watchers > 0) {
    // Only while this signal is emitted: the application may end the process by sending it again.
    process.on(signal, ignore);
    queueMicrotask(() => process.off(signal, ignore));
  }
  process.off(signal, onSignal);
  void Promise.allSettled(stopsFor(signal).map((stop) => stop())).then(() => {
    if (alone) setImmediate(() => process.exit());
  });
}

/** Returns a function that undoes the registration. */
export function stopOn(signals: readonly NodeJS.Signals[], stop: Stop): () => void {
  for (const signal of signals) process.off(signal, onSignal).prependListener(signal, onSignal);
  workers.set(stop, signals);
  return () => {
    workers.delete(stop);
    for (const signal of signals) if (stopsFor(signal).length === 0) process.off(signal, onSignal);
  };
}
