/**
 * Backward compatibility for names that changed after release 0.2.0. Old JSON field names are translated to
 * the current names. Old client option names are rejected with an error.
 */
import { invalidRequestError } from '../errors.js';

type Fields = Record<string, unknown>;

const legacyOptions = { with: 'owner', atLeast: 'minVersion', existing: 'onConflict' };

/**
 * Maps the JSON field names of release 0.2.0 to their current names.
 *
 * The old names still appear in old export files, and in responses from workers that have not been upgraded.
 * Without this mapping, the client would stop listings after the first page and read binary values as empty.
 */
const legacyFields = {
  with: 'owner',
  base64: 'valueBase64',
  type: 'contentType',
  after: 'nextAfter',
  safe: 'toleratesReplicaLoss',
  numbers: 'incrementResults',
  appended: 'enqueued',
};

/**
 * Throws if `options` uses an option name that was changed after release 0.2.0. JavaScript callers get no
 * type error for an old name, so the option would otherwise be ignored silently.
 *
 * @throws {@link InvalidRequestError} with a message that gives the option's current name.
 */
export function rejectLegacyOptions(options: object): void {
  for (const [former, current] of Object.entries(legacyOptions)) {
    if ((options as Fields)[former] === undefined) continue;
    throw invalidRequestError(`The option "${former}" was renamed to "${current}"`);
  }
}

/**
 * Replaces the field names of release 0.2.0 in `row` with their current names. A field is left unchanged if
 * `row` already has a field with the current name. Modifies `row` in place and returns it.
 */
export function renameLegacyRowFields(row: Fields): Fields {
  for (const [former, current] of Object.entries(legacyFields)) {
    if (!(former in row) || current in row) continue;
    row[current] = row[former];
    Reflect.deleteProperty(row, former);
  }
  return row;
}

/**
 * Replaces the field names of release 0.2.0 in a JSON response with their current names, in place. Objects
 * that are directly nested in the response or in its arrays are also updated.
 */
export function renameLegacyResponseFields(response: Fields): void {
  for (const row of [response, ...Object.values(response).flat()])
    if (typeof row === 'object' && row !== null) renameLegacyRowFields(row as Fields);
}

/** Returns a transaction operation with the names of release 0.2.0. */
export function toLegacyOperation(operation: object): object {
  const { op, valueBase64: base64, contentType: type, ...others } = operation as Fields;
  return { op: op === 'enqueue' ? 'append' : op, base64, type, ...others };
}
