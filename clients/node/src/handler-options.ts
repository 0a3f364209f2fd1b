// The options of a handler, and the route settings that they stand for.

import { refuse } from './message.js';

/** Each has the range of its route setting in docs/reference/settings.md. */
export interface HandlerOptions {
  /** How many calls of a handler are in progress at once. The default is 8. The pool's size may lower it. */
  concurrency?: number;
  /** Cancels a handler after this time, which spends an attempt. The default is 600. Infinity means no limit. */
  timeoutSeconds?: number;
  /**
   * Attempts, including the first, before a message fails. The default is 10. Without `backoff`, it is 25 in about
   * 13 hours for a message whose failure would block its key.
   */
  maxAttempts?: number;
  /** The wait between attempts. By default it starts at 1 s and doubles up to 300 s, with a jitter of 0.2. */
  backoff?: { initialSeconds?: number; factor?: number; maxSeconds?: number; jitter?: number };
  /** Messages per second in this process. By default there is no limit. */
  rate?: number;
  /** Messages per second in all processes together. By default there is no limit. */
  totalRate?: number;
  /** Whether messages with the same key keep their order. The default is 'key'. */
  order?: 'key' | 'none';
  /** Whether a failed message blocks the later messages of its key, or lets them pass. The default is 'hold'. */
  onFailure?: 'hold' | 'release';
  /** Whether a new handler gets the stored messages too. By default it does, but one that looks renamed waits. */
  start?: 'beginning' | 'now';
  /** The header whose values take turns, so that one tenant cannot delay the others. */
  tenantHeader?: string;
  /** Deletes inbox records after this time, which is at least an hour. By default they are kept. */
  inboxRetentionDays?: number;
  /** Route settings as in the configuration file, such as { continue: 'old-name' }. They replace the other options. */
  route?: Record<string, unknown>;
}

type Rule = [isValid: (value: unknown) => boolean, expected: string];

const isNumber = (value: unknown): value is number => Number.isFinite(value);
const positive: Rule = [(value) => isNumber(value) && value > 0, 'a positive number'];
const notNegative: Rule = [(value) => isNumber(value) && value >= 0, 'a number that is not negative'];
const object: Rule = [(value) => typeof value === 'object', 'an object'];
const oneOf = (...values: unknown[]): Rule => [(value) => values.includes(value), `'${values.join("' or '")}'`];
const integerUpTo = (most: number): Rule => [
  (value) => Number.isInteger(value) && Number(value) >= 1 && Number(value) <= most,
  `an integer from 1 to ${most}`,
];

/** An inbox that forgets within an hour lets duplicates through. */
export const isInboxRetention = (days: unknown): boolean => isNumber(days) && days >= 1 / 24;

const rules: Record<keyof HandlerOptions, Rule> = {
  concurrency: positive,
  timeoutSeconds: [(value) => typeof value === 'number' && value > 0, 'a positive number, or Infinity for no limit'],
  maxAttempts: integerUpTo(1_000_000),
  backoff: object,
  rate: notNegative,
  totalRate: notNegative,
  order: oneOf('key', 'none'),
  onFailure: oneOf('release', 'hold'),
  start: oneOf('beginning', 'now'),
  tenantHeader: [(value) => typeof value === 'string', "a header's name"],
  inboxRetentionDays: [isInboxRetention, 'a number of days, such as 30, and at least an hour'],
  route: object,
};
const batchRules = { batchSize: integerUpTo(1000) };
const backoffRules = { initialSeconds: positive, factor: positive, maxSeconds: positive, jitter: notNegative };

export const handlerOptionNames = Object.keys(rules);

/** Also refuses unknown options. `others` are those that this form of handler has in addition. */
export function checkHandlerOptions(name: string, options: HandlerOptions, others: string[]): void {
  if (typeof options !== 'object' || options === null) refuse(`the options of handler ${name} must be an object`);
  checkNames(`handler ${name}`, options, [...others, ...handlerOptionNames]);
  checkValues(`handler ${name}`, options);
}

/** The relay checks the remaining limits. */
export function checkValues(owner: string, options: HandlerOptions): void {
  apply({ ...rules, ...batchRules }, options, `${owner}: `);
  checkNames(`${owner}: backoff`, options.backoff ?? {}, Object.keys(backoffRules));
  apply(backoffRules, options.backoff ?? {}, `${owner}: backoff.`);
}

export function checkIgnore(name: string, ignore: unknown): void {
  if (!Array.isArray(ignore) || !ignore.every((type) => typeof type === 'string'))
    refuse(`handler ${name}: ignore must be an array of event types, such as ['order.refunded'] or [refunds.type]`);
  const pattern = ignore.find((type) => type !== '*' && type.includes('*'));
  if (pattern)
    refuse(`handler ${name}: ignore takes no pattern such as '${pattern}': list the types, or use '*' for all others`);
}

export function checkGiveUp(name: string, giveUp: unknown): void {
  if (giveUp !== undefined && typeof giveUp !== 'function') refuse(`handler ${name}: giveUp must be a function`);
}

export function checkNames(owner: string, options: object, known: string[]): void {
  for (const name of Object.keys(options)) {
    if (!known.includes(name)) refuse(`${owner} has no option ${name}; its options are ${known.join(', ')}`);
  }
}

function apply(rulesByName: Record<string, Rule>, options: object, prefix: string): void {
  for (const [name, [isValid, expected]] of Object.entries(rulesByName)) {
    const value = (options as Record<string, unknown>)[name];
    if (value !== undefined && !isValid(value)) refuse(`${prefix}${name} must be ${expected}`);
  }
}

export const milliseconds = (seconds?: number): number | undefined => seconds && Math.ceil(seconds * 1000);

const duration = (seconds?: number): string | undefined => (seconds ? `${milliseconds(seconds)}ms` : undefined);

type Settings = Record<string, unknown>;

const withoutUndefined = (settings: Settings): Settings =>
  Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));

/** Returns the route settings of the options, on top of `inherited`. */
export function routeOf(o: HandlerOptions, inherited: Settings = {}): Settings {
  const ownRetry = withoutUndefined({
    max_attempts: o.maxAttempts,
    initial: duration(o.backoff?.initialSeconds),
    factor: o.backoff?.factor,
    max: duration(o.backoff?.maxSeconds),
    jitter: o.backoff?.jitter,
  });
  const givenRetry = o.route?.retry as Settings | undefined;
  const retry = givenRetry ? { ...ownRetry, ...givenRetry } : { ...(inherited.retry as Settings), ...ownRetry };
  const own = withoutUndefined({
    rate: o.rate,
    total_rate: o.totalRate,
    order: o.order,
    on_failure: o.onFailure,
    start: o.start,
    tenant_header: o.tenantHeader,
    inbox_retention: duration(o.inboxRetentionDays && o.inboxRetentionDays * 86_400),
  });
  const concurrency = o.route?.concurrency ?? o.concurrency ?? inherited.concurrency;
  return { ...inherited, ...own, ...o.route, ...(Object.keys(ownRetry).length > 0 && { retry }), concurrency };
}
