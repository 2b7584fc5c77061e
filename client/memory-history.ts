/** Version history operations of the in-memory store. */
import { answerOf, problem, shown, valueAnswer } from './memory-answer.js';
import type { MemoryAnswer } from './memory-answer.js';
import type { MemoryTable } from './memory-table.js';

export function pastValue(table: MemoryTable, key: string, version: string): MemoryAnswer {
  const row = table.changesOf(key).find((change) => change.version === version)?.row;
  if (row !== undefined) return valueAnswer(row);
  return problem(404, 'key-not-found', 'That version has no value, or never was one of this key.');
}

export function listVersions(table: MemoryTable, parameters: URLSearchParams): MemoryAnswer {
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
      ...shown(row),
      bytes: row.value.length,
      ...(row.endsAt < Infinity || row.owner !== undefined ? { expiring: true } : {}),
      ...(before?.row === undefined ? { created: true } : {}),
    };
  });
  const next = left[limit];
  return answerOf({ key, versions, ...(next === undefined ? {} : { nextAfter: String(numberOf(next)) }) });
}
