/**
 * Fields of a document that a person writes. What is not understood is refused with a sentence: a rule that
 * somebody believes in and that is not there is worse than none.
 */

/** A person can put it right: the message says how. */
export class AccessDocumentError extends Error {
  override readonly name = 'AccessDocumentError';
}

export type Fields = Readonly<Record<string, unknown>>;

export function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** `known` null: anything else may stand there too. */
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

/** `expected`: what the pattern stands for, as the end of a sentence. */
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
