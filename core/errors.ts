/**
 * User-visible errors. One table defines, for each error code, the party at fault, the HTTP status, whether
 * the request can be retried, and whether it may have been applied. All error responses use this table, so a
 * code has the same meaning on every path.
 */

/** The properties of an error code. */
export interface ErrorKind {
  /** A short summary that is the same for every occurrence (RFC 9457 section 3.1.3). */
  title: string;
  /** HTTP status code. */
  status: number;
  /** The cause: an invalid request (`caller`), the state of the cluster (`world`), or a bug (`program`). */
  fault: 'caller' | 'world' | 'program';
  /**
   * True if the same request may succeed later. If `applied` is `unknown`, a retry may apply it twice, unless
   * it is conditional or has an idempotency key.
   */
  retryable: boolean;
  /** Whether the request took effect. `unknown` means that it may or may not have been applied. */
  applied: 'nothing' | 'unknown';
}

const caller = { fault: 'caller', retryable: false, applied: 'nothing' } as const;
const world = { fault: 'world', retryable: true, applied: 'nothing' } as const;

export const errorKinds = {
  'malformed-request': { title: 'The request is not valid HTTP', status: 400, ...caller },
  'malformed-key': { title: 'The key is malformed', status: 400, ...caller },
  'malformed-query': { title: 'The query is malformed', status: 400, ...caller },
  'unknown-parameter': { title: 'The query has an unknown parameter', status: 400, ...caller },
  'malformed-header': { title: 'A header field is malformed', status: 400, ...caller },
  'malformed-body': { title: 'The body is malformed', status: 400, ...caller },
  'unexpected-body': { title: 'This request takes no body', status: 400, ...caller },
  unauthenticated: { title: 'The store asks who you are', status: 401, ...caller },
  forbidden: { title: 'You may not do this', status: 403, ...caller },
  'tls-required': { title: 'The store takes requests by TLS alone', status: 403, ...caller },
  'foreign-page': { title: 'Browsers may not ask this from there', status: 403, ...caller },
  'unknown-path': { title: 'There is nothing at this path', status: 404, ...caller },
  'key-not-found': { title: 'The key does not exist', status: 404, ...caller },
  'method-not-allowed': { title: 'The method is not allowed here', status: 405, ...caller },
  'request-timeout': { title: 'The request did not arrive in time', status: 408, ...caller, retryable: true },
  'length-required': { title: 'The length of the body is required', status: 411, ...caller },
  'not-a-number': { title: 'The value is no whole number', status: 409, ...caller },
  'out-of-bounds': { title: 'The number would leave its bounds', status: 409, ...caller },
  // The original request was applied, but the lock or claim that it acquired has been lost since.
  'lease-over': { title: 'The lock or claim is no longer held', status: 409, ...caller, applied: 'unknown' },
  'different-tags': { title: 'The keys have different tags', status: 409, ...caller },
  'history-gone': { title: 'The history does not reach back so far', status: 410, ...caller },
  'precondition-failed': { title: 'The precondition does not hold', status: 412, ...caller },
  'value-too-large': { title: 'The value is too large', status: 413, ...caller },
  'body-too-large': { title: 'The body is too large', status: 413, ...caller },
  'target-too-long': { title: 'The request target is too long', status: 414, ...caller },
  'unsupported-media-type': { title: 'The media type cannot be kept', status: 415, ...caller },
  'expectation-failed': { title: 'The expectation cannot be met', status: 417, ...caller },
  'import-refused': {
    title: 'The import is malformed or not whole',
    status: 400,
    fault: 'caller',
    retryable: false,
    applied: 'unknown',
  },
  'idempotency-key-reused': {
    title: 'The idempotency key was used for a different request',
    status: 422,
    ...caller,
  },
  overloaded: { title: 'Too many requests are in flight', status: 429, ...world },
  'limit-reached': { title: 'You ask for more than you may in a second', status: 429, ...world },
  'condition-required': { title: 'A condition is required', status: 428, ...caller },
  'headers-too-large': { title: 'The header section is too large', status: 431, ...caller },
  internal: {
    title: 'The program failed',
    status: 500,
    fault: 'program',
    retryable: false,
    applied: 'unknown',
  },
  'not-implemented': { title: 'The transfer coding is not implemented', status: 501, ...caller },
  'not-enabled': { title: 'Not enabled yet', status: 501, ...caller },
  'no-quorum': { title: 'Too few replicas can be reached', status: 503, ...world },
  moving: { title: 'The partition is being moved', status: 503, ...world },
  unavailable: { title: 'Not available now', status: 503, ...world },
  'access-unknown': { title: 'This worker does not know who may do what', status: 503, ...world },
  'import-interrupted': {
    title: 'The import was interrupted',
    status: 503,
    fault: 'world',
    retryable: true,
    applied: 'unknown',
  },
  'outcome-unknown': {
    title: 'The outcome is unknown',
    status: 504,
    fault: 'world',
    retryable: false,
    applied: 'unknown',
  },
  'unsupported-version': { title: 'The HTTP version is not supported', status: 505, ...caller },
  'disk-full': { title: 'The disk is full', status: 507, ...world },
} as const satisfies Record<string, ErrorKind>;

export type ErrorCode = keyof typeof errorKinds;

/** A user-visible error. `detail` describes this occurrence and is safe to show; `cause` is only logged. */
export class KvorumError extends Error {
  override readonly name = 'KvorumError';
  readonly code: ErrorCode;
  readonly detail: string;

  constructor(code: ErrorCode, detail: string, options: ErrorOptions = {}) {
    super(`${errorKinds[code].title}: ${detail}`, options);
    this.code = code;
    this.detail = detail;
  }

  get kind(): ErrorKind {
    return errorKinds[this.code];
  }
}

/**
 * Returns the stable URN of an error code, for the `type` member of a problem document (RFC 9457 section
 * 3.1.1).
 */
export function errorType(code: ErrorCode): string {
  return `urn:kvorum:error:${code}`;
}
