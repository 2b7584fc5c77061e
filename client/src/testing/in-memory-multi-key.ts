/** Multi-key operations of the in-memory store, by request path. */
import { decodeBase64 } from '../transport/base64.js';
import type { FetchInit } from '../transport/fetch.js';
import {
  okResponse,
  toBytes,
  validateKey,
  computeIncrement,
  problemResponse,
  rowToJsonFields,
  type IncrementArguments,
  type FakeHttpResponse,
} from './in-memory-responses.js';
import { exportRows, importRows } from './in-memory-export.js';
import { listVersions } from './in-memory-history.js';
import { claimJob, isValidDelay, redriveJob, storeJob } from './in-memory-queue.js';
import type { FakeStoreChange, FakeStoreRow, FakeStoreTable } from './in-memory-table.js';
import {
  canOwnDependentKeys,
  expiryAfterWrite,
  validateExpiry,
  extendTtl,
  findFailedPrecondition,
  type FakeStoreWrite,
} from './in-memory-write.js';

type RequestHandler = (
  table: FakeStoreTable,
  parameters: URLSearchParams,
  init: FetchInit,
) => FakeHttpResponse | Promise<FakeHttpResponse>;

interface Operation extends Partial<IncrementArguments>, FakeStoreWrite {
  value?: string;
  valueBase64?: string;
  contentType?: string;
  delay?: number;
}

interface Condition {
  key: string;
  version?: string;
  absent?: true;
}

interface Transaction {
  if?: Condition[];
  do?: Operation[];
  read?: string[];
}

export const multiKeyHandlers: Record<string, RequestHandler | undefined> = {
  '/v1/batch': performBatch,
  '/v1/claim': claimJob,
  '/v1/export': exportRows,
  '/v1/history': listVersions,
  '/v1/import': importRows,
  '/v1/keys': listKeys,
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
  const operations = JSON.parse(String(init.body ?? '')) as Operation[];
  const problem = validateOperations(operations);
  if (problem !== undefined) return problem;
  return okResponse({ results: operations.map((operation) => executeOperation(table, operation)) });
}

function validateOperations(operations: readonly Operation[]): FakeHttpResponse | undefined {
  return operations
    .map((operation) => validateKey(operation.key) ?? validateExpiry(operation, 'malformed-body'))
    .find((found) => found !== undefined);
}

/**
 * Returns whether the in-memory store can apply a write. The write's conditions must be met. If the write
 * sets `owner`, that key must exist and must not have an owner itself.
 *
 * @param transaction - All writes of the same transaction, which may create or delete the owner key.
 */
function isWritable(
  table: FakeStoreTable,
  write: Operation,
  transaction: readonly Operation[] = [],
): boolean {
  if (findFailedPrecondition(write, table.get(write.key)) !== undefined) return false;
  if (write.owner === undefined) return true;
  const stored = table.get(write.owner);
  const written = transaction.find(({ key }) => key === write.owner);
  return written === undefined
    ? canOwnDependentKeys(stored)
    : written.op !== 'delete' && canOwnDependentKeys(expiryAfterWrite(written, stored));
}

function executeOperation(table: FakeStoreTable, operation: Operation): object {
  const { op, key, ttl } = operation;
  const row = table.get(key);
  if (op === 'get') return row === undefined ? { status: 404 } : { status: 200, ...rowToJsonFields(row) };
  if (!isWritable(table, operation)) return { status: 412, version: row?.version };
  if (op === 'renew' && row !== undefined)
    return { status: 200, version: row.version, ...extendTtl(row, Number(ttl)) };
  if (op === 'delete' && row === undefined) return { status: 404 };
  const version = table.nextVersion();
  if (op === 'delete') table.delete(key, version);
  else table.put(key, buildRow(operation, version, row));
  return { status: row === undefined ? 201 : 200, version };
}

function deleteKeys(table: FakeStoreTable, prefix: string, isAll: boolean): FakeHttpResponse {
  if ((prefix === '') !== isAll) {
    return problemResponse('malformed-query', 'Specify either a prefix or all=true.');
  }
  const keys = table.keys(prefix);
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
  if (method === 'DELETE') return deleteKeys(table, prefix, text('all') === 'true');
  const keys = table.keys(prefix);
  if (text('count') === 'true') return okResponse({ count: keys.length });
  const groupOf = (key: string) => {
    const at = delimiter === '' ? -1 : key.indexOf(delimiter, prefix.length);
    return at < 0 ? key : key.slice(0, at + delimiter.length);
  };
  const names = [...new Set(keys.map(groupOf))];
  if (text('reverse') === 'true') names.reverse();
  const left = names.slice(after === '' ? 0 : names.indexOf(after) + 1);
  const page = left.slice(0, Number(parameters.get('limit') ?? maxPageRows));
  const rows = page.flatMap((key): object[] => {
    const isCommonPrefix = delimiter !== '' && key.length > prefix.length && key.endsWith(delimiter);
    if (isCommonPrefix) return [{ prefix: key }];
    const row = table.get(key);
    if (row === undefined) return [];
    return [{ key, ...(text('values') === 'true' ? rowToJsonFields(row) : { version: row.version }) }];
  });
  return okResponse({ keys: rows, ...(left.length > page.length ? { nextAfter: page.at(-1) } : {}) });
}

function transact(table: FakeStoreTable, _parameters: URLSearchParams, init: FetchInit): FakeHttpResponse {
  const { body = '' } = init;
  const { if: conditions = [], do: operations = [], read = [] } = JSON.parse(String(body)) as Transaction;
  const keys = [...conditions, ...operations].map(({ key }) => key).concat(read);
  const problem =
    keys.map(validateKey).find((found) => found !== undefined) ?? validateOperations(operations);
  if (problem !== undefined) return problem;
  const tags = new Set(keys.map((key) => /\{([^}]+)\}/.exec(key)?.[1]));
  if (new Set(keys).size > 1 && (tags.size > 1 || tags.has(undefined))) {
    return problemResponse('hash-tag-mismatch', 'All keys need the same {tag}.');
  }
  if (!operations.every(({ delay = 0 }) => isValidDelay(delay)))
    return problemResponse('malformed-body', 'Invalid delay.');
  const isMet = conditions.every(({ key, version }) => table.get(key)?.version === version);
  if (!isMet || !operations.every((operation) => isWritable(table, operation, operations))) {
    return problemResponse('precondition-failed', 'A condition is not met.');
  }
  const rows = read.map((key) => {
    const row = table.get(key);
    return row === undefined ? { key, absent: true } : { key, ...rowToJsonFields(row) };
  });
  const numbers: number[] = [];
  for (const { op, key, by = 0, min = null, max = null } of operations) {
    if (op !== 'increment') continue;
    const number = computeIncrement(table.get(key), { by, min, max });
    if (typeof number !== 'number') return number;
    numbers.push(number);
  }
  const updates = operations.filter(
    ({ op, ttl, ifAbsent, ifMatch }) =>
      op === 'increment' || ttl === 'keep' || ifAbsent === true || ifMatch !== undefined,
  );
  const owners = [...conditions, ...updates, ...rows].map(({ key }) => table.get(key)?.owner);
  if (operations.some(({ op, key }) => op === 'delete' && owners.includes(key))) {
    const detail = 'A transaction that deletes an owner cannot read its dependent keys.';
    return problemResponse('malformed-body', detail);
  }
  if (operations.length === 0) return okResponse({ rows });
  const version = table.nextVersion();
  const sums = numbers.values();
  for (const operation of operations) {
    const { op, key } = operation;
    if (op === 'delete') table.delete(key, version);
    else if (op === 'put') table.put(key, buildRow(operation, version, table.get(key)));
    else if (op === 'enqueue') storeJob(table, key, buildRow(operation, version), operation.delay ?? 0);
    else
      table.put(key, buildRow({ ...operation, value: String(sums.next().value) }, version, table.get(key)));
  }
  return okResponse({ version, incrementResults: numbers, rows });
}

async function waitForChanges(
  table: FakeStoreTable,
  parameters: URLSearchParams,
  { signal }: FetchInit,
): Promise<FakeHttpResponse> {
  const giveUpAt = performance.now() + 1_000 * Number(parameters.get('wait'));
  const since = Number(parameters.get('since') ?? table.position);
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

function buildRow(operation: Operation, version: string, before?: FakeStoreRow): FakeStoreRow {
  const { op, value, valueBase64 = '', contentType: type = '' } = operation;
  const contentType = op === 'increment' ? (before?.contentType ?? '') : type;
  const bytes = toBytes(value ?? decodeBase64(valueBase64));
  return { value: bytes, contentType, version, ...expiryAfterWrite(operation, before) };
}
