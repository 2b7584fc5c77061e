/** Validates parts of an access policy against a schema. */
import { z } from 'zod';

/** An access document is invalid. The message describes what to fix. */
export class AccessDocumentError extends Error {
  override readonly name = 'AccessDocumentError';
}

/**
 * Parses `value` with `schema`.
 *
 * @param where - Prefix for the error message.
 * @param path - The path of `value` in its document.
 * @throws {@link AccessDocumentError} if it is invalid.
 */
export function parseWithSchema<T>(schema: z.ZodType<T>, value: unknown, where = '', path: string[] = []): T {
  const { data, error } = schema.safeParse(value);
  if (error === undefined) return data;
  // A misspelled field is also reported as missing, which is less helpful.
  const issue = error.issues.find(({ code }) => code === 'unrecognized_keys') ?? error.issues[0];
  const { path: within = [], message = '' } = issue ?? {};
  const field = z.core.toDotPath([...path, ...within]) || 'the document';
  // The message can quote field names of any length.
  throw new AccessDocumentError(`${where}${field}: ${message.slice(0, 300)}`);
}
