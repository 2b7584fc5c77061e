/** The request parameters and JSON fields of release 0.2.0 that have been renamed. They are still accepted. */

interface RenamedParameter {
  name: string;
  /** The current values by their former spelling. */
  values?: ReadonlyMap<string, string>;
}

/** Query parameters by their former name. */
export const legacyParameters: ReadonlyMap<string, RenamedParameter> = new Map([
  ['with', { name: 'owner' }],
  ['atLeast', { name: 'minVersion' }],
  ['expires', { name: 'includeTtl' }],
  ['append', { name: 'enqueue' }],
  [
    'existing',
    {
      name: 'onConflict',
      values: new Map([
        ['keep', 'skip'],
        ['replace', 'overwrite'],
      ]),
    },
  ],
]);

/** The former and current names of the fields of batch operations, transaction writes and import rows. */
const legacyFields = Object.entries({ with: 'owner', base64: 'valueBase64', type: 'contentType' });

/**
 * Returns an unvalidated row with the current names of its fields and of its operation. If the row has both
 * names of a field, the former one remains, so that validation rejects it.
 */
export function withCurrentNames(input: unknown): unknown {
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
