/**
 * CLI exit codes. A negative result and a failed request have different codes, so that a script never
 * mistakes an unreachable cluster for a missing key.
 */
import {
  AccessError,
  ConflictError,
  KvorumError,
  LockLostError,
  LockTimeoutError,
  OutOfBoundsError,
  UnavailableError,
} from '../client/src/index.js';

/** Exit codes by outcome. Each `meaning` appears in the help text and in `docs/reference/cli.md`. */
export const exitCodes = {
  done: { code: 0, meaning: 'success' },
  no: {
    code: 1,
    meaning:
      'negative result: missing key, failed condition, lock timeout, failed jobs, invalid file or unavailable keys',
  },
  usage: { code: 2, meaning: 'invalid usage or request: a retry would fail too' },
  notApplied: { code: 3, meaning: 'cluster unreachable or unavailable: nothing was applied' },
  notAllowed: { code: 4, meaning: 'authentication failed or permission denied' },
  unknown: {
    code: 5,
    meaning: 'unknown outcome: the write may have been applied in full, in part or not at all',
  },
  interrupted: { code: 130, meaning: 'interrupted by Ctrl-C: a write may have been applied' },
} as const;

/** The outcome of a command, which determines its exit code. */
export type CommandOutcome = keyof typeof exitCodes;

/** An error in the command's arguments or inputs. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

const negativeResultErrors = [ConflictError, LockTimeoutError, OutOfBoundsError];

/**
 * Classifies the error of a failed CLI command. The result determines the exit code.
 *
 * @param isWrite - Whether the command writes data. If so, an unexpected error is classified as `unknown`,
 *   because the write may have been applied.
 */
export function toCommandOutcome(error: unknown, isWrite: boolean): CommandOutcome {
  if (error instanceof UsageError) return 'usage';
  // After an unexpected error, a write may already have been sent.
  if (!(error instanceof KvorumError) || error.applied === 'unknown')
    return isWrite ? 'unknown' : 'notApplied';
  if (error instanceof LockLostError) return 'unknown';
  if (negativeResultErrors.some((kind) => error instanceof kind) || error.code === 'history-compacted')
    return 'no';
  if (error instanceof AccessError) return 'notAllowed';
  // A proxy with no cluster behind it also responds, often with 404.
  if (error instanceof UnavailableError || error.code === 'unexpected-response') return 'notApplied';
  return 'usage';
}
