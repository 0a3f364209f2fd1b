// Runs the migration scripts of schema.json, which is generated from the Go source.

import { refuseSchemaOnMysql } from './database.js';
import { driverOf, has, type Options, schemaOf } from './drivers.js';
import { errorCode } from './errors.js';
import { column, refuse } from './message.js';
import { codes, type MysqlDriver, mysqlDriverOf } from './mysql-drivers.js';
import * as scripts from './schema.js';
import { sleep } from './timers.js';

interface MigrateOptions extends Options {
  /** The number of shards of a new outbox, from 1 to 64. The default is 4. `postrider reshard` adds more later. */
  shards?: number;
  /** Creates only the inbox, for a consumer with a database of its own. */
  inboxOnly?: boolean;
}

/**
 * Creates or upgrades Postrider's tables. It is safe to run repeatedly and concurrently. `db` is a
 * pool, a connection or a transaction. On MySQL it must come from mysql2, and an open transaction commits.
 *
 * Outside a transaction, an upgrade on PostgreSQL commits in steps, so that it holds producers up only briefly.
 * If a step fails, call it again.
 */
export async function migrate(db: object, options: MigrateOptions = {}): Promise<void> {
  const { schema, shards, inboxOnly, ...unknown } = options;
  for (const name of Object.keys(unknown))
    refuse(`migrate has no option ${name}; its options are schema, shards and inboxOnly`);
  if (shards !== undefined && !(Number.isInteger(shards) && shards >= 1 && shards <= 64))
    refuse('shards must be an integer from 1 to 64');
  if (shards && inboxOnly) refuse('an inbox has no shards: remove shards or inboxOnly');
  const schemaHex = Buffer.from(column(schema || 'postrider', 'schema')).toString('hex');
  const fill = (sql: string): string =>
    sql.replaceAll('__SCHEMA_HEX__', schemaHex).replaceAll('__SHARDS__', String(shards ?? 0));
  const script = inboxOnly ? 'inbox' : 'migrate';
  if (mysqlDriverOf(db)) {
    refuseSchemaOnMysql(options);
    await migrateMysql(db, scripts.mysql[script].map(fill));
  } else {
    await driverOf(db).value(fill(scripts.postgresql[script].join('\n')));
    if (!inboxOnly) await installTriggers(db, options);
  }
}

// Under load, nobody gets the locks of all message tables at once. So each call adds one table's trigger.
async function installTriggers(db: object, options: Options): Promise<void> {
  const sql = `SELECT ${schemaOf(options)}.commit_install()::pg_catalog.text AS v`;
  let hasMore = true;
  while (hasMore) hasMore = (await driverOf(db).value(sql)) === 'true';
}

interface Mysql2 {
  escapeId?: unknown;
  promise?(): Mysql2;
  getConnection?(): Promise<{ release(): void }>;
}

// MySQL has no anonymous blocks. So the script's queries return the statements that remain to be run.
async function migrateMysql(db: Mysql2, script: string[]): Promise<void> {
  if (!has(db.escapeId))
    refuse('on MySQL and MariaDB, migrate takes a pool or connection of mysql2; or run "postrider migrate up"');
  const borrowed = await (db.promise?.() ?? db).getConnection?.();
  const driver = mysqlDriverOf(borrowed ?? db) as MysqlDriver;
  try {
    for (const sql of script) {
      const rows = await driver.run(sql);
      for (const { action, text } of Array.isArray(rows) ? (rows as { action: string; text: string }[]) : []) {
        if (action === 'fail') throw new Error(`postrider: ${text}`);
        await runWhenUnlocked(driver, text);
      }
    }
  } finally {
    // These fail only if the session is gone, and its lock with it.
    await Promise.allSettled(scripts.mysql.cleanup.map((sql) => driver.run(sql)));
    borrowed?.release();
  }
}

const deniedFix =
  "Migrate as the tables' owner. If its role is older than the table, " +
  'first run the script of "postrider migrate print --roles" as an administrator';

async function runWhenUnlocked(driver: MysqlDriver, sql: string): Promise<unknown> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await driver.run(sql);
    } catch (error) {
      if (errorCode(error) === codes.tableDenied)
        throw new Error(`postrider: ${(error as Error).message}. ${deniedFix}`, { cause: error });
      if (errorCode(error) !== codes.lockTimeout || attempt === 30) throw error;
      await sleep(2000);
    }
  }
}
