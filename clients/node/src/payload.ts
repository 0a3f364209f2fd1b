// The JSON of a typed topic. No error here quotes a value, because errors reach logs and operators.

import { isUtf8 } from 'node:buffer';
import { types } from 'node:util';
import { dataOf, described, guarded, isCloudEvent, readingOf } from './cloud-event.js';
import { hasAllFields, Watch } from './dropped-fields.js';
import { changedIntegers, isChangedInteger, type LongNumber, longNumbers } from './long-numbers.js';
import { isStackOverflow, json, refuse } from './message.js';

/** A validator that implements Standard Schema, version 1, such as one of zod, Valibot or ArkType. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1;
    readonly validate: (value: unknown) => Validated<Output> | Promise<Validated<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

export type Validated<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly Issue[] };

interface Issue {
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

type Json = string | number | boolean | null | undefined | readonly Json[] | { readonly [name: string]: Json };

/** What JSON makes of a type: a Date arrives as a string. */
export type Parsed<T> = T extends Json
  ? T
  : T extends { toJSON(): infer Written }
    ? Written
    : T extends object
      ? { [Name in keyof T]: Parsed<T[Name]> }
      : T;

export const isSchema = (value: unknown): value is StandardSchema =>
  typeof (value as Partial<StandardSchema> | undefined)?.['~standard']?.validate === 'function';

const maxIssues = 3;
const maxDropped = 10;
/** Limits the work for a schema that reports one issue at a time. */
const maxOffers = 10;
/** Limits the warnings for an object whose keys are data. */
const maxWarnings = 20;
const utf8 = new TextDecoder();

const wouldChange =
  'is an integer that a number would change: ' +
  'declare it as z.coerce.bigint() or z.coerce.string() to keep it, or as z.coerce.number() to round it';
const arrivesAsString =
  'arrives as a string, because the integer is too large for a number, and + would join texts: ' +
  'give the topic a schema that converts it, as z.coerce.bigint() does';
const wouldBeSent =
  'which the message would still contain: pass only the declared fields, or declare the others. ' +
  'To send any field, use a schema that keeps unknown ones, such as z.looseObject';
const whichPart =
  'give the topic a schema with the fields of the data, unless one is named data, ' +
  'or for the whole event one such as z.object({ specversion: z.string(), data: Order })';
const unreadBase64 =
  'the payload is a CloudEvent with its data in base64, which the schema would not read: ' +
  'add a field data_base64 and decode it, with data optional, or for JSON data set json_data: true on the route';

export class Codec {
  private readonly warnedFields = new Set<string>();

  /** `subject` names the topic and the type in errors. */
  constructor(
    private readonly subject: string,
    private readonly schema?: StandardSchema,
  ) {}

  /** Returns JSON that `decode` accepts. It returns a promise only if the schema does. */
  encode(data: unknown, action = 'enqueue to'): string | Promise<string> {
    const root = `cannot ${action} ${this.subject}: data`;
    const text = json(data, root, 'refuse');
    if (typeof data === 'string' && isJsonDocument(data)) refuse(`${root} is JSON text already: pass the value itself`);
    const { schema } = this;
    if (!schema) return text;
    const input: unknown = JSON.parse(text);
    return after(this.validate(schema, input), (result) => {
      const { issues } = result;
      if (!issues)
        return hasAllFields(result.value, input) ? text : this.refuseDropped(schema, text, result.value, action);
      const hasDate = issues.some((issue) => types.isDate(valueAt(data, pathOf(issue))));
      const advice = hasDate ? '; a Date is written as a string, so the schema must accept that' : '';
      return refuse(`cannot ${action} ${this.subject}: ${describe(issues)}${advice}`);
    });
  }

  /** The message stores the input, so a field that no handler sees would still leave through every route. */
  private refuseDropped(
    schema: StandardSchema,
    text: string,
    output: unknown,
    action: string,
  ): string | Promise<string> {
    const input: unknown = JSON.parse(text);
    const watch = new Watch(input, output);
    return after(this.validate(schema, input), (result) => {
      const dropped = result.issues ? [] : watch.dropped(result.value);
      if (dropped.length === 0) return text;
      const fields = dropped.slice(0, maxDropped).join(', ') + (dropped.length > maxDropped ? ' and more' : '');
      return refuse(`cannot ${action} ${this.subject}: the schema drops ${fields}, ${wouldBeSent}`);
    });
  }

  async decode(payload: Uint8Array | string, contentType?: string): Promise<unknown> {
    if (typeof payload !== 'string' && !isUtf8(payload)) throw this.undecodable('the payload is not UTF-8');
    const text = typeof payload === 'string' ? payload : utf8.decode(payload);
    if (isCloudEvent(contentType)) return this.decodeEvent(text);
    const data = this.parse(text);
    if (!this.schema) return this.withExactIntegers(text, data);
    const long = longNumbers(text, data);
    let result = await this.read(this.schema, data);
    if (long.length > 0) result = await this.offerDigits(this.schema, text, long, result);
    if (result.issues) throw this.undecodable(describe(result.issues));
    return result.value;
  }

  private async decodeEvent(text: string): Promise<unknown> {
    const { schema } = this;
    const event = { ...(this.parse(text) as object) };
    const reading = await readingOf(event, schema && ((value) => schema['~standard'].validate(value)));
    const part = described(reading, event);
    if (part === 'event') return this.decode(text);
    if (part === 'unread base64') throw this.undecodable(unreadBase64);
    if (part === 'either') throw this.undecodable(`the topic could describe the CloudEvent or its data: ${whichPart}`);
    const payload = dataOf(event, text);
    if (payload === undefined)
      throw this.undecodable('the payload is a CloudEvent without data: if its route has dataref, remove that');
    const data = await this.decode(payload);
    if (!reading.isOpen) return data;
    const undeclared = Object.keys(event).filter((name) => !reading.names.has(name));
    return guarded(data, undeclared, (name) =>
      this.undecodable(`this is the event's data already, and has no field ${name}: ${whichPart}`),
    );
  }

  private withExactIntegers(text: string, data: unknown): unknown {
    const integers = changedIntegers(text, data);
    for (const integer of integers) this.warnOnce(integer);
    return withDigits(data, integers);
  }

  private parse(text: string): unknown {
    try {
      return JSON.parse(text);
    } catch {
      throw this.undecodable('the payload is not JSON');
    }
  }

  private async read(schema: StandardSchema, data: unknown): Promise<Validated<unknown>> {
    const document = { data };
    const untried = new Map<string, unknown[]>();
    for (;;) {
      const result = await this.validate(schema, document.data);
      if (!result.issues || !replaceNulls(document, result.issues, untried)) return result;
    }
  }

  /**
   * Reads the text again, with long numbers as strings wherever the schema takes one. What is a number in `rounded`,
   * the result of the first reading, stays one, unless it is an integer that has changed. Throws if the schema takes
   * such an integer only as a number.
   */
  private async offerDigits(
    schema: StandardSchema,
    text: string,
    long: LongNumber[],
    rounded: Validated<unknown>,
  ): Promise<Validated<unknown>> {
    const staysNumber = (number: LongNumber): boolean => typeof outputFor(number, rounded) === 'number';
    let offered = long.filter((number) => isChangedInteger(number) || !staysNumber(number));
    let best = rounded;
    for (let offer = 0; offer < maxOffers && offered.length > 0; offer++) {
      const result = await this.read(schema, withDigits(JSON.parse(text), offered)).catch(() => undefined);
      if (!result) break;
      // A schema can also refuse without an issue, by putting a fallback in the string's place.
      const isAltered = (number: LongNumber): boolean =>
        staysNumber(number) && !isMadeOf(number, outputFor(number, result));
      const replaced = await this.fallbacks(schema, text, result.issues ? [] : offered.filter(isAltered), result);
      const taken = result.issues ? withoutIssues(offered, result.issues) : offered.filter((n) => !replaced.has(n));
      if (taken.length === offered.length) {
        if (!result.issues || rounded.issues) best = result;
        break;
      }
      offered = taken;
    }
    const exact = new Set(best === rounded ? [] : offered);
    const integers = long.filter(isChangedInteger);
    const lost = best.issues ? undefined : integers.find((integer) => !exact.has(integer));
    if (!lost) return best;
    // A union does not say which string it refuses. It may have been that of a fraction.
    if (integers.length < long.length) return this.offerDigits(schema, text, integers, rounded);
    throw this.undecodable(`${fieldOf(lost)} ${wouldChange}`);
  }

  /**
   * Tells a fallback in `result` from a number that was computed from the digits. The schema gets an object in their
   * place. If it converts that, or reports an issue for it, it has no fallback for a string.
   */
  private async fallbacks(
    schema: StandardSchema,
    text: string,
    altered: LongNumber[],
    result: Validated<unknown>,
  ): Promise<Set<LongNumber>> {
    const replaced = new Set(altered);
    const unclear = altered.filter((number) => typeof outputFor(number, result) === 'number');
    if (unclear.length === 0) return replaced;
    const data = withDigits(JSON.parse(text), unclear, (number) => ({
      toString(): string {
        replaced.delete(number);
        return number.digits;
      },
    }));
    const places = placesOf((await this.read(schema, data).catch(() => undefined))?.issues ?? []);
    for (const number of unclear) if (places.has(JSON.stringify(number.path))) replaced.delete(number);
    return replaced;
  }

  private warnOnce(number: LongNumber): void {
    const field = fieldOf(number);
    if (this.warnedFields.has(field) || this.warnedFields.size >= maxWarnings) return;
    this.warnedFields.add(field);
    process.emitWarning(`postrider: ${this.subject}: ${field} ${arrivesAsString}`);
  }

  private validate(schema: StandardSchema, value: unknown): Validated<unknown> | Promise<Validated<unknown>> {
    // The error is no cause, because its text may quote the payload.
    const fail = (error: unknown): never => {
      if (isStackOverflow(error)) refuse(`${this.subject}: data is nested too deeply for its schema: flatten it`);
      const name = (error as Error | undefined)?.name ?? 'an error';
      throw new Error(`postrider: the schema of ${this.subject} threw ${name}: make it report an issue instead`);
    };
    try {
      const result = schema['~standard'].validate(value);
      return 'then' in result ? result.then(undefined, fail) : result;
    } catch (error) {
      return fail(error);
    }
  }

  private undecodable(problem: string): Error {
    return new Error(`postrider: cannot decode a message of ${this.subject}: ${problem}`);
  }
}

/** Returns a promise only if the schema has returned one. */
const after = (
  result: Validated<unknown> | Promise<Validated<unknown>>,
  next: (result: Validated<unknown>) => string | Promise<string>,
): string | Promise<string> => ('then' in result ? result.then(next) : next(result));

/** PostgreSQL refuses such a string as encoded twice, which would end the transaction. */
function isJsonDocument(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

type Container = Record<PropertyKey, unknown>;

const pathOf = (issue: Issue): PropertyKey[] =>
  Array.from(issue.path ?? [], (step) => (typeof step === 'object' ? step.key : step));

function valueAt(root: unknown, path: PropertyKey[]): unknown {
  let value = root;
  for (const key of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, key)) return undefined;
    value = (value as Container)[key];
  }
  return value;
}

/** Replaces the numbers with their digits, in place. */
function withDigits(data: unknown, numbers: LongNumber[], form = (n: LongNumber): unknown => n.digits): unknown {
  const document = { data };
  for (const number of numbers) {
    const parent = valueAt(document, number.path.slice(0, -1)) as Container;
    parent[number.path.at(-1) as string] = form(number);
  }
  return document.data;
}

const outputFor = ({ path }: LongNumber, result: Validated<unknown>): unknown =>
  result.issues ? undefined : valueAt({ data: result.value }, path);

/** Whether the output has the number's digits, or is what a schema that rounds makes of them. */
const isMadeOf = ({ digits }: LongNumber, output: unknown): boolean =>
  String(output) === digits || output === Number(digits);

/** The elements of an array count as one field. */
const fieldOf = ({ path }: LongNumber): string => path.map((key) => (/^\d+$/.test(key) ? '*' : key)).join('.');

const placesOf = (issues: readonly Issue[]): Set<string> =>
  new Set(issues.map((issue) => JSON.stringify(['data', ...pathOf(issue).map(String)])));

/** Leaves out the numbers that have an issue, or are inside a value that has one. */
function withoutIssues(numbers: LongNumber[], issues: readonly Issue[]): LongNumber[] {
  const places = placesOf(issues);
  return numbers.filter(({ path }) => !path.some((_, i) => places.has(JSON.stringify(path.slice(0, i + 1)))));
}

/**
 * Go writes null for an empty slice or map, and Go and Python for an optional field without a value. So a
 * null that the schema refuses becomes [], then undefined, then {}. Returns false if nothing is left to try.
 */
function replaceNulls(document: Container, issues: readonly Issue[], untried: Map<string, unknown[]>): boolean {
  const paths = issues.map((issue) => ['data', ...pathOf(issue)]);
  let replaced = false;
  for (const [place, path] of new Map(paths.map((path) => [JSON.stringify(path), path]))) {
    if (valueAt(document, path) === null) untried.set(place, [[], undefined, {}]);
    const replacements = untried.get(place) ?? [];
    const parent = valueAt(document, path.slice(0, -1)) as Container | undefined;
    if (replacements.length === 0 || !parent) continue;
    parent[path.at(-1) as PropertyKey] = replacements.shift();
    replaced = true;
  }
  return replaced;
}

function describe(issues: readonly Issue[]): string {
  const listed = issues.slice(0, maxIssues).map(describeIssue).join('; ');
  return issues.length > maxIssues ? `${listed}; and ${issues.length - maxIssues} more` : listed;
}

// An issue's message often quotes the value. These properties of the common libraries come from the schema.
function describeIssue(issue: Issue): string {
  const { expected, code, type } = issue as Record<string, unknown>;
  const steps = pathOf(issue).map((key) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`));
  const problem = `data${steps.join('')} does not match the schema`;
  if (typeof expected === 'string') return `${problem} (expected ${expected})`;
  const rule = code ?? type;
  return typeof rule === 'string' ? `${problem} (${rule})` : problem;
}
