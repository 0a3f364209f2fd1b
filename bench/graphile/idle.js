// The counterpart of ../workers/idle.js for Graphile Worker. It has its own package, so that section
// wake need not wait for the installation of the other workers.
import { run } from 'graphile-worker';

const { DATABASE_URL: connectionString, WEBHOOK: webhook } = process.env;
const orders = async (payload) => void (await fetch(webhook, { method: 'POST', body: JSON.stringify(payload) }));

const runner = await run({ connectionString, taskList: { orders } });
await runner.addJob('orders', { n: '0' });
