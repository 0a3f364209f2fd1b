// The order API. Each change of an order commits together with its message, or not at all.
import express from 'express';
import { transaction } from 'postrider';
import { pool } from './database.js';
import { cancelled, created } from './events.js';

// Runs a statement that changes one order, and enqueues that order. Returns nothing if no row changed.
function changeOrder(event, statement, values) {
  return transaction(pool, async (tx) => {
    const { rows: [order] } = await tx.query(`${statement} RETURNING id, customer, amount_cents AS "amountCents"`, values);
    // Messages with the same key keep their order.
    if (order) await event.enqueue(tx, order.id, order, { headers: { source: 'shop' } });
    return order;
  });
}

const isId = (id) => typeof id === 'string' && /^[\w-]{1,64}$/.test(id);
// PostgreSQL and SQS refuse some characters that are not printable.
const isName = (name) => typeof name === 'string' && /^[^\p{Cc}\p{Cs}\p{Cn}]{1,200}$/u.test(name);
const isAmount = (cents) => Number.isInteger(cents) && cents > 0 && cents < 2 ** 31;

const app = express();
app.use(express.json());

app.post('/orders', async (req, res) => {
  const { id, customer, amountCents } = req.body ?? {};
  if (!isId(id) || !isName(customer) || !isAmount(amountCents)) {
    return res.status(400).json({ error: 'send JSON like {"id":"4711","customer":"Ada","amountCents":4999}' });
  }
  const order = await changeOrder(created,
    'INSERT INTO orders (id, customer, amount_cents) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING', [id, customer, amountCents]);
  if (!order) return res.status(409).json({ error: 'this order exists already' });
  res.status(201).json(order);
});

app.post('/orders/:id/cancel', async (req, res) => {
  const order = isId(req.params.id) && await changeOrder(cancelled,
    'UPDATE orders SET cancelled = true WHERE id = $1 AND NOT cancelled', [req.params.id]);
  if (!order) return res.status(404).json({ error: 'no open order has this id' });
  res.json(order);
});

app.use((err, req, res, next) => {
  if (res.headersSent) return next(err);
  if (err.status < 500) return res.status(err.status).json({ error: err.message });
  console.error(`${req.method} ${req.path}: ${err.message}`);
  res.status(500).json({ error: 'the request failed' });
});

const server = app.listen(Number(process.env.PORT ?? 3000), process.env.HOST ?? '127.0.0.1', (err) => {
  if (err) throw err;
  const { address, port } = server.address();
  console.log(`listening on http://${address}:${port}`);
});

// Finish the running requests, then end.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => server.close());
server.once('close', () => pool.end());
