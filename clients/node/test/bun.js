// Runs in Bun, with Bun.SQL on the PostgreSQL database in DATABASE_URL. The relay uses RELAY_URL.
import assert from 'node:assert/strict';
import { SQL } from 'bun';
import { enqueue, work } from 'postrider';
import { until } from './calls.js';

const { DATABASE_URL: url, RELAY_URL: databaseUrl } = process.env;
const sql = new SQL(url, { max: 3 });

let resume, late;
const resumed = new Promise((resolve) => (resume = resolve));
async function handler(tx, { key }) {
  await sql`SELECT 1`; // needs a second connection
  await tx`INSERT INTO invoices VALUES (${key})`;
  if (late) return;
  late = resumed.then(() => tx`INSERT INTO invoices VALUES ('late')`);
  await late;
}

const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
await sql.begin((tx) => enqueue(tx, keys.map((key) => ({ topic: 'orders', key, payload: '' }))));
const records = [];
const worker = await work({
  databaseUrl, transaction: (run) => sql.begin(run), log: (record) => records.push(record),
  name: 'billing', topics: ['orders'], handler, timeoutSeconds: 2, route: { retry: { max_attempts: 100, initial: '100ms', max: '100ms' } },
});
assert.doesNotMatch(JSON.stringify(records), /postgres\.js|size is unknown/);

// The first call hangs, and is abandoned. Its later statement must not commit.
const invoices = async () => [...(await sql`SELECT order_id FROM invoices ORDER BY 1`)].map((row) => row.order_id);
await until(async () => assert.deepEqual(await invoices(), keys));
resume();
await assert.rejects(late);
assert.deepEqual(await invoices(), keys);
await worker.stop();
await sql.close();
