// A connection of pg or mysql2, lent to one transaction.

import { noTransaction } from './transaction.js';

export interface Connection {
  query(sql: string): Promise<{ command?: string }>;
  on(event: 'error', listener: (error: unknown) => void): unknown;
  off(event: 'error', listener: (error: unknown) => void): unknown;
  release(): void;
  end(): Promise<void>;
  destroy?(): void; // mysql2
  connection?: { stream?: { destroy(error?: Error): void } }; // pg, mysql2/promise
  stream?: { destroy(): void }; // mysql2
}

// A symbol, so that it is also found through an object that wraps `tx`.
const mark = Symbol.for('postrider.loan');

export const loanOf = (tx: unknown): Loan | undefined => (tx as { [mark]?: Loan } | undefined)?.[mark];

const ignore = (): void => undefined;

/** A COPY stream of pg emits the end of its session as an error. Without a listener, that would end the process. */
export function muteOpenStream(connection: Connection): void {
  const own = connection as { _activeQuery?: Partial<Connection>; activeQuery?: Partial<Connection> };
  const query = '_activeQuery' in own ? own._activeQuery : own.activeQuery; // newer versions warn of the second
  query?.on?.('error', ignore);
}

/** Closes the connection, which rolls it back. Its pool then replaces it. */
export function disconnect(connection: Connection): void {
  muteOpenStream(connection);
  if (connection.destroy) connection.destroy();
  else connection.end().catch(ignore);
  // Otherwise pg would emit a last error from the server on the pool, and MySQL would go on waiting to send a result.
  (connection.connection ?? connection).stream?.destroy();
}

type Method = (...args: unknown[]) => unknown;

export class Loan {
  /** What the borrower gets. It stops working when the loan ends, so a late query cannot reach another transaction. */
  readonly tx: unknown;
  /** Refuses COMMIT and `release` through `tx`. */
  guarded = false;
  /** Another transaction may have the connection. */
  isReleased = false;
  /** In the state `orphaned`, the borrower has returned, but some of its code is still running. */
  private state: 'open' | 'orphaned' | 'ended' = 'open';
  /** Rejects each unfinished query. */
  private readonly unfinished = new Set<(error: unknown) => void>();
  private onFinished?: () => void;

  constructor(
    readonly pool: object,
    readonly connection: Connection,
  ) {
    connection.on('error', ignore); // the next query reports it; without a listener it would end the process
    this.tx = new Proxy(connection, { get: (_, name) => this.property(name) });
  }

  get isBusy(): boolean {
    return this.unfinished.size > 0;
  }

  get isOrphaned(): boolean {
    return this.state === 'orphaned';
  }

  /** Resolves when no query is unfinished. */
  async idle(): Promise<void> {
    if (this.isBusy) await new Promise<void>((resolve) => (this.onFinished = resolve));
  }

  /**
   * Waits for the queries that the borrower has left unfinished. One that fails or follows from them
   * never settles: nothing awaits it, so a rejection would end the process.
   */
  async finishOrphans(): Promise<void> {
    this.state = 'orphaned';
    await this.idle();
    await this.connection.query('SELECT 1').catch(ignore); // meanwhile their callers continue
  }

  end(): void {
    if (this.state === 'open') this.state = 'ended';
  }

  /** Ends the loan and closes the connection. mysql2 would leave its unfinished queries pending forever. */
  close(reason: unknown): void {
    this.end();
    disconnect(this.connection);
    for (const reject of this.unfinished) reject(reason);
  }

  async rollBack(): Promise<void> {
    this.end();
    await this.connection.query('ROLLBACK').catch(() => disconnect(this.connection));
  }

  release(): void {
    this.isReleased = true;
    this.connection.off('error', ignore);
    this.connection.release();
  }

  /** Lends the connection to the next transaction, instead of releasing it. */
  renew(): Loan {
    this.isReleased = true;
    this.connection.off('error', ignore);
    return new Loan(this.pool, this.connection);
  }

  private property(name: string | symbol): unknown {
    if (name === mark) return this;
    const value: unknown = Reflect.get(this.connection, name);
    if (typeof value !== 'function') return value;
    if (name === 'query' || name === 'execute') return (...args: unknown[]) => this.run(name, value as Method, args);
    if (this.guarded && (name === 'commit' || name === 'release')) {
      return () => {
        throw endRefused(name);
      };
    }
    return value;
  }

  private run(name: string, method: Method, args: unknown[]): unknown {
    if (this.state === 'ended') return Promise.reject(noTransaction(name));
    if (this.state === 'orphaned') return new Promise(ignore);
    if (this.guarded && isCommit(args[0])) return Promise.reject(endRefused('commit'));
    const result = method.apply(this.connection, args) as PromiseLike<unknown> | undefined;
    return typeof result?.then === 'function' ? this.track(result) : result;
  }

  private track(query: PromiseLike<unknown>): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        this.unfinished.delete(fail);
        if (!this.isBusy) this.onFinished?.();
      };
      const fail = (error: unknown): void => {
        if (this.state !== 'orphaned') reject(error);
        finish();
      };
      this.unfinished.add(fail);
      query.then((result) => {
        resolve(result);
        finish();
      }, fail);
    });
  }
}

/** Recognizes the plain statement. A commit in another form is detected after the handler. */
function isCommit(query: unknown): boolean {
  const config = query as { text?: unknown; sql?: unknown } | undefined;
  const sql = typeof query === 'string' ? query : (config?.text ?? config?.sql);
  return typeof sql === 'string' && /^\s*(COMMIT|END)\b/i.test(sql);
}

const endRefused = (action: string): Error =>
  new Error(`postrider: a handler must not ${action} its transaction: remove that call, and return instead`);
