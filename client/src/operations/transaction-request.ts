/** Requests to `/v1/txn`, including their translation for workers of release 0.2.0. */
import { UnsupportedError } from '../errors.js';
import type { HttpCollection } from '../http-collection.js';
import { requestJsonWrite, unrecordedRetry, type JsonRow } from '../transport/json-request.js';
import type { ParsedResponse } from '../transport/response.js';
import type { CallOptions } from '../transport/transport.js';
import { toLegacyOperation } from './legacy-names.js';

/** The body of a transaction request. Its keys include the collection's prefix. */
export interface TransactionBody {
  if?: readonly object[];
  do?: readonly object[] | null;
  read?: readonly string[];
}

export interface TransactionResponse {
  /** The version of all writes. Present only if the keys share a hash tag. */
  version?: string;
  /** One entry per write: its version, or null for a delete. Release 0.2.0 omits it. */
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

/** Matches the messages with which release 0.2.0 rejects an unknown field or operation. */
const legacyRejection = /is no field of it|increment or append/;

/**
 * Sends a transaction and returns its response. A transaction without writes is sent as a read, so its
 * outcome is never unknown.
 *
 * @throws {@link UnsupportedError} if the transaction needs a feature that the worker does not have yet.
 */
export async function sendTransaction(
  store: HttpCollection<unknown>,
  { sessionKeys = [], ...call }: TransactionCall,
): Promise<TransactionResponse> {
  const operations = call.content.do ?? [];
  const isRead = operations.length === 0;
  const sent = { hasUnknownNames: false };
  const review = (response: ParsedResponse, body: object, isUncertain: boolean): ParsedResponse => {
    if (isUncertain && (body as TransactionResponse).unchanged === true) return unrecordedRetry(response);
    sent.hasUnknownNames = response.code === 'malformed-body' && legacyRejection.test(response.detail);
    if (!sent.hasUnknownNames && response.code !== 'different-tags') return response;
    const detail = `The worker runs release 0.2.0; upgrade the cluster to run this transaction. ${response.detail}`;
    return { ...response, status: 501, code: 'upgrade-not-finalized', detail };
  };
  const send = (content: TransactionBody) =>
    requestJsonWrite<TransactionResponse>(
      store,
      sessionKeys,
      { ...call, method: 'POST', target: '/v1/txn', field: 'rows', isRead, content, review },
      ({ version, versions, rows }) =>
        sessionKeys.map((_, at) => (isRead ? rows[at]?.version : (versions?.[at] ?? version))),
    );
  try {
    return await send(call.content);
  } catch (error) {
    if (!(error instanceof UnsupportedError && sent.hasUnknownNames)) throw error;
    return send({ ...call.content, do: operations.map(toLegacyOperation) });
  }
}
