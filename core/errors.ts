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
/**
 * Shared properties of errors after which the request may have been applied, so that a retry could apply it
 * twice.
 */
const uncertain = { retryable: false, applied: 'unknown' } as const;

export const errorKinds = {
  'malformed-request': { title: 'Malformed HTTP request', status: 400, ...caller },
  'malformed-key': { title: 'Invalid key', status: 400, ...caller },
  'malformed-query': { title: 'Invalid query string', status: 400, ...caller },
  'unknown-parameter': { title: 'Unknown query parameter', status: 400, ...caller },
  'malformed-header': { title: 'Invalid request header', status: 400, ...caller },
  'malformed-body': { title: 'Invalid request body', status: 400, ...caller },
  'unexpected-body': { title: 'Request body not allowed', status: 400, ...caller },
  'too-many-partitions': { title: 'Transaction spans too many partitions', status: 400, ...caller },
  unauthenticated: { title: 'Authentication required', status: 401, ...caller },
  forbidden: { title: 'Permission denied', status: 403, ...caller },
  'tls-required': { title: 'TLS required', status: 403, ...caller },
  'origin-not-allowed': { title: 'Origin or host not allowed', status: 403, ...caller },
  'unknown-path': { title: 'Path not found', status: 404, ...caller },
  'key-not-found': { title: 'Key not found', status: 404, ...caller },
  'method-not-allowed': { title: 'Method not allowed', status: 405, ...caller },
  'request-timeout': { title: 'Request timed out', status: 408, ...caller, retryable: true },
  'length-required': { title: 'Content-Length required', status: 411, ...caller },
  'not-an-integer': { title: 'Value is not an integer', status: 409, ...caller },
  'invalid-state': { title: 'Value is not a Terraform state', status: 409, ...caller },
  'out-of-bounds': { title: 'Increment out of bounds', status: 409, ...caller },
  // The original request was applied, but the lock or claim that it acquired has been lost since.
  'ttl-expired': { title: 'Key or job claim has expired', status: 409, ...caller, applied: 'unknown' },
  'history-compacted': { title: 'Requested version has been compacted', status: 410, ...caller },
  'precondition-failed': { title: 'Precondition failed', status: 412, ...caller },
  'value-too-large': { title: 'Value too large', status: 413, ...caller },
  'body-too-large': { title: 'Body too large', status: 413, ...caller },
  'uri-too-long': { title: 'URI too long', status: 414, ...caller },
  'unsupported-media-type': { title: 'Unsupported media type', status: 415, ...caller },
  'expectation-failed': { title: 'Unsupported Expect header', status: 417, ...caller },
  'invalid-import': { title: 'Import file is malformed or truncated', status: 400, ...caller, ...uncertain },
  'idempotency-key-reused': {
    title: 'Idempotency key reused for a different request',
    status: 422,
    ...caller,
  },
  overloaded: { title: 'Too many concurrent requests', status: 429, ...world },
  'rate-limited': { title: 'Rate limit exceeded', status: 429, ...world },
  'precondition-required': { title: 'Precondition required', status: 428, ...caller },
  'headers-too-large': { title: 'Request headers too large', status: 431, ...caller },
  internal: { title: 'Internal server error', status: 500, fault: 'program', ...uncertain },
  'not-implemented': { title: 'Unsupported transfer encoding', status: 501, ...caller },
  'upgrade-not-finalized': { title: 'Unavailable during the rollback window', status: 501, ...caller },
  'no-quorum': { title: 'Quorum unavailable', status: 503, ...world },
  'partition-moving': { title: 'Partition is being moved', status: 503, ...world },
  unavailable: { title: 'Service temporarily unavailable', status: 503, ...world },
  'policy-not-loaded': { title: 'Access policy not loaded', status: 503, ...world },
  'import-interrupted': { title: 'Import interrupted', status: 503, ...world, applied: 'unknown' },
  'outcome-unknown': { title: 'Request outcome unknown', status: 504, ...world, ...uncertain },
  'http-version-not-supported': { title: 'HTTP version not supported', status: 505, ...caller },
  'disk-full': { title: 'Insufficient disk space', status: 507, ...world },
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
export function errorTypeUrn(code: ErrorCode): string {
  return `urn:kvorum:error:${code}`;
}
