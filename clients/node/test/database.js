// A pool on the empty PostgreSQL or MySQL database in DATABASE_URL, with a table of handlers' effects.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { after } from 'node:test';
import { migrate, transaction, work } from 'postrider';
import { endPool, failure, list, until } from './calls.js';

const require = createRequire(import.meta.url);
export const databaseUrl = process.env.DATABASE_URL;
export const isMysql = databaseUrl.startsWith('mysql');
export const poolOf = (settings) => (isMysql ? require('mysql2/promise').createPool(settings) : new (require('pg').Pool)(settings).on('error', () => {}));
export const pool = poolOf(isMysql ? databaseUrl : { connectionString: databaseUrl });
await migrate(pool, { shards: 1 });
await pool.query('CREATE TABLE effects (n SERIAL, topic text, body text)');
after(() => endPool(pool));

export const rowsOf = (result) => result.rows ?? result[0];
export const effect = (tx, m) => tx.query(`INSERT INTO effects (topic, body) VALUES ('${m.topic}', '${m.data.id ?? m.data}')`);
export const effects = async (name, db = pool) => rowsOf(await db.query(`SELECT body FROM effects WHERE topic = '${name}' ORDER BY n`)).map((row) => row.body);
export const expect = (name, want) => until(async () => assert.deepEqual(await effects(name), want));
export const listed = (name, state, pattern) => until(async () => assert.match(await list(databaseUrl, name, state), pattern));
export const send = (...pairs) => transaction(pool, async (tx) => {
  for (const [target, data] of pairs) await target.enqueue(tx, 'k', data);
});
export const rolledBack = (run) => assert.rejects(transaction(pool, (tx) => run(tx).then(() => Promise.reject(failure))), (error) => {
  assert.ifError(error === failure ? null : error);
  return true;
});
export const quickly = { backoff: { initialSeconds: 0.001 } };
export const inSeconds = (seconds) => new Date(Date.now() + 1000 * seconds);

export async function start(t, handlers, more) {
  const worker = await work({ pool, handlers, log() {}, ...more });
  t.after(worker.stop);
  return worker;
}
