/**
 * Accessors for the JSON of custom resources. The installed CRD can differ from the one that this operator
 * was built for, so no field is assumed to have the type that the schema specifies.
 */

import { isJsonObject } from '../../../platform/access/field-validation.js';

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
 * Returns a copy in which values below `depth` levels are replaced by null. Schemaless fields accept nesting
 * that overflows the stack of `JSON.stringify`.
 */
export function truncateNesting(value: unknown, depth = 32): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (depth === 0) return null;
  if (Array.isArray(value)) return value.map((item) => truncateNesting(item, depth - 1));
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [name, truncateNesting(item, depth - 1)]),
  );
}
