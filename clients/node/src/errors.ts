// Interprets the errors of database drivers, also when an ORM has wrapped them.

import { inspect } from 'node:util';

interface DriverError {
  name?: string;
  message?: string;
  stack?: string;
  fatal?: boolean; // mysql2, like the next one
  sqlMessage?: string;
  severity?: string; // an error of PostgreSQL's server
  code?: unknown;
  errno?: number;
  syscall?: string; // Node.js, like the next three
  hostname?: string;
  address?: string;
  port?: number;
  cause?: unknown;
  errors?: unknown[]; // one for each address of a host
  original?: unknown; // Sequelize
  driverError?: unknown; // TypeORM
  meta?: { driverAdapterError?: unknown }; // Prisma, like the next three
  originalCode?: string;
  originalMessage?: string;
  kind?: string;
}

/** Returns the error and those that it wraps. The limit ends a cycle. */
export function causesOf(error: unknown): DriverError[] {
  const chain: DriverError[] = [];
  while (error && typeof error === 'object' && chain.length < 10) {
    const e = error as DriverError;
    chain.push(e);
    error = e.meta?.driverAdapterError ?? e.cause ?? e.original ?? e.driverError ?? e.errors?.[0];
  }
  return chain;
}

/** Returns MySQL's error number. */
export const errorCode = (error: unknown): number =>
  Number(
    causesOf(error)
      .map((e) => e.errno ?? e.originalCode)
      .find(Boolean),
  );

export const hasSqlState = (error: unknown, ...states: string[]): boolean =>
  causesOf(error).some((e) => states.includes(String(e.originalCode ?? e.code)));

/**
 * Returns a text for operators: the innermost cause, followed by each error that wraps it in parentheses. An ORM's
 * wrapper is left out, because it adds only the statement and its parameters. See clients/PROTOCOL.md.
 */
export function errorText(error: unknown): string {
  const chain = causesOf(error);
  const parts = chain.map((e, i) => {
    const causes = chain.slice(i + 1);
    return causes.length > 0 && isOrmError(e) ? '' : ownText(e, causes).trim().slice(0, 2000);
  });
  const [innermost, ...wrappers] = [...new Set(parts.reverse())].filter((part) => part && part !== '…');
  if (innermost) return [innermost, ...wrappers.map((part) => `(${part})`)].join(' ');
  return (typeof error === 'string' && error) || inspect(error);
}

/** Drizzle, MikroORM and MariaDB's driver append the parameters or the failing row in lines with these labels. */
const appendix = /\n(?:params|sql| - detail): /;

/** Knex and MikroORM 6 write "statement - " before the server's message. A dash in quotes is part of a value. */
const statementAndDash = /^(?:'[^']*'|"[^"]*"|[^'"])* - /;
const statement = /^\s*((select|with|call|insert\s+into|delete\s+from)\s|update\s.+\sset\s)/is;

/** Returns the error's message without a statement and its parameters, and with "…" where it repeats such a cause. */
export function ownText(e: DriverError, causes: DriverError[] = []): string {
  let message = String(e.sqlMessage || e.originalMessage || e.message || e.code || '');
  if (/^PrismaClient(Validation|KnownRequest)/.test(e.name ?? '')) return message.trim().split('\n\n').at(-1) as string; // after the arguments
  for (const cause of causes) {
    if (cause.message && ownText(cause) !== cause.message) message = message.replaceAll(cause.message, '…');
  }
  const [text = ''] = message.split(appendix);
  const isOfLibrary = e.severity !== undefined || /Exception$/.test(e.name ?? ''); // MikroORM's names
  return isOfLibrary ? text.replace(statementAndDash, (head) => (statement.test(head) ? '' : head)) : text;
}

// The server is unreachable, shutting down, full or read-only, or rejects the login. See "PostgreSQL
// Error Codes", MySQL's "Server Error Message Reference" and Prisma's "Error message reference".
const sqlStates = /^(08...|28...|57P..|53100|53300|25006)$/;
const mysqlNumbers = new Set([1021, 1040, 1045, 1053, 1203, 1290, 1792, 1836, 1927, 4031]);
const driverCodes =
  /^(CONNECTION_(CLOSED|ENDED|DESTROYED)|CONNECT_TIMEOUT|PROTOCOL_CONNECTION_LOST|P100[0-2]|P1017|P2024|P2037|DatabaseNotReachable|ConnectionClosed)$/;
const errorsWithoutCode = [
  'Connection terminated',
  'timeout exceeded when trying to connect',
  'Client has encountered a connection error', // pg
  "Can't add new command when connection is in closed state", // mysql2
  'Knex: Timeout acquiring a connection',
  'Unable to start a transaction in the given time',
  'pool timeout: failed to retrieve a connection', // Prisma
];

/** Reports whether a driver says that its database is unavailable. */
export const isOutage = (error: unknown): boolean =>
  mysqlNumbers.has(errorCode(error)) ||
  causesOf(error).some(
    (e) =>
      [e.code, e.originalCode, e.kind].some(
        (code) => typeof code === 'string' && (sqlStates.test(code) || driverCodes.test(code)),
      ) ||
      /^Sequelize(Connection|Host)/.test(e.name ?? '') ||
      errorsWithoutCode.some((text) => String(e.message).includes(text)),
  );

/** Errors after which the transaction still worked. They are not about its connection. */
export const survived = new WeakSet<object>();

/** Errors with which a pool has failed to give a connection. */
export const failedToConnect = new WeakSet<object>();

const socketCodes = /^E(CONNREFUSED|CONNRESET|PIPE|TIMEDOUT|NOTFOUND|AI_AGAIN|HOSTUNREACH|NETUNREACH)$/;

/**
 * Returns the causes, unless the error cannot be the database's. Drivers pass socket errors on unchanged, whereas
 * fetch, axios, got and the AWS SDK wrap or annotate theirs.
 */
function possiblyFromDatabase(error: unknown): DriverError[] {
  const chain = causesOf(error);
  const isOthers = (e: DriverError): boolean =>
    survived.has(e) || /^(Type|Fetch|Request)Error$/.test(e.name ?? '') || 'isAxiosError' in e || '$metadata' in e;
  return chain.some(isOthers) ? [] : chain;
}

/** Reports a socket error that may be the database's. */
export const isSocketError = (error: unknown): boolean =>
  possiblyFromDatabase(error).some((e) => socketCodes.test(String(e.code)));

export const isDisconnection = (error: unknown): boolean => isOutage(error) || isSocketError(error);

/** Returns a failure to connect that may be the database's. */
export const connectFailureOf = (error: unknown): DriverError | undefined =>
  possiblyFromDatabase(error).find((e) => e.syscall === 'connect' || e.syscall === 'getaddrinfo');

/**
 * Reports whether a driver has left a sign on a socket error. Nothing else tells whose established connection was
 * reset, because that error has no address. Knex, MikroORM 6, pg-promise and TypeORM leave no sign during the login.
 */
export function isFromDatabase(error: unknown): boolean {
  return causesOf(error).some((e) => failedToConnect.has(e) || isOrmError(e) || isDriverSocketError(e));
}

function isOrmError(e: DriverError): boolean {
  const isDrizzle = 'query' in e && 'params' in e;
  return isDrizzle || e.driverError !== undefined || /^(Sequelize|PrismaClient|DriverAdapter)/.test(e.name ?? '');
}

// mysql2 sets `fatal` (lib/base/connection.js). pg, pg-pool and postgres.js replace the stack with their own.
function isDriverSocketError(e: DriverError): boolean {
  if (!socketCodes.test(String(e.code))) return false;
  const frames = String(e.stack)
    .split('\n')
    .filter((line) => /^\s+at /.test(line));
  const origin = frames.find((frame) => !/[( ]node:/.test(frame)) ?? '';
  return e.fatal === true || /node_modules[\\/](pg|pg-pool|postgres)[\\/]/.test(origin);
}
