/** Sends a request to `/v1/txn` with the retries of the real client, and records it in the history. */
import { KvorumError } from '../../../client/src/index.js';
import {
  asHttpCollection,
  requestJson,
  unrecordedRetry,
} from '../../../client/src/transport/json-request.js';
import type { Actor } from './actor.js';
import { parseVersion, type Write } from './history.js';
import type { KeyRead, KeyWrite, TransactionRecord } from './transaction-history.js';

export type Condition = { key: string; version: string } | { key: string; absent: true };

export type Operation =
  | { op: 'put'; key: string; value: string; ttl?: number | 'keep' }
  | { op: 'delete'; key: string }
  | { op: 'increment'; key: string; by: number }
  | { op: 'enqueue'; key: string; value: string };

export interface TransactionRequest {
  if?: Condition[];
  do?: Operation[];
  read?: string[];
}

/** A row of a response. An absent key has no version. */
export interface ResponseRow {
  key: string;
  value?: string;
  version?: string;
}

interface ResponseBody {
  rows?: ResponseRow[];
  versions?: (string | null)[];
  incrementResults?: number[];
  truncated?: boolean;
  unchanged?: boolean;
}

/** Returns the rows of `read` if the transaction committed. Does not throw. */
export async function sendTransaction(
  actor: Actor,
  request: TransactionRequest,
): Promise<ResponseRow[] | undefined> {
  const { history } = actor;
  const { if: conditions = [], do: operations = [] } = request;
  const call = { start: actor.now(), end: Infinity, outcome: 'unknown' } as const;
  const record: TransactionRecord = {
    ...call,
    id: actor.unique(),
    reads: conditions.map(readOf),
    writes: [],
  };
  history.transactions.push(record);
  // The checkers of watches, TTLs, counters and queues see each operation as a separate write.
  const writes = operations.map((operation): Write => ({
    ...call,
    ...writeOf(operation),
    transaction: record,
  }));
  history.writes.push(...writes);
  const review = (status: number, { rows }: ResponseBody) => {
    if (status === 412 && rows !== undefined) recordConflict(actor, request, record, rows);
  };
  let rows: ResponseRow[] | undefined;
  record.writes = keyWritesOf(writes);
  try {
    const response = await requestJson<ResponseBody>(asHttpCollection(actor.kv), {
      ...{ method: 'POST', target: '/v1/txn', field: 'rows', content: request },
      isRead: operations.length === 0,
      review: (reply, body, isUncertain) => {
        review(reply.status, body);
        // As in the client: a delayed earlier attempt can still commit if this one changed nothing.
        return isUncertain && (body as ResponseBody).unchanged === true ? unrecordedRetry(reply) : reply;
      },
    });
    ({ rows } = response);
    record.outcome = 'committed';
    record.reads.push(...(rows ?? []).map(readOf));
    recordResults(writes, response);
    record.writes = keyWritesOf(writes);
    if (!isComplete(request, response))
      throw new Error(`${JSON.stringify(response)} does not answer ${JSON.stringify(request)}`);
  } catch (error) {
    if (error instanceof KvorumError && error.applied === 'nothing') record.outcome = 'aborted';
    actor.recordError(error);
  }
  record.end = actor.now();
  const outcome = ({ committed: 'applied', aborted: 'nothing', unknown: 'unknown' } as const)[record.outcome];
  for (const write of writes) Object.assign(write, { outcome, end: record.end });
  return rows;
}

function readOf({ key, value, version }: ResponseRow): KeyRead {
  return { key, row: version === undefined ? null : { version: parseVersion(version), value } };
}

function writeOf(operation: Operation): Omit<Write, 'start' | 'end' | 'outcome'> {
  const { op: kind, key } = operation;
  if (operation.op === 'delete') return { kind, key };
  if (operation.op === 'increment') return { kind, key, by: operation.by };
  if (operation.op === 'enqueue') return { kind, key, value: operation.value };
  const { value, ttl } = operation;
  return {
    ...{ kind, key, value },
    ...(typeof ttl === 'number' ? { ttlMs: 1_000 * ttl } : { keepsExpiry: ttl === 'keep' }),
  };
}

/** Converts writes for the serializability checker, which ignores renewals and jobs. */
export function keyWritesOf(writes: readonly Write[]): KeyWrite[] {
  return writes.flatMap(({ kind, key, value, version, by = 1, count, ttlMs, keepsExpiry }) => {
    const expires = ttlMs !== undefined || keepsExpiry === true;
    if (kind === 'increment') return { key, value: count?.toString(), version, by, expires };
    if (kind === 'put') return { key, value, version, expires };
    return kind === 'delete' ? { key, value: null } : [];
  });
}

function recordResults(writes: readonly Write[], { versions, incrementResults }: ResponseBody): void {
  const counts = (incrementResults ?? []).values();
  for (const [index, write] of writes.entries()) {
    const version = versions?.[index] ?? null;
    if (version !== null) write.version = parseVersion(version);
    const count = write.kind === 'increment' ? counts.next().value : undefined;
    if (count !== undefined) write.count = count;
  }
}

/** Returns whether a successful response has the rows and versions of its request, in the same order. */
function isComplete(
  { do: operations = [], read = [] }: TransactionRequest,
  { rows = [], versions, truncated }: ResponseBody,
): boolean {
  if (truncated === true) return true;
  const hasVersions = operations.every(({ op }, index) => (op === 'delete') === !versions?.[index]);
  return hasVersions && rows.map(({ key }) => key).join() === read.join();
}

/** Records the rows of a 412 as a snapshot. An earlier attempt of the call may still commit afterwards. */
function recordConflict(
  actor: Actor,
  { if: conditions = [], do: operations = [] }: TransactionRequest,
  { id, start }: TransactionRecord,
  rows: readonly ResponseRow[],
): void {
  const { history } = actor;
  const reads = rows.map(readOf);
  history.transactions.push({ id, start, end: actor.now(), outcome: 'committed', reads, writes: [] });
  const isMet = ({ key, version }: ResponseRow) =>
    rows.some((row) => row.key === key && row.version === version);
  const needsKey = operations.some((each) => each.op === 'put' && each.ttl === 'keep');
  if (!needsKey && conditions.every(isMet))
    history.unexpectedErrors.push(`${id}: the rows of a 412 meet all conditions: ${JSON.stringify(rows)}`);
}
