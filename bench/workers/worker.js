// Usage: worker.js CONTENDER. It enqueues the rows of the table source, prints a line, and then
// handles them from the first line on stdin until SIGTERM.
import { once } from 'node:events';
import { Logger, makeWorkerUtils, run } from 'graphile-worker';
import pg from 'pg';
import { PgBoss } from 'pg-boss';
import { enqueue, topic, transaction, work } from 'postrider';

const { DATABASE_URL: databaseUrl, BINARY: binary } = process.env;
const concurrency = Number(process.env.TRANSACTIONS);
const batchSize = Number(process.env.BATCH_SIZE);
const contender = process.argv[2];

// Both run `concurrency` transactions at once. Postrider leaves a quarter of its pool unused, so that pool is larger.
const usable = (size) => size - Math.max(Math.floor(size / 4), 1);
let max = concurrency;
while (contender !== 'pgboss' && usable(max) < concurrency) max++;
const pool = new pg.Pool({ connectionString: databaseUrl, max });

const INVOICE = 'INSERT INTO invoices (order_id, n) VALUES ($1, $2)';
const invoice = (tx, order) => tx.query(INVOICE, [order.key, order.n]);

const INVOICES = 'INSERT INTO invoices (order_id, n) SELECT * FROM unnest($1::text[], $2::integer[])';
const columns = (batch) => [batch.map(({ data }) => data.key), batch.map(({ data }) => data.n)];

async function fill(add) {
  const { rows } = await pool.query('SELECT * FROM source ORDER BY n');
  while (rows.length > 0) await add(rows.splice(0, 1000));
  console.log('filled');
  await once(process.stdin, 'data');
}

function fillOutbox() {
  return fill((orders) => transaction(pool, (tx) => enqueue(tx, orders.map((order) => ({ topic: 'orders', key: order.key, payload: order })))));
}

async function filledBoss(options) {
  const boss = await new PgBoss({ connectionString: databaseUrl, ...options }).start();
  await boss.createQueue('orders');
  await fill((orders) => boss.insert('orders', orders.map((data) => ({ data }))));
  return boss;
}

async function postrider(inHand) {
  await fillOutbox();
  const handler = (tx, message) => invoice(tx, JSON.parse(message.payload));
  await work({ databaseUrl, binary, pool, handlers: [{ name: 'billing', topics: ['orders'], handler, concurrency: inHand }] });
}

async function postriderBatches() {
  await fillOutbox();
  const bill = (tx, messages) => tx.query(INVOICES, columns(messages));
  await work({ databaseUrl, binary, pool, handlers: [topic('orders').handleBatch('billing', bill, { batchSize, concurrency })] });
}

async function pgBoss() {
  const boss = await filledBoss({});
  // Large batches, fetched without a pause while they are full: https://pgboss.io/api/workers
  const options = { localConcurrency: concurrency, batchSize: 250, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 };
  await boss.work('orders', options, (jobs) => Promise.all(jobs.map((job) => transaction(pool, async (tx) => {
    const { rowCount } = await tx.query("INSERT INTO postrider.inbox (consumer, id) VALUES ('billing', $1) ON CONFLICT DO NOTHING", [job.id]);
    if (rowCount === 1) await invoice(tx, job.data);
  }))));
}

// The invoices commit with the jobs' completion, so no inbox is needed. The pool must be larger than
// the number of workers: https://pgboss.io/api/workers
async function pgBossBatches() {
  const boss = await filledBoss({ max: 2 * concurrency });
  const options = { transactional: true, localConcurrency: concurrency, batchSize, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 };
  await boss.work('orders', options, async (jobs, tx) => {
    await tx.executeSql(INVOICES, columns(jobs)); // pg-boss would store a returned value
  });
}

// One job per transaction. At that size, pg-boss fetches without a pause only while its cached count of
// jobs is high. It renews that count once a minute, so count now, and let a new instance read the result.
async function pgBossTransactional() {
  const producer = await filledBoss({});
  await producer.getQueueStats('orders', { force: true });
  await producer.stop();
  const boss = await new PgBoss({ connectionString: databaseUrl, max: 2 * concurrency }).start();
  const options = { transactional: true, localConcurrency: concurrency, burstWhenReadyExceeds: 1, pollingIntervalSeconds: 0.5 };
  await boss.work('orders', options, async ([job], tx) => {
    await tx.executeSql(INVOICE, [job.data.key, job.data.n]);
  });
}

// A call without a transaction only notes its order. The last one writes all invoices, with the times of their calls.
const NOTED = 'INSERT INTO invoices SELECT key, n, to_timestamp(at / 1000) FROM json_to_recordset($1) AS _ (key text, n integer, at float8)';
const total = Number(process.env.MESSAGES);
const noted = [];
async function note({ key, n }) {
  if (noted.push({ key, n, at: performance.now() }) >= total) await pool.query(NOTED, [JSON.stringify(noted)]);
}

async function postriderCalls() {
  await fillOutbox();
  const handlers = [topic('orders').handleWithoutTx('mail', ({ data }) => note(data), { concurrency })];
  await work({ databaseUrl, binary, pool, handlers });
}

// Its log would have a line for each job.
async function graphile(worker) {
  const options = { connectionString: databaseUrl, logger: new Logger(() => () => {}) };
  const producer = await makeWorkerUtils(options);
  await producer.migrate();
  await fill((orders) => producer.addJobs(orders.map((payload) => ({ identifier: 'orders', payload }))));
  await producer.release();
  await run({ ...options, concurrency, noHandleSignals: true, taskList: { orders: note }, preset: { worker } });
}

const contenders = {
  node: () => postrider(concurrency),
  queued: () => postrider(4 * concurrency), // like pg-boss, it has more messages in hand than connections
  batches: postriderBatches,
  calls: postriderCalls,
  graphile: () => graphile({}),
  // https://worker.graphile.org/docs/performance
  'graphile-batching': () => graphile({ localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 }),
  pgboss: pgBoss,
  'pgboss-transactional': pgBossTransactional,
  'pgboss-batches': pgBossBatches,
};
await contenders[contender]();
