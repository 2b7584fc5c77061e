/**
 * HTTP responses as plain data, independent of the server that writes them, and error responses in the
 * problem details format (RFC 9457).
 */
import { errorKinds, errorTypeUrn, KvorumError, type ErrorCode } from '../../core/errors.js';
import { limitOf, type LimitName } from '../../core/rejections.js';

export const requestIdHeader = 'X-Request-Id';

export interface HttpResponse {
  status: number;
  /** Alternating header names and values, excluding connection headers and `Content-Length`. */
  headers: string[];
  /**
   * Additional HTTP headers as one preformatted string, with each line ending in CRLF. Frequently sent
   * responses use it to avoid formatting the same headers every time.
   */
  fields?: string;
  /** The response body. A string must be ASCII, so that its length equals its size in bytes. */
  body: Uint8Array | string;
  /** For a HEAD response, the size of the body that a GET would return. For an export, that of its first page. */
  bodyBytes?: number;
  /** Number of keys that a range request has listed, counted or deleted. It determines the request's cost. */
  keyCount?: number;
  /** Produces a streamed body, which is sent instead of `body`. */
  source?: ResponseBodySource;
  /** The error code, if this is an error response. */
  code?: ErrorCode;
  /** The limit at which the request was rejected. The server counts it when it sends the response. */
  limit?: LimitName | undefined;
}

/** Produces a large or unbounded response body, such as an export or a watch stream. */
export interface ResponseBodySource {
  /**
   * True if the response body is an open-ended stream, such as a watch, which may be closed at any point.
   * False if the body is finite, such as an export, so that closing it early is an error.
   */
  readonly isEndless: boolean;
  /**
   * True if the body consists of the results of requests that are already running. Like any other response to
   * such a request, it is completed even if the client loses its permissions in the meantime.
   */
  readonly outlivesPermissions?: boolean;
  /** If the body consists of such results, resolves to their size once all exist, whether or not they were sent. */
  readonly producedBytes?: Promise<number>;
  /**
   * Starts producing the response body. The server calls this after it has written the headers. The
   * implementation may write to `output` until it ends the body or the server calls `stopped`.
   */
  begin(output: ResponseBodySink): void;
  /** Called when the output buffer has drained and writing can resume. */
  drained(): void;
  /**
   * Called when the response body can no longer be written, because the client has disconnected or the
   * process is shutting down.
   *
   * If a client disappears without closing its connection, only the next write detects that. An idle stream
   * must therefore write something periodically.
   */
  stopped(): void;
}

export interface ResponseBodySink {
  /** Whether backpressure applies even before the next write. If so, `drained` is called when it ends. */
  readonly isHeld?: boolean;
  /** Writes a chunk. Returns false on backpressure, in which case the source should wait for `drained`. */
  write(bytes: Uint8Array): boolean;
  end(): void;
  /** Aborts the connection, so that the client cannot mistake a partial body for a complete one. */
  abort(): void;
}

const retryAfterSeconds = '1';
/** Matches strings that need no escaping in JSON. */
const plainText = /^[ !#-[\]-~]*$/;
const nonAscii = /[\u007f-\uffff]/g;

/** Serializes a value as JSON with all non-ASCII characters escaped. */
export function toAsciiJson(value: unknown): string {
  if (typeof value === 'string' && plainText.test(value)) return `"${value}"`;
  return JSON.stringify(value).replace(
    nonAscii,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

export interface ProblemDetails {
  type: string;
  title: string;
  status: number;
  detail: string;
  code: ErrorCode;
  /** Whether a retry of the same request may succeed. */
  retryable: boolean;
  applied: 'nothing' | 'unknown';
}

export function problemDetails(code: ErrorCode, detail: string): ProblemDetails {
  const { title, status, retryable, applied } = errorKinds[code];
  return { type: errorTypeUrn(code), title, status, detail, code, retryable, applied };
}

export function problemResponse(
  code: ErrorCode,
  detail: string,
  headers: readonly string[] = [],
): HttpResponse {
  const kind = errorKinds[code];
  const all = ['Content-Type', 'application/problem+json', 'Cache-Control', 'no-store', ...headers];
  // A 401 response must have this header (RFC 9110, section 15.5.2).
  if (kind.status === 401) all.push('WWW-Authenticate', 'Bearer');
  if (kind.fault === 'world' && kind.retryable) all.push('Retry-After', retryAfterSeconds);
  const body = `${toAsciiJson(problemDetails(code, detail))}\n`;
  return { status: kind.status, headers: all, body, code, limit: limitOf(code, detail) };
}

/**
 * Converts a thrown value into a response. Anything but a `KvorumError` becomes an `internal` error without
 * details.
 */
export function errorResponse(error: unknown): HttpResponse {
  if (error instanceof KvorumError) return problemResponse(error.code, error.detail);
  return problemResponse('internal', 'Unexpected error; see the server log for details.');
}
