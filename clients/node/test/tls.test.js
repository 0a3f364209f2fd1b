// What the relay verifies, on the empty PostgreSQL or MySQL database in DATABASE_URL. Its user needs TLS, and
// that of CERTIFICATE_URL a certificate. The server's certificate has the address 127.0.0.1, but not "localhost".
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createPrivateKey } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { after, before, test } from 'node:test';
import { createServer } from 'node:tls';
import { enqueue, migrate, topic, transaction, work } from 'postrider';

const { DATABASE_URL: databaseUrl, CERTIFICATE_URL: certificateUrl } = process.env;
const files = JSON.parse(process.env.FILES);
const [ca, otherCa, cert, key] = [files.CA, files.OtherCA, files.ClientCert, files.ClientKey].map((path) => readFileSync(path));
const isMysql = databaseUrl.startsWith('mysql');
const driver = await import(isMysql ? 'mysql2/promise' : 'pg');
const otherName = databaseUrl.replace('127.0.0.1', 'localhost');
const [verifyFull, caParameter] = isMysql ? ['ssl-mode=VERIFY_IDENTITY', 'ssl-ca'] : ['sslmode=verify-full', 'sslrootcert'];

const pools = [];
after(() => Promise.all(pools.map((pool) => pool.end())));

// mysql2 cannot verify an IP address, so it gets the certificate's name and a socket.
const named = (url) => ({ uri: url.replace('127.0.0.1', 'server.example'), stream: () => connect(new URL(url).port, '127.0.0.1') });

function poolOf(ssl, url = databaseUrl) {
  pools.push(isMysql ? driver.createPool({ ...named(url), ssl }) : new driver.Pool({ connectionString: url, ssl }));
  return pools.at(-1);
}

const verifying = poolOf({ ca, verifyIdentity: true });
before(() => migrate(verifying, { shards: 1 }));

/** Starts and stops a worker, which must have nothing to say about its settings. */
async function run(options, whileRunning = () => {}) {
  const warnings = [];
  const worker = await work({
    name: 'tls', topics: ['tls'], databaseUrl, transaction: (body) => transaction(verifying, body), handler() {},
    log: (record) => record.message === 'unusual setting' && warnings.push(record.fields.problem), ...options,
  });
  try {
    await whileRunning();
  } finally {
    await worker.stop();
  }
  assert.deepEqual(warnings, []);
}

/** Each returns a transaction function with these TLS options, and perhaps a function that closes it. */
const libraries = {
  async driver(ssl) {
    const pool = poolOf({ ...ssl, verifyIdentity: true });
    return [(body) => transaction(pool, body)];
  },
  async Drizzle(ssl) {
    const db = (await import('drizzle-orm/node-postgres')).drizzle(poolOf(ssl));
    return [(body) => db.transaction(body)];
  },
  async Knex(ssl) {
    const db = (await import('knex')).default({ client: 'pg', connection: { connectionString: databaseUrl, ssl } });
    return [(body) => db.transaction(body), () => db.destroy()];
  },
  async 'postgres.js'(ssl) {
    const sql = (await import('postgres')).default(databaseUrl, { ssl });
    return [(body) => sql.begin(body), () => sql.end()];
  },
  async Sequelize(ssl) {
    const db = new (await import('sequelize')).Sequelize(databaseUrl, { dialectOptions: { ssl }, logging: false });
    return [(body) => db.transaction(body), () => db.close()];
  },
  async TypeORM(ssl) {
    const db = await new (await import('typeorm')).DataSource({ type: 'postgres', url: databaseUrl, ssl }).initialize();
    return [(body) => db.transaction(body), () => db.destroy()];
  },
  async MikroORM(ssl) {
    const { MikroORM } = await import(isMysql ? '@mikro-orm/mysql' : '@mikro-orm/postgresql');
    const { uri, stream } = named(databaseUrl);
    const options = isMysql ? { clientUrl: uri, driverOptions: { stream, ssl: { ...ssl, verifyIdentity: true } } } : { clientUrl: databaseUrl, driverOptions: { ssl } };
    const orm = await MikroORM.init({ ...options, entities: [], discovery: { warnWhenNoEntities: false } });
    return [(body) => orm.em.fork().transactional(body), () => orm.close()];
  },
  async Prisma(ssl) {
    const [{ PrismaPg }, { PrismaClient }] = await Promise.all([import('@prisma/adapter-pg'), import('./generated/index.js')]);
    const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString: databaseUrl, ssl }) });
    return [(body) => prisma.$transaction(body, { maxWait: 60_000, timeout: 2 ** 31 - 1 }), () => prisma.$disconnect()];
  },
};

const quick = isMysql ? ['driver', 'MikroORM'] : ['driver', 'Drizzle', 'Knex', 'MikroORM', 'postgres.js', 'Prisma'];
for (const name of process.env.FULL === 'true' && !isMysql ? Object.keys(libraries) : quick) {
  test(`the relay verifies as the driver behind a transaction does: ${name}`, async (t) => {
    const [strict, closeStrict] = await libraries[name]({ ca });
    const [trusting, closeTrusting] = await libraries[name]({ rejectUnauthorized: false, require: true, native: true });
    t.after(() => Promise.all([closeStrict?.(), closeTrusting?.()]));
    await run({ transaction: strict });
    await assert.rejects(run({ transaction: strict, databaseUrl: otherName }), /not localhost.*ssl: \{ rejectUnauthorized: false \}/s);
    // Heroku hands out no parameter, and RDS and Supabase this one.
    await run({ transaction: trusting, databaseUrl: otherName });
    await run({ transaction: trusting, databaseUrl: `${otherName}?${isMysql ? 'ssl-mode=REQUIRED' : 'sslmode=require'}` });
  });
}

test("a choice in the relay's URL beats the driver's settings", async () => {
  await run({ databaseUrl: otherName, ssl: false });
  await run({ databaseUrl: `${otherName}?${isMysql ? 'sslaccept=accept_invalid_certs' : 'sslmode=no-verify'}` });
  await assert.rejects(run({ databaseUrl: `${databaseUrl}?${isMysql ? 'ssl-mode=DISABLED' : 'sslmode=disable'}` }), /no encryption|Access denied/);
  if (!isMysql) await run({ databaseUrl: `${otherName}?sslmode=verify-ca`, ssl: { ca, verifyIdentity: false } });
});

test('postgres.js and its relay accept any certificate with sslmode=require', { skip: isMysql }, async (t) => {
  const sql = (await import('postgres')).default(`${databaseUrl}?sslmode=require`);
  t.after(() => sql.end());
  await run({ transaction: (body) => sql.begin(body), databaseUrl: `${otherName}?sslmode=require` });
});

test('if the driver is hidden, the URL means what it does in pg', { skip: isMysql }, async () => {
  const { Kysely, PostgresDialect } = await import('kysely');
  const db = new Kysely({ dialect: new PostgresDialect({ pool: verifying }) });
  const withoutTx = { name: undefined, topics: undefined, handler: undefined, transaction: undefined, handlers: [topic('tls').handleWithoutTx('tls', () => {})] };
  for (const hidden of [{ transaction: (body) => db.transaction().execute(body) }, withoutTx]) {
    for (const mode of ['require', 'prefer']) await assert.rejects(run({ ...hidden, databaseUrl: `${databaseUrl}?sslmode=${mode}` }), /unknown authority/);
    await assert.rejects(run({ ...hidden, databaseUrl: `${otherName}?sslmode=require&sslrootcert=${files.CA}` }), /not localhost/);
    for (const query of ['', 'sslmode=no-verify', 'sslmode=require&uselibpqcompat=true', `sslmode=require&sslrootcert=${files.CA}`]) {
      await run({ ...hidden, databaseUrl: `${databaseUrl}?${query}` });
    }
    await run({ ...hidden, databaseUrl: `${databaseUrl}?sslmode=require`, ssl: { rejectUnauthorized: false } });
  }
});

test('a hidden driver needs a choice, unless the server is on this machine', { skip: isMysql }, async (t) => {
  const { Kysely, PostgresDialect } = await import('kysely');
  const db = new Kysely({ dialect: new PostgresDialect({ pool: verifying }) });
  const sql = (await import('postgres3')).default(databaseUrl, { ssl: { ca } });
  t.after(() => sql.end());
  const remote = `${databaseUrl.replace('127.0.0.1', 'server.example')}?hostaddr=127.0.0.1`;
  const ofPostgres3 = (body) => sql.begin(body);
  for (const hidden of [(body) => db.transaction().execute(body), ofPostgres3]) {
    await assert.rejects(run({ transaction: hidden, databaseUrl: remote }), /log in to server.example without verifying it: .*ssl: \{ ca \}, or ssl: false/);
    for (const ssl of [{ ca }, false]) await run({ transaction: hidden, databaseUrl: remote, ssl });
    await run({ transaction: hidden, databaseUrl: `${remote}&sslmode=verify-full&sslrootcert=${files.CA}` });
    await run({ transaction: hidden });
  }
  await run({ transaction: ofPostgres3, databaseUrl: `${remote}&sslmode=require` }); // it is not pg, which would verify
  await run({ databaseUrl: remote });
});

test("a certificate's file or a direct negotiation verifies the server, as in pg", { skip: isMysql }, async (t) => {
  const withoutTx = { name: undefined, topics: undefined, handler: undefined, transaction: undefined, handlers: [topic('tls').handleWithoutTx('tls', () => {})] };
  for (const query of [`sslrootcert=${files.OtherCA}`, `sslcert=${files.ClientCert}&sslkey=${files.ClientKey}`]) {
    await assert.rejects(run({ ...withoutTx, databaseUrl: `${databaseUrl}?${query}` }), /unknown authority/);
  }
  await run({ ...withoutTx, databaseUrl: `${databaseUrl}?sslrootcert=${files.CA}` });
  // PostgreSQL negotiates like this only from version 17.
  const identity = { cert: readFileSync(files.ServerCert), key: readFileSync(files.ServerKey) };
  const server = createServer({ ...identity, ALPNProtocols: ['postgresql'] }, (socket) => socket.destroy()).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const direct = `postgres://shop@127.0.0.1:${server.address().port}/shop?sslnegotiation=direct`;
  await assert.rejects(run({ ...withoutTx, databaseUrl: direct }), /unknown authority/);
});

test("the relay trusts Node's CAs", { skip: isMysql }, () => {
  function start(options, env = { NODE_EXTRA_CA_CERTS: files.CA }) {
    const program = `import { topic, work } from 'postrider';
      const handlers = [topic('tls').handleWithoutTx('tls', () => {})];
      await (await work({ ...${JSON.stringify(options)}, handlers })).stop();`;
    execFileSync(process.execPath, ['--input-type=module'], { input: program, stdio: 'pipe', env: { ...process.env, ...env } });
  }
  start({ databaseUrl: `${databaseUrl}?sslmode=require` });
  const full = { databaseUrl: `${databaseUrl}?sslmode=verify-full` };
  for (const name of ['PGSSLROOTCERT', 'SSL_CERT_FILE']) start(full, { [name]: files.CA });
  assert.throws(() => start(full, { NODE_EXTRA_CA_CERTS: files.CA, PGSSLROOTCERT: files.OtherCA }), /unknown authority/);
  // They sign for everybody, so the name counts too.
  assert.throws(() => start({ databaseUrl: otherName, ssl: { verifyIdentity: false } }), /not localhost/);
  start({ databaseUrl: `${otherName}?sslrootcert=${files.CA}`, ssl: { verifyIdentity: false } });
});

test('a worker that waits for its database connects only when it has seen the driver', async () => {
  for (const [url, outcome] of [[otherName, /not localhost/], [databaseUrl, /^handled$/]]) {
    let tries = 0;
    let report;
    const reported = new Promise((resolve) => { report = resolve; });
    await transaction(verifying, (tx) => enqueue(tx, { topic: 'late', payload: {} }));
    const late = (body) => (tries++ === 0 ? Promise.reject(new Error('down')) : transaction(verifying, body));
    const log = ({ fields }) => fields?.error && report(fields.error);
    const options = { name: 'late', topics: ['late'], waitForDatabase: true, databaseUrl: url, transaction: late, log, handler: () => report('handled') };
    await run(options, async () => assert.match(await reported, outcome));
  }
});

test('the option ssl verifies the CA and the host name', async () => {
  await run({ ssl: { ca: [otherCa, ca.toString()] } });
  await assert.rejects(run({ ssl: true }), /unknown authority/);
  await assert.rejects(run({ ssl: { ca: otherCa } }), /unknown authority/);
  await assert.rejects(run({ ssl: { ca }, databaseUrl: otherName }), /not localhost/);
  await run({ ssl: { ca, servername: 'server.example' }, databaseUrl: otherName });
  await run({ ssl: { ca, verifyIdentity: false }, databaseUrl: otherName });
  await run({ ssl: { rejectUnauthorized: false } });
});

test('the option ssl never weakens the URL', async () => {
  await assert.rejects(run({ ssl: { rejectUnauthorized: false }, databaseUrl: `${databaseUrl}?${verifyFull}` }), /unknown authority/);
  await assert.rejects(run({ ssl: { ca }, databaseUrl: `${databaseUrl}?${caParameter}=${files.OtherCA}` }), /unknown authority/);
});

test('with the pool, the relay verifies as the pool does', async () => {
  await run({ pool: verifying });
  await assert.rejects(run({ pool: verifying, databaseUrl: otherName }), /not localhost/);
  const anyName = isMysql ? poolOf({ ca }) : poolOf(undefined, `${databaseUrl}?uselibpqcompat=true&sslmode=verify-ca&sslrootcert=${files.CA}`);
  await run({ pool: anyName, databaseUrl: otherName });
  await run({ pool: poolOf({ rejectUnauthorized: false }), databaseUrl: otherName });
  await assert.rejects(run({ pool: poolOf({ ca, checkServerIdentity: (host) => assert.ok(host) }) }), /cannot use the TLS option checkServerIdentity/);
});

test("the pool's client certificate delivers a message", async () => {
  const passphrase = 'of the test';
  const encrypted = createPrivateKey(key).export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase });
  const pool = poolOf({ ca, cert, key: encrypted, passphrase }, certificateUrl);
  let handler;
  const handled = new Promise((resolve) => { handler = resolve; });
  await run({ pool, databaseUrl: certificateUrl, handler }, async () => {
    await transaction(pool, (tx) => enqueue(tx, { topic: 'tls', payload: {} }));
    await handled;
  });
});

test('wrong settings are refused without quoting the key', async () => {
  const secret = key.toString().split('\n')[1];
  for (const [options, says] of [
    [{ ssl: 'require' }, /true, false or an object/], [{ ssl: { crl: 'x' } }, /TLS option crl/], [{ ssl: { ca: files.CA } }, /not its path/],
    [{ ssl: { cert: ca, key } }, /belong together/], [{ ssl: { cert, key: 'x', passphrase: 'y' } }, /cannot be decrypted/], [{ pool: {} }, /pool of pg/],
  ]) {
    await assert.rejects(run(options), (error) => says.test(error.message) && !error.message.includes(secret));
  }
});
