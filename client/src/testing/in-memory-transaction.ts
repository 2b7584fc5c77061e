/** Transactions of the in-memory store. */
import type { FetchInit } from '../transport/fetch.js';
import { isValidDelay, storeJob } from './in-memory-queue.js';
import {
  computeIncrement,
  okResponse,
  problemResponse,
  rowToJsonFields,
  toBytes,
  validateKey,
  type FakeHttpResponse,
} from './in-memory-responses.js';
import type { FakeStoreTable } from './in-memory-table.js';
import {
  buildRow,
  findFailedPrecondition,
  tagOf,
  validateOperations,
  type FakeStoreOperation,
} from './in-memory-write.js';

interface Transaction {
  /** The conditions of `if`, followed by those of the writes. */
  conditions: FakeStoreOperation[];
  writes: FakeStoreOperation[];
  reads: string[];
  /** The distinct placements of the keys; see {@link placementOf}. A tagged transaction has one. */
  placements: Set<string>;
}

interface RequestBody {
  if?: { key: string; version?: string; absent?: true }[] | null;
  do?: FakeStoreOperation[] | null;
  read?: string[] | null;
}

const maxBodyBytes = 2 ** 20;
const maxItems = 1_000;
const maxReadBytes = 8 * 2 ** 20;

/** Handles `POST /v1/txn`. */
export function transact(
  table: FakeStoreTable,
  _parameters: URLSearchParams,
  { body = '' }: FetchInit,
): FakeHttpResponse {
  if (toBytes(body).length > maxBodyBytes)
    return problemResponse('body-too-large', `A transaction is at most ${maxBodyBytes} bytes long.`);
  const transaction = parse(JSON.parse(String(body)) as RequestBody);
  return validate(transaction) ?? findRejection(table, transaction) ?? commit(table, transaction);
}

/** Returns the keys within which the idempotency key of a transaction is unique. */
export function idempotencyScope(body: string): string[] {
  const { conditions, writes, reads, placements } = parse(JSON.parse(body) as RequestBody);
  const keys = [...keysOf(writes), ...keysOf(conditions), ...reads];
  return placements.size === 1 ? keys.slice(0, 1) : [...new Set(keys)].sort();
}

/** Returns the part of a key that determines its partition: its hash tag, or else the whole key. */
const placementOf = (key: string) => tagOf(key) ?? key;
const keysOf = (operations: readonly { key: string }[]) => operations.map(({ key }) => key);

function parse(body: RequestBody): Transaction {
  const [writes, reads] = [body.do ?? [], body.read ?? []];
  const conditions: FakeStoreOperation[] = [
    ...(body.if ?? []).map(({ key, version = '*', absent }) =>
      absent === true ? { op: 'if', key, ifAbsent: true } : { op: 'if', key, ifMatch: version },
    ),
    ...writes
      .filter(({ ifAbsent, ifMatch }) => ifAbsent === true || ifMatch !== undefined)
      .map(({ key, ifAbsent, ifMatch }) => ({ op: 'if', key, ifAbsent, ifMatch })),
  ];
  const placements = new Set([...keysOf(conditions), ...keysOf(writes), ...reads].map(placementOf));
  return { conditions, writes, reads, placements };
}

function validate({ conditions, writes, reads }: Transaction): FakeHttpResponse | undefined {
  const jobs = writes.filter(({ op }) => op === 'enqueue');
  const written = keysOf(writes.filter(({ op }) => op !== 'enqueue'));
  const items = Math.max(conditions.length, writes.length, reads.length);
  const keys = [...keysOf(conditions), ...keysOf(writes), ...reads];
  const violation = [
    keys.length === 0 && 'A transaction must specify at least one key.',
    keys.some((key) => validateKey(key) !== undefined) && 'A key is empty, too long, or contains NUL.',
    new Set(written).size < written.length && 'A transaction must not write the same key twice.',
    items > maxItems && `A transaction has at most ${maxItems} conditions, operations and reads each.`,
    jobs.some(({ key }) => tagOf(key) === undefined) && 'The name of a queue must contain a {tag}.',
    jobs.some(({ delay = 0 }) => !isValidDelay(delay)) && 'Invalid delay.',
    writes.some(hasInvalidNumber) && 'by, min and max must be integers.',
  ].find((message) => message !== false);
  if (violation !== undefined) return problemResponse('malformed-body', violation);
  return validateOperations(writes);
}

function hasInvalidNumber({ op, by, min, max }: FakeStoreOperation): boolean {
  return op === 'increment' && ![by, min ?? 0, max ?? 0].every(Number.isSafeInteger);
}

function rowsOf(table: FakeStoreTable, keys: readonly string[]): object[] {
  return keys.map((key) => {
    const row = table.get(key);
    return row === undefined ? { key, absent: true } : { key, ...rowToJsonFields(row) };
  });
}

function sumOf(table: FakeStoreTable, { key, by = 0, min = null, max = null }: FakeStoreOperation) {
  return computeIncrement(table.get(key), { by, min, max }, { rows: rowsOf(table, [key]) });
}

/** Returns the error response if the stored data does not permit the transaction. */
function findRejection(table: FakeStoreTable, transaction: Transaction): FakeHttpResponse | undefined {
  const { conditions, writes, reads } = transaction;
  if (conditions.some((condition) => findFailedPrecondition(condition, table.get(condition.key)))) {
    const rows = rowsOf(table, keysOf(conditions));
    return problemResponse('precondition-failed', 'A condition is not met.', '', { rows });
  }
  for (const write of writes) {
    if (findFailedPrecondition(write, table.get(write.key)) !== undefined)
      return problemResponse('precondition-failed', 'A key with ttl "keep" does not exist.', '', {
        rows: rowsOf(table, [write.key]),
      });
    const sum = write.op === 'increment' ? sumOf(table, write) : 0;
    if (typeof sum !== 'number') return sum;
  }
  if (reads.reduce((bytes, key) => bytes + (table.get(key)?.value.length ?? 0), 0) > maxReadBytes)
    return problemResponse('body-too-large', 'The values that the transaction reads exceed 8 MiB.');
  return undefined;
}

function commit(table: FakeStoreTable, { writes, reads, placements }: Transaction): FakeHttpResponse {
  const rows = rowsOf(table, reads);
  if (writes.length === 0) return okResponse({ rows });
  // As in a cluster, only keys with the same tag are certain to get the same version.
  const versionByPlacement = new Map([...placements].map((placement) => [placement, table.nextVersion()]));
  const isUnchanged = writes.every(({ op, key }) => op === 'delete' && table.get(key) === undefined);
  const incrementResults: unknown[] = [];
  const enqueued: string[] = [];
  const versions = writes.map((write) => {
    const { op, key, delay = 0 } = write;
    const version = versionByPlacement.get(placementOf(key)) ?? '';
    if (op === 'delete') table.delete(key, version);
    else if (op === 'enqueue') enqueued.push(storeJob(table, key, buildRow(write, version), delay));
    else if (op === 'put') table.put(key, buildRow(write, version, table.get(key)));
    else {
      const sum = sumOf(table, write) as number;
      incrementResults.push(sum);
      table.put(key, buildRow({ ...write, value: String(sum) }, version, table.get(key)));
    }
    return op === 'delete' ? null : version;
  });
  return okResponse({
    ...(placements.size === 1 && !isUnchanged && { version: [...versionByPlacement.values()][0] }),
    versions,
    ...(incrementResults.length > 0 && { incrementResults }),
    ...(enqueued.length > 0 && { enqueued }),
    rows,
    ...(isUnchanged && { unchanged: true }),
  });
}
