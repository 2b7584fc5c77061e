/** Timeout and cancellation helpers for promises. */

/** Maximum delay that `setTimeout` supports. */
export const maxTimerMs = 2 ** 31 - 1;

/**
 * Runs `work` with a timeout. Resolves to its result, or to `fallback` if it takes longer than `limitMs`. If
 * the signal `outer` aborts first, rejects with that signal's reason.
 *
 * `work` receives its own abort signal, which aborts as soon as the returned promise settles.
 */
export function withTimeout<Result>(
  limitMs: number,
  outer: AbortSignal | undefined,
  fallback: Result,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const inner = new AbortController();
  return new Promise<Result>((resolve, reject) => {
    const end = () => {
      clearTimeout(timer);
      outer?.removeEventListener('abort', stop);
      inner.abort();
    };
    const stop = () => {
      reject(outer?.reason as Error);
      end();
    };
    const expire = () => {
      resolve(fallback);
      end();
    };
    const timer = setTimeout(expire, Math.min(limitMs, maxTimerMs));
    if (outer?.aborted === true) {
      stop();
      return;
    }
    outer?.addEventListener('abort', stop);
    work(inner.signal).then(resolve, reject).finally(end);
  });
}

/** Resolves after `ms` milliseconds. Rejects if `signal` aborts first. */
export function sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return withTimeout(ms, signal, undefined, neverSettles);
}

/** Returns a promise that never settles. */
export function neverSettles(): Promise<never> {
  return new Promise(() => undefined);
}
