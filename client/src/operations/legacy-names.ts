/** Handles the names of release 0.2.0: translates its JSON fields, and rejects its client options. */
import { invalidRequestError } from '../errors.js';

type Fields = Record<string, unknown>;

const legacyOptions = { with: 'owner', atLeast: 'minVersion', existing: 'onConflict' };

/**
 * The current name of each JSON field that was renamed after release 0.2.0. The old names appear in old
 * export files, and in the responses of workers that have not been upgraded yet. Ignoring them would truncate
 * listings and empty binary values.
 */
const legacyFields = {
  with: 'owner',
  base64: 'valueBase64',
  type: 'contentType',
  after: 'nextAfter',
  safe: 'toleratesReplicaLoss',
};

/**
 * Rejects options that have been renamed. JavaScript callers get no type error for them, and ignoring one
 * would, for example, store a key without its owner.
 *
 * @throws {@link InvalidRequestError} that states the current name.
 */
export function rejectLegacyOptions(options: object): void {
  for (const [former, current] of Object.entries(legacyOptions)) {
    if ((options as Fields)[former] === undefined) continue;
    throw invalidRequestError(`The option "${former}" was renamed to "${current}"`);
  }
}

/** Renames the fields of a row in place, unless it also has the current name. Returns the row. */
export function renameLegacyRowFields(row: Fields): Fields {
  for (const [former, current] of Object.entries(legacyFields)) {
    if (!(former in row) || current in row) continue;
    row[current] = row[former];
    Reflect.deleteProperty(row, former);
  }
  return row;
}

/** Renames in place the fields of a successful response, and those of the rows in its lists. */
export function renameLegacyResponseFields(response: Fields): void {
  for (const row of [response, ...Object.values(response).flat()])
    if (typeof row === 'object' && row !== null) renameLegacyRowFields(row as Fields);
}
