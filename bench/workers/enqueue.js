// Commits orders without a message, with a hand-written one, with Postrider's and with pg-boss's, in
// turns. It prints the median microseconds of each kind.
import pg from 'pg';
import { PgBoss } from 'pg-boss';
import { enqueue } from 'postrider';

const payload = JSON.parse(process.env.PAYLOAD);
const tx = new pg.Client({ connectionString: process.env.DATABASE_URL });
await tx.connect();
const boss = await new PgBoss(process.env.DATABASE_URL).start();
await boss.createQueue('orders');
const db = { executeSql: (text, values) => tx.query(text, values) }; // https://pgboss.io/api/jobs

const BY_HAND = 'INSERT INTO plain_outbox (topic, key, payload) VALUES ($1, $2, $3)';

const kinds = [
  () => {},
  (key) => tx.query(BY_HAND, ['orders', key, JSON.stringify(payload)]),
  (key) => enqueue(tx, { topic: 'orders', key, payload }),
  () => boss.send('orders', payload, { db }),
];
const times = kinds.map(() => []);
const end = performance.now() + 1000 * Number(process.env.SECONDS_TO_RUN);
for (let n = 0; n === 0 || performance.now() < end; n++) {
  const key = `order-${n % 10000}`;
  for (const [i, addMessage] of kinds.entries()) {
    const began = performance.now();
    await tx.query('BEGIN');
    await tx.query('INSERT INTO orders (customer_id) VALUES ($1)', [key]);
    await addMessage(key);
    await tx.query('COMMIT');
    times[i].push(1000 * (performance.now() - began));
  }
}
const median = (list) => list.sort((a, b) => a - b)[Math.floor(list.length / 2)];
console.log(JSON.stringify(times.map(median)));
await Promise.all([boss.stop(), tx.end()]);
