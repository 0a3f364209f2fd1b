// Finds the fields that a schema leaves out of its output. Standard Schema does not list a schema's fields, so this
// watches which ones it reads: it reads a field that it renames, but not one that it drops.

type Container = Record<string, unknown>;

const isContainer = (value: unknown): value is Container => typeof value === 'object' && value !== null;
const partOf = (value: unknown, key: string | number): unknown => (isContainer(value) ? value[key] : undefined);

/** Whether each field of the input has its place in the output. Then nothing was dropped, and nobody needs to watch. */
export function hasAllFields(output: unknown, input: unknown): boolean {
  if (output === input || !isContainer(input)) return true;
  if (!isContainer(output)) return false;
  if (Array.isArray(input)) return input.every((item, index) => hasAllFields(output[index], item));
  return Object.keys(input).every((key) => Object.hasOwn(output, key) && hasAllFields(output[key], input[key]));
}

/** Watches parsed JSON, which it changes in place. Pass that to the schema, and the output to `dropped`. */
export class Watch {
  private readonly objects = new Map<Container, { fields: Container; read: Set<string> }>();

  /** `earlier` is the output of an unwatched run. What has arrived there needs no watching, which is slow. */
  constructor(
    private readonly input: unknown,
    earlier: unknown,
  ) {
    this.watch(input, earlier);
  }

  /** Returns paths such as data.lines[0].note. */
  dropped(output: unknown): string[] {
    readAll(output, new Set());
    const found: string[] = [];
    this.collect(this.input, output, 'data', found);
    return found;
  }

  private watch(value: unknown, earlier: unknown): void {
    if (!isContainer(value) || hasAllFields(earlier, value)) return;
    for (const key of Object.keys(value)) this.watch(value[key], partOf(earlier, key));
    if (Array.isArray(value)) return;
    const [fields, read] = [{ ...value }, new Set<string>()];
    this.objects.set(value, { fields, read });
    for (const key of Object.keys(fields)) {
      const get = (): unknown => {
        read.add(key);
        return fields[key];
      };
      Object.defineProperty(value, key, { get, set: (next) => (fields[key] = next) });
    }
  }

  private collect(input: unknown, output: unknown, path: string, found: string[]): void {
    if (Array.isArray(input)) input.forEach((item, i) => this.collect(item, partOf(output, i), `${path}[${i}]`, found));
    const watched = this.objects.get(input as Container);
    // An object that nothing has looked into may be kept where we cannot see it, as in a Map.
    if (!watched || (watched.read.size === 0 && !isEmptyObject(output))) return;
    for (const [key, field] of Object.entries(watched.fields)) {
      if (watched.read.has(key)) this.collect(field, partOf(output, key), `${path}.${key}`, found);
      else found.push(`${path}.${key}`);
    }
  }
}

/** What z.object({}) makes of any object. By name, because a test runner such as Jest has an Object of its own. */
const isEmptyObject = (value: unknown): boolean =>
  isContainer(value) && value.constructor?.name === 'Object' && Object.keys(value).length === 0;

/** Reads what the schema has passed on without a look. */
function readAll(value: unknown, seen: Set<unknown>): void {
  if (!isContainer(value) || seen.has(value) || ArrayBuffer.isView(value)) return;
  seen.add(value);
  for (const part of Object.values(value)) readAll(part, seen);
}
