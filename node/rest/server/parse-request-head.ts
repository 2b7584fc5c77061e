/**
 * Strict RFC 9112 parser for the request line and headers: CRLF line endings only, no space before a colon,
 * no line folding, and one Host and one Content-Length. Ambiguous input is rejected, because parsers that
 * disagree enable request smuggling.
 */
import { KvorumError } from '../../../core/errors.js';
import { addHeader, checkBodyFraming, createRequestHead, type RequestHead } from './request-head.js';

export interface ParsedRequestHead {
  head: RequestHead;
  /** Whether the client allows keep-alive. */
  keepAlive: boolean;
  /** Whether the client uses HTTP/1.1 and therefore supports chunked encoding. */
  isVersion11: boolean;
}

const token = /^[!#$%&'*+.^_`|~\w-]+$/;
const notInField = /[^\t\x20-\x7e\x80-\xff]/;
const notInTarget = /[^\x21-\x7e\x80-\xff]/;

/** Parses a request head, decoded as latin1 and without the final empty line. Throws `KvorumError`. */
export function parseRequestHead(text: string, fieldsMax: number): ParsedRequestHead {
  const lineEnd = endOfLine(text, 0);
  const parsed = parseRequestLine(text.slice(0, lineEnd));
  const fields: ConnectionFields = { hosts: 0, keepAlive: parsed.keepAlive };
  let count = 0;
  for (let at = lineEnd + 2; at < text.length;) {
    const end = endOfLine(text, at);
    count += 1;
    if (count > fieldsMax)
      throw new KvorumError('headers-too-large', `A request may have at most ${fieldsMax} header fields.`);
    parseField(parsed.head, fields, text.slice(at, end));
    at = end + 2;
  }
  // HTTP/1.1 requires Host, and duplicates could be interpreted differently by a proxy.
  if (fields.hosts > 1 || (fields.hosts === 0 && parsed.isVersion11))
    throw malformed('there must be exactly one Host header');
  if (parsed.head.isChunked && !parsed.isVersion11)
    throw malformed('HTTP/1.0 does not support Transfer-Encoding');
  checkBodyFraming(parsed.head);
  return { head: parsed.head, keepAlive: fields.keepAlive, isVersion11: parsed.isVersion11 };
}

interface ConnectionFields {
  hosts: number;
  keepAlive: boolean;
}

function endOfLine(text: string, from: number): number {
  const end = text.indexOf('\r\n', from);
  return end < 0 ? text.length : end;
}

function parseRequestLine(line: string): ParsedRequestHead {
  const afterMethod = line.indexOf(' ');
  const afterTarget = line.indexOf(' ', afterMethod + 1);
  if (afterMethod < 1 || afterTarget < 0) throw malformed('the request line is not METHOD TARGET VERSION');
  const method = line.slice(0, afterMethod);
  const target = line.slice(afterMethod + 1, afterTarget);
  const version = line.slice(afterTarget + 1);
  if (!token.test(method)) throw malformed('the HTTP method is not a valid token');
  if (target === '' || notInTarget.test(target))
    throw malformed('the request target is empty or contains a space');
  if (version !== 'HTTP/1.1' && version !== 'HTTP/1.0') {
    if (!/^HTTP\/\d\.\d$/.test(version)) throw malformed('the request line does not end in a version');
    throw new KvorumError('http-version-not-supported', 'Only HTTP/1.0 and HTTP/1.1 are supported.');
  }
  const isVersion11 = version === 'HTTP/1.1';
  return { head: createRequestHead(method, target), isVersion11, keepAlive: isVersion11 };
}

function parseField(head: RequestHead, fields: ConnectionFields, line: string): void {
  const colon = line.indexOf(':');
  const name = line.slice(0, Math.max(0, colon));
  if (!token.test(name)) throw malformed('a header field name is invalid');
  if (notInField.test(line)) throw malformed(`the field ${name} contains a control character`);
  const value = trimmed(line, colon + 1);
  if (name.length === 4 && name.toLowerCase() === 'host') {
    fields.hosts += 1;
    head.host = value;
  } else if (name.length === 10 && name.toLowerCase() === 'connection') {
    for (const option of value.toLowerCase().split(','))
      if (option.trim() === 'close') fields.keepAlive = false;
  } else addHeader(head, name, value);
}

/**
 * Returns the text after `from` without surrounding spaces and tabs. Other whitespace is part of the value.
 */
function trimmed(line: string, from: number): string {
  let start = from;
  let end = line.length;
  while (start < end && isBlank(line.charCodeAt(start))) start += 1;
  while (end > start && isBlank(line.charCodeAt(end - 1))) end -= 1;
  return line.slice(start, end);
}

function isBlank(code: number): boolean {
  return code === 0x20 || code === 0x09;
}

function malformed(reason: string): KvorumError {
  return new KvorumError('malformed-request', `The request is not valid HTTP: ${reason}.`);
}

/**
 * Returns true if the first bytes received cannot be the start of a valid HTTP request. The server can then
 * reject them immediately instead of waiting for complete headers.
 */
export function isMalformedRequestPrefix(bytes: Buffer): boolean {
  const first = bytes[0] ?? 0;
  if (first <= 0x20 || first >= 0x7f) return !(bytes.length === 1 && first === 0x0d);
  const newline = bytes.indexOf(0x0a);
  return newline >= 0 && bytes[newline - 1] !== 0x0d;
}

export function notHttpError(): KvorumError {
  return malformed('lines must end in CRLF');
}

/** Returns the error for an oversized head: 414 if the request line is too long, and otherwise 431. */
export function headTooLargeError(unread: Buffer, headBytesMax: number): KvorumError {
  const lineEnd = unread.indexOf('\r\n');
  const isTarget = lineEnd < 0 || lineEnd > headBytesMax;
  const detail = `The request line and header fields must not exceed ${headBytesMax} bytes.`;
  return new KvorumError(isTarget ? 'uri-too-long' : 'headers-too-large', detail);
}
