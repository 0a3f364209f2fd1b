// The handler for Node.js. ../columns_test.go says what it does.
import pg from 'pg';
import { topic, work } from 'postrider';
import { z } from 'zod';

const bigint = z.coerce.bigint();
const numeric = z.coerce.string();
const Pair = z.object({ id: bigint, amount: numeric });
const strings = ['name', 'clock', 'span', 'bytes', 'bounds', 'periods', 'address', 'place', 'mood'];
const Sample = z.object({
  ...Object.fromEntries(strings.map((name) => [name, z.string()])),
  id: bigint,
  ids: z.array(bigint.nullable()),
  price: numeric,
  prices: z.array(z.array(numeric)),
  odd_prices: z.array(numeric),
  ratio: z.number(),
  odd_ratios: z.array(numeric),
  flag: z.boolean(),
  token: z.uuid(),
  zoned: z.iso.datetime({ offset: true }),
  naive: z.iso.datetime({ local: true }),
  odd_times: z.array(z.string()),
  odd_days: z.array(z.string()),
  pair: Pair,
  document: Pair,
});

const json = (data) => JSON.stringify(data, (_, value) => (typeof value === 'bigint' ? String(value) : value));
const samples = topic('samples', Sample, { type: 'created' });
const echo = samples.handle('node', (tx, { data }) => tx.query("INSERT INTO echoes VALUES ('node', $1)", [json(data)]));
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
await work({ pool, binary: process.env.BINARY, maxAttempts: 1, start: 'beginning', handlers: [echo] });
