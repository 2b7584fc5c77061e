/** Cancellable acquisition of a lock or a job claim. */
import { sleep } from '../transport/timeout.js';
import type { CallOptions } from '../transport/transport.js';

/**
 * How long to keep waiting for the response to a lock or job claim request after the caller has aborted it,
 * in milliseconds. If the response shows that the request succeeded, the lock or claim is released.
 */
const responseGraceMs = 500;
const releaseTimeoutMs = 2_000;

/**
 * Runs `request`, which acquires a lock or claims a job, and returns its result.
 *
 * If `signal` aborts, the request may still succeed on the server. This function therefore waits briefly for
 * the response, and calls `release` if the request did succeed. Errors from `release` are ignored.
 *
 * @throws The reason of `signal` if it aborts before the request has completed.
 */
export async function acquireOrReleaseOnAbort<Result>(
  signal: AbortSignal | undefined,
  request: (signal: AbortSignal | undefined) => Promise<Result>,
  release: (result: Result, callOptions: CallOptions) => Promise<unknown>,
): Promise<Result> {
  if (signal === undefined) return request(signal);
  signal.throwIfAborted();
  const delayed = new AbortController();
  const abort = () => delayed.abort();
  const abortLater = () => void sleep(responseGraceMs, delayed.signal).then(abort, abort);
  signal.addEventListener('abort', abortLater);
  try {
    const result = await request(delayed.signal);
    if (!signal.aborted) return result;
    await release(result, { timeoutMs: releaseTimeoutMs });
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    signal.removeEventListener('abort', abortLater);
    abort();
  }
  throw signal.reason;
}
