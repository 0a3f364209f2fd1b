// Lets the relay ask about a call's connection, and have it dropped. See "Dead connections" in clients/PROTOCOL.md.

import { type Connection, disconnect } from './loan.js';

/** What pg and mysql2 have beyond the methods for queries. */
interface Internals {
  /** pg */
  readyForQuery?: boolean;
  connection?: { stream?: { destroy(error?: Error): void } };
}

interface IdlePool {
  /** pg */
  idleCount?: number;
  connect(): Promise<Connection>;
  /** mysql2 */
  pool?: { _freeConnections?: { length: number } };
  getConnection(): Promise<Connection>;
}

/** A connection for as long as one call has it. */
export class Checkout {
  /** pg's pool makes a new function for each borrower. */
  private readonly release: unknown;

  constructor(
    private readonly connection: Connection & Internals,
    private readonly pool: object | undefined,
  ) {
    this.release = Reflect.get(connection, 'release');
  }

  /** Whether the call waits for the server. mysql2 does not tell, but before the handler there is nothing else to wait for. */
  isAwaited(hasBegun: boolean): boolean {
    const { connection } = this;
    if (connection.destroy) return !hasBegun;
    return Reflect.get(connection, 'release') === this.release && connection.readyForQuery === false;
  }

  /** Closes the socket, which fails the pending query. The server gets no cancel request. */
  drop(): void {
    const { connection } = this;
    // The method destroy of mysql2 would leave the query pending.
    if (connection.destroy) connection.connection?.stream?.destroy(new Error('the connection was dropped'));
    else disconnect(connection);
  }

  discardIdle(): void {
    const pool = this.pool as IdlePool | undefined;
    if (!pool) return;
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
}
