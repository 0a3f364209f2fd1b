// Enqueues many messages in one transaction: with one hand-written INSERT, with enqueueMany, with enqueue in a loop
// and with pg-boss's insert, in turns. It prints the median microseconds of each kind.
import pg from 'pg';
import { PgBoss } from 'pg-boss';
import { topic } from 'postrider';

const tx = new pg.Client({ connectionString: process.env.DATABASE_URL });
await tx.connect();
const boss = await new PgBoss(process.env.DATABASE_URL).start();
await boss.createQueue('orders');
const db = { executeSql: (text, values) => tx.query(text, values) }; // https://pgboss.io/api/jobs

const BY_HAND = `INSERT INTO plain_outbox (topic, key, payload) SELECT 'orders', * FROM unnest($1::text[], $2::jsonb[])`;

const orders = topic('orders');
const items = Array.from({ length: Number(process.env.MESSAGES ?? 10_000) }, (_, n) => {
  const key = `order-${n % 1000}`;
  return { key, data: { n, orderId: key, cents: 4999, note: '.'.repeat(145) } }; // about 200 bytes
});

const kinds = [
  () => tx.query(BY_HAND, [items.map(({ key }) => key), items.map(({ data }) => JSON.stringify(data))]),
  () => orders.enqueueMany(tx, items),
  async () => {
    for (const { key, data } of items) await orders.enqueue(tx, key, data);
  },
  () => boss.insert('orders', items.map(({ data }) => ({ data })), { db }),
];
const times = kinds.map(() => []);
const end = performance.now() + 1000 * Number(process.env.SECONDS_TO_RUN);
do {
  for (const [i, addMessages] of kinds.entries()) {
    await tx.query('BEGIN');
    const began = performance.now();
    await addMessages();
    times[i].push(1000 * (performance.now() - began));
    await tx.query('ROLLBACK');
  }
} while (performance.now() < end);
const median = (list) => list.sort((a, b) => a - b)[Math.floor(list.length / 2)];
console.log(JSON.stringify(times.map(median)));
await Promise.all([boss.stop(), tx.end()]);
