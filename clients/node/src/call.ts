// One delivery of the relay, from `deliver` to `result`. See "Progress" in clients/PROTOCOL.md.

import { Deadline } from './deadline.js';
import { unstarted } from './outcomes.js';

export interface Prefetched {
  /** The call starts only while its handler has fewer than this many others. */
  concurrency: number;
  wait_ms: number;
  /** The handler begins only before this time of `Date.now`. */
  until_ms: number;
}

/** The relay and the delivery each learn through it what the other has done. */
export class Call {
  /** When the handler started. Until then the call waits for a connection. */
  begunAt?: number;
  /** The relay cancels the call so long after `begunAt`. */
  timeoutMs = Infinity;
  /** Runs when the call is cancelled. */
  onCancel?: (reason: Error) => void;
  /** Runs when a cancelled handler has had its time. `terminated`: the relay has ended its session. */
  onAbandon?: (terminated: boolean) => void;
  /** Why the call was cancelled. */
  cancelled?: Error;
  /** Whether that was for its timeout, rather than for a stop or a rebalance. */
  hasTimedOut = false;
  /** Whether the give-up function has been called. A call can also succeed because the inbox has its message. */
  gaveUp = false;
  /** Runs until the inbox record is written, and again once the call is cancelled. */
  readonly deadline = new Deadline();
  /** The name of its inbox records, as the relay tells it. After a rename, it is not the handler's name. */
  inbox?: string;
  /** Set if the relay has sent the call ahead of its turn. See "Prefetch" in clients/PROTOCOL.md. */
  prefetched?: Prefetched;
  /** From this time of `Date.now`, the handler needs the relay's consent. See "Late starts" in clients/PROTOCOL.md. */
  askAfter?: number;
  onAsk?: () => void;
  onAnswer?: (allowed: boolean) => void;
  private controller?: AbortController;

  constructor(
    readonly handler: string,
    private readonly onBegin?: () => void,
  ) {}

  /** Is created on demand, because that is slow and most handlers ignore it. */
  get signal(): AbortSignal {
    this.controller ??= new AbortController();
    if (this.cancelled) this.controller.abort(this.cancelled);
    return this.controller.signal;
  }

  /** Starts the handler's clock. A transaction function that retries does not restart it. */
  begin(): void {
    if (this.begunAt !== undefined) return;
    this.begunAt = performance.now();
    this.onBegin?.();
  }

  cancel(reason: Error): void {
    if (this.cancelled) return;
    this.cancelled = reason;
    this.hasTimedOut = performance.now() - (this.begunAt ?? Infinity) >= this.timeoutMs;
    this.deadline.dropIfRunning();
    this.deadline.start(); // for its COMMIT or ROLLBACK
    this.onCancel?.(reason);
    this.onAnswer?.(false);
    this.controller?.abort(reason);
  }

  throwIfCancelled(): void {
    if (this.cancelled) throw this.cancelled;
  }

  get mustAsk(): boolean {
    return Date.now() >= (this.askAfter ?? Infinity);
  }

  /** Rejects if the handler may no longer start. */
  async askToStart(): Promise<void> {
    const allowed = await new Promise<boolean>((resolve) => {
      this.onAnswer = resolve;
      this.onAsk?.();
    });
    this.throwIfCancelled();
    if (!allowed) throw unstarted();
  }

  /** A timer is not enough: after a blocked event loop, the call may get its slot before the timer fires. */
  throwIfLate(): void {
    if (this.prefetched && Date.now() >= this.prefetched.until_ms) throw unstarted();
  }
}
