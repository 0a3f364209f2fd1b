// The handlers of one call of `work`, and what they keep between messages.

import { AsyncResource } from 'node:async_hooks';
import { joinBudget } from './budget.js';
import type { Call } from './call.js';
import { type Consumer, deliver, type Delivered, type Source, unawaitedQuery } from './delivery.js';
import { errorText } from './errors.js';
import { FailureLog, type Log } from './log.js';
import type { Message } from './message.js';
import type { Result } from './outcomes.js';
import { checkTransactions, type Findings } from './startup.js';
import { inTraceOf } from './trace.js';
import type { AnyOptions, CheckedHandler } from './work-options.js';

const defaultConcurrency = 8;

/** Each abandoned call keeps its memory and sockets. This many for each unit of concurrency pause a handler. */
const abandonedPerSlot = 4;

export class Handlers {
  /** The result of the startup check, once it has passed. */
  findings?: Findings;
  private checking?: Promise<Findings>;
  private closed = false;
  private readonly source: Source;
  private readonly routes: Map<string, Route>;
  /** The context of AsyncLocalStorage in which `work` was called. */
  private readonly caller = new AsyncResource('postrider.worker');

  constructor(
    private readonly options: AnyOptions,
    handlers: CheckedHandler[],
    private readonly log: Log,
  ) {
    this.source = { schema: options.schema, pool: options.pool, transaction: options.transaction?.bind(options) };
    this.routes = new Map(handlers.map((handler) => [handler.start.name, new Route(handler, log)]));
  }

  /** Runs the startup check, unless it has passed or is running. */
  check(): Promise<Findings> {
    const [name = ''] = this.routes.keys();
    this.checking ??= checkTransactions(this.source, name, this.options.databaseUrl ?? '').then(
      (findings) => this.adopt(findings),
      (error: unknown) => {
        this.checking = undefined;
        throw error;
      },
    );
    return this.checking;
  }

  /** Never rejects. No handler runs before the startup check has passed. */
  async deliver(message: Message, call: Call): Promise<Result> {
    try {
      if (!this.findings) await this.check();
    } catch (error) {
      return { outcome: 'unavailable', error: errorText(error) };
    }
    const route = this.routes.get(call.handler) as Route;
    const run = (): Promise<Result> => inTraceOf(message.headers, () => route.deliver(this.source, message, call));
    // Each message has a scope of its own, so that `enterWith` cannot reach the next one.
    return this.caller.runInAsyncScope(() => new AsyncResource('postrider.message').runInAsyncScope(run));
  }

  close(): void {
    this.closed = true;
    for (const route of this.routes.values()) route.close();
  }

  private adopt(findings: Findings): Findings {
    const { pool, idleLimit, terminationAdvice } = findings;
    this.findings = findings;
    this.source.idleLimit = idleLimit;
    this.source.terminable = terminationAdvice === undefined;
    if (terminationAdvice) {
      const fields = { route: [...this.routes.keys()].join(), advice: terminationAdvice };
      this.log({ level: 'warn', message: 'a handler that hangs cannot be abandoned with this driver', fields });
    }
    if (pool && !this.closed) for (const route of this.routes.values()) route.share = joinBudget(pool);
    return findings;
  }
}

class Route implements Consumer {
  readonly name: string;
  readonly handler: Consumer['handler'];
  share: Consumer['share'];
  private readonly timeoutMs: number;
  private readonly maxAbandoned: number;
  private readonly failures: FailureLog;
  private abandoned = 0;
  private warnedOfQuery = false;

  constructor(
    { handler, start }: CheckedHandler,
    private readonly log: Log,
  ) {
    this.name = start.name;
    this.handler = handler;
    this.timeoutMs = start.timeout_ms ?? Infinity;
    this.maxAbandoned = abandonedPerSlot * (Number(start.route.concurrency) || defaultConcurrency);
    this.failures = new FailureLog(log);
  }

  async deliver(source: Source, message: Message, call: Call): Promise<Result> {
    if (this.abandoned >= this.maxAbandoned) {
      return {
        outcome: 'unavailable',
        error: `${this.abandoned} abandoned calls of the handler have not returned: pass its signal or a timeout to whatever it awaits, or restart the process`,
      };
    }
    const delivered = await deliver(source, this, message, call);
    this.logFailure(delivered, message, call);
    return { outcome: delivered.outcome, error: delivered.error, delay_ms: delivered.delay_ms };
  }

  onAbandoned(running: Promise<unknown>): void {
    const returned = (): void => {
      this.abandoned--;
    };
    this.abandoned++;
    running.then(returned, returned);
  }

  onUnawaitedQuery(): void {
    if (this.warnedOfQuery) return;
    this.warnedOfQuery = true;
    this.log({ level: 'warn', message: 'handler may lose work', fields: { route: this.name, error: unawaitedQuery } });
  }

  close(): void {
    this.share?.leave();
    this.failures.close();
  }

  private logFailure({ outcome, error, cause }: Delivered, message: Message, call: Call): void {
    if (outcome !== 'error' && outcome !== 'permanent') return;
    const timedOut = performance.now() - (call.begunAt ?? Infinity) >= this.timeoutMs;
    if (call.cancelled && !timedOut) return; // a stop or a rebalance
    // Not the error itself: the properties of an HTTP client's error can hold credentials.
    this.failures.add({
      route: this.name,
      message_id: message.id,
      error: call.cancelled ? `the handler took longer than ${this.timeoutMs / 1000}s (${error})` : error,
      stack: call.cancelled ? undefined : (cause as Error | undefined)?.stack,
    });
  }
}
