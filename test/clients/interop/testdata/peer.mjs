// The peer for Node.js. ../interop_test.go says what it does.
import { Redis } from 'ioredis';
import pg from 'pg';
import { once, topic, transaction, work } from 'postrider';
import { z } from 'zod';

const Order = z.object({
  note: z.string(),
  placed_at: z.coerce.date(),
  weight: z.number(),
  lines: z.array(z.object({ sku: z.string(), tags: z.array(z.string()) })),
  coupon: z.string().optional(),
});
const orders = topic('orders', Order);
const refunds = orders.event('order.refunded', z.object({ cents: z.int() }));

function summaryOfOrder(order) {
  const lines = order.lines.map(({ sku, tags }) => `${sku}(${tags.join(',')})`).join(' ');
  const fields = [order.note, order.placed_at.getTime(), order.weight.toFixed(1), lines, order.coupon ?? 'none'];
  return `order: ${fields.join(' | ')}`;
}

const summaryOfRefund = (refund) => `refund: ${refund.cents}`;

const insert = (tx, ...values) => tx.query('INSERT INTO seen (handler, key, summary) VALUES ($1, $2, $3)', values);

// JavaScript writes 3 for 3.0, and omits a field that is undefined.
async function enqueue(tx) {
  await orders.enqueue(tx, 'node', {
    note: 'Größe "L" \\ <&> 日本 📦',
    placed_at: new Date(1790000000123),
    weight: 3,
    lines: [
      { sku: 'a', tags: ['new', 'süß'] },
      { sku: 'b', tags: [] },
    ],
    coupon: 'SPRING',
  });
  await orders.enqueue(tx, 'node', { note: '', placed_at: new Date(1790000000000), weight: 0.5, lines: [] });
  await refunds.enqueue(tx, 'node', { cents: Number.MAX_SAFE_INTEGER });
}

async function* readStream() {
  const redis = new Redis(process.env.REDIS_URL);
  let position = '0';
  for (;;) {
    const [[, entries]] = await redis.xread('BLOCK', 0, 'STREAMS', 'orders', position);
    for (const [id, fields] of entries) {
      position = id;
      const field = (name) => (fields.includes(name) ? fields[fields.indexOf(name) + 1] : '');
      yield { id: field('postrider-id'), key: field('postrider-key'), type: field('EventType'), payload: field('payload') };
    }
  }
}

async function consume(tx, message) {
  const isRefund = message.type === refunds.type;
  const summary = isRefund ? summaryOfRefund(await refunds.decode(message)) : summaryOfOrder(await orders.decode(message));
  await insert(tx, 'node-broker', message.key, summary);
}

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
await transaction(pool, enqueue);
await work({
  pool,
  binary: process.env.BINARY,
  maxAttempts: 1,
  start: 'beginning',
  handlers: [
    orders.handle('node-direct', (tx, { key, data }) => insert(tx, 'node-direct', key, summaryOfOrder(data))),
    refunds.handle('node-direct', (tx, { key, data }) => insert(tx, 'node-direct', key, summaryOfRefund(data))),
  ],
});

let consumed = 0;
for await (const message of readStream()) {
  await transaction(pool, (tx) => once(tx, 'node-broker', message, consume));
  consumed += 1;
  console.log('consumed', consumed);
}
