// The statements for MySQL and MariaDB. They lock and write the same rows as store/mysqlstore.
// Texts travel in base64, so the connection's character set and sql_mode cannot change them.

import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { errorCode } from './errors.js';
import { isLarge, largePayloadError, usualPayloadBytes } from './limits.js';
import { type NameRow, refuse, type Row, withDashes } from './message.js';
import { codes, type MysqlDriver, mysqlDriverOf, type Params } from './mysql-drivers.js';
import {
  about,
  type Claim,
  type Database,
  explainUnmigrated,
  held,
  noTransaction,
  type Open,
  type Records,
} from './transaction.js';

const keyBuckets = 16384;
const inboxBuckets = 4096;
const columns = [
  'id',
  'topic',
  'message_key',
  'type',
  'content_type',
  'headers',
  'payload',
  'not_before',
  'expires',
] as const;

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const hex = (id: string): string => id.replaceAll('-', '');

export const mysql = (driver: MysqlDriver): Database => ({
  open: (caller) => open(driver, caller),
  write: async (caller, call) => call(await open(driver, caller)),
  claim: (records) => claim(driver, records),
  // A DELETE that scans would wait for the records of running handlers. So it looks each id up.
  async forget(consumer, days) {
    const isOld =
      'consumer = FROM_BASE64(?) AND handled_at <= UTC_TIMESTAMP(6) - INTERVAL CAST(? AS SIGNED) MICROSECOND';
    const params = [base64(consumer), String(Math.round(Math.min(days, 1e6) * 86_400e6))];
    const old = (await driver.run(
      `SELECT HEX(id) AS v FROM postrider_inbox WHERE ${isOld} ORDER BY handled_at LIMIT 1000`,
      params,
    )) as { v: string }[];
    return (
      old.length &&
      Number(
        await driver.run(
          `DELETE i FROM JSON_TABLE(CONVERT(FROM_BASE64(?) USING utf8mb4), '$[*]' COLUMNS (id CHAR(32) PATH '$.v')) AS j
       STRAIGHT_JOIN postrider_inbox AS i FORCE INDEX (PRIMARY) ON i.id = UNHEX(j.id) WHERE ${isOld}`,
          [base64(JSON.stringify(old)), ...params],
        ),
      )
    );
  },
});

// The server checks privileges before it looks for the table, so a denial can also mean that the table is missing.
const isTimerTableUnavailable = (error: unknown): boolean =>
  [codes.tableDenied, codes.columnDenied, codes.noTable].includes(errorCode(error)) &&
  String(error).includes('postrider_timer');

async function open(driver: MysqlDriver, caller: string): Promise<Open> {
  const refusal = (): Error => noTransaction(caller, '; a deadlock or a statement such as CREATE TABLE ends it, too');
  if (await driver.isOutside()) throw refusal();
  function explain(error: unknown): never {
    if (errorCode(error) === codes.mariadbCheckFailed && /postrider_(timer_)?id_has_16_bytes/.test(String(error))) {
      refuse(
        'with unique_checks and foreign_key_checks both off, MariaDB would block all other producers: turn one of them on',
      );
    }
    if (isTimerTableUnavailable(error)) {
      const message = `${about(caller)} needs a migrated database and a writer's privileges on postrider_timer: run "postrider migrate up", and then the script of "postrider migrate print --roles"`;
      throw Object.assign(new Error(message, { cause: error }), { code: (error as { code?: unknown }).code });
    }
    throw errorCode(error) === codes.noSavepoint ? refusal() : explainUnmigrated(caller, error);
  }
  const guarded: MysqlDriver['run'] = (sql, params) => driver.guarded(sql, params).catch(explain);
  const savepoint = `postrider_${randomBytes(8).toString('hex')}`; // a second one of the same name would replace it
  // The tables refuse an empty id. Only MariaDB runs the comment.
  const guardedId = `IF(${driver.proof} /*M! AND (@@unique_checks OR @@foreign_key_checks) */, UNHEX(?), '')`;
  const otherValues = `${', FROM_BASE64(?)'.repeat(6)}, ?, ?`;
  const whereName = `WHERE ${driver.proof} AND topic = FROM_BASE64(?) AND message_key = FROM_BASE64(?) AND type = FROM_BASE64(?)`;
  // Returns whether the timer existed. Unlike an UPDATE or a DELETE that finds no row, this locks no gap.
  async function insertOrLock(row: Row, latest: string | null): Promise<boolean> {
    const sql = `INSERT INTO postrider_timer (${columns.join()}, latest) VALUES (${guardedId}${otherValues}, ?)
      ON DUPLICATE KEY UPDATE changes = changes + 1`;
    return Number(await guarded(sql, [...toParams(row), latest])) === 2; // an updated row counts twice
  }
  const selected = [...columns, 'created_at'].map((name) => `TO_BASE64(${name}) AS ${name}`).join();
  return {
    id: driver.scope,
    async schedule(row) {
      const latest = datetime(row.latest);
      if (!(await insertOrLock(row, latest))) return;
      const [id = null, , , , ...content] = toParams(row);
      await guarded(
        `UPDATE postrider_timer SET id = UNHEX(?), content_type = FROM_BASE64(?), headers = FROM_BASE64(?), payload = FROM_BASE64(?),
           not_before = ?, expires = ?, latest = IF(latest IS NULL OR latest > ?, ?, latest), created_at = UTC_TIMESTAMP(6), retry_at = NULL
         ${whereName}`,
        [id, ...content, latest, latest, ...nameParams(row)],
      );
    },
    async cancel(name) {
      // They enter the connection's queue together, so no COMMIT can keep the placeholder.
      const [existed] = await Promise.all([
        insertOrLock({ ...placeholder, ...name }, null),
        guarded(`DELETE FROM postrider_timer ${whereName}`, nameParams(name)),
      ]);
      return existed;
    },
    async dueTimers(time) {
      const values = selected.replace('TO_BASE64(not_before)', 'TO_BASE64(due)');
      const sql = `SELECT ${values} FROM postrider_timer AS t WHERE due <= ? ORDER BY due, t.created_at`;
      try {
        return ((await guarded(sql, [datetime(time.toISOString())])) as Stored[]).map(fromStored);
      } catch (error) {
        if ([codes.tableDenied, codes.columnDenied, codes.noTable].includes(errorCode(error))) return [];
        throw error;
      }
    },
    async insert(rows) {
      // A message takes its place in the order now, so the locks of the changed rows must come first.
      if (driver.flush && rows.length > 0) await driver.flush();
      const values = rows.map((_, i) => `(${i === 0 ? guardedId : 'UNHEX(?)'}${otherValues})`).join();
      return guarded(
        values ? `INSERT INTO postrider_outbox (${columns.join()}) VALUES ${values}` : 'DO 0',
        rows.flatMap(toParams),
      ).catch((error: unknown) => {
        const isLimited = String(error).includes(`postrider_payload_has_at_most_${usualPayloadBytes}_bytes`);
        throw isLimited && rows.some(isLarge) ? largePayloadError('enqueue to', rows) : error;
      });
    },
    lockKeys(keys) {
      const values = keys
        .map((key) => crc32(key) % keyBuckets)
        .sort((a, b) => a - b)
        .join('),(');
      return guarded(
        values
          ? `INSERT INTO postrider_key_lock (bucket) VALUES (${values}) ON DUPLICATE KEY UPDATE bucket = bucket`
          : 'DO 0',
      );
    },
    async enqueued() {
      const rows = await guarded(`SELECT ${selected} FROM postrider_outbox ORDER BY arrival`);
      return (rows as Stored[]).map(fromStored);
    },
    async record(consumer, id) {
      // Two transactions that wait for the record itself deadlock if its owner rolls back. So they
      // wait for a bucket, at most 10 seconds. Each server reads that limit from one of the comments.
      const bucket = crc32(Buffer.from(hex(id), 'hex'), crc32(consumer)) % inboxBuckets;
      const lock = `/*M! SET STATEMENT max_statement_time = 10 FOR */
        SELECT /*+ MAX_EXECUTION_TIME(10000) */ bucket FROM postrider_inbox_lock WHERE bucket = ${bucket} FOR UPDATE`;
      await driver.run(lock).catch(explain);
      return guarded(
        `INSERT INTO postrider_inbox (consumer, id) VALUES (FROM_BASE64(?), IF(${driver.proof}, UNHEX(?), ''))`,
        [base64(consumer), hex(id)],
      ).then(
        () => true,
        (error) => (errorCode(error) === codes.duplicate ? false : Promise.reject(error)),
      );
    },
    deleteRecord: (consumer, id) =>
      driver.run('DELETE FROM postrider_inbox WHERE consumer = FROM_BASE64(?) AND id = UNHEX(?)', [
        base64(consumer),
        hex(id),
      ]),
    savepoint: (command) => driver.run(`${command} ${savepoint}`).catch(explain),
  };
}

/** Prisma has none. */
const threadIdOf = (driver: MysqlDriver): number | undefined => (driver.scope as { threadId?: number }).threadId;

/** By connection. After a failover or restart its id belongs to another session, which has another address. */
const addresses = new WeakMap<object, string | undefined>();

/** Returns the client's host and port as the server sees them. */
async function addressOf(driver: MysqlDriver, threadId: number): Promise<string | undefined> {
  const rows = await driver.run(`SELECT HOST AS v FROM information_schema.PROCESSLIST WHERE ID = ${threadId}`);
  return (rows as { v: string }[])[0]?.v;
}

// Unlike `record` this locks no bucket, so a frozen handler delays only its own message.
async function claim(driver: MysqlDriver, { consumer, ids }: Records): Promise<Claim | undefined> {
  if (await driver.isOutside()) throw noTransaction('work');
  const ownId = threadIdOf(driver);
  if (ownId !== undefined && !addresses.has(driver.scope)) addresses.set(driver.scope, await addressOf(driver, ownId));
  await driver.run(`SET @postrider_now = UTC_TIMESTAMP(6), @postrider_wait = @@innodb_lock_wait_timeout,
    innodb_lock_wait_timeout = IF(@@version LIKE '%MariaDB%', 0, 1)`);
  let fresh: string[];
  try {
    fresh = await recordAll(driver, consumer, ids);
  } catch (error) {
    if (![codes.lockTimeout, codes.deadlock].includes(errorCode(error))) throw error;
    throw held('; if its process is frozen, resume or stop it (information_schema.innodb_trx lists open transactions)');
  } finally {
    await driver.run('SET innodb_lock_wait_timeout = @postrider_wait');
  }
  if (fresh[0] === undefined) return undefined;
  const record = [base64(consumer), hex(fresh[0])];
  await driver.run('SAVEPOINT postrider_claim');
  return {
    ids: new Set(fresh),
    async state() {
      try {
        await driver.run('RELEASE SAVEPOINT postrider_claim');
        return 'open';
      } catch (error) {
        if (errorCode(error) !== codes.noSavepoint) throw error;
      }
      const rows = (await driver.run(
        'SELECT 1 FROM postrider_inbox WHERE consumer = FROM_BASE64(?) AND id = UNHEX(?)',
        record,
      )) as unknown[];
      return rows.length > 0 ? 'committed' : 'rolled back';
    },
    async terminate(other) {
      // Only the statement: the caller closes the connection, if it can.
      const killer = mysqlDriverOf(other);
      const threadId = threadIdOf(driver);
      if (!killer || threadId === undefined) return false;
      const isOurs = (await addressOf(killer, threadId)) === addresses.get(driver.scope);
      if (isOurs) await killer.run(`KILL QUERY ${threadId}`);
      return false;
    },
  };
}

/** Returns the ids that were new. MySQL has no RETURNING, so their time tells them from older records. */
async function recordAll(driver: MysqlDriver, consumer: string, ids: string[]): Promise<string[]> {
  const values = ids.map(() => '(FROM_BASE64(?), UNHEX(?), @postrider_now)').join();
  const params = ids.flatMap((id) => [base64(consumer), hex(id)]);
  const inserted = Number(
    await driver.run(`INSERT IGNORE INTO postrider_inbox (consumer, id, handled_at) VALUES ${values}`, params),
  );
  if (inserted === 0) return [];
  if (inserted === ids.length) return ids;
  // The INSERT has locked these rows already. A plain read would fix the handler's snapshot.
  const rows = (await driver.run(
    `SELECT LOWER(HEX(id)) AS v FROM postrider_inbox FORCE INDEX (PRIMARY) WHERE consumer = FROM_BASE64(?)
       AND id IN (${ids.map(() => 'UNHEX(?)').join()}) AND handled_at = @postrider_now LOCK IN SHARE MODE`,
    [base64(consumer), ...ids.map(hex)],
  )) as { v: string }[];
  if (rows.length !== inserted) throw held('; it was written in the same microsecond');
  return rows.map(({ v }) => withDashes(v));
}

function toParams(row: Row): Params {
  const texts = [row.topic, row.key, row.type, row.content_type, row.headers ?? '{}'];
  return [hex(row.id), ...texts.map(base64), row.payload, datetime(row.not_before), datetime(row.expires)];
}

const datetime = (time: string | null): string | null => time && time.replace('Z', '');

const nameParams = ({ topic, key, type }: NameRow): Params => [topic, key, type].map(base64);

/** What `cancel` inserts to lock the name of an absent timer. */
const placeholder: Omit<Row, keyof NameRow> = {
  id: '0'.repeat(32),
  headers: null,
  payload: '',
  content_type: '',
  not_before: '9999-12-31',
  expires: null,
};

type Stored = Record<(typeof columns)[number] | 'created_at', string | null>;

function fromStored(row: Stored): Row {
  const text = (name: keyof Stored, as?: BufferEncoding): string => Buffer.from(row[name] ?? '', 'base64').toString(as);
  const time = (name: keyof Stored): string | null => row[name] && `${text(name).replace(' ', 'T')}Z`;
  return {
    id: withDashes(text('id', 'hex')),
    topic: text('topic'),
    key: text('message_key'),
    type: text('type'),
    content_type: text('content_type'),
    headers: text('headers'),
    payload: row.payload ?? '',
    not_before: time('not_before'),
    expires: time('expires'),
    created_at: time('created_at'),
  };
}
