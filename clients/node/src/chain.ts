// Handlers' transactions on a pool of pg, in few round trips.
//
// BEGIN and the inbox record travel together. If another call waits for the connection, they also
// travel with the previous COMMIT. Each message still has a transaction of its own.

import type { Place } from './budget.js';
import { errorText } from './errors.js';
import { type Connection, disconnect } from './loan.js';
import type { Begun, Opening } from './opening.js';
import { withOutcome } from './outcomes.js';
import { borrow, checkCommit } from './pool.js';

/** How long a chain may keep a connection. A pooler can give its server to another client only between chains. */
const chainMs = 250;

interface PgPool {
  waitingCount?: number;
  ending?: boolean;
}

type Results = { rows: object[] }[];

/** Runs `work` in a transaction that begins with `opening`. Resolves only if its own COMMIT has succeeded. */
export async function chainedTransaction(
  pool: object,
  opening: Opening,
  place: Place | undefined,
  work: (tx: unknown, value: string) => Promise<void>,
): Promise<void> {
  const begun = (await opening.handover) ?? (await begin(pool, opening));
  const { loan } = begun;
  let next: Opening | undefined;
  try {
    await work(loan.tx, begun.value);
    loan.end();
    next = mayContinue(pool, begun) ? place?.passOn() : undefined;
    if (!next) checkCommit((await loan.connection.query('COMMIT')).command);
  } catch (error) {
    await loan.rollBack();
    throw error;
  } finally {
    if (!next) loan.release();
  }
  if (next) await commitAndBegin(begun, next);
}

async function begin(pool: object, opening: Opening): Promise<Begun> {
  const loan = await borrow(pool);
  opening.onLoan(loan);
  const borrowedAt = performance.now();
  try {
    const results = (await loan.connection.query(`BEGIN; ${opening.sql}`)) as unknown as Results;
    return { loan, value: lastValue(results), borrowedAt };
  } catch (error) {
    await loan.rollBack();
    loan.release();
    throw error;
  }
}

const lastValue = (results: Results): string => String(Object.values(results.at(-1)?.rows[0] ?? {})[0]);

function mayContinue(pool: PgPool, { loan, borrowedAt }: Begun): boolean {
  if (pool.waitingCount || pool.ending) return false;
  return performance.now() - borrowedAt < chainMs && queryClassOf(loan.connection) !== undefined;
}

async function commitAndBegin({ loan, borrowedAt }: Begun, next: Opening): Promise<void> {
  const trip = send(loan.connection, `COMMIT; BEGIN; ${next.sql}`);
  next.handover = trip.then(async ({ results, error }) => {
    if (results) return { loan: loan.renew(), value: lastValue(results), borrowedAt };
    // The next call begins again by itself, so it only ever reports an error of its own.
    if (isFromServer(error)) await loan.rollBack();
    else disconnect(loan.connection);
    loan.release();
    return undefined;
  });
  const { firstTag, error } = await trip;
  if (firstTag !== undefined) return checkCommit(firstTag);
  if (isFromServer(error)) throw error;
  // The commit may have succeeded, and the next call's statement may have caused this. The inbox will tell.
  throw withOutcome(new Error(`the result of COMMIT is unknown: ${errorText(error)}`), { outcome: 'disconnected' });
}

const isFromServer = (error: unknown): boolean => error instanceof Object && 'severity' in error;

interface Query {
  handleCommandComplete(message: { text: string }, connection: unknown): void;
}

type QueryClass = new (sql: string, callback: (error: unknown, results?: Results) => void) => Query;

/** Returns undefined for pg-native, whose queries do not see the server's messages. */
function queryClassOf(connection: Connection): QueryClass | undefined {
  const { Query } = connection.constructor as { Query?: QueryClass };
  return Query && 'handleCommandComplete' in Query.prototype ? Query : undefined;
}

interface Trip {
  /** The command tag of the first statement, if that has completed. */
  firstTag?: string;
  results?: Results;
  error?: unknown;
}

// After an error pg drops the results of the earlier statements (lib/query.js). So this reads the
// first tag as it arrives, through the interface that pg-cursor also implements.
function send(connection: Connection, sql: string): Promise<Trip> {
  return new Promise((resolve) => {
    let firstTag: string | undefined;
    const Query = queryClassOf(connection) as QueryClass;
    const query = new Query(sql, (error, results) => resolve({ firstTag, error, results }));
    const complete = query.handleCommandComplete.bind(query);
    query.handleCommandComplete = (message, wire) => {
      firstTag ??= message.text;
      complete(message, wire);
    };
    try {
      (connection as unknown as { query(query: Query): unknown }).query(query);
    } catch (error) {
      resolve({ error }); // from a wrapper that takes only text
    }
  });
}
