/**
 * Accessors for the JSON of custom resources. The installed CRD can differ from the one that this operator
 * was built for, so no field is assumed to have the type that the schema specifies.
 */
import { isJsonObject } from '../../../core/json.js';

export type UntrustedObject = Record<string, unknown>;

/** Returns `value` if it is a JSON object, and an empty object otherwise. */
export function asObject(value: unknown): UntrustedObject {
  return isJsonObject(value) ? value : {};
}

/** Returns `value` if it is an array, and an empty array otherwise. */
export function asArray(value: unknown): unknown[] {
  return Array.isArray(value) ? value : [];
}

/**
 * Returns a copy of a JSON value in which objects and arrays nested more than `depth` levels deep are
 * replaced by null. Custom resource fields without a schema can be nested so deeply that `JSON.stringify`
 * would overflow the stack.
 */
export function truncateNesting(value: unknown, depth = 32): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (depth === 0) return null;
  if (Array.isArray(value)) return value.map((item) => truncateNesting(item, depth - 1));
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [name, truncateNesting(item, depth - 1)]),
  );
}
