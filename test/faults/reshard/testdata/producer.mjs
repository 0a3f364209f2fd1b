// Commits the messages of each line of the input in one transaction, and then prints a line.
import { createInterface } from 'node:readline';
import pg from 'pg';
import { topic, transaction } from 'postrider';

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
const orders = topic('orders');

for await (const line of createInterface({ input: process.stdin })) {
  await transaction(pool, async (tx) => {
    for (const { n, key } of JSON.parse(line)) {
      await tx.query("INSERT INTO written VALUES ($1, 'orders', $2)", [n, key]);
      await orders.enqueue(tx, key, { n });
    }
  });
  process.stdout.write('committed\n');
}
await pool.end();
