// What the tests on PostgreSQL and on MySQL share.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { enqueue, enqueued, lockKeys, once } from 'postrider';

export const never = { topic: 'never', payload: {} };
export const refused = { code: 'POSTRIDER_NO_TRANSACTION' };
export const failure = new Error('the application has failed');
export const rollBack = (d, work) => assert.rejects(d.transaction(async (tx) => { await work(tx); throw failure; }), (error) => {
  assert.ifError(error === failure ? null : error);
  return true;
});

export const calls = [
  (tx) => enqueue(tx, never),
  (tx) => enqueue(tx, []),
  (tx) => lockKeys(tx, ['a']),
  (tx) => enqueued(tx),
  (tx) => once(tx, 'never', { id: randomUUID() }, async () => {}),
];
