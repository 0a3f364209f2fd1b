// POST /orders saves an order and its event in one transaction.
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { inTransaction } from './db.js';

async function place(db, { customerId, amountCents }) {
  const { rows: [order] } = await db.query('INSERT INTO orders (customer_id, amount_cents) VALUES ($1, $2) RETURNING *', [customerId, amountCents]);
  const { id: orderId, ...rest } = order;
  await db.query("INSERT INTO outbox (event_type, payload) VALUES ('order.created', $1)", [{ orderId, ...rest }]);
  return order;
}

const server = createServer({ keepAliveTimeout: 0 }, async (request, response) => {
  try {
    const wanted = await json(request);
    const order = await inTransaction((db) => place(db, wanted));
    response.writeHead(201).end(JSON.stringify(order));
  } catch (err) {
    response.writeHead(500).end(err.message);
  }
});
server.listen(0, '127.0.0.1', () => console.log(`listening on 127.0.0.1:${server.address().port}`));
