// How many statements a call takes, and the order of calls that overlap, with each driver.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { Socket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import pg from 'pg';
import { cancel, enqueue, enqueued, lockKeys, schedule, topic, transaction } from 'postrider';
import { failure, never, refused, rollBack } from './calls.js';
import { drivers } from './drivers.js';

const url = process.env.DATABASE_URL;
const message = (type) => ({ ...never, key: 'k', type });
const timer = { ...never, key: 'k', notBefore: new Date(0) };
const many = (tx, type) => topic('never', { type }).enqueueMany(tx, [{ key: 'k', data: 1 }, { key: 'k', data: 2 }]);
const types = async (tx) => (await enqueued(tx)).map((m) => m.type).join(' ');
const insert = `INSERT INTO invoices VALUES ('${randomUUID()}')`;

/** Returns the package's statements that reach a socket during the call. */
async function statementsOf(t, call) {
  const write = t.mock.method(Socket.prototype, 'write');
  await call();
  const written = write.mock.calls.map(({ arguments: [data] }) => String(data));
  write.mock.restore();
  return written.filter((text) => text.includes('pg_current_xact_id'));
}

/** Another object for the same transaction. */
const wrapped = (tx) => new Proxy(tx, { get: (_, name) => (typeof tx[name] === 'function' ? tx[name].bind(tx) : tx[name]) });

for (const [driver, connect] of Object.entries(drivers)) {
  describe(`round trips with ${driver}`, () => {
    let d;
    before(async () => { d = await connect(url); });
    after(() => d.close());
    const write = async (tx) => { await d.sql(tx, insert); };

    test('a call takes one statement after a write, and two before', async (t) => {
      const calls = [(tx) => enqueue(tx, never), (tx) => enqueue(tx, [never, never]), many, (tx) => lockKeys(tx, ['k']), (tx) => schedule(tx, timer), (tx) => cancel(tx, timer)];
      for (const call of calls) {
        const count = async (tx) => (await statementsOf(t, () => call(tx))).length;
        await rollBack(d, async (tx) => assert.deepEqual([await count(tx), await count(tx)], [2, 1]));
        await rollBack(d, async (tx) => {
          await write(tx);
          assert.equal(await count(tx), 1);
        });
      }
    });

    for (const hasWritten of [false, true]) {
      const inTransaction = (work) => rollBack(d, async (tx) => {
        if (hasWritten) await write(tx);
        await work(tx);
      });

      test(`calls that are awaited together keep their order ${hasWritten ? 'after' : 'before'} a write`, async (t) => {
        for (const other of [(tx) => tx, wrapped]) {
          await inTransaction(async (tx) => {
            await Promise.all([enqueue(tx, message('a')), write(tx), enqueue(other(tx), message('b')), many(tx, 'm'), enqueue(tx, [message('c'), message('d')])]);
            assert.equal(await types(tx), 'a b m m c d');
          });
          await inTransaction(async (tx) => {
            const results = await Promise.all([schedule(tx, timer), write(tx), cancel(other(tx), timer)]);
            assert.equal(results[2], true);
          });
          await inTransaction(async (tx) => {
            const sent = await statementsOf(t, () => Promise.all([lockKeys(tx, ['k']), write(tx), enqueue(other(tx), never)]));
            assert.ok(sent.findLastIndex((sql) => sql.includes('.lock_keys(')) < sent.findIndex((sql) => sql.includes('.enqueue(')));
          });
        }
      });
    }

    // Prisma sends the statements of a turn as a batch, and lets later ones run between them.
    test('a call does not overtake one of an earlier turn', { skip: driver === 'prisma' }, () => rollBack(d, async (tx) => {
      const slow = (async () => { await d.sql(tx, 'SELECT pg_sleep(0.02)::text'); })();
      const first = [enqueue(tx, message('a')), write(tx)];
      await nextTurn();
      await Promise.all([slow, ...first, enqueue(tx, message('b'))]);
      assert.equal(await types(tx), 'a b');
    }));

    test('a savepoint undoes its messages and its failed calls', () => rollBack(d, async (tx) => {
      await d.sql(tx, 'SAVEPOINT own');
      await enqueue(tx, message('undone'));
      const [failed, behind] = await Promise.allSettled([enqueue(tx, never, { schema: 'missing' }), enqueue(tx, never)]);
      assert.match(failed.reason.message, /needs a migrated database/);
      assert.equal(behind.status, 'rejected');
      await d.sql(tx, 'ROLLBACK TO own');
      await enqueue(tx, message('kept'));
      assert.equal(await types(tx), 'kept');
    }));

    // A client of pg is the same object in the next transaction.
    if (driver !== 'pg') {
      test('an ended transaction does not write in the next one, which has written', async () => {
        let ended;
        await rollBack(d, async (tx) => {
          await write(tx);
          await enqueue((ended = tx), never);
        });
        await rollBack(d, async (tx) => {
          await write(tx);
          await assert.rejects(enqueue(ended, never));
        });
      });
    }
  });
}

/** Yields each order in which calls can start and end. A number stands first for its call's start, and then for its end. */
function* orders(count, started = 0, running = []) {
  if (started === count && running.length === 0) yield [];
  if (started < count) for (const rest of orders(count, started + 1, [...running, started])) yield [started, ...rest];
  for (const ended of running) {
    for (const rest of orders(count, started, running.filter((call) => call !== ended))) yield [ended, ...rest];
  }
}

/** Enqueues, but keeps the answer of the call's first statement until `end`. With `fails`, the call gets an error instead. */
function slowCall(tx, client, fails = false) {
  const { query } = client;
  let sql, answer;
  const isAnswered = new Promise((resolve) => (answer = resolve));
  client.query = async (...args) => {
    client.query = query;
    sql = args[0];
    const [result] = await Promise.all([query.apply(client, args), isAnswered]);
    if (fails) throw failure;
    return result;
  };
  const done = enqueue(tx, never).catch((error) => assert.equal(error, failure));
  return { writesAtOnce: sql.includes('.enqueue('), end: () => (answer(), done) };
}

describe('calls that start and end in any order', () => {
  const pool = new pg.Pool({ connectionString: url, max: 1 });
  let client;
  pool.on('connect', (connected) => (client = connected));
  after(() => pool.end());

  test('a call writes with its first statement only if no other is running', () => rollBack({ transaction: (run) => transaction(pool, run) }, async (tx) => {
    await tx.query(insert);
    for (const [n, order] of [...orders(4)].entries()) {
      const running = new Map();
      for (const i of order) {
        if (running.has(i)) {
          await running.get(i).end();
          running.delete(i);
        } else {
          running.set(i, slowCall(tx, client, i === n % 5));
          if (running.get(i).writesAtOnce !== (running.size === 1)) {
            await Promise.all([...running.values()].map((call) => call.end()));
            assert.fail(`call ${i} of the order ${order}`);
          }
        }
        await nextTurn();
      }
    }
  }));

  test('a transaction waits for the last of the calls that were not awaited', async () => {
    for (const order of [[0, 1, 2], [1, 2, 0], [2, 0, 1]]) {
      const calls = [];
      let onStarted;
      const started = new Promise((resolve) => (onStarted = resolve));
      const ended = assert.rejects(transaction(pool, async (tx) => {
        await tx.query(insert);
        for (const i of [0, 1, 2]) calls.push(slowCall(tx, client, i === order[2]));
        onStarted();
      }), failure);
      await started;
      for (const i of order) {
        calls[i].end();
        for (let trip = 0; trip < 3; trip++) await client.query('SELECT 1'); // time for a COMMIT that comes too early
      }
      await ended;
    }
  });
});

describe('round trips on a client of pg', () => {
  const client = new pg.Client(url);
  before(() => client.connect());
  after(() => client.end());

  test('a write outside a transaction proves nothing', async () => {
    await client.query('SELECT pg_current_xact_id()');
    await assert.rejects(enqueue(client, never), refused);
  });

  test('calls that are not awaited do not reach the next transaction', async () => {
    await client.query(`BEGIN; ${insert}`);
    const calls = Promise.allSettled([enqueue(client, never), enqueue(client, never)]);
    await client.query(`ROLLBACK; BEGIN; ${insert}`);
    assert.deepEqual((await calls).map(({ reason }) => reason?.code), [undefined, refused.code]);
    assert.deepEqual(await enqueued(client), []);
    await client.query('ROLLBACK');
  });

  test('a long message is sent once', async (t) => {
    await client.query('BEGIN');
    const sent = await statementsOf(t, () => enqueue(client, { ...never, payload: Buffer.alloc(20_000) }));
    assert.deepEqual(sent.map((sql) => sql.includes('.enqueue(')), [false, true]);
    await client.query('ROLLBACK');
  });

  test('a call in another transaction costs no statement', async (t) => {
    const other = new pg.Client(url);
    await other.connect();
    t.after(() => other.end());
    await client.query(`BEGIN; ${insert}`);
    await lockKeys(client, ['contended']);
    await other.query(`BEGIN; ${insert}`);
    const waiting = lockKeys(other, ['contended']);
    await nextTurn();
    assert.equal((await statementsOf(t, () => enqueue(client, never))).length, 1);
    await client.query('ROLLBACK');
    await waiting;
  });
});
