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
} from '../client/index.js';

/** Exit codes by outcome. Each `meaning` must match the table in `docs/command_line.md` exactly. */
export const exitCodes = {
  done: { code: 0, meaning: 'done' },
  no: {
    code: 1,
    meaning:
      'no: the key is absent, the condition does not hold, the lock is taken, jobs failed, the file is not whole, or keys cannot be used',
  },
  usage: { code: 2, meaning: 'the command is wrong: it would fail again' },
  notApplied: { code: 3, meaning: 'no store was reached, or it cannot do it now: nothing was applied' },
  notAllowed: { code: 4, meaning: 'not allowed' },
  unknown: { code: 5, meaning: 'unknown: the write may or may not have been applied, or was in part' },
  interrupted: { code: 130, meaning: 'interrupted by Ctrl-C: a write may have been applied' },
} as const;

/** The outcome of a command, which determines its exit code. */
export type Ending = keyof typeof exitCodes;

/** An error in the command's arguments or inputs. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

const noes = [ConflictError, LockTimeoutError, OutOfBoundsError];

/** Maps an error to an outcome. `isWrite` states whether the command may have changed data. */
export function endingOf(error: unknown, isWrite: boolean): Ending {
  if (error instanceof UsageError) return 'usage';
  // After an unexpected error, a write may already have been sent.
  if (!(error instanceof KvorumError)) return isWrite ? 'unknown' : 'notApplied';
  if (error.applied === 'unknown') return isWrite ? 'unknown' : 'notApplied';
  if (error instanceof LockLostError) return 'unknown';
  if (noes.some((kind) => error instanceof kind) || error.code === 'history-compacted') return 'no';
  if (error instanceof AccessError) return 'notAllowed';
  // A proxy with no cluster behind it also responds, often with 404.
  if (error instanceof UnavailableError || error.code === 'unexpected-response') return 'notApplied';
  return 'usage';
}
