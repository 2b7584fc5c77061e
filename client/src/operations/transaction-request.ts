/** Requests to `/v1/txn`. */
import type { HttpCollection } from '../http-collection.js';
import { requestJsonWrite, unrecordedRetry, type JsonRow } from '../transport/json-request.js';
import type { ParsedResponse } from '../transport/response.js';
import type { CallOptions } from '../transport/transport.js';

/** The body of a transaction request. Its keys include the collection's prefix. */
export interface TransactionBody {
  if?: readonly object[];
  do?: readonly object[] | null;
  read?: readonly string[];
}

export interface TransactionResponse {
  /** The version of all writes. Present only if the keys share a hash tag. */
  version?: string;
  /** One entry per write: its version, or null for a delete. */
  versions?: (string | null)[];
  rows: JsonRow[];
  /** Set if all writes were deletes of absent keys. The cluster has then not recorded the idempotency key. */
  unchanged?: boolean;
}

interface TransactionCall extends CallOptions {
  content: TransactionBody;
  /** Whether an unmet condition proves that no earlier attempt of the request can be applied. */
  hasVersionCondition?: boolean;
  /** The keys whose versions a session records, without the prefix: the first keys of `do`, or else of `read`. */
  sessionKeys?: readonly string[];
}

/**
 * Sends a transaction and returns its response. A transaction without writes is sent as a read, so its
 * outcome is never unknown.
 */
export function sendTransaction(
  store: HttpCollection<unknown>,
  { sessionKeys = [], ...call }: TransactionCall,
): Promise<TransactionResponse> {
  const isRead = (call.content.do ?? []).length === 0;
  const review = (response: ParsedResponse, body: object, isUncertain: boolean): ParsedResponse =>
    isUncertain && (body as TransactionResponse).unchanged === true ? unrecordedRetry(response) : response;
  return requestJsonWrite<TransactionResponse>(
    store,
    sessionKeys,
    { ...call, method: 'POST', target: '/v1/txn', field: 'rows', isRead, review },
    ({ version, versions, rows }) =>
      sessionKeys.map((_, at) => (isRead ? rows[at]?.version : (versions?.[at] ?? version))),
  );
}
