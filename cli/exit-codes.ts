/**
 * What a command's exit code says to a script. "No" and "I could not ask" are apart, so that a store out of
 * reach never looks like an absent key.
 */
import {
  AccessError,
  ConflictError,
  KvorumError,
  LockLostError,
  LockTakenError,
  OutOfBoundsError,
  UnavailableError,
} from '../client/index.js';

/** The meanings are those of the table in `docs/command_line.md`, word for word. */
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

export type Ending = keyof typeof exitCodes;

/** What the person typed cannot be done as it stands. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

const noes = [ConflictError, LockTakenError, OutOfBoundsError];

export function endingOf(error: unknown, isWrite: boolean): Ending {
  if (error instanceof UsageError) return 'usage';
  // Nobody foresaw it: a write may have been sent.
  if (!(error instanceof KvorumError)) return isWrite ? 'unknown' : 'notApplied';
  if (error.applied === 'unknown') return isWrite ? 'unknown' : 'notApplied';
  if (error instanceof LockLostError) return 'unknown';
  if (noes.some((kind) => error instanceof kind) || error.code === 'history-gone') return 'no';
  if (error instanceof AccessError) return 'notAllowed';
  // A proxy without a store behind it answers too, often with 404.
  if (error instanceof UnavailableError || error.code === 'not-a-store') return 'notApplied';
  return 'usage';
}
