// Finds the pool of MikroORM, and flushes its entities. It would otherwise write them only just before the commit.

export interface EntityManager {
  flush(): Promise<void>;
}

/** Returns MikroORM 7's pool of pg or mysql2/promise. It has none if the application gave it a Kysely or a dialect. */
export async function nativePoolOf(tx: unknown): Promise<object | undefined> {
  const em = tx as { getKysely?: unknown; getConnection(): { getNativeClient?(): Promise<{ promise?(): object }> } };
  if (typeof em.getKysely !== 'function') return undefined;
  const connection = em.getConnection();
  const pool = await connection.getNativeClient?.().catch(() => undefined);
  return pool?.promise?.() ?? pool;
}

// Settles when the flushes that we have begun in a transaction have ended.
const running = new WeakMap<object, Promise<unknown>>();

/**
 * Writes the pending changes. In a hook or subscriber of a running flush, it returns at once.
 * Calls that overlap return in their order, and fail together.
 */
export function flush(em: EntityManager, transaction: object): Promise<void> {
  // MikroORM ends a queued flush before the one that it has waited for, and never if that one fails.
  const earlier = running.get(transaction);
  const own = Promise.all([em.flush(), earlier]).then(() => undefined, ignoreNested);
  const all = Promise.all([own, earlier]);
  running.set(transaction, all);
  const forget = (): boolean => running.get(transaction) === all && running.delete(transaction);
  all.then(forget, forget);
  return own;
}

// Only this refusal tells a hook from code that runs beside the flush, and must wait for it. It has no code.
function ignoreNested(error: unknown): void {
  if (!String(error).includes('em.flush() from inside lifecycle hook')) throw error;
}
