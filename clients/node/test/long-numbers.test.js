// Numbers that a double does not hold, as PostgreSQL, Go and Python write them.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { topic } from 'postrider';
import { z } from 'zod';

const big = '9007199254740993';
const third = '0.33333333333333333333';
const decode = (schema, payload) => topic('rows', schema).decode({ payload });

function warningsOf(t) {
  const { mock } = t.mock.method(process, 'emitWarning', () => {});
  return () => mock.calls.map((call) => call.arguments[0]);
}

describe('long numbers', () => {
  test('without a schema, only an integer that would change is a string', async (t) => {
    warningsOf(t);
    for (const [payload, data] of [
      [big, big],
      [`{"a": [ -${big},1,\n${big}],"__proto__":${big}}`, { a: [`-${big}`, 1, big], ['__proto__']: big }],
      [`["\\\\",${big},"\\",${big}",{":${big}":1}]`, ['\\', big, `",${big}`, { [`:${big}`]: 1 }]],
      [`[${'9'.repeat(400)}]`, ['9'.repeat(400)]],
      [`[${third},1e400,1000000000000000000000]`, [1 / 3, Infinity, 1e21]],
      [`[${big}.5,${big}e2,${big}]`, [2 ** 53 + 2, Number(`${big}e2`), big]],
      [JSON.stringify([2 ** 53, 2 ** 60, 0.1 + 0.2, Number.MAX_VALUE]), [2 ** 53, 2 ** 60, 0.1 + 0.2, Number.MAX_VALUE]],
    ]) assert.deepEqual(await decode(undefined, payload), data);
    await assert.rejects(decode(undefined, `{${big}:1}`), /not JSON/);
    await decode(undefined, `${'['.repeat(100_000)}${big}${']'.repeat(100_000)}`);
  });

  test('without a schema, each field that arrives as a string gets one warning', async (t) => {
    const warnings = warningsOf(t);
    const spans = topic('spans');
    const payload = `{"startNs":${big},"tookNs":7,"links":[{"id":${big}},{"id":${big}}]}`;
    for (let i = 0; i < 2; i++) assert.equal((await spans.decode({ payload })).startNs, big);
    await topic('links').decode({ payload: `{"startNs":${big}}` });
    assert.deepEqual(
      warnings().map((warning) => /^postrider: (.*) arrives as a string\D*$/.exec(warning)?.[1]),
      ['topic spans: data.startNs', 'topic spans: data.links.*.id', 'topic links: data.startNs'],
    );

    for (let i = 0; i < 100; i++) await spans.decode({ payload: `{"user${i}":${big}}` });
    assert.equal(warnings().length, 21);
  });

  test('a schema that takes a string gets the digits, and other fields stay as they are', async (t) => {
    const warnings = warningsOf(t);
    for (const [field, number, value] of [
      [z.coerce.bigint(), big, BigInt(big)],
      [z.coerce.bigint(), '1152921504606847000', 1152921504606847000n],
      [z.union([z.int(), z.string()]), big, big],
      [z.unknown(), big, big],
      [z.coerce.string(), third, third],
      [z.coerce.string(), '1e-400', '1e-400'],
      [z.array(z.coerce.string()), `[1.5,${big}.25]`, ['1.5', `${big}.25`]],
      [z.number(), third, 1 / 3],
      [z.number().catch(0), third, 1 / 3],
      [z.unknown(), third, 1 / 3],
      [z.unknown(), String(2 ** 60), 2 ** 60],
      [z.number().transform((n) => n.toFixed(2)), third, '0.33'],
    ]) {
      const schema = z.object({ id: z.coerce.bigint(), field, tags: z.array(z.string()) });
      const data = await decode(schema, `{"id":${big},"field":${number},"tags":null,"unknown":${big}}`);
      assert.deepEqual(data, { id: BigInt(big), field: value, tags: [] });
    }
    assert.deepEqual(warnings(), []);
  });

  test('a schema that would get a changed integer fails, and the error names what keeps or rounds it', async () => {
    const Row = z.object({ id: z.number() });
    const advice = /rows: data\.id is an integer that a number would change.*z\.coerce\.bigint\(\).*z\.coerce\.number\(\)\D*$/;
    for (const schema of [
      Row,
      z.object({ id: z.number().catch(0) }),
      z.object({ id: z.number().catch(0).transform((n) => n % 16) }),
      z.object({ id: z.number().optional().catch(undefined) }),
      z.object({ id: z.number() }).catch({ id: 0 }),
      z.union([z.string(), z.object({ other: z.coerce.number().transform((n) => n / 2), id: z.number().catch(0) })]),
      z.object({ id: z.number().transform(String) }),
      z.object({ other: z.coerce.bigint(), id: z.number() }),
      z.union([z.object({ name: z.string() }), Row]),
      z.any().refine((row) => typeof row.id === 'number', { path: ['elsewhere'] }),
      z.any().refine((row) => row.id.toFixed()),
    ]) {
      for (const id of [big, `-${big}`, '1234567890123456789']) {
        await assert.rejects(decode(schema, `{"id":${id},"other":${big},"ratio":${third}}`), advice);
      }
      await decode(schema, `{"id":${2 ** 53},"other":1}`);
    }
    const Exact = z.object({ exact: z.coerce.bigint(), ids: z.array(z.number()) });
    await assert.rejects(decode(Exact, `{"exact":${big},"ids":[1,${big}]}`), /rows: data\.ids\.\* is an integer/);
  });

  test('a schema can round an integer, or leave it out', async (t) => {
    const warnings = warningsOf(t);
    const ratio = z.number().transform((n) => n.toFixed(2));
    for (const [schema, data] of [
      [z.object({ id: z.coerce.number() }), { id: 2 ** 53 }],
      [z.object({ id: z.coerce.number() }).transform(({ id }) => [id]), [2 ** 53]],
      [z.object({ ratio }), { ratio: '0.33' }],
      [z.union([z.object({ name: z.string() }), z.object({ ratio })]), { ratio: '0.33' }],
      [z.union([z.object({ name: z.string() }), z.object({ id: z.coerce.bigint(), ratio })]), { id: BigInt(big), ratio: '0.33' }],
    ]) assert.deepEqual(await decode(schema, `{"id":${big},"ratio":${third}}`), data);
    assert.deepEqual(warnings(), []);
  });

  test('a schema that takes the digits can compute a number from them', async () => {
    const ns = 1767225600123999999n; // its double is in the next millisecond
    const toMs = (n) => Number(BigInt(n) / 1_000_000n);
    const ms = z.coerce.bigint().transform(toMs);
    for (const [field, value] of [
      [ms, 1767225600123],
      [z.coerce.bigint().catch(0n).transform(toMs), 1767225600123],
      [z.union([z.string(), z.number()]).transform(toMs), 1767225600123],
      [z.coerce.string().transform((digits) => Number(digits.slice(-3))), 999],
      [z.coerce.number().transform((n) => n / 1e6), Number(ns) / 1e6],
      [z.coerce.number().transform((n) => Math.min(n, 100)), 100],
    ]) assert.deepEqual(await decode(z.object({ field }), `{"field":${ns}}`), { field: value });

    const ratio = z.number().transform((n) => n.toFixed(2));
    for (const [schema, data] of [
      [z.object({ a: z.coerce.bigint() }).transform(({ a }) => ({ a: toMs(a) })), { a: 1767225600123 }],
      [z.union([z.string(), z.object({ a: ms, b: ms })]), { a: 1767225600123, b: 9007199254 }],
      [z.object({ a: ms, ratio }).catch(null), { a: 1767225600123, ratio: '0.33' }],
    ]) assert.deepEqual(await decode(schema, `{"a":${ns},"b":${big},"ratio":${third}}`), data);
    const sorted = z.array(z.coerce.number()).transform((all) => all.sort((a, b) => a - b));
    assert.deepEqual(await decode(sorted, `[${ns},5,${big},6]`), [5, 6, Number(big), Number(ns)]);
  });

  test('an error names the field that is wrong in either form', async () => {
    const schema = z.object({ id: z.string(), ratio: z.number(), name: z.string() });
    await assert.rejects(decode(schema, `{"id":${big},"ratio":${third},"name":1}`), /rows: data\.name [^;]*$/);
    await assert.rejects(decode(z.object({ id: z.int() }), `{"id":${big}}`), /rows: data\.id /);
  });
});
