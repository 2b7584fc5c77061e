/** Sends operations to `/v1/batch`, split into as many requests as the server's limits require. */
import type { WriteOptions } from '../collection.js';
import { partialOutcomeError } from '../errors.js';
import { requestJson, unrecordedRetry, type JsonRequest, type JsonRow } from '../transport/json-request.js';
import type { HttpCollection } from '../http-collection.js';
import type { CallOptions } from '../transport/transport.js';

/** A batch operation in wire format. `key` includes the collection's prefix. */
export interface BatchOperationRow extends Omit<JsonRow, 'version'>, WriteOptions {
  op: string;
}

export interface BatchResultRow extends Omit<JsonRow, 'key'> {
  status: number;
}

interface ResponseBody {
  results: BatchResultRow[];
}

/** Maximum number of operations in one batch request, as enforced by the server. */
const maxOperations = 1_000;
/**
 * Maximum total length of the keys and values in one batch request, in characters. JSON escaping can expand a
 * character to six bytes. Even then, the keys and values stay below the server's limit of 8 MiB per request.
 */
const maxLength = 2 ** 20;

/** Executes `rows` and yields their results in order. `timeoutMs` applies to each request. */
export async function* executeBatchRows(
  store: HttpCollection<unknown>,
  rows: readonly BatchOperationRow[],
  callOptions: CallOptions,
): AsyncGenerator<BatchResultRow, void, undefined> {
  for (let from = 0; from < rows.length;) {
    const content = takeRequestRows(rows.slice(from, from + maxOperations));
    const isRead = content.every(({ op }) => op === 'get');
    const request = { method: 'POST', isRead, target: '/v1/batch', field: 'results', content } as const;
    const call = { ...callOptions, ...request, review: reviewDeletions(content) };
    try {
      yield* (await requestJson<ResponseBody>(store, call)).results;
    } catch (error) {
      throw from === 0 ? error : partialOutcomeError(`${from} of ${rows.length} operations`, error);
    }
    from += content.length;
  }
}

/** Returns a hook that fails a successful retry if an earlier attempt makes the result of a deletion unreliable. */
function reviewDeletions(rows: readonly BatchOperationRow[]): JsonRequest['review'] {
  // An attempt with a definite result for every operation, even if some failed, cannot be applied later.
  let finishedAttempts = 0;
  return (response, body, isUncertain, attempts) => {
    const { results } = body as Partial<ResponseBody>;
    if (results === undefined) return response;
    if (isUncertain && response.code === 'done')
      for (const [at, { status }] of results.entries()) {
        const row = rows[at];
        if (row?.op !== 'delete') continue;
        const foundNoKey = status === 404 || (status === 412 && 'ifMatch' in row && row.ifMatch === '*');
        if (foundNoKey && attempts > finishedAttempts) return unrecordedRetry(response);
      }
    if (response.status !== 504) finishedAttempts += 1;
    return response;
  };
}

/**
 * Returns the operations from the start of `rows` that can be sent together in one batch request.
 *
 * The request is cut off at the size limit, or before a write to a key that the same request reads. The
 * reason for the second rule is that a read is retried in a later request if its value does not fit in the
 * response. The retried read would then see the write, although the read came first.
 */
function takeRequestRows(rows: readonly BatchOperationRow[]): readonly BatchOperationRow[] {
  const read = new Set<string>();
  let length = 0;
  const end = rows.findIndex(({ op, key, value = '', valueBase64 = '' }, at) => {
    if (op === 'get') read.add(key);
    length += value.length + valueBase64.length + key.length;
    return at > 0 && (length > maxLength || (op !== 'get' && read.has(key)));
  });
  return rows.slice(0, end < 0 ? rows.length : end);
}
