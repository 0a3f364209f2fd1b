// Limits the wait for our own statements on a call's connection. See "Dead connections" in clients/PROTOCOL.md.

import { type Connection, disconnect, type Loan } from './loan.js';
import { clearTimeout, setTimeout } from './timers.js';

/** They are counted one by one, so that a blocked event loop does not use them up. */
const limitSeconds = 10;

interface IdlePool {
  /** pg */
  idleCount?: number;
  connect(): Promise<Connection>;
  /** mysql2 */
  pool?: { _freeConnections?: { length: number } };
  getConnection(): Promise<Connection>;
}

export class Deadline {
  hasExpired = false;
  private connection?: Connection;
  private pool?: object;
  private isOurs = (): boolean => false;
  private timer?: NodeJS.Timeout;

  /** Starts the deadline for a connection that the package has borrowed. */
  readonly watchLoan = (loan: Loan): void => this.watch(loan.connection, loan.pool, () => !loan.isReleased);

  /** Starts the deadline. `isOurs` tells whether the call still has the connection. */
  watch(connection: Connection, pool: object | undefined, isOurs: () => boolean): void {
    this.connection = connection;
    this.pool = pool;
    this.isOurs = isOurs;
    this.start();
  }

  start(seconds = limitSeconds): void {
    this.stop();
    this.timer = setTimeout(() => (seconds > 1 ? this.start(seconds - 1) : this.expire()), 1000).unref();
  }

  stop(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
  }

  /** A call that is cancelled before its handler does not wait for the deadline. */
  dropIfRunning(): void {
    if (this.timer) this.drop();
  }

  /** Closes the socket, which fails the pending query. The server gets no cancel request. */
  private drop(): void {
    const { connection } = this;
    if (!connection || !this.isOurs()) return;
    // The method destroy of mysql2 would leave the query pending.
    if (connection.destroy) connection.connection?.stream?.destroy(new Error('the connection was dropped'));
    else disconnect(connection);
  }

  private expire(): void {
    if (!this.isOurs()) return;
    this.hasExpired = true;
    if (this.pool) discardIdle(this.pool as IdlePool); // each might cost the same wait
    this.drop();
  }
}

function discardIdle(pool: IdlePool): void {
  const discard = (connection: Connection): void => {
    disconnect(connection);
    connection.release();
  };
  const idle = pool.idleCount ?? pool.pool?._freeConnections?.length ?? 0;
  for (let i = 0; i < idle; i++) {
    const borrowed = pool.idleCount === undefined ? pool.getConnection() : pool.connect();
    borrowed.then(discard).catch(() => undefined);
  }
}
