// Records each message in the table effects. A message with the key "poison" kills the process.
import { setTimeout as sleep } from 'node:timers/promises';
import { transaction, work } from 'postrider';

const { DATABASE_URL: databaseUrl, BINARY: binary, ROUTE: route } = process.env;
const name = process.argv[2];
const mysql = databaseUrl.startsWith('mysql');
const pool = mysql
  ? (await import('mysql2/promise')).createPool(databaseUrl)
  : new (await import('pg')).Pool({ connectionString: databaseUrl }).on('error', () => {});
const insert = `INSERT INTO effects (worker, k, n) VALUES (${mysql ? '?, ?, ?' : '$1, $2, $3'})`;

const worker = await work({
  name, topics: ['orders'], databaseUrl, binary, route: JSON.parse(route),
  transaction: (run) => transaction(pool, run),
  async handler(tx, message) {
    await tx.query(insert, [name, message.key, Number(message.payload)]);
    if (message.key === 'poison') process.kill(process.pid, 'SIGKILL');
    await sleep(50);
  },
});
process.on('SIGTERM', () => worker.stop());
await worker.done;
await pool.end();
