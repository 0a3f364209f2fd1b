// Keeps a relay running for the handlers of one call of `work`.

import type { Call } from './call.js';
import { type Child, type Start, startChild } from './child.js';
import { errorText } from './errors.js';
import type { Handlers } from './handlers.js';
import type { Log } from './log.js';
import type { Incoming } from './message.js';
import type { Result } from './outcomes.js';
import { isMistake } from './startup.js';
import { sleep } from './timers.js';
import { hiddenDriver, tlsOfDriver } from './tls.js';

const restartMs = { first: 100, longest: 5000 };

/** How long a stop waits for cancelled handlers to roll back. They cannot commit afterwards either. */
const rollbackMs = 5000;

export class Supervisor {
  /** Whether a child has been ready, or has begun to wait for the database. */
  private started = false;
  /** Identifies the leases of the last child that became ready. */
  private owner?: string;
  private child?: Child;
  /** Whether that child only answers health checks. */
  private holds = false;
  private mistake?: unknown;
  private readonly stopping = new AbortController();
  private readonly deliveries = new Set<Promise<unknown>>();

  constructor(
    private readonly handlers: Handlers,
    private readonly log: Log,
    private readonly onStarted: () => void,
  ) {}

  /** Resolves after a stop. Rejects if the first child does not start, or a restart cannot help. */
  async run(binary: string, start: Start): Promise<void> {
    const { signal } = this.stopping;
    const route = start.handlers.map(({ name }) => name).join();
    const parent = { ready: this.ready, waiting: this.waiting, deliver: this.deliver, log: this.log };
    let delay = restartMs.first;
    try {
      while (!signal.aborted) {
        const began = performance.now();
        const { findings } = this.handlers;
        // With `progress`, the relay terminates the sessions of abandoned handlers.
        const progress = findings?.terminationAdvice === undefined;
        // The relay must not log in before it knows what the application verifies.
        const tls = start.tls ?? (findings && tlsOfDriver(findings.ssl, start.database_url));
        this.holds = tls === undefined;
        const hidden = start.tls === undefined && findings?.hidesSsl ? hiddenDriver : undefined;
        const fields = { ...start, ...hidden, progress, tls, hold: this.holds, owner: this.owner };
        this.child = startChild(binary, fields, parent);
        const { error, retryable } = await this.child.exited;
        if (signal.aborted) break;
        if (this.holds && this.started && this.handlers.findings) continue;
        if (!this.started || !retryable) throw new Error(`postrider: ${error}`);
        if (performance.now() - began > restartMs.longest) delay = restartMs.first;
        this.log({ level: 'warn', message: 'restarting the relay', fields: { route, error, delay_ms: delay } });
        await sleep(delay, undefined, { signal }).catch(() => undefined);
        delay = Math.min(2 * delay, restartMs.longest);
      }
      if (this.mistake) throw this.mistake;
    } finally {
      await Promise.race([Promise.all(this.deliveries), sleep(rollbackMs, undefined, { ref: false })]);
    }
  }

  stop(): void {
    if (!this.stopping.signal.aborted) this.child?.stop();
    this.stopping.abort();
  }

  private readonly waiting = (): void => {
    this.started = true;
    this.onStarted();
    if (this.holds) void this.checkLate();
  };

  private readonly ready = (owner: string): void => {
    this.owner = owner;
    this.started = true;
    this.onStarted();
    if (!this.handlers.findings) void this.checkLate();
  };

  /** Repeats the startup check of a worker that waits for its database, until it passes. */
  private async checkLate(): Promise<void> {
    const { child, stopping } = this;
    while (!stopping.signal.aborted && child === this.child) {
      try {
        const { terminationAdvice } = await this.handlers.check();
        if (terminationAdvice || this.holds) child?.stop(); // the next child starts with the findings
        return;
      } catch (error) {
        if (isMistake(error)) {
          this.mistake = error;
          return this.stop();
        }
        this.log({
          level: 'warn',
          message: 'handlers are waiting for the database',
          fields: { error: errorText(error) },
        });
        await sleep(restartMs.longest, undefined, { signal: stopping.signal }).catch(() => undefined);
      }
    }
  }

  private readonly deliver = async (batch: Incoming[], call: Call): Promise<Result> => {
    const delivery = this.handlers.deliver(batch, call);
    this.deliveries.add(delivery);
    const result = await delivery;
    this.deliveries.delete(delivery);
    return result;
  };
}
