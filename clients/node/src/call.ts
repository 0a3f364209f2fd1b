// One delivery of the relay, from `deliver` to `result`. See "Progress" in clients/PROTOCOL.md.

import { unstarted } from './outcomes.js';
import type { Checkout } from './silence.js';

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
  /** The connection of its transaction, if the driver shows it. */
  checkout?: Checkout;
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

  get awaitsDatabase(): boolean {
    return this.checkout?.isAwaited(this.begunAt !== undefined) ?? false;
  }

  /** The answer to a probe. See "Dead connections" in clients/PROTOCOL.md. */
  probe(): { awaited: boolean; own_code?: true } {
    if (!this.awaitsDatabase) return { awaited: false };
    return this.checkout?.isStreaming ? { awaited: false, own_code: true } : { awaited: true };
  }

  /** Gives up a connection that does not answer, and the idle ones of its pool. */
  drop(): void {
    if (!this.awaitsDatabase) return;
    this.checkout?.discardIdle();
    this.checkout?.drop();
  }

  cancel(reason: Error): void {
    if (this.cancelled) return;
    this.cancelled = reason;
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
