// What tests have committed: `reset` deletes it, and `drain` points it out.

import { refuseSchemaOnMysql } from './database.js';
import { driverOf, type Options, schemaOf } from './drivers.js';
import { errorCode, hasSqlState } from './errors.js';
import type { Event } from './events.js';
import { codes, type MysqlDriver, mysqlDriverOf } from './mysql-drivers.js';

/** The positions of routes go too, because they refer to the messages. */
const dataTable = /^(log_\d+|outbox|parked|receipt|inbox|timer|cron|cursor|gap|mark)$/;

/** Postrider's tables in one database. Their names have no schema or prefix. */
interface Tables {
  list(): Promise<string[]>;
  /** Returns the name of a relay that is registered or holds a lease. */
  runningRelay(): Promise<string | undefined>;
  clear(name: string): Promise<unknown>;
}

export async function deleteData(db: object, options: Options): Promise<void> {
  const mysql = mysqlDriverOf(db);
  if (mysql) refuseSchemaOnMysql(options);
  const tables = mysql ? mysqlTables(mysql) : postgresTables(db, options);
  try {
    const names = await tables.list();
    if (!names.includes('inbox'))
      throw new Error('postrider: reset needs a migrated database: call migrate(pool) first, with the same schema');
    // Not by the table of relays, because MySQL hides that from a login that may not read it.
    const hasOutbox = names.includes('log_0') || names.includes('outbox');
    const relay = hasOutbox && (await tables.runningRelay());
    if (relay) {
      throw new Error(
        `postrider: reset deletes all messages, but the relay or worker ${relay} is running on this database: give the tests their own database, or stop it. If it was killed, wait until its lease ends`,
      );
    }
    for (const name of names) if (dataTable.test(name)) await tables.clear(name);
  } catch (cause) {
    if (!hasSqlState(cause, '42501') && errorCode(cause) !== codes.tableDenied) throw cause;
    throw new Error("postrider: reset may not read or delete from Postrider's tables: connect as their owner", {
      cause,
    });
  }
}

function postgresTables(db: object, options: Options): Tables {
  const [driver, schema] = [driverOf(db), schemaOf(options)];
  return {
    list: () => tablesWhere('TRUE', db, options),
    runningRelay: () =>
      driver.value(`SELECT owner AS v FROM ${schema}.member WHERE expires > clock_timestamp()
        UNION ALL SELECT owner FROM ${schema}.cursor WHERE lease_until > clock_timestamp() LIMIT 1`),
    clear: (name) => driver.value(`DELETE FROM ${schema}.${name}`),
  };
}

// The application can have its own tables in the schema, also with names such as inbox, timer or log_2026.
const isOurs = `CASE
  WHEN relname = 'inbox'
    THEN EXISTS (SELECT FROM pg_catalog.pg_proc WHERE pronamespace = n.oid AND proname = 'inbox_record')
  WHEN relname = 'cron'
    THEN EXISTS (SELECT FROM pg_catalog.pg_proc WHERE pronamespace = n.oid AND proname = 'cron_enqueue')
  WHEN relname IN ('parked', 'receipt', 'cursor', 'gap', 'mark', 'member') THEN payload.oid IS NOT NULL
  WHEN relname ~ '^(log_[0-9]+|timer)$'
    THEN EXISTS (SELECT FROM pg_catalog.pg_attribute WHERE attrelid = c.oid AND atttypid = payload.oid) END`;

async function tablesWhere(condition: string, db: object, options: Options): Promise<string[]> {
  const sql = `SELECT coalesce(string_agg(relname, ','), '') AS v FROM pg_catalog.pg_class AS c
    JOIN pg_catalog.pg_namespace AS n ON n.oid = relnamespace
    LEFT JOIN pg_catalog.pg_type AS payload ON typnamespace = n.oid AND typname = 'message_payload'
    WHERE nspname = $1::text AND relkind = 'r' AND ${isOurs} AND ${condition}`;
  return String(await driverOf(db).value(sql, options.schema || 'postrider')).split(',');
}

function mysqlTables(driver: MysqlDriver): Tables {
  const column = async (sql: string): Promise<string[]> =>
    ((await driver.run(sql)) as { v: string }[]).map(({ v }) => v);
  const live = (table: string): string => `SELECT CAST(owner AS CHAR) AS v FROM postrider_${table}
    WHERE expires > TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))`;
  return {
    list: () =>
      column(`SELECT CAST(SUBSTRING(table_name, 11) AS CHAR) AS v FROM information_schema.tables
        WHERE table_schema = DATABASE() AND LEFT(table_name, 10) = 'postrider_'`),
    runningRelay: async () => (await column(`${live('member')} UNION ALL ${live('cursor')}`))[0],
    clear: (name) => driver.run(`DELETE FROM postrider_${name}`),
  };
}

/** So many rows of each table are enough for a hint, and keep it quick in a large database. */
const newestRows = 100;

/**
 * Returns the events of recent messages and timers that the handler has no inbox record of, as far as the login may
 * read them. On MySQL there is nothing to tell, because `drain` always sees committed messages.
 */
export async function unhandledEvents(tx: object, handler: string, options: Options): Promise<Event[]> {
  if (mysqlDriverOf(tx)) return [];
  const schema = schemaOf(options);
  const readable = await tablesWhere("has_table_privilege(c.oid, 'SELECT')", tx, options);
  const newest = (table: string): string =>
    `(SELECT id, topic::text COLLATE "C", type::text COLLATE "C" FROM ${schema}.${table}
      ORDER BY ${table === 'timer' ? 'created_at' : 'seq'} DESC LIMIT ${newestRows})`;
  const sources = readable.filter((table) => /^(log_\d+|timer)$/.test(table)).map(newest);
  if (sources.length === 0 || !readable.includes('inbox')) return [];
  // In base64, because some plugins parse each text that looks like JSON.
  const encoded = await driverOf(tx).value(
    `SELECT encode(convert_to(coalesce(json_agg(m), '[]')::text, 'UTF8'), 'base64') AS v FROM (${sources.join(' UNION ALL ')}) AS m
      WHERE NOT EXISTS (SELECT FROM ${schema}.inbox AS i WHERE i.consumer = $1::text AND i.id = m.id)`,
    handler,
  );
  return JSON.parse(Buffer.from(encoded ?? '', 'base64').toString()) as Event[];
}
