/** Version history operations of the in-memory store. */
import {
  okResponse,
  problemResponse,
  rowToJsonFields,
  valueResponse,
  type FakeHttpResponse,
} from './in-memory-responses.js';
import type { FakeStoreTable } from './in-memory-table.js';

export function readPastVersion(table: FakeStoreTable, key: string, version: string): FakeHttpResponse {
  const row = table.changesOf(key).find((change) => change.version === version)?.row;
  if (row !== undefined) return valueResponse(row);
  return problemResponse('key-not-found', 'The key has no value at that version.');
}

export function listVersions(table: FakeStoreTable, parameters: URLSearchParams): FakeHttpResponse {
  const key = parameters.get('key') ?? '';
  const changes = table.changesOf(key);
  const from = Number(parameters.get('after') ?? 0);
  const limit = Number(parameters.get('limit') ?? 100);
  const numberOf = ({ version }: { version: string }) => Number(version.slice(2));
  const left = changes.filter((change) => from === 0 || numberOf(change) <= from);
  const versions = left.slice(0, limit).map((change) => {
    const { row, version } = change;
    if (row === undefined) return { version, deleted: true };
    const before = changes[changes.indexOf(change) + 1];
    return {
      ...rowToJsonFields(row),
      bytes: row.value.length,
      ...(row.expiresAtMs < Infinity ? { expiring: true } : {}),
      ...(before?.row === undefined ? { created: true } : {}),
    };
  });
  const next = left[limit];
  return okResponse({ key, versions, ...(next === undefined ? {} : { nextAfter: String(numberOf(next)) }) });
}
