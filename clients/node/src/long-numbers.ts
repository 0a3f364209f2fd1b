// Finds the numbers of a JSON text that JSON.parse rounds. A reviver sees their digits, but deep nesting
// overflows its stack.

/** A number that a double does not hold exactly. */
export interface LongNumber {
  /** The keys that lead to it from `{ data }`. */
  path: string[];
  digits: string;
}

// A double keeps every number of up to 15 digits whose exponent has at most two.
const candidates = /(?:^|[:,[])\s*-?\d(?:[\d.]{15}|[\d.]*[eE][+-]?\d{3})[\d.eE+-]*/g;
const integerCandidates = /(?:^|[:,[])\s*-?\d{16,}/g;
const tokens = /\\.|"|-?\d[\d.eE+-]*/g;
/** Keeps the search within the stack. */
const maxDepth = 1000;

/** `data` is the result of parsing `text`. */
export const longNumbers = (text: string, data: unknown): LongNumber[] => find(text, data, candidates);

/** Is faster than `longNumbers` if the text has many fractions. */
export const changedIntegers = (text: string, data: unknown): LongNumber[] =>
  find(text, data, integerCandidates).filter(isChangedInteger);

function find(text: string, data: unknown, pattern: RegExp): LongNumber[] {
  const matches = text.match(pattern);
  if (!matches) return [];
  const long = new Set(matches.map(withoutDelimiter).filter(isLong));
  if (long.size === 0) return [];
  let inString = false;
  const quoted = text.replace(tokens, (token) => {
    if (token === '"') inString = !inString;
    return !inString && long.has(token) ? `"${token}"` : token;
  });
  return differences(data, JSON.parse(quoted), ['data']);
}

const withoutDelimiter = (match: string): string => match.replace(/^[:,[]?\s*/, '');

function differences(rounded: unknown, quoted: unknown, path: string[]): LongNumber[] {
  if (typeof rounded === 'number' && typeof quoted === 'string') return [{ path, digits: quoted }];
  if (typeof rounded !== 'object' || rounded === null || path.length > maxDepth) return [];
  const members = quoted as Record<string, unknown>;
  return Object.entries(rounded).flatMap(([key, value]) => differences(value, members[key], [...path, key]));
}

/** Whether the number is an integer that JavaScript would print as another. No JavaScript producer writes one. */
export const isChangedInteger = ({ digits }: LongNumber): boolean => isInteger(digits) && !printsSame(digits);

const isInteger = (digits: string): boolean => /^-?\d+$/.test(digits);

// 1152921504606847000 prints the same, but BigInt() makes 1152921504606846976 of it.
function isLong(digits: string): boolean {
  return !printsSame(digits) || (isInteger(digits) && BigInt(digits) !== BigInt(Number(digits)));
}

function printsSame(digits: string): boolean {
  const printed = String(Number(digits));
  return printed === digits || significant(printed) === significant(digits);
}

const significant = (digits: string): string => /[1-9](\d*[1-9])?/.exec(digits.replace(/\.|e.*/gi, ''))?.[0] ?? '';
