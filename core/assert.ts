/**
 * Assertions that remain enabled in production. A failed assertion indicates a bug in Kvorum, never a bad
 * request or an external failure, so the process logs it and exits to be restarted. Unvalidated input must
 * never be able to trigger one.
 */

/** A violated invariant. `details` is diagnostic data for the process log and is not shown to users. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
  constructor(
    message: string,
    readonly details: Readonly<Record<string, unknown>> = {},
  ) {
    super(message);
  }
}

/**
 * Throws an {@link AssertionError} unless `condition` is true. On a hot path, omit `details` or guard the
 * call, because the object is built even if the assertion passes.
 */
export function assert(
  condition: boolean,
  message: string,
  details?: Readonly<Record<string, unknown>>,
): asserts condition {
  if (!condition) throw new AssertionError(message, details);
}

/** Exhaustiveness check for a `switch`. A call does not compile while a case is missing. */
export function unreachable(value: never): never {
  throw new AssertionError('unexpected value in an exhaustive switch', { value });
}
