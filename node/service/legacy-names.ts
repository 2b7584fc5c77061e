/**
 * The request parameters and JSON fields of release 0.2.0 that have been renamed. They are still accepted.
 */

interface RenamedParameter {
  name: string;
  /** Maps each former spelling of the parameter's values to the current one. */
  values?: ReadonlyMap<string, string>;
}

const conflictModes = new Map(Object.entries({ keep: 'skip', replace: 'overwrite' }));

/** The renamed query parameters that are still accepted, keyed by their former name. */
export const legacyParameters: ReadonlyMap<string, RenamedParameter> = new Map([
  ['with', { name: 'owner' }],
  ['atLeast', { name: 'minVersion' }],
  ['expires', { name: 'includeTtl' }],
  ['append', { name: 'enqueue' }],
  ['existing', { name: 'onConflict', values: conflictModes }],
]);

/**
 * Pairs of `[old name, current name]` for renamed JSON fields. They apply to batch operations, transaction
 * writes and import rows.
 */
const legacyFields = Object.entries({ with: 'owner', base64: 'valueBase64', type: 'contentType' });

/**
 * Replaces the former field and operation names in an unvalidated JSON row with the current ones. If the row
 * has both names of a field, the former one is left in place, so that validation rejects the row.
 */
export function renameLegacyJsonFields(input: unknown): unknown {
  if (typeof input !== 'object' || input === null) return input;
  let row = input as Record<string, unknown>;
  if (row.op === 'append') row = { ...row, op: 'enqueue' };
  for (const [former, current] of legacyFields) {
    if (!(former in row) || current in row) continue;
    const { [former]: value, ...others } = row;
    row = { ...others, [current]: value };
  }
  return row;
}
