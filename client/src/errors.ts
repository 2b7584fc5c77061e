/**
 * Error classes of the client library. Errors are grouped into classes by how the caller should handle them.
 * The `applied` property of each error states whether the failed write may have taken effect.
 */

/** The effect of a failed call: `nothing` was applied, or it is `unknown` whether a write took effect. */
export type Applied = 'nothing' | 'unknown';

/** Constructor options of {@link KvorumError}. */
export interface KvorumErrorOptions {
  /** Error code from the server, such as `no-quorum`, or from the client, such as `no-response`. */
  code: string;
  applied: Applied;
  /** ID of the request in the responding worker's log. */
  requestId?: string | undefined;
  keys?: readonly string[] | undefined;
  attempts?: number;
  cause?: unknown;
}

/** Base class of all errors thrown by the client. An aborted call throws its signal's reason instead. */
export class KvorumError extends Error {
  override name = 'KvorumError';
  /** Machine-readable error code from the server, such as `no-quorum`, or the client, such as `no-response`. */
  readonly code: string;
  /** Whether a write may have taken effect despite the error. */
  readonly applied: Applied;
  /** ID of the request in the responding worker's log, or undefined if the response had none. */
  readonly requestId: string | undefined;
  /** Number of attempts that the client made. */
  readonly attempts: number;
  /**
   * The keys whose condition or increment failed, including the prefix of their collection. It is empty for other
   * errors, and if the server has not disclosed the keys.
   */
  readonly keys: readonly string[];

  constructor(
    message: string,
    { code, applied, requestId, attempts = 0, keys = [], cause }: KvorumErrorOptions,
  ) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.applied = applied;
    this.requestId = requestId;
    this.attempts = attempts;
    this.keys = keys;
  }
}

/**
 * A condition such as `ifMatch` was not met. `keys` names the keys. For a single-key call, `version` is the
 * key's current version, or undefined if it is absent.
 */
export class ConflictError extends KvorumError {
  override name = 'ConflictError';
  readonly version: string | undefined;

  constructor(message: string, errorOptions: KvorumErrorOptions & { version: string | undefined }) {
    super(message, errorOptions);
    this.version = errorOptions.version;
  }
}

/** Authentication or authorization failed: the token is missing, invalid or lacks a permission. */
export class AccessError extends KvorumError {
  override name = 'AccessError';
}

/** The request is invalid, or the address is not a Kvorum endpoint. Retrying will not help. */
export class InvalidRequestError extends KvorumError {
  override name = 'InvalidRequestError';
}

/** Creates an `InvalidRequestError` that states that nothing was applied. For internal use. */
export function invalidRequestError(message: string, code = 'malformed-request'): InvalidRequestError {
  return new InvalidRequestError(message, { code, applied: 'nothing' });
}

/** The codec could not encode a value or decode a stored one. */
export class InvalidValueError extends KvorumError {
  override name = 'InvalidValueError';
  /** The key, relative to its collection, if a stored value could not be decoded. */
  readonly key: string | undefined;

  constructor(message: string, errorOptions: KvorumErrorOptions & { key?: string | undefined }) {
    super(message, errorOptions);
    this.key = errorOptions.key;
  }
}

/**
 * The cluster is unreachable, overloaded or temporarily unable to serve the request. The request was not and
 * will not be applied, so it is safe to retry.
 */
export class UnavailableError extends KvorumError {
  override name = 'UnavailableError';
}

/** The write may have been applied, or may still be applied later. Read the key before retrying. */
export class UnknownOutcomeError extends KvorumError {
  override name = 'UnknownOutcomeError';
}

/**
 * Returns the error for a call that has failed after its earlier requests were applied. For internal use.
 *
 * @param progress - What those requests did, such as `deleting 40 key(s)`.
 * @param error - The error of the failed request. Anything other than a {@link KvorumError} is returned as is.
 */
export function partialOutcomeError(progress: string, error: unknown): unknown {
  if (!(error instanceof KvorumError)) return error;
  const { message, code, requestId, attempts } = error;
  const errorOptions = { code, requestId, attempts, cause: error, applied: 'unknown' } as const;
  return new UnknownOutcomeError(`After ${progress}, a request failed: ${message}`, errorOptions);
}

/** The cluster's version or configuration does not support this call. */
export class UnsupportedError extends KvorumError {
  override name = 'UnsupportedError';
}

/** An increment would have violated `min` or `max`. The counter is unchanged. */
export class OutOfBoundsError extends KvorumError {
  override name = 'OutOfBoundsError';
}

/** Timed out waiting for a lock that another client holds. */
export class LockTimeoutError extends KvorumError {
  override name = 'LockTimeoutError';
}

/** A lock, job claim or lease was lost or could not be renewed in time. Another client may hold it now. */
export class LockLostError extends KvorumError {
  override name = 'LockLostError';
}

/** Returns whether a call failed because of an outage or a proxy, and was not rejected by Kvorum or the client. */
export function isOutage(error: unknown): boolean {
  if (error instanceof UnavailableError || error instanceof UnknownOutcomeError) return true;
  return error instanceof KvorumError && error.code === 'unexpected-response';
}
