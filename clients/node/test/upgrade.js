// Upgrades each database in URLS in the way that its name says. test/clients/node checks the result.
import { createRequire } from 'node:module';
import { migrate } from 'postrider';
import { drivers } from './drivers.js';

const require = createRequire(import.meta.url);

// These run the recipes' migrations.
const tools = {
  async 'a Knex migration'(connection) {
    const db = require('knex')({ client: 'pg', connection, migrations: { loadExtensions: ['.mjs'] } });
    await db.migrate.latest().finally(() => db.destroy());
  },
  async 'a TypeORM migration'(url) {
    const migrations = Object.values(await import('./1767225600000-Postrider.mjs'));
    const db = await new (require('typeorm').DataSource)({ type: 'postgres', url, migrations }).initialize();
    await db.runMigrations().finally(() => db.destroy());
  },
};

for (const [way, url] of Object.entries(JSON.parse(process.env.URLS))) {
  if (way in tools) {
    await tools[way](url);
  } else {
    const d = await drivers[way](url);
    await migrate(d.db).finally(d.close);
  }
}
