// The types are also found from CommonJS.
import type { Pool } from 'pg';
import { lockKeys, topic, work } from 'postrider';

// @ts-expect-error this is a pool
export const lock = (pool: Pool) => lockKeys(pool, []);

const orders = topic<{ id: string }>('orders');
export const billing = orders.handle('billing', async (tx, { data }) => {
  await orders.enqueue(tx, data.id, data);
  // @ts-expect-error a wrong payload
  await orders.enqueue(tx, data.id, { id: 7 });
  // @ts-expect-error tx has a type
  tx.raw('');
});
export const start = (pool: Pool) => work({ pool, handlers: [billing] });
