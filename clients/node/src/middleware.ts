// Runs the application's middleware around a call, in a worker and in `drain`.

import { has } from './drivers.js';
import { errorText, isDisconnection } from './errors.js';
import type { Log } from './log.js';
import { type Incoming, refuse } from './message.js';
import { type Delivered, requestedBy } from './outcomes.js';
import type { Received, Runner } from './typed-handler.js';

/** What middleware knows of a call. */
export interface HandlerCall {
  /** The handler's name. */
  handler: string;
  /** Only a batch has several. They are not decoded yet. */
  messages: readonly Omit<Received<never>, 'data' | 'signal'>[];
}

/**
 * Surrounds a whole call: its transaction with the commit, the decoding, and the handler or give-up function.
 *
 * Call `next` once. It rejects with the call's error, also with a `Snooze`. It resolves to true after a success, and
 * to false if the call could not start or was cancelled by a stop, so that its messages come again.
 *
 * An error that you throw counts as the handler's, also after a success. If the handler's transaction has committed,
 * the retry skips the handler. Swallowing an error does not make the call succeed.
 */
export type Middleware = (call: HandlerCall, next: () => Promise<boolean>) => PromiseLike<unknown>;

export function checkMiddleware(list: unknown = []): readonly Middleware[] {
  if (!Array.isArray(list) || !list.every(has))
    refuse('middleware must be an array of functions, such as [(call, next) => next()]');
  return [...(list as Middleware[])];
}

/** A call without its middleware. */
interface Inner {
  runner: Pick<Runner, 'name' | 'kind'>;
  batch: readonly Incoming[];
  /** Never rejects. */
  run(): Promise<Delivered>;
  isFailure(delivered: Delivered): boolean;
  log: Log;
}

/** Never rejects. Each middleware learns the true outcome, whatever those inside it have swallowed. */
export function surround(list: readonly Middleware[], inner: Inner): Promise<Delivered> {
  const messages = inner.batch.map(({ message: { id, topic, key, type, headers }, attempt, failure }) => ({
    id,
    topic,
    key,
    type,
    headers,
    ...attempt,
    ...(failure && { failure }),
  }));
  const call = { handler: inner.runner.name, messages };
  function runFrom(index: number): Promise<Delivered> {
    const middleware = list[index];
    return middleware ? runOne(middleware, call, inner, () => runFrom(index + 1)) : inner.run();
  }
  return runFrom(0);
}

async function runOne(
  middleware: Middleware,
  call: HandlerCall,
  inner: Inner,
  runRest: Inner['run'],
): Promise<Delivered> {
  let rest: Promise<Delivered> | undefined;
  let hasReturned = false;
  async function proceed(): Promise<boolean> {
    if (rest || hasReturned) refuse('middleware must call next only once, and before it returns');
    const delivered = await (rest = runRest());
    if (inner.isFailure(delivered)) throw delivered.cause;
    return delivered.outcome === 'ok';
  }
  function next(): Promise<boolean> {
    const proceeding = proceed();
    proceeding.catch(() => undefined); // a forgotten await must not end the process
    return proceeding;
  }
  try {
    await middleware(call, next);
    hasReturned = true;
    return await (rest ?? refuse('middleware has returned without calling next: write (call, next) => next()'));
  } catch (error) {
    hasReturned = true;
    return afterError(error, await rest, inner);
  }
}

/** Returns the outcome of a call whose middleware has thrown. Without `delivered`, the call has not run. */
function afterError(cause: unknown, delivered: Delivered | undefined, inner: Inner): Delivered {
  if (delivered && inner.isFailure(delivered) && cause === delivered.cause) return delivered;
  const error = errorText(cause);
  // A success does not stand: the middleware may have failed to commit a transaction around the handler's.
  if (delivered && delivered.outcome !== 'ok' && (!inner.isFailure(delivered) || delivered.incomplete)) {
    const fields = { route: inner.runner.name, error, stack: (cause as Error | undefined)?.stack };
    inner.log({ level: 'error', message: 'middleware failed after a call, whose outcome stands', fields });
    return delivered;
  }
  const requested = requestedBy(cause);
  if (requested) return { ...requested, cause };
  if (delivered && isDatabaseAtFault(delivered)) return { outcome: delivered.outcome, error, cause };
  const isLost = inner.runner.kind !== 'handleWithoutTx' && isDisconnection(cause);
  return { outcome: isLost ? 'disconnected' : 'error', error, cause };
}

/** Such a call spends no attempt, in whichever words the middleware reports it. */
const isDatabaseAtFault = ({ outcome, cause }: Delivered): boolean =>
  outcome === 'silent' || outcome === 'disconnected' || (outcome === 'unavailable' && !requestedBy(cause));
