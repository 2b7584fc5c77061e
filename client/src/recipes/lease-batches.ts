/** Sends the conditional renewals and deletions of a lease in batches, and reports the result of each key. */
import type { HttpCollection } from '../http-collection.js';
import type { BatchResultRow } from '../operations/batch-requests.js';
import { requestJson, type JsonRequest } from '../transport/json-request.js';
import { createTimeoutCountdown, type CallOptions } from '../transport/transport.js';
import type { WriteResult } from '../collection.js';

/** A worker executes this many operations of a batch at once, so an unavailable key delays no others. */
const batchKeys = 256;
const concurrentBatches = 8;

/** Returns whether an operation was applied or failed its condition. Other results are temporary failures. */
const isFinal = ({ status }: BatchResultRow) => status < 300 || status === 404 || status === 412;

/** Accepts a partly failed batch. The transport retries a batch without progress, with backoff and failover. */
const review: JsonRequest['review'] = (response, { results }: { results?: BatchResultRow[] }) =>
  results?.some(isFinal) === true ? { ...response, code: 'done' } : response;

/**
 * Applies `operation` to each entry whose key still has the entry's version. Unlike `batch`, it keeps the
 * results of the other keys if some operations fail.
 *
 * @param onResult - Called for each entry with a final result. The caller retries the other entries.
 * @throws The error of a failed request, after all other requests have ended.
 */
export async function applyIfUnchanged<Entry extends WriteResult>(
  store: HttpCollection<unknown>,
  operation: { op: 'delete' } | { op: 'renew'; ttl: number },
  entries: readonly Entry[],
  { signal, timeoutMs = store.transport.options.timeoutMs }: CallOptions,
  onResult: (entry: Entry, wasUnchanged: boolean) => void,
): Promise<void> {
  const remainingMs = createTimeoutCountdown(timeoutMs, false);
  const send = async (part: Entry[]) => {
    const content = part.map(({ key, version }) => ({
      ...operation,
      key: store.prefix + key,
      ifMatch: version,
    }));
    const request = { method: 'POST', target: '/v1/batch', field: 'results', content, review } as const;
    const { results } = await requestJson<{ results: BatchResultRow[] }>(store, {
      ...request,
      signal,
      timeoutMs: Math.max(0, remainingMs()),
    });
    for (const [at, entry] of part.entries()) {
      const result = results[at];
      if (result !== undefined && isFinal(result)) onResult(entry, result.status < 300);
    }
  };
  const unsent = [...entries];
  const errors: unknown[] = [];
  const sendUnsent = async () => {
    while (unsent.length > 0)
      await send(unsent.splice(0, batchKeys)).catch((error: unknown) => errors.push(error));
  };
  await Promise.all(Array.from({ length: concurrentBatches }, sendUnsent));
  if (errors.length > 0) throw errors[0];
}
