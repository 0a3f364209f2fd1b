// With the manual's exclusions, schema tools keep the tables on the database in DATABASE_URL.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { cli } from './calls.js';
import { drizzleKit, mikroOrm } from './exclusions.mjs';

const require = createRequire(import.meta.url);
const url = process.env.DATABASE_URL;
const [dialect, short] = url.startsWith('mysql') ? ['mysql', 'mysql'] : ['postgresql', 'pg'];
await cli(url, 'migrate', 'up');

test('MikroORM', async () => {
  const { EntitySchema, MikroORM } = require(`@mikro-orm/${dialect}`);
  async function diff(options) {
    const entities = [new EntitySchema({ name: 'Order', properties: { id: { type: 'number', primary: true } } })];
    const orm = await MikroORM.init({ clientUrl: url, entities, ...options });
    return orm.schema.getUpdateSchemaSQL().finally(() => orm.close());
  }
  assert.match(await diff({}), /drop table.*postrider/);
  assert.doesNotMatch(await diff(mikroOrm), /postrider/);
});

test('drizzle-kit', async () => {
  writeFileSync('models.js', `import { ${short}Table, text } from 'drizzle-orm/${short}-core'; export const orders = ${short}Table('orders', { id: text() });`);
  writeFileSync('drizzle.config.json', JSON.stringify({ dialect, schema: 'models.js', dbCredentials: { url }, ...drizzleKit }));
  const kit = (...args) => execFileSync('../node_modules/.bin/drizzle-kit', args, { encoding: 'utf8' });
  if (dialect === 'mysql') {
    assert.throws(() => kit('push', '--force'), 'push works now: update the manual');
    kit('generate');
    assert.match(kit('migrate'), /applied successfully/);
  } else {
    assert.match(kit('push', '--force', '--verbose'), /^(?![^]*DROP)[^]*CREATE TABLE .orders[^]*Changes applied/);
  }
  await cli(url, 'status');
});
