// Finds the TLS options of the application's driver. Few libraries document these properties, so each is optional.
// Each function returns false if the driver asks for no more than the URL does, and undefined if it is hidden.

import { has, isPrisma } from './drivers.js';
import { nativePoolOf } from './mikro-orm.js';
import { poolKind } from './pool.js';
import { behindDrizzle } from './session.js';
import type { SslOptions } from './tls.js';

/** What a driver holds: it may have any option of tls.connect. */
export type DriverSsl = SslOptions & { checkServerIdentity?: unknown };

interface PgConfig {
  connectionString?: string;
  ssl?: boolean | DriverSsl;
}

interface BunOptions {
  hostname?: string;
  sslMode?: number;
  tls?: boolean | (DriverSsl & { serverName?: string });
}

interface Shapes {
  _engineConfig?: { adapter?: { adapterName?: string; externalPool?: object | null; config?: PgConfig } };
  getTransactionContext?(): unknown;
  client?: { transacting?: boolean; acquireConnection(): Promise<unknown> };
  connection?: unknown;
  options?: BunOptions;
  queryRunner?: { databaseConnection?: unknown };
  unsafe?(sql: string): { handler?: { options?: { ssl?: boolean | string | DriverSsl } } };
}

/** Returns the options that the pool's connections will have. */
export const sslOfPool = (pool: object): DriverSsl | false | undefined => sslOfConnection(settingsOf(pool));

/** Returns an object with the settings of a pool's connections. It does not connect, because the database may be down. */
export function settingsOf(pool: object): unknown {
  const known = pool as {
    Client?: new (options: object) => unknown;
    options?: object;
    escapeId?: unknown;
    pool?: { config?: { connectionConfig?: object } };
  };
  if (poolKind(pool) === 'mysql2') return { escapeId: known.escapeId, config: known.pool?.config?.connectionConfig };
  // pg calls a function in `stream` at once, which may open a socket.
  return known.Client && new known.Client({ ...known.options, stream: undefined });
}

/** Returns the options of a connection of pg or mysql2. */
export function sslOfConnection(candidate: unknown): DriverSsl | false | undefined {
  const { connectionParameters, config, escapeId } = (candidate ?? {}) as Record<string, PgConfig | undefined>;
  const isMysql = has(escapeId);
  const ssl = (isMysql ? config : connectionParameters)?.ssl;
  if (!ssl) return ssl === undefined ? undefined : false;
  const options = typeof ssl === 'object' ? ssl : {};
  // pg hides the key from enumeration. mysql2 checks the host name only on request (startTLS in its base/connection.js).
  return { ...options, key: options.key, verifyIdentity: isMysql ? Boolean(options.verifyIdentity) : true };
}

/**
 * Returns the options of the driver behind a transaction. Kysely and pg-promise hide it. With null, the options are
 * hidden too, but the driver is known not to be pg.
 */
export async function sslOfTransaction(tx: unknown): Promise<DriverSsl | false | null | undefined> {
  const shape = tx as Shapes;
  // Prisma comes first: it has a property for each model, and a model can have any name.
  if (isPrisma(shape)) return sslOfPrisma(shape);
  const pool = await nativePoolOf(tx);
  if (pool) return sslOfPool(pool);
  if (shape.getTransactionContext) return sslOfTransaction(shape.getTransactionContext() ?? {}); // MikroORM 6
  if (shape.client?.transacting) return sslOfConnection(await shape.client.acquireConnection()); // Knex
  const driver = (behindDrizzle(tx) ?? shape.queryRunner?.databaseConnection ?? tx) as Shapes; // or behind TypeORM
  if (has(driver.unsafe)) return driver.options?.sslMode !== undefined ? sslOfBun(driver.options) : sslOfSqlTag(driver);
  return sslOfConnection(driver) ?? sslOfConnection(driver.connection); // Sequelize
}

function sslOfPrisma({ _engineConfig }: Shapes): DriverSsl | false | undefined {
  const adapter = _engineConfig?.adapter;
  if (!adapter) return false; // Prisma's own engine has only the URL
  if (adapter.externalPool) return sslOfPool(adapter.externalPool);
  return adapter.adapterName === '@prisma/adapter-pg' && adapter.config ? sslOfPgConfig(adapter.config) : undefined;
}

/** Bun derives this number from the URL and the options. Below these are disable and prefer. */
const bunModes = { require: 2, verifyCa: 3, verifyFull: 4 };

async function sslOfBun({ hostname, sslMode = 0, tls }: BunOptions): Promise<DriverSsl | false> {
  if (sslMode < bunModes.require) return false;
  const { serverName, ...options } = typeof tls === 'object' ? tls : {};
  // A certificate or key can be a Bun.file.
  const read = (pem: string | Uint8Array | Blob): Promise<string> => new Blob([pem as Blob]).text();
  for (const name of ['ca', 'cert', 'key'] as const) {
    if (options[name])
      Object.assign(options, { [name]: (await Promise.all([options[name]].flat().map(read))).join('\n') });
  }
  return {
    ...options,
    servername: serverName === hostname ? undefined : serverName, // the relay's URL may name another host
    rejectUnauthorized: sslMode >= bunModes.verifyCa,
    verifyIdentity: sslMode >= bunModes.verifyFull,
  };
}

/** postgres.js 4 has its options on a query, which runs only if it is awaited (`secureOptions` in its src/socket.js). */
function sslOfSqlTag(sql: Shapes): DriverSsl | false | null {
  const options = sql.unsafe?.('SELECT 1').handler?.options;
  if (!options) return null; // postgres.js 3
  const { ssl } = options;
  if (!ssl || ssl === 'disable' || ssl === 'allow' || ssl === 'prefer') return false;
  if (ssl === 'require') return { rejectUnauthorized: false };
  return typeof ssl === 'object' ? ssl : {};
}

/**
 * Returns what pg makes of these settings: the URL comes first, then the option, then PGSSLMODE (index.js of
 * pg-connection-string, and lib/connection-parameters.js). The relay itself reads the files that the URL names.
 */
export function sslOfPgConfig({ connectionString = 'postgres:', ssl }: PgConfig): DriverSsl | false {
  if (!connectionString.startsWith('postgres')) return false;
  const query = new URLSearchParams(connectionString.split('?')[1]);
  // A file turns TLS on even beside ssl=0, and so does a direct negotiation without it.
  const hasFile = ['sslrootcert', 'sslcert', 'sslkey'].some((name) => query.get(name));
  const isDirect = query.get('sslnegotiation') === 'direct';
  const inUrl = query.get('sslmode') ?? (hasFile ? 'true' : (query.get('ssl') ?? (isDirect ? 'true' : null)));
  if (!inUrl && ssl !== undefined) return ssl === true ? {} : ssl;
  const mode = inUrl ?? process.env.PGSSLMODE ?? '';
  if (mode === 'no-verify') return { rejectUnauthorized: false };
  const isLikeLibpq = query.get('uselibpqcompat') === 'true';
  const verifying = ['verify-full', 'true', '1', ...(isLikeLibpq ? [] : ['prefer', 'require', 'verify-ca'])];
  return verifying.includes(mode) ? {} : false;
}
