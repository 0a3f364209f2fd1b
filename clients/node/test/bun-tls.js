// Runs in Bun. The relay verifies as Bun.SQL does, on the PostgreSQL database that tls.test.js describes.
import assert from 'node:assert/strict';
import { file, SQL } from 'bun';
import { work } from 'postrider';

const { DATABASE_URL: url } = process.env;
const otherName = url.replace('127.0.0.1', 'localhost');
const ca = file(JSON.parse(process.env.FILES).CA);

async function run(tls, databaseUrl) {
  const sql = new SQL(url, { max: 3, tls });
  try {
    await (await work({ databaseUrl, transaction: (body) => sql.begin(body), name: 'tls', topics: ['tls'], handler() {}, log() {} })).stop();
  } finally {
    await sql.close();
  }
}

await run({ ca }, url);
await assert.rejects(run({ ca: await ca.text() }, otherName), /not localhost/);
await run({ ca: await ca.bytes(), serverName: 'server.example' }, otherName);
await run({ rejectUnauthorized: false }, otherName);
