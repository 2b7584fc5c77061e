/** Applies the client's endpoint selection to the requests that bypass the client. */
import { Exchanges } from '../../client/src/transport/exchanges.js';
import { createFetchClient, type Fetch } from '../../client/src/transport/fetch.js';
import { slowRequestMs } from '../../client/src/transport/endpoints.js';
import { withTimeout } from '../../client/src/transport/timeout.js';

/**
 * Returns a function that lists `workers` in the order in which to try them, starting with a ready one if
 * possible. The function takes at most half of `timeoutMs`.
 */
export function createWorkerOrder(
  workers: readonly string[],
  fetch: Fetch,
  timeoutMs: number,
): () => Promise<string[]> {
  const { endpoints } = new Exchanges(createFetchClient(fetch), workers, 0);
  const slowMs = Math.min(slowRequestMs, timeoutMs / workers.length);
  return async () =>
    endpoints.startingAt(
      await withTimeout(timeoutMs / 2, undefined, undefined, () => endpoints.select(slowMs)),
    );
}
