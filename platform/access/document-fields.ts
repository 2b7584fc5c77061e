/**
 * Validating accessors for user-written access documents. Unknown or malformed fields are rejected with a
 * descriptive error, because a silently ignored rule would give a false sense of security.
 */

/** An access document is invalid. The message describes what to fix. */
export class AccessDocumentError extends Error {
  override readonly name = 'AccessDocumentError';
}

export type Fields = Readonly<Record<string, unknown>>;

export function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Returns `value` as an object, or throws if it is not one or has a field that is not in `known`.
 *
 * @param where - Prefix for error messages.
 * @param path - The value's path in the document, for error messages.
 * @param known - The allowed field names; null allows any.
 */
export function fieldsIn(
  value: unknown,
  where: string,
  path: string,
  known: readonly string[] | null,
): Fields {
  if (!isFields(value)) throw new AccessDocumentError(`${where}${path} is missing, or has no fields`);
  const unknown = Object.keys(value).find((name) => known?.includes(name) === false);
  if (unknown === undefined) return value;
  throw new AccessDocumentError(
    `${where}${path} has the unknown field ${json(unknown)}; there is ${known?.join(', ') ?? ''}`,
  );
}

/**
 * Returns the elements of a required list, which may be empty. `null` counts as empty, because that is what
 * remains of a YAML block sequence when its last line is deleted.
 */
export function listIn(value: unknown, where: string, path: string): readonly unknown[] {
  if (value === null) return [];
  if (Array.isArray(value)) return value as unknown[];
  throw new AccessDocumentError(`${where}${path} is missing or is not a list`);
}

/**
 * Returns `value` if it is a string that matches `pattern`. `expected` describes the pattern in the error.
 */
export function textIn(
  value: unknown,
  where: string,
  path: string,
  pattern: RegExp,
  expected: string,
): string {
  if (typeof value === 'string' && pattern.test(value)) return value;
  throw new AccessDocumentError(`${where}${path} is not ${expected}`);
}

/** Describes a value for an error message. Collections are not serialized: they can be cyclic or deep. */
export function json(value: unknown): string {
  if (value === undefined) return 'nothing';
  if (typeof value === 'object' && value !== null) return Array.isArray(value) ? 'a list' : 'an object';
  return JSON.stringify(value).slice(0, 100);
}
