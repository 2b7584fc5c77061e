/** The polling helper for tests that run in real time. It imports nothing, so it works in every runtime. */

/** Records a value for the timeout message, and returns it. */
type Observe = <V>(value: V) => V;
type Probe<T> = (observe: Observe) => T | Promise<T>;
type Description = string | (() => string);
type Found<T> = Exclude<T, false | null | undefined>;

/** Less than Jest's default test timeout, which would hide the last observation. */
const defaultTimeoutMs = 50_000;
// Captured here, so that fake timers and mocked clocks do not affect polling.
const startTimer = setTimeout;
const now = performance.now.bind(performance);

/**
 * Polls until `probe` returns a value other than `false`, `null` or `undefined`, and returns that value.
 *
 * Operational errors, such as a refused connection or a missing file, mean that the condition is not met yet.
 * Failed assertions and programming errors are rethrown immediately.
 *
 * @param what - Describes the condition in the timeout message. Defaults to the source code of `probe`.
 * @param probe - Checks the condition. It can pass the state that it has read to `observe`.
 * @throws Error with the last observation and the last result or error, if `timeoutMs` elapses.
 * @example
 * await until('the key to expire', async (observe) => observe((await fetch(url)).status) === 404);
 */
export function until<T>(
  what: Description,
  probe: Probe<T>,
  timeoutMs?: number,
  maxIntervalMs?: number,
): Promise<Found<T>>;
export function until<T>(probe: Probe<T>): Promise<Found<T>>;
export async function until(
  ...args: [Probe<unknown>] | [Description, Probe<unknown>, number?, number?]
): Promise<unknown> {
  const [what, probe, timeoutMs = defaultTimeoutMs, maxIntervalMs = 100] =
    args.length === 1 ? [String(args[0]), args[0]] : args;
  const startedAt = now();
  let observed: unknown;
  for (;;) {
    let outcome: unknown;
    let intervalMs = maxIntervalMs;
    try {
      const returned = probe((value) => (observed = value));
      outcome = await returned;
      if (outcome !== false && outcome !== null && outcome !== undefined) return outcome;
      // A synchronous probe sends no requests, so it can run more often.
      if (outcome === returned) intervalMs = Math.min(maxIntervalMs, 2 + (now() - startedAt) / 100);
    } catch (error) {
      if (isTestFailure(error)) throw error;
      outcome = error;
    }
    if (now() - startedAt >= timeoutMs) {
      const lines = [
        `Timed out after ${timeoutMs} ms waiting for: ${typeof what === 'string' ? what : what()}`,
        `Last result: ${String(outcome)}`,
        ...(observed === undefined ? [] : [`Last observation: ${JSON.stringify(observed)}`]),
      ];
      throw new Error(lines.join('\n'), { cause: outcome });
    }
    await new Promise((resolve) => startTimer(resolve, intervalMs));
  }
}

/**
 * Returns whether an error is a failed assertion or a programming error. It compares names, because
 * `instanceof` does not recognize errors from outside Jest's sandbox.
 */
function isTestFailure(error: unknown): boolean {
  if (typeof error !== 'object' || error === null) return true;
  const { name, message } = error as Error;
  // `fetch` reports network failures as a TypeError.
  if (name === 'TypeError') return message !== 'fetch failed' && message !== 'terminated';
  // Jest omits `matcherResult` for some failures, but their messages start with the `expect` call.
  if ('matcherResult' in error || /^\S*expect\(/.test(message)) return true;
  return ['AssertionError', 'RangeError', 'ReferenceError', 'SyntaxError'].includes(name);
}
