import pg from 'pg';

if (!process.env.DATABASE_URL) {
  console.error('Set DATABASE_URL, for example to postgres://postgres@127.0.0.1/shop');
  process.exit(2);
}

export const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL, connectionTimeoutMillis: 30_000 });

// Without this listener, a lost connection ends the process. A query that was running fails by itself.
pool.on('error', (err) => console.error(`database: ${err.message}`));
