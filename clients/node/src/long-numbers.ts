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
const integerCandidates = /(?:^|[:,[])\s*-?\d{16,}(?![\d.eE])/g;
/** Keeps the search within the stack. */
const maxDepth = 1000;

/** `data` is the result of parsing `text`. */
export const longNumbers = (text: string, data: unknown): LongNumber[] => find(text, data, candidates);

/** Is faster than `longNumbers` if the text has many fractions. */
export const changedIntegers = (text: string, data: unknown): LongNumber[] =>
  find(text, data, integerCandidates).filter(isChangedInteger);

function find(text: string, data: unknown, pattern: RegExp): LongNumber[] {
  const isInString = stringTracker(text);
  const quoted = text.replace(pattern, (match: string, offset: number) => {
    const digits = match.replace(/^[:,[]?\s*/, '');
    return isLong(digits) && !isInString(offset) ? `${match.slice(0, -digits.length)}"${digits}"` : match;
  });
  return quoted.length === text.length ? [] : differences(data, JSON.parse(quoted));
}

/** The function tells whether an offset is inside a string. It reads the text once, so the offsets must ascend. */
function stringTracker(text: string): (offset: number) => boolean {
  let inString = false;
  let position = 0;
  return (offset) => {
    for (; position < offset; position++) {
      if (text[position] === '\\') position++;
      else if (text[position] === '"') inString = !inString;
    }
    return inString;
  };
}

type Members = Record<string, unknown>;

/** Copies a path only for the numbers that it finds, because a large document can have few of them. */
function differences(roundedData: unknown, quotedData: unknown): LongNumber[] {
  const found: LongNumber[] = [];
  const path: string[] = [];
  const compare = (rounded: Members, quoted: Members): void => {
    for (const key of Object.keys(rounded)) {
      const value = rounded[key];
      const other = quoted[key];
      path.push(key);
      if (typeof value === 'number' && typeof other === 'string') found.push({ path: [...path], digits: other });
      if (typeof value === 'object' && value !== null && path.length <= maxDepth)
        compare(value as Members, other as Members);
      path.pop();
    }
  };
  compare({ data: roundedData }, { data: quotedData });
  return found;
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
