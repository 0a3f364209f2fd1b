// tsc must infer the types of typed topics, and refuse each mistake. This file is not run.
import type { PGlite } from '@electric-sql/pglite';
import type { NodePgDatabase } from 'drizzle-orm/node-postgres';
import type { Kysely, Transaction as KyselyTransaction } from 'kysely';
import type { PoolConnection, Pool as MysqlPool } from 'mysql2/promise';
import type { Pool, PoolClient } from 'pg';
import {
  type GivenUp,
  type Handler,
  type Item,
  type Message,
  type Middleware,
  type Received,
  type Run,
  topic,
  type Topic,
  transaction,
  work,
} from 'postrider';
import { drain, reset } from 'postrider/testing';
import { z } from 'zod';
import type { Prisma, PrismaClient } from './generated/index.js';

interface Order {
  id: string;
  lines: { cents: number }[];
  note?: string;
}
interface Tables {
  orders: { id: string };
}
declare const pool: Pool, client: PoolClient, mysql: MysqlPool, prisma: PrismaClient, kysely: Kysely<Tables>;
declare const drizzle: NodePgDatabase, order: Order, message: Message;

const orders: Topic<Order> = topic<Order>('orders');
const shipments = orders.event<{ at: Date; details: Prisma.JsonValue }>('order.shipped');
const refunds = orders.event('order.refunded', z.object({ at: z.string().transform((text) => new Date(text)) }));
const carts = topic('carts', z.object({ size: z.number().default(1) }), { type: 'cart.filled' });

(await orders.enqueue(client, order.id, order, { notBefore: new Date() })) satisfies string;
await carts.enqueue(client, null, {});
(await orders.enqueueMany(client, new Set<Item<Order>>([{ key: 1, data: order }]))) satisfies string[];
// @ts-expect-error the payload of another event
await refunds.enqueueMany(client, [{ key: 1, data: order }]);
// @ts-expect-error an item without a key
await orders.enqueueMany(client, [{ data: order }]);
// @ts-expect-error a pool is no transaction
await orders.enqueueMany(pool, []);
(await orders.decode(message)) satisfies Order;
(await carts.decode(message)).size satisfies number;
(await refunds.decode(message)).at satisfies Date;
(await shipments.decode(message)).at satisfies string;
// @ts-expect-error a wrong field
await orders.enqueue(client, 1, { id: 1, lines: [] });
// @ts-expect-error a missing field
await orders.enqueue(client, 1, { id: '1' });
// @ts-expect-error the payload of another event
await refunds.enqueue(client, 1, order);
// @ts-expect-error the schema's output instead of its input
await refunds.enqueue(client, 1, { at: new Date() });
// @ts-expect-error this is a pool
await orders.enqueue(pool, 1, order);
// @ts-expect-error the topic decides the type
await orders.enqueue(client, 1, order, { type: 'other' });

const billing = orders.handle('billing', async (tx, { data, attempt, lastAttempt, enqueuedAt, signal }) => {
  [tx, data, attempt, lastAttempt, enqueuedAt, signal] satisfies [
    PoolClient,
    Order,
    number,
    boolean,
    Date,
    AbortSignal,
  ];
  // @ts-expect-error tx has a type
  tx.raw('');
  // @ts-expect-error no such field
  return data.total;
});
billing satisfies Handler<PoolClient>;
const mail = orders.handleWithoutTx('mail', ({ data }: Received<Order>) => data.id, {
  maxAttempts: 5,
  timeoutSeconds: 30,
});
await work({
  pool,
  handlers: [
    billing,
    mail,
    refunds.handle('billing', (tx, { data }) => tx.query('', [data.at.getTime()])),
    orders.handleBatch('stats', (tx, all) => tx.query('', [all.map(({ data }) => data.id)]), { batchSize: 500 }),
    { name: 'audit', topics: ['**'], maxAttempts: 3, handler: (tx, m, { attempt }) => tx.query('', [m.key, attempt]) },
  ],
});
await work({ databaseUrl: process.env.DATABASE_URL, handlers: [mail] });
await work({ pool, handlers: [mail] });
await transaction(pool, (tx) => drain(tx, [billing, mail], { now: new Date(), retry: true }));
declare const lite: PGlite;
await lite.transaction((tx) => drain(tx, [billing, mail]));
await lite.transaction((tx) => drain(tx, billing));
// @ts-expect-error the handler is for pg
await transaction(mysql, (tx) => drain(tx, [billing]));
// @ts-expect-error a transaction needs a pool
await work({ databaseUrl: '', handlers: [billing] });
// @ts-expect-error the handler is for pg
await work({ pool: mysql, handlers: [billing] });
// @ts-expect-error a function for other data
refunds.handleWithoutTx('mail', ({ data }: Received<Order>) => data.id);
// @ts-expect-error only a batch has a size
orders.handleWithoutTx('mail', () => undefined, { batchSize: 2 });
// @ts-expect-error no such order
orders.handleWithoutTx('mail', () => undefined, { order: 'fifo' });
// @ts-expect-error the query is not returned
orders.handle('billing', (tx) => void tx.query(''));

const note = (tx: PoolClient, { data, failure }: GivenUp<Order>) => tx.query('', [data.id, failure.error]);
orders.handle('billing', (tx) => tx.query(''), { ignore: [refunds.type, '*'], giveUp: note });
orders.handleBatch('stats', (tx) => tx.query(''), {
  giveUp: (tx, { data, failure }) => tx.query('', [data.id, failure.state satisfies 'failed' | 'expired']),
}) satisfies Handler<PoolClient>;
orders.handleWithoutTx('mail', () => undefined, { giveUp: ({ data, failure }) => data.id + failure.error });
// @ts-expect-error a give-up function for other data
refunds.handle('billing', (tx) => tx.query(''), { giveUp: note });
// @ts-expect-error a give-up function for another driver
orders.handle('billing', (tx: PoolConnection) => tx.execute(''), { giveUp: note });
// @ts-expect-error this handler has no transaction
orders.handleWithoutTx('mail', () => undefined, { giveUp: note });
// @ts-expect-error only a give-up function surely has a failure
orders.handleWithoutTx('mail', ({ failure }) => failure.error);
// @ts-expect-error a list of types
orders.handleWithoutTx('mail', () => undefined, { ignore: '*' });
const timed: Middleware = async ({ handler, messages }, next) => [handler, messages[0]?.failure?.state, await next()];
await work({
  pool,
  middleware: [timed, (_, next) => next()],
  handlers: [
    { name: 'a', topics: ['a'], handler: (tx) => tx.query(''), giveUp: (tx, m) => tx.query('', [m.failure.error]) },
  ],
});
await transaction(pool, (tx) => drain(tx, billing, { committed: true, middleware: [timed] }));
await reset(pool);
// @ts-expect-error only a handler ignores types
await work({ pool, handlers: [mail], ignore: ['*'] });

topic<Run>('cleanup').handleWithoutTx('cleanup', ({ data }) => data.at satisfies string, { cron: '@daily' });
await work({ pool, name: 'raw', topics: ['cleanup'], handler: async () => {}, cron: '@daily', timeZone: 'UTC' });
// @ts-expect-error a schedule belongs to one handler
await work({ databaseUrl: '', handlers: [mail], cron: '@daily' });

// With another library, the type of tx is named once for the worker, or else in the handler.
const { DATABASE_URL: databaseUrl } = process.env;
await work<Prisma.TransactionClient>({
  databaseUrl,
  transaction: (run) => prisma.$transaction(run, { timeout: 2 ** 31 - 1 }),
  handlers: [mail, orders.handle('copy', (tx, { data }) => tx.order.create({ data: { id: data.id } }))],
});
await work({
  databaseUrl,
  prisma,
  handlers: [
    mail,
    orders.handle('copy', (tx: Prisma.TransactionClient, { data }) => tx.order.create({ data: { id: data.id } })),
  ],
});
await work<Prisma.TransactionClient>({
  databaseUrl,
  prisma,
  handlers: [orders.handle('copy', (tx) => tx.order.count())],
});
const copy = orders.handleBatch('copy', (tx: KyselyTransaction<Tables>, all) =>
  tx
    .insertInto('orders')
    .values(all.map(({ data }) => ({ id: data.id })))
    .execute(),
);
await work({ pool, transaction: (run) => kysely.transaction().execute(run), handlers: [copy, mail] });
type DrizzleTransaction = Parameters<Parameters<typeof drizzle.transaction>[0]>[0];
await work({
  pool,
  transaction: (run) => drizzle.transaction(run),
  handlers: [mail, orders.handle('copy', (tx: DrizzleTransaction, { data }) => tx.execute(data.id))],
});
await work({ pool: mysql, handlers: [orders.handle('copy', (tx: PoolConnection) => tx.execute(''))] });
// @ts-expect-error the handler is for Kysely
await work({ databaseUrl, prisma, handlers: [copy] });
// @ts-expect-error the handler is for Kysely
await lite.transaction((tx) => drain(tx, [billing, copy]));
