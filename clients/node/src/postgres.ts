// The statements for PostgreSQL.
//
// They prove that a transaction is open. One statement asks for the transaction's id. The next one
// does its work only if it runs under the same id. Without BEGIN each statement has an id of its
// own, so nothing is written. This needs no state in the session, and works through PgBouncer.

import { type Driver, driverOf, type Options, schemaOf } from './drivers.js';
import type { Row } from './message.js';
import { type Database, noTransaction, type Open } from './transaction.js';

// The time tells apart the transactions of different servers.
const identity = `pg_catalog.concat(pg_catalog.pg_current_xact_id(), '/', extract(epoch FROM pg_catalog.now()))`;

// Some drivers let an ended transaction use its connection, which may be in another one by then.
const firstSeen = new WeakMap<object, string>();

export function postgres(db: unknown, options?: Options): Database {
  const [driver, schema] = [driverOf(db), schemaOf(options)];
  const forget = `SELECT ${schema}.inbox_forget($1::text, $2::text::float8 * interval '24 hours')::text AS v`;
  return {
    open: (caller) => open(driver, schema, caller),
    forget: async (consumer, days) => Number(await driver.value(forget, consumer, String(days))),
  };
}

type Expression = [sql: string, ...params: string[]];

// The server plans each statement anew, and a plain call is much less work than a query.
function enqueueOne(schema: string, row: Row): Expression {
  const params: string[] = [];
  const text = (value: string | null): string => (value === null ? 'NULL' : `$${params.push(value)}::text`);
  const sql = `${schema}.enqueue(${text(row.topic)}, decode(${text(row.payload)}, 'base64'), ${text(row.key)}, ${text(row.type)}, ${text(row.headers)}::json,
    ${text(row.content_type)}, ${text(row.not_before)}::timestamptz, ${text(row.expires)}::timestamptz, ${text(row.id)}::uuid)`;
  return [sql, ...params];
}

function enqueueAll(schema: string, rows: readonly Row[]): Expression {
  const sql = `SELECT count(${schema}.enqueue(topic, decode(payload, 'base64'), key, type, headers::json, content_type, not_before, expires, id))
    FROM json_to_recordset($1::text::json) AS m(id uuid, topic text, key text, type text, headers text,
      payload text, content_type text, not_before timestamptz, expires timestamptz)`;
  return [sql, JSON.stringify(rows)];
}

async function open(driver: Driver, schema: string, caller: string): Promise<Open> {
  const id = driver.outside ? undefined : await driver.value(`SELECT ${identity} AS v`);
  if (id === undefined) throw noTransaction(caller);
  if (driver.scope) {
    if ((firstSeen.get(driver.scope) ?? id) !== id) throw noTransaction(caller);
    firstSeen.set(driver.scope, id);
  }
  async function select(expression: string, ...params: string[]): Promise<string> {
    const value = await driver.value(`SELECT (${expression})::text AS v WHERE ${identity} = $${params.length + 1}::text`, ...params, id as string);
    if (value === undefined) throw noTransaction(caller);
    return value;
  }
  return {
    id,
    insert: (rows) => select(...(rows.length === 1 ? enqueueOne(schema, rows[0] as Row) : enqueueAll(schema, rows))),
    lockKeys: (keys) => select(`${schema}.lock_keys(VARIADIC ARRAY(SELECT json_array_elements_text($1::text::json)))`, JSON.stringify(keys)),
    async enqueued() {
      // In base64, because some plugins parse each text that looks like JSON.
      const rows = await select(
        `SELECT encode(convert_to(coalesce(json_agg(m), '[]')::text, 'UTF8'), 'base64') FROM (
           SELECT id, topic, key, type, headers::text, encode(payload, 'base64') AS payload, content_type, not_before, expires
           FROM ${schema}.enqueued()) AS m`);
      return JSON.parse(Buffer.from(rows, 'base64').toString()) as Row[];
    },
    record: async (...record) => (await select(`${schema}.inbox_record($1::text, $2::text::uuid)`, ...record)) !== 'false',
    deleteRecord: (...record) => driver.value(`DELETE FROM ${schema}.inbox WHERE consumer = $1::text AND id = $2::text::uuid`, ...record),
    savepoint: (command) => driver.value(`${command} postrider_once`),
  };
}
