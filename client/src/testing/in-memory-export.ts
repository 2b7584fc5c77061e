/** Export and import for the in-memory store. */
import { KvorumError } from '../errors.js';
import { readExport, type ExportLine, type ExportRow } from '../operations/export-format.js';
import type { FetchInit } from '../transport/fetch.js';
import {
  okResponse,
  toBytes,
  validateKey,
  problemResponse,
  rowToJsonFields,
  type FakeHttpResponse,
} from './in-memory-responses.js';
import { queueOf } from './in-memory-queue.js';
import type { FakeStoreTable } from './in-memory-table.js';

type Outcome = 'created' | 'replaced' | 'unchanged' | 'skipped' | 'expired' | 'conflict';

const maxSamples = 10;

/** Responds with all rows of a prefix as one page. */
export function exportRows(table: FakeStoreTable, parameters: URLSearchParams): FakeHttpResponse {
  const all = table.keys(parameters.get('prefix') ?? '').flatMap((key) => {
    const row = table.get(key);
    if (row === undefined) return [];
    const timeLeftMs = row.expiresAtMs - performance.now();
    const expiresAt = timeLeftMs === Infinity ? undefined : new Date(Date.now() + timeLeftMs).toISOString();
    const ttl = timeLeftMs === Infinity ? undefined : Math.max(1, timeLeftMs) / 1_000;
    const delayMs = row.delivery === undefined ? (row.heldUntil ?? 0) - performance.now() : 0;
    const notBefore = delayMs > 0 ? new Date(Date.now() + delayMs).toISOString() : undefined;
    return [{ key, ...rowToJsonFields(row), ttl, expiresAt, notBefore }];
  });
  const omits = parameters.get('omitExpiring') === 'true';
  const keys = all.filter((row) => !omits || row.ttl === undefined);
  return okResponse({ keys, omitted: all.length - keys.length });
}

/**
 * Handles an import request in the in-memory fake of a cluster: parses the rows in the request body and
 * stores them in `table`.
 */
export async function importRows(
  table: FakeStoreTable,
  parameters: URLSearchParams,
  { body = '' }: FetchInit,
): Promise<FakeHttpResponse> {
  const onConflict = parameters.get('onConflict');
  const isDryRun = parameters.get('dryRun') === 'true';
  if (isDryRun && onConflict === null)
    return problemResponse('malformed-query', 'dryRun requires onConflict.');
  const lines: ExportLine[] = [];
  try {
    for await (const line of readExport([body], true)) lines.push(line);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return problemResponse('invalid-import', error.message);
  }
  const problem = lines.map(({ row }) => validateKey(row.key)).find((found) => found !== undefined);
  if (problem !== undefined) return problem;
  if (lines.some(({ row }) => row.notBefore !== undefined && queueOf(row.key) === undefined))
    return problemResponse('invalid-import', 'notBefore requires the key of a job.');
  const counts = { created: 0, replaced: 0, skipped: 0, unchanged: 0, expired: 0, conflict: 0 };
  const sampleKeys: Partial<Record<Outcome, string[]>> = { created: [], replaced: [], skipped: [] };
  for (const { row } of lines) {
    const outcome = importRow(table, row, onConflict, isDryRun);
    counts[outcome] += 1;
    if (counts[outcome] <= maxSamples) sampleKeys[outcome]?.push(row.key);
  }
  const { expired, conflict: conflicts, ...compared } = counts;
  const result = { rows: isDryRun ? 0 : counts.created + counts.replaced, expired, conflicts };
  return okResponse(onConflict === null ? result : { ...result, ...compared, sampleKeys });
}

function importRow(
  table: FakeStoreTable,
  row: ExportRow,
  onConflict: string | null,
  isDryRun: boolean,
): Outcome {
  const { key, value: text, valueBase64 = '', contentType = '', ttl = Infinity, expiresAt } = row;
  const current = table.get(key);
  const ttlMs = ttl === 'keep' ? (current?.expiresAtMs ?? Infinity) - performance.now() : ttl * 1_000;
  const timeLeftMs = Math.min(ttlMs, expiresAt === undefined ? Infinity : Date.parse(expiresAt) - Date.now());
  if (timeLeftMs <= 0) return 'expired';
  if (!isConditionMet(row, current?.version)) return 'conflict';
  const value = toBytes(text ?? Uint8Array.fromBase64(valueBase64));
  if (onConflict !== null && current !== undefined) {
    const isEqual = current.contentType === contentType && current.value.join() === value.join();
    if (onConflict === 'skip') return isEqual ? 'unchanged' : 'skipped';
    const hasSameTtl = Number.isFinite(current.expiresAtMs) === Number.isFinite(timeLeftMs);
    if (isEqual && hasSameTtl) return 'unchanged';
  }
  const outcome = current === undefined ? 'created' : 'replaced';
  if (isDryRun) return outcome;
  const version = table.nextVersion();
  const expiresAtMs = performance.now() + timeLeftMs;
  const delayMs = row.notBefore === undefined ? 0 : Date.parse(row.notBefore) - Date.now();
  const heldUntil = delayMs > 0 ? performance.now() + delayMs : undefined;
  if (row.deleted === true) table.delete(key, version);
  else table.put(key, { value, contentType, version, expiresAtMs, heldUntil });
  return outcome;
}

function isConditionMet({ ifAbsent, ifMatch, ifNoneMatch, ttl }: ExportRow, version?: string): boolean {
  if (version === undefined) return ifMatch === undefined && ttl !== 'keep';
  const isExcluded = ifAbsent === true || ifNoneMatch === '*' || ifNoneMatch === version;
  return !isExcluded && [undefined, '*', version].includes(ifMatch);
}
