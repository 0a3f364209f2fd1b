// Keeps a transaction of ours from committing before the package's calls on it have finished.
// Otherwise a forgotten `await` would commit the data without its message.

import { loanOf } from './loan.js';
import { prismaScopeOf } from './prisma.js';
import { setImmediate } from './timers.js';

export const unawaitedQuery =
  'the handler returned while a query was unfinished: await each query and enqueue, and use for…of or Promise.all instead of forEach';

// Global, because an application can load this package twice: imported and required.
const shared = globalThis as Record<symbol, WeakMap<object, Unfinished[]> | undefined>;
const byTransaction = (shared[Symbol.for('postrider.unfinished')] ??= new WeakMap());

export const keyOf = (tx: unknown): object => loanOf(tx) ?? prismaScopeOf(tx) ?? (Object(tx) as object);

/** Reports whether this is inside `transaction`, `once` or a handler on `tx`. */
export const isTracked = (tx: unknown): boolean => Boolean(byTransaction.get(keyOf(tx))?.length);

/** Returns the promise to give to the application for its call on `tx`. */
export const tracked = <T>(tx: unknown, call: Promise<T>): Promise<T> =>
  byTransaction.get(keyOf(tx))?.at(-1)?.add(call) ?? call;

/**
 * Tracks the calls on `tx` while `work` runs. It must call `finish` before the transaction may commit.
 * If this is nested, as for `once` in `transaction`, a call belongs to the innermost `work`.
 */
export async function tracking<T>(tx: unknown, work: (calls: Unfinished) => Promise<T>): Promise<T> {
  const key = keyOf(tx);
  const stack = byTransaction.get(key) ?? [];
  const calls = new Unfinished(tx);
  stack.push(calls);
  byTransaction.set(key, stack);
  try {
    return await work(calls);
  } finally {
    stack.splice(stack.indexOf(calls), 1);
  }
}

/** Notes whether the application has asked for its result. `await` calls the `then` of a subclass. */
class Result<T> extends Promise<T> {
  isAwaited = false;

  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isAwaited = true;
    return super.then(onValue, onError);
  }
}

/** Lets all code run that is waiting only for settled promises. */
export const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** The calls on one transaction. */
export class Unfinished {
  /** Whether `finish` has had to wait for a call. */
  private hasWaited = false;
  private running = 0;
  private hasReturned = false;
  private readonly failures: { error: unknown; isHandled(): boolean }[] = [];
  private reporting?: Promise<void>;
  private onSettled?: () => void;

  constructor(private readonly tx: unknown) {}

  add<T>(call: Promise<T>): Promise<T> {
    this.running++;
    const result: Result<T> = new Result((resolve, reject) => {
      const succeed = (value: T): void => {
        resolve(value);
        this.settle();
      };
      const fail = async (error: unknown): Promise<void> => {
        // A function that is about to return does so first. Calls that fail together are reported together.
        await (this.reporting ??= nextTurn());
        this.reporting = undefined;
        const isLate = this.hasReturned;
        this.failures.push({ error, isHandled: () => !isLate && result.isAwaited });
        // A late failure is reported only by `finish`. Nothing awaits its caller, so a rejection would end the process.
        if (!isLate) reject(error);
        this.settle();
      };
      call.then(succeed, fail);
    });
    void Promise.prototype.then.call(result, undefined, () => undefined);
    return result;
  }

  /**
   * Call it when the application's function has returned. Waits for its calls, and for those that they lead to.
   * Throws the error of a call that the function cannot have handled.
   */
  async finish(): Promise<void> {
    this.hasReturned = true;
    for (;;) {
      const failure = this.failures.find((each) => !each.isHandled());
      if (failure) throw failure.error;
      if (this.running === 0) return;
      if (loanOf(this.tx)?.isOrphaned) throw new Error(unawaitedQuery); // its queries never settle
      this.hasWaited = true;
      await new Promise<void>((resolve) => (this.onSettled = resolve));
      await nextTurn();
    }
  }

  /** Like `finish`, for a handler. What it meant to do after a call that it has not awaited may come too late. */
  async finishHandler(): Promise<void> {
    await this.finish();
    if (this.hasWaited) throw new Error(unawaitedQuery);
  }

  private settle(): void {
    this.running--;
    this.onSettled?.();
  }
}
