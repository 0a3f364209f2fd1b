// A handler that ignores its timeout, with each driver, on the PostgreSQL database in DATABASE_URL. The relay
// uses RELAY_URL: its role decides whether the relay or the application terminates the session. ONLY may list drivers.
import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import pg from 'pg';
import { enqueue, transaction, work } from 'postrider';
import { until } from './calls.js';
import { drivers } from './drivers.js';

const { DATABASE_URL: url, RELAY_URL: databaseUrl, ONLY: only } = process.env;
const admin = new pg.Pool({ connectionString: url });
after(() => admin.end());

const invoices = async (name) => (await admin.query('SELECT order_id FROM invoices WHERE starts_with(order_id, $1)', [`${name} `])).rows.map((row) => row.order_id);

async function abandons(t, name, d, more) {
  const topic = name.replaceAll('.', '-');
  const reached = new Set();
  let resume, late;
  const resumed = new Promise((resolve) => (resume = resolve));
  async function handler(tx, m) {
    const invoice = (text) => d.sql(tx, `INSERT INTO invoices VALUES ('${name} ${text}')`);
    const payload = String(m.payload);
    if (reached.has(payload)) return;
    await invoice(payload);
    if (payload === 'next') return;
    reached.add(payload);
    await (payload === 'slow' ? d.sql(tx, 'SELECT pg_sleep(600)') : (late = resumed.then(() => invoice('late'))));
  }
  // On a busy machine any call can time out. So all are retried, and each hangs only once.
  const route = { retry: { max_attempts: 100, initial: '100ms', max: '100ms' } };
  const worker = await work({ databaseUrl, transaction: d.transaction, log() {}, handlers: [{ name: topic, topics: [topic], handler, timeoutSeconds: 2, route }], ...more });
  t.after(() => worker.stop().then(d.close));
  await transaction(admin, (tx) => enqueue(tx, ['slow', 'hung', 'next'].map((payload) => ({ topic, key: topic, payload }))));
  await until(async () => assert.deepEqual(await invoices(name), [`${name} next`]));
  resume();
  await assert.rejects(late);
  assert.deepEqual(await invoices(name), [`${name} next`]);
  await until(async () => assert.equal((await admin.query("SELECT FROM pg_stat_activity WHERE datname = current_database() AND query = 'SELECT pg_sleep(600)' AND state = 'active'")).rowCount, 0));
}

describe('an abandoned handler frees its key, and cannot commit', { concurrency: true }, () => {
  for (const [name, connect] of Object.entries(drivers)) {
    if (only && !only.split(',').includes(name)) continue;
    test(name, async (t) => {
      const d = await connect(url);
      await abandons(t, name, d, { pool: d.pool });
    });
  }
});

test('Kysely without its pool gets a warning', async () => {
  const d = drivers.kysely(url);
  const advice = [];
  const worker = await work({ databaseUrl, transaction: d.transaction, log: ({ fields }) => advice.push(fields.advice), name: 'warned', topics: ['none'], async handler() {} });
  await worker.stop().then(d.close);
  assert.match(advice.join(), /option pool/);
});
