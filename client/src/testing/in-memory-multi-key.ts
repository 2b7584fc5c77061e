/** Multi-key operations of the in-memory store, by request path. */
import type { FetchInit } from '../transport/fetch.js';
import {
  okResponse,
  problemResponse,
  rowToJsonFields,
  type FakeHttpResponse,
} from './in-memory-responses.js';
import { exportRows, importRows } from './in-memory-export.js';
import { listVersions } from './in-memory-history.js';
import { claimJob, countJobs, redriveJob } from './in-memory-queue.js';
import { compareBytes, type FakeStoreChange, type FakeStoreTable } from './in-memory-table.js';
import { transact } from './in-memory-transaction.js';
import {
  buildRow,
  extendTtl,
  findFailedPrecondition,
  validateOperations,
  type FakeStoreOperation,
} from './in-memory-write.js';

type RequestHandler = (
  table: FakeStoreTable,
  parameters: URLSearchParams,
  init: FetchInit,
) => FakeHttpResponse | Promise<FakeHttpResponse>;

export const multiKeyHandlers: Record<string, RequestHandler | undefined> = {
  '/v1/batch': performBatch,
  '/v1/claim': claimJob,
  '/v1/export': exportRows,
  '/v1/history': listVersions,
  '/v1/import': importRows,
  '/v1/keys': listKeys,
  '/v1/queue': countJobs,
  '/v1/redrive': redriveJob,
  '/v1/txn': transact,
  '/v1/watch': waitForChanges,
};

const maxPageRows = 1_000;

function performBatch(
  table: FakeStoreTable,
  _parameters: URLSearchParams,
  init: FetchInit,
): FakeHttpResponse {
  const operations = JSON.parse(String(init.body ?? '')) as FakeStoreOperation[];
  const problem = validateOperations(operations);
  if (problem !== undefined) return problem;
  return okResponse({ results: operations.map((operation) => executeOperation(table, operation)) });
}

function executeOperation(table: FakeStoreTable, operation: FakeStoreOperation): object {
  const { op, key, ttl } = operation;
  const row = table.get(key);
  if (op === 'get') return row === undefined ? { status: 404 } : { status: 200, ...rowToJsonFields(row) };
  if (findFailedPrecondition(operation, row) !== undefined) return { status: 412, version: row?.version };
  if (op === 'renew' && row !== undefined)
    return { status: 200, version: row.version, ...extendTtl(row, Number(ttl)) };
  if (op === 'delete' && row === undefined) return { status: 404 };
  const version = table.nextVersion();
  if (op === 'delete') table.delete(key, version);
  else table.put(key, buildRow(operation, version, row));
  return { status: row === undefined ? 201 : 200, version };
}

function deleteKeys(table: FakeStoreTable, keys: string[], isConfirmed: boolean): FakeHttpResponse {
  if (!isConfirmed) return problemResponse('malformed-query', 'Specify either a range or all=true.');
  for (const key of keys) table.delete(key, table.nextVersion());
  return okResponse({ deleted: keys.length, complete: true });
}

function listKeys(
  table: FakeStoreTable,
  parameters: URLSearchParams,
  { method }: FetchInit,
): FakeHttpResponse {
  const text = (name: string) => parameters.get(name) ?? '';
  const [prefix, delimiter, after] = ['prefix', 'delimiter', 'after'].map(text) as [string, string, string];
  const [start, end] = [text('start'), parameters.get('end')];
  const isBeforeEnd = (key: string) => end === null || compareBytes(key, end) < 0;
  if (!isBeforeEnd(start)) return problemResponse('malformed-query', 'start must sort before end.');
  const keys = table.keys(prefix).filter((key) => compareBytes(key, start) >= 0 && isBeforeEnd(key));
  const isAll = prefix + start === '' && end === null;
  if (method === 'DELETE') return deleteKeys(table, keys, isAll === (text('all') === 'true'));
  if (text('count') === 'true') return okResponse({ count: keys.length });
  const groupOf = (key: string) => {
    const at = delimiter === '' ? -1 : key.indexOf(delimiter, prefix.length);
    return at < 0 ? key : key.slice(0, at + delimiter.length);
  };
  const names = [...new Set(keys.map(groupOf))];
  const direction = text('reverse') === 'true' ? -1 : 1;
  if (direction < 0) names.reverse();
  const left = names.filter((name) => after === '' || direction * compareBytes(name, after) > 0);
  const page = left.slice(0, Number(parameters.get('limit') ?? maxPageRows));
  const rows = page.flatMap((key): object[] => {
    const isCommonPrefix = delimiter !== '' && key.includes(delimiter, prefix.length);
    if (isCommonPrefix) return [{ prefix: key }];
    const row = table.get(key);
    if (row === undefined) return [];
    return [{ key, ...(text('values') === 'true' ? rowToJsonFields(row) : { version: row.version }) }];
  });
  return okResponse({ keys: rows, ...(left.length > page.length ? { nextAfter: page.at(-1) } : {}) });
}

async function waitForChanges(
  table: FakeStoreTable,
  parameters: URLSearchParams,
  { signal }: FetchInit,
): Promise<FakeHttpResponse> {
  const giveUpAt = performance.now() + 1_000 * Number(parameters.get('wait'));
  const since = Number(parameters.get('since') ?? table.position);
  if (!Number.isInteger(since)) return problemResponse('malformed-query', 'The cursor is malformed.');
  const [key, prefix] = [parameters.get('key'), parameters.get('prefix')];
  const isWatched = (change: FakeStoreChange) =>
    change.key === key || (prefix !== null && change.key.startsWith(prefix));
  for (;;) {
    const changes = table.since(since)?.filter(isWatched);
    if (changes === undefined)
      return problemResponse('history-compacted', 'The requested changes have been compacted.');
    const timeLeftMs = giveUpAt - performance.now();
    if (changes.length > 0 || timeLeftMs <= 0 || signal.aborted) {
      return okResponse({ changes: changes.map(toChangeRow), cursor: String(table.position) });
    }
    await table.waitForChange(timeLeftMs, signal);
  }
}

function toChangeRow({ row, ...change }: FakeStoreChange): object {
  return row === undefined ? { ...change, deleted: true } : { ...change, ...rowToJsonFields(row) };
}
