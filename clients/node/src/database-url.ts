// The relay's URL, from the settings of the application's pool. tls.ts carries over its TLS settings.

import { isIPv6 } from 'node:net';
import { has } from './drivers.js';
import { refuse } from './message.js';
import { poolKind } from './pool.js';

interface Login {
  host: string;
  port: number;
  user?: string;
  password?: unknown;
  database?: string;
}

interface PgPool {
  Client: new (options: object) => { connectionParameters?: Login & { options?: string; sslnegotiation?: string } };
  options: Record<string, unknown>;
}

interface MysqlPool {
  pool?: { config?: { connectionConfig?: Login & { socketPath?: string } & Record<string, unknown> } };
}

/** Returns the URL of the server, database and user of the pool's connections. It does not connect. */
export function databaseUrlOf(pool: unknown): string {
  const kind = poolKind(pool);
  if (!kind) refuse('work needs pool, a pool of pg or mysql2/promise, or else databaseUrl');
  return kind === 'pg' ? ofPg(pool as PgPool) : ofMysql(pool as MysqlPool);
}

const cannotDerive = (reason: string): never =>
  refuse(`the relay cannot connect as the pool does, because ${reason}: give work the option databaseUrl`);

function ofPg({ Client, options }: PgPool): string {
  if (!has(Client)) cannotDerive('its settings are hidden');
  if (options.stream) cannotDerive('it has the option stream');
  // A client applies pg's own rules for URLs, variables and defaults. The pool hides the password from copies.
  const login = new Client({ ...options, password: options.password }).connectionParameters;
  if (!login) return cannotDerive('its settings are hidden');
  const socket = login.host.startsWith('/') ? login.host : undefined;
  const sslnegotiation = login.sslnegotiation === 'direct' ? 'direct' : undefined;
  const parameters = { options: login.options, sslnegotiation };
  if (socket) return format('postgres', login, '', { host: socket, port: String(login.port), ...parameters });
  return format('postgres', login, addressOf(login), parameters);
}

function ofMysql({ pool }: MysqlPool): string {
  const login = pool?.config?.connectionConfig;
  if (!login) return cannotDerive('its settings are hidden');
  for (const option of ['stream', 'authPlugins', 'authSwitchHandler', 'passwordSha1', 'password2']) {
    if (login[option]) cannotDerive(`it has the option ${option}`);
  }
  if (!login.database) cannotDerive('it names no database');
  if (login.socketPath) return format('mysql', login, 'localhost', { socket: login.socketPath });
  return format('mysql', login, addressOf(login), {});
}

const addressOf = ({ host, port }: Login): string => `${isIPv6(host) ? `[${host}]` : host}:${port}`;

function format(scheme: string, login: Login, address: string, parameters: Record<string, string | undefined>): string {
  const { user = '', password, database = '' } = login;
  if (password && typeof password !== 'string') cannotDerive('its password is not a string');
  const secret = password ? `:${encodeURIComponent(password as string)}` : '';
  const query = Object.entries(parameters)
    .flatMap(([name, value]) => (value ? `${name}=${encodeURIComponent(value)}` : []))
    .join('&');
  return `${scheme}://${encodeURIComponent(user)}${secret}@${address}/${encodeURIComponent(database)}${query && '?'}${query}`;
}

/** Returns what identifies the database. */
export function withoutLogin(databaseUrl: string): string {
  if (!URL.canParse(databaseUrl)) return databaseUrl;
  const { host, pathname } = new URL(databaseUrl);
  return host && pathname ? host + pathname : databaseUrl;
}
