/**
 * Generates hostile variants of a valid JSON document, for testing parsers of untrusted input.
 *
 * The generation is exhaustive and deterministic: every position of the document receives every value of
 * {@link hostileValues}. Variants are produced as text, because some of them (`1e999`, a `__proto__` member,
 * deep nesting) do not survive `JSON.stringify`.
 */

export interface Mutation {
  /** The position and the change, for failure messages. Example: `$.rules[0].keys = null`. */
  label: string;
  /** The mutated document. It is always well-formed JSON. */
  text: string;
}

export interface MutationOptions {
  /**
   * Levels of the deeply nested values. The default overflows the stack of recursive functions such as
   * `JSON.stringify` and `String`.
   *
   * @defaultValue 10000
   */
  depth?: number;
}

/** Returns JSON texts by name: every JSON type, and the values of each type that commonly break parsers. */
export function hostileValues({ depth = 10_000 }: MutationOptions = {}): Record<string, string> {
  return {
    null: 'null',
    true: 'true',
    false: 'false',
    zero: '0',
    'negative number': '-1',
    fraction: '1.5',
    'unsafe integer': '9007199254740993',
    'huge number': '1e308',
    infinity: '1e999',
    'negative infinity': '-1e999',
    'empty string': '""',
    string: '"x"',
    'numeric string': '"1"',
    'long string': `"${'x'.repeat(5_000)}"`,
    'control characters': '"a\\u0000\\r\\nb"',
    'non-Latin-1 string': '"\\u20ac\\ud83d\\ude00"',
    'lone surrogate': '"\\ud800"',
    'string "__proto__"': '"__proto__"',
    'string "constructor"': '"constructor"',
    'empty array': '[]',
    'array of null': '[null]',
    'array of a string': '["x"]',
    'array of an unconvertible object': '[{"toString":0}]',
    'empty object': '{}',
    'unconvertible object': '{"toString":0,"valueOf":0}',
    'array-like object': '{"length":1e9}',
    'object with __proto__': '{"__proto__":{"polluted":true}}',
    'deep array': `${'['.repeat(depth)}${']'.repeat(depth)}`,
    'deep object': `${'{"":'.repeat(depth)}0${'}'.repeat(depth)}`,
  };
}

/** Members added to every object: an unknown name, and names that collide with `Object.prototype`. */
const extraMembers = [
  '"unknown":1',
  '"__proto__":{"polluted":true}',
  '"__proto__":null',
  '"constructor":0',
  '"toString":0',
  '"\\ud800":0',
];

/**
 * Yields every variant of `document` that differs from it in one position: a value (including the root) is
 * replaced, a member or element is removed, or a member is added.
 *
 * @param document - A valid document. Include the optional fields, since only present fields are mutated.
 * @example
 * for (const { label, text } of jsonMutations({ key: 'a', ttl: 5 })) check(label, JSON.parse(text));
 */
export function* jsonMutations(document: unknown, options: MutationOptions = {}): Generator<Mutation> {
  yield* mutate(JSON.parse(JSON.stringify(document)), '$', Object.entries(hostileValues(options)));
}

/**
 * Runs `check` on every mutation of `document`, one at a time, and collects the exceptions.
 *
 * @param check - Throws or rejects if the code under test mishandles the mutated text.
 * @returns One line per failed mutation. Compare it with `[]` to see all failures at once.
 */
export async function failedMutations(
  document: unknown,
  check: (text: string) => unknown,
  options: MutationOptions = {},
): Promise<string[]> {
  const failures: string[] = [];
  for (const { label, text } of jsonMutations(document, options)) {
    try {
      await check(text);
    } catch (error) {
      failures.push(`${label}: ${String(error).slice(0, 200)}`);
    }
  }
  return failures;
}

function* mutate(value: unknown, path: string, values: readonly [string, string][]): Generator<Mutation> {
  for (const [name, text] of values) yield { label: `${path} = ${name}`, text };
  if (typeof value !== 'object' || value === null) return;

  const isArray = Array.isArray(value);
  const children = Object.entries(value).map(([name, child]: [string, unknown]) => ({
    child,
    path: isArray ? `${path}[${name}]` : `${path}.${name}`,
    prefix: isArray ? '' : `${JSON.stringify(name)}:`,
  }));
  const parts = children.map(({ prefix, child }) => prefix + JSON.stringify(child));
  const enclose = (members: string[]) => (isArray ? `[${members.join(',')}]` : `{${members.join(',')}}`);

  for (const [index, { child, path: childPath, prefix }] of children.entries()) {
    const [before, after] = [parts.slice(0, index), parts.slice(index + 1)];
    yield { label: `${childPath} removed`, text: enclose([...before, ...after]) };
    for (const { label, text } of mutate(child, childPath, values))
      yield { label, text: enclose([...before, prefix + text, ...after]) };
  }
  if (isArray) return;
  for (const member of extraMembers)
    yield { label: `${path} + ${member}`, text: enclose([...parts, member]) };
}
