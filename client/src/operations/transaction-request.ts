/** Requests to `/v1/txn`. */
import type { HttpCollection } from '../http-collection.js';
import { requestJson, unrecordedRetry, type JsonRow } from '../transport/json-request.js';
import type { ParsedResponse } from '../transport/response.js';
import type { CallOptions } from '../transport/transport.js';

/** A condition on the stored state of a key. It has one of `version`, `absent` and `exists`. */
export interface Condition {
  key: string;
  version?: string;
  absent?: true;
  exists?: true;
}

interface ConditionalWrite {
  key: string;
  ifMatch?: string | undefined;
  ifNoneMatch?: string | undefined;
  ifAbsent?: boolean | undefined;
}

/** The body of a transaction request. Its keys include the collection's prefix. */
export interface TransactionBody {
  if?: readonly Condition[] | null;
  do?: readonly ConditionalWrite[] | null;
  read?: readonly string[];
}

export interface TransactionResponse {
  /** The version of all writes. Present only if the keys share a hash tag. */
  version?: string;
  /** One entry per write: its version, or null for a delete. */
  versions?: (string | null)[];
  incrementResults?: number[];
  enqueued?: string[];
  rows: JsonRow[];
  /** Set if all writes were deletes of absent keys. The cluster has then not recorded the idempotency key. */
  unchanged?: boolean;
}

interface TransactionCall extends CallOptions {
  content: TransactionBody;
  idempotencyKey?: string | undefined;
  /** Whether an unmet condition proves that no earlier attempt of the request can be applied. */
  hasVersionCondition?: boolean;
}

/**
 * Sends a transaction and returns its response. A transaction without writes is sent as a read, so its
 * outcome is never unknown.
 */
export function sendTransaction(
  store: HttpCollection<unknown>,
  { idempotencyKey, ...call }: TransactionCall,
): Promise<TransactionResponse> {
  const isRead = (call.content.do ?? []).length === 0;
  const review = (response: ParsedResponse, body: Partial<TransactionResponse>, isUncertain: boolean) => {
    if (isUncertain && body.unchanged === true) return unrecordedRetry(response);
    if (response.code === 'done' || !Array.isArray(body.rows) || body.rows.length === 0) return response;
    const keys = failedKeys(call.content, body.rows);
    return { ...response, keys, detail: `${response.detail} Keys: ${JSON.stringify(keys)}.` };
  };
  const headers: Record<string, string> =
    isRead || idempotencyKey === undefined ? {} : { 'Idempotency-Key': idempotencyKey };
  const request = { method: 'POST', target: '/v1/txn', field: 'rows', headers, isRead, review } as const;
  return requestJson(store, { ...call, ...request });
}

/**
 * Returns the keys that caused a rejection. `rows` has the state of all keys with a condition if one is not met,
 * and otherwise that of the failed write. The server sends only rows that the client may read.
 */
function failedKeys(content: TransactionBody, rows: readonly JsonRow[]): string[] {
  const versions = new Map(rows.map(({ key, version }) => [key, version]));
  const conditions = (content.if ?? []).map(({ key, version = '*', absent }): ConditionalWrite =>
    absent ? { key, ifAbsent: true } : { key, ifMatch: version },
  );
  const failed = [...conditions, ...(content.do ?? [])].filter(({ key, ifMatch, ifNoneMatch, ifAbsent }) => {
    const version = versions.get(key);
    if (version === undefined) return versions.has(key) && ifMatch !== undefined;
    const matches = (expected?: string) => expected === '*' || expected === version;
    return ifAbsent === true || matches(ifNoneMatch) || !matches(ifMatch ?? '*');
  });
  return [...new Set((failed.length > 0 ? failed : rows).map(({ key }) => key))];
}
