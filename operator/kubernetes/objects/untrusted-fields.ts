/**
 * Accessors for the JSON of custom resources. The installed CRD can differ from the one that this operator
 * was built for, so no field is assumed to have the type that the schema specifies.
 */
import type { Condition } from '../api/api-objects.js';

export type Fields = Record<string, unknown>;

export function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Returns `value` if it is a JSON object, and an empty object otherwise. */
export function fieldsOf(value: unknown): Fields {
  return isFields(value) ? value : {};
}

/** Returns `value` if it is an array, and an empty array otherwise. */
export function listOf(value: unknown): unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Returns the strings in an array. */
export function stringsOf(value: unknown): string[] {
  return listOf(value).filter((item) => typeof item === 'string');
}

/**
 * Returns a copy in which values below `depth` levels are replaced by null. Schemaless fields accept nesting
 * that overflows the stack of `JSON.stringify`.
 */
export function limitDepth(value: unknown, depth = 32): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (depth === 0) return null;
  if (Array.isArray(value)) return value.map((item) => limitDepth(item, depth - 1));
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, limitDepth(item, depth - 1)]));
}

/**
 * Returns a status without its malformed fields.
 *
 * @param types - The fields that must be strings, and those that must be non-negative integers. `conditions`
 * is always checked. Other fields are returned unchecked.
 */
export function checkedStatus(
  status: unknown,
  { strings = [], counts = [] }: { strings?: readonly string[]; counts?: readonly string[] } = {},
): Fields {
  const entries = Object.entries(fieldsOf(limitDepth(status))).filter(([name, value]) => {
    if (strings.includes(name)) return typeof value === 'string';
    return !counts.includes(name) || (Number.isSafeInteger(value) && (value as number) >= 0);
  });
  const checked = Object.fromEntries(entries);
  if ('conditions' in checked) checked.conditions = listOf(checked.conditions).filter(isCondition);
  return checked;
}

function isCondition(value: unknown): value is Condition {
  const { type, status, lastTransitionTime = '' } = fieldsOf(value);
  return [type, status, lastTransitionTime].every((field) => typeof field === 'string');
}
