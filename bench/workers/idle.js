// Usage: idle.js HANDLERS CALLS. It starts so many handlers, in one call or in one call each,
// prints a line, and runs until SIGTERM.
import pg from 'pg';
import { work } from 'postrider';

const { DATABASE_URL: databaseUrl, BINARY: binary } = process.env;
const [count, calls] = process.argv.slice(2).map(Number);
const pool = new pg.Pool({ connectionString: databaseUrl });
const handlers = Array.from({ length: count }, (_, i) => ({ name: `handler${i}`, topics: ['orders'], handler: async () => {} }));

const groups = calls === 1 ? [handlers] : handlers.map((handler) => [handler]);
await Promise.all(groups.map((group) => work({ databaseUrl, binary, pool, handlers: group })));
console.log('started');
