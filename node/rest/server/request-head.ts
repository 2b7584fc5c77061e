/**
 * The request headers that the data API uses, independent of the parser. Headers that may occur only once are
 * validated here, so that two consumers cannot disagree on which value applies.
 */
import { KvorumError } from '../../../core/errors.js';

export interface RequestHead {
  method: string;
  /** Raw request target, decoded as latin1. */
  target: string;
  /** Null if there is no Content-Length header. */
  contentLength: number | null;
  isChunked: boolean;
  contentType: string | null;
  contentEncoding: string | null;
  contentMd5: string | null;
  contentRange: string | null;
  ifMatch: string | null;
  ifNoneMatch: string | null;
  idempotencyKey: string | null;
  /** The `Last-Event-ID` header, which an `EventSource` sends when it reconnects. */
  lastEventId: string | null;
  /** The W3C `traceparent` header. A repeated header is not an error; it yields an empty string. */
  traceparent: string | null;
  /** The `X-Request-Id` header; an empty string if it is repeated. */
  requestId: string | null;
  expect: string | null;
  host: string | null;
  authorization: string | null;
  /** Whether a proxy added `Forwarded` or `X-Forwarded-For`. */
  isForwarded: boolean;
  /** Browser headers that describe the requesting page: `Origin`, `Sec-Fetch-Site` and `Sec-Fetch-Mode`. */
  origin: string | null;
  fetchSite: string | null;
  fetchMode: string | null;
}

export function createRequestHead(method: string, target: string): RequestHead {
  return {
    method,
    target,
    contentLength: null,
    isChunked: false,
    contentType: null,
    contentEncoding: null,
    contentMd5: null,
    contentRange: null,
    ifMatch: null,
    ifNoneMatch: null,
    idempotencyKey: null,
    lastEventId: null,
    traceparent: null,
    requestId: null,
    expect: null,
    host: null,
    authorization: null,
    isForwarded: false,
    origin: null,
    fetchSite: null,
    fetchMode: null,
  };
}

/**
 * Records one header field in `head`, ignoring unknown fields. Throws `KvorumError` if the field is invalid.
 */
export function addHeader(head: RequestHead, name: string, value: string): void {
  switch (name.length) {
    case 6:
      if (isNamed(name, 'expect')) head.expect = joined(head.expect, value);
      else if (isNamed(name, 'origin')) head.origin = joined(head.origin, value);
      return;
    case 8:
      if (isNamed(name, 'if-match')) head.ifMatch = joined(head.ifMatch, value);
      return;
    case 9:
      if (isNamed(name, 'forwarded')) head.isForwarded = true;
      return;
    case 11:
      if (isNamed(name, 'traceparent')) head.traceparent = head.traceparent === null ? value : '';
      else if (isNamed(name, 'content-md5')) head.contentMd5 = joined(head.contentMd5, value);
      return;
    case 12:
      if (isNamed(name, 'content-type')) head.contentType = single(head.contentType, name, value);
      else if (isNamed(name, 'x-request-id')) head.requestId = head.requestId === null ? value : '';
      return;
    case 13:
      if (isNamed(name, 'if-none-match')) head.ifNoneMatch = joined(head.ifNoneMatch, value);
      else if (isNamed(name, 'content-range')) head.contentRange = value;
      else if (isNamed(name, 'last-event-id')) head.lastEventId = single(head.lastEventId, name, value);
      else if (isNamed(name, 'authorization')) head.authorization = single(head.authorization, name, value);
      return;
    case 14:
      if (isNamed(name, 'content-length')) head.contentLength = parseLength(head.contentLength, value);
      else if (isNamed(name, 'sec-fetch-site')) head.fetchSite = joined(head.fetchSite, value);
      else if (isNamed(name, 'sec-fetch-mode')) head.fetchMode = joined(head.fetchMode, value);
      return;
    case 15:
      if (isNamed(name, 'idempotency-key')) head.idempotencyKey = single(head.idempotencyKey, name, value);
      else if (isNamed(name, 'x-forwarded-for')) head.isForwarded = true;
      return;
    case 16:
      if (isNamed(name, 'content-encoding')) head.contentEncoding = joined(head.contentEncoding, value);
      return;
    case 17:
      if (isNamed(name, 'transfer-encoding')) addCoding(head, value);
      return;
    default:
  }
}

function isNamed(name: string, lowerCase: string): boolean {
  return name === lowerCase || name.toLowerCase() === lowerCase;
}

/** Combines repeated list-valued fields with commas (RFC 9110 section 5.3). */
function joined(before: string | null, value: string): string {
  return before === null ? value : `${before}, ${value}`;
}

function single(before: string | null, name: string, value: string): string {
  if (before !== null) throw new KvorumError('malformed-header', `${name} is given more than once`);
  return value;
}

function parseLength(before: number | null, value: string): number {
  const length = /^\d{1,15}$/.test(value) ? Number(value) : -1;
  if (length < 0 || before !== null)
    throw new KvorumError('malformed-request', 'Content-Length must be a single integer');
  return length;
}

/** Rejects a request with both Content-Length and Transfer-Encoding, which is a request smuggling vector. */
export function checkBodyFraming(head: RequestHead): void {
  if (head.isChunked && head.contentLength !== null)
    throw new KvorumError('malformed-request', 'Content-Length and Transfer-Encoding cannot be combined');
}

function addCoding(head: RequestHead, value: string): void {
  if (head.isChunked) throw new KvorumError('malformed-request', 'Transfer-Encoding is given more than once');
  if (value.toLowerCase() !== 'chunked')
    throw new KvorumError('not-implemented', 'Only the chunked transfer coding is supported.');
  head.isChunked = true;
}
