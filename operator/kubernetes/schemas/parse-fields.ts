/**
 * Parses the spec or status of a custom resource without throwing. The API server validates objects only
 * against the installed CRD, which can be newer than this operator or edited by hand.
 */
import type { z } from 'zod';
import { isJsonObject } from '../../../core/json.js';
import { asObject, truncateNesting, type UntrustedObject } from '../objects/untrusted-fields.js';

export interface ParsedFields<T> {
  /** The valid fields. An invalid field is absent or has its default. */
  fields: T;
  /** One message per invalid field, starting with its path. */
  problems: string[];
  /**
   * Returns whether the field at `path` is affected by a validation error. The error may be in the field
   * itself, in a nested field or in a parent field.
   */
  isInvalid: (path: string) => boolean;
}

/** A merge patch of a status, in which null removes a field. */
export type StatusUpdate<Status> = { [Name in keyof Status]: Status[Name] | null };

const maxProblems = 10;
const removed = Symbol('removed');

/**
 * Parses `value`, omitting the fields that are invalid.
 *
 * @param schema - Must have no required fields at its top level.
 */
export function parseValidFields<T>(schema: z.ZodType<T>, value: unknown): ParsedFields<T> {
  let input = compact(truncateNesting(asObject(value))) as UntrustedObject;
  let result = schema.safeParse(input);
  const issues = new Map(result.error?.issues.map(({ path, message }) => [path.join('.'), message]));
  // Removing a required field invalidates its parent, which the next iteration removes.
  while (!result.success) {
    for (const { path } of result.error.issues) remove(input, path);
    input = compact(input) as UntrustedObject;
    result = schema.safeParse(input);
  }
  const contains = (outer: string, inner: string) => `${inner}.`.startsWith(`${outer}.`);
  return {
    fields: result.data,
    problems: [...issues].slice(0, maxProblems).map(([path, message]) => `${path}: ${message}`),
    isInvalid: (field) => [...issues.keys()].some((path) => contains(field, path) || contains(path, field)),
  };
}

/**
 * Marks an invalid field of `parent` for removal, by replacing its value with the `removed` symbol. The
 * second argument is the path of the field. If the field does not exist, the deepest existing field on that
 * path is marked instead.
 *
 * @returns Whether a field is now marked.
 */
function remove(parent: UntrustedObject, [step, ...rest]: readonly PropertyKey[]): boolean {
  const name = String(step);
  const child = parent[name];
  if (child === undefined) return false;
  if (child === removed) return true;
  const isRemovedWithin =
    rest.length > 0 && typeof child === 'object' && remove(child as UntrustedObject, rest);
  if (!isRemovedWithin) parent[name] = removed;
  return true;
}

/**
 * Returns a deep copy of `value` without the fields and array items that were marked as invalid with the
 * `removed` symbol. Null fields are also omitted, because Kubernetes treats them as unset.
 */
function compact(value: unknown): unknown {
  if (Array.isArray(value)) return value.filter((item) => item !== removed).map(compact);
  if (!isJsonObject(value)) return value;
  const entries = Object.entries(value).filter(([, item]) => item !== removed && item !== null);
  return Object.fromEntries(entries.map(([name, item]) => [name, compact(item)]));
}
