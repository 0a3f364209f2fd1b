// Tells a failure to connect to the database from one to connect to another server. Both have the same kind of error.

import { settingsOf } from './driver-ssl.js';
import { has } from './drivers.js';
import { connectFailureOf } from './errors.js';
import { nativePoolOf } from './mikro-orm.js';
import { connectionOf } from './session.js';

interface Address {
  host?: unknown;
  port?: unknown;
  socketPath?: unknown; // mysql2
}

interface Shapes extends Address {
  getTransactionContext?(): Shapes; // MikroORM
  client?: { acquireConnection?(): Promise<Shapes> }; // Knex
  queryRunner?: Shapes; // TypeORM, like the next
  databaseConnection?: Shapes;
  connection?: Shapes; // Sequelize
  config?: Address; // mysql2
  oneOrNone?: unknown; // pg-promise
}

// Ports, host names and paths of sockets. IP addresses are left out, because a failover changes them.
const known = new Set<unknown>();
const anyAddress = Symbol();
const defaultPort = 5432;

/** Remembers where the database of an open transaction is. */
export async function rememberDatabase(transaction: object): Promise<void> {
  const tx = transaction as Shapes;
  const address = await addressOf(tx);
  if (address) {
    const { host, port, socketPath = `${String(host)}/.s.PGSQL.${String(port)}` } = address;
    known.add(host).add(port).add(socketPath);
  } else {
    // The driver hides its connection. Except with pg-promise, `isFromDatabase` also recognizes its errors.
    known.add(has(tx.oneOrNone) ? anyAddress : defaultPort);
  }
}

async function addressOf(tx: Shapes): Promise<Address | undefined> {
  const pool = await nativePoolOf(tx);
  if (pool) return addressOf(settingsOf(pool) ?? {});
  if (has(tx.getTransactionContext)) return addressOf(tx.getTransactionContext?.() ?? {});
  if (has(tx.client?.acquireConnection)) return tx.client?.acquireConnection?.();
  const candidates = [tx, tx.config, tx.connection, (tx.queryRunner ?? tx).databaseConnection, connectionOf(tx)];
  return (candidates as (Address | undefined)[]).find((candidate) => typeof candidate?.port === 'number');
}

/** Reports a failure to connect to a remembered database. Until there is one, any failure to connect counts. */
export function failedToReachDatabase(error: unknown): boolean {
  const failure = connectFailureOf(error);
  if (!failure) return false;
  return known.size === 0 || known.has(anyAddress) || known.has(failure.hostname ?? failure.port ?? failure.address);
}
