// Ends a transaction whose handler has left a cursor or a stream open. Every later statement would wait behind that,
// also ROLLBACK.

import { AsyncResource } from 'node:async_hooks';
import { survived } from './errors.js';
import { muteOpenStream } from './loan.js';
import { closeSession, connectionOf } from './session.js';
import { clearTimeout, setTimeout } from './timers.js';
import type { Claim } from './transaction.js';

/** The time between two looks at a transaction that has not ended. The time alone ends none that could commit. */
const lookMs = 2000;

const leftOpen =
  'the handler returned while a cursor or stream of its transaction was open: read it to its end, or close it in finally';

/** The transaction of a handler that has returned or thrown. */
export interface Finishing {
  tx: unknown;
  claim: Claim;
  /** Set if the handler has thrown. */
  failure?: { error: unknown };
  /** Spares a session that is merely slow. */
  onlyIfBlocked: boolean;
  onEnded(): void;
}

type InTransaction = (work: (other: unknown) => Promise<void>) => PromiseLike<unknown>;

export class BlockWatch {
  /** The call's error, once this has ended its session. */
  verdict?: { error: unknown };
  private isOver = false;
  private watched?: Finishing;
  private timer?: NodeJS.Timeout;
  private ending?: Promise<void>;
  private onVerdict?: () => void;
  /** In the handler's context of AsyncLocalStorage, an ORM would nest a new transaction in the handler's. */
  private readonly outside = new AsyncResource('postrider.watch');

  constructor(private readonly inTransaction: InTransaction) {}

  /** Settles like the transaction, or rejects when its session is ended. Some libraries would then wait forever. */
  async over(transaction: Promise<unknown>): Promise<void> {
    try {
      await Promise.race([transaction, new Promise<void>((resolve) => (this.onVerdict = resolve))]);
    } finally {
      this.isOver = true;
      await this.stop();
    }
    if (this.verdict) throw this.verdict.error;
  }

  start(finishing: Finishing): void {
    if (this.isOver) return;
    clearTimeout(this.timer);
    this.watched = finishing;
    this.timer = setTimeout(() => void this.look(finishing), lookMs).unref();
  }

  /** Waits for the verdict, because the session's own statements can fail before that is known. */
  async stop(): Promise<void> {
    clearTimeout(this.timer);
    this.watched = undefined;
    await this.ending?.catch(() => undefined);
  }

  private async look(finishing: Finishing): Promise<void> {
    const connection = connectionOf(finishing.tx);
    const ask = async (other: unknown): Promise<void> => {
      if (this.watched !== finishing) return;
      if (connection) muteOpenStream(connection);
      await (this.ending = this.terminate(finishing, other));
    };
    try {
      if (!connection?.destroy) await this.outside.runInAsyncScope(() => this.inTransaction(ask));
      else if (isPaused(connection)) this.end(finishing);
    } catch {
      // The next look may get a connection.
    }
    if (this.watched === finishing && !this.verdict) this.timer?.refresh();
  }

  private async terminate(finishing: Finishing, other: unknown): Promise<void> {
    if (await finishing.claim.terminate(other, finishing)) this.end(finishing);
  }

  private end(finishing: Finishing): void {
    this.verdict = finishing.failure ?? { error: new Error(leftOpen) };
    survived.add(Object(this.verdict.error));
    closeSession(finishing.tx, this.verdict.error);
    finishing.onEnded();
    this.onVerdict?.();
  }
}

/** mysql2 stops reading its socket while nobody takes a stream's rows (`stream` in its lib/commands/query.js). */
function isPaused(connection: object): boolean {
  const own = connection as { _paused?: boolean; connection?: { _paused?: boolean } };
  return (own.connection ?? own)._paused === true;
}
