/**
 * What a call throws. Each class is something else to do for the caller; `applied` says whether a write may
 * have happened all the same.
 */

export type Applied = 'nothing' | 'unknown';

export interface ErrorFacts {
  /** The store's own code, such as `no-quorum`, or what the client found, such as `no-answer`. */
  code: string;
  applied: Applied;
  /** Under this the log of the worker that answered has a line. */
  requestId?: string | undefined;
  attempts?: number;
  cause?: unknown;
}

export class KvorumError extends Error {
  override name = 'KvorumError';
  readonly code: string;
  readonly applied: Applied;
  readonly requestId: string | undefined;
  /** How often the request was sent. */
  readonly attempts: number;

  constructor(message: string, { code, applied, requestId, attempts = 0, cause }: ErrorFacts) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.applied = applied;
    this.requestId = requestId;
    this.attempts = attempts;
  }
}

/** The condition did not hold: `version` is the key's current one, undefined if the key is absent. */
export class ConflictError extends KvorumError {
  override name = 'ConflictError';
  readonly version: string | undefined;

  constructor(message: string, facts: ErrorFacts & { version: string | undefined }) {
    super(message, facts);
    this.version = facts.version;
  }
}

/** The token is missing or wrong, or does not allow this. */
export class AccessError extends KvorumError {
  override name = 'AccessError';
}

/** The request itself is wrong, or the address is not that of a store: repeating it changes nothing. */
export class InvalidRequestError extends KvorumError {
  override name = 'InvalidRequestError';
}

/** A value that the codec cannot write, or a stored one that it cannot read. */
export class InvalidValueError extends KvorumError {
  override name = 'InvalidValueError';
  /** The key, relative to its collection, if a stored value could not be decoded. */
  readonly key: string | undefined;

  constructor(message: string, facts: ErrorFacts & { key?: string | undefined }) {
    super(message, facts);
    this.key = facts.key;
  }
}

/** The store cannot do it now, and certainly nothing was applied, now or later. */
export class UnavailableError extends KvorumError {
  override name = 'UnavailableError';
}

/** The write may or may not have been applied, or may still be: read the key. */
export class UnknownOutcomeError extends KvorumError {
  override name = 'UnknownOutcomeError';
}

/** The store's release or settings do not allow this call. */
export class UnsupportedError extends KvorumError {
  override name = 'UnsupportedError';
}

/** The number would have left its bounds: nothing was added. */
export class OutOfBoundsError extends KvorumError {
  override name = 'OutOfBoundsError';
}

/** Another has had the lock for as long as was waited. */
export class LockTakenError extends KvorumError {
  override name = 'LockTakenError';
}

/** The lock is not held any more, so another may have it. */
export class LockLostError extends KvorumError {
  override name = 'LockLostError';
}
