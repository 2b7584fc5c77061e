/** The request parameters and JSON fields of release 0.2.0 that have been renamed. They are still accepted. */
import { malformedBody } from './row-form.js';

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
 * Returns a row with the current names of its fields and of its operation.
 *
 * @param where - The position of the row in its request, such as `operation 3`.
 * @throws KvorumError `malformed-body` if the row has both names of a field.
 */
export function withCurrentNames(
  row: Readonly<Record<string, unknown>>,
  where: string,
): Readonly<Record<string, unknown>> {
  let result = row.op === 'append' ? { ...row, op: 'enqueue' } : row;
  for (const [former, current] of legacyFields) {
    if (!(former in row)) continue;
    if (current in row)
      throw malformedBody(where, `${former} is the former name of ${current}; send only ${current}`);
    const { [former]: value, ...others } = result;
    result = { ...others, [current]: value };
  }
  return result;
}
