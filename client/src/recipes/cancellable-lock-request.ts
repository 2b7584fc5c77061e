/** Cancellable acquisition of a lock or a job claim. */
import { sleep } from '../transport/timeout.js';
import type { CallOptions } from '../transport/transport.js';

/** How long a cancelled acquisition waits for a response that may be in transit. */
const responseGraceMs = 500;
const releaseTimeoutMs = 2_000;

/**
 * Runs `request` and returns its result. If `signal` aborts meanwhile, the request may still succeed on the
 * server. It therefore gets a short grace period, and whatever it acquired is released on a best-effort basis.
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
