/**
 * Translates the JSON field names of release 0.2.0. They appear in its export files, and in the responses of
 * workers that have not been upgraded yet. Ignoring them would truncate listings and empty binary values.
 */

type Fields = Record<string, unknown>;

const legacyFields = Object.entries({
  with: 'owner',
  base64: 'valueBase64',
  type: 'contentType',
  after: 'nextAfter',
  safe: 'toleratesReplicaLoss',
});

/** Renames the fields of a row in place, unless it also has the current name. Returns the row. */
export function upgradeRow(row: Fields): Fields {
  for (const [former, current] of legacyFields) {
    if (!(former in row) || current in row) continue;
    row[current] = row[former];
    Reflect.deleteProperty(row, former);
  }
  return row;
}

/** Renames in place the fields of a successful response, and those of the rows in its lists. */
export function upgradeResponse(response: Fields): void {
  for (const row of [response, ...Object.values(response).flat()])
    if (typeof row === 'object' && row !== null) upgradeRow(row as Fields);
}
