/** Converts the final outcome of a failed call to the matching error class. */
import {
  AccessError,
  ConflictError,
  InvalidRequestError,
  OutOfBoundsError,
  UnavailableError,
  UnknownOutcomeError,
  UnsupportedError,
  type Applied,
  type KvorumError,
} from '../errors.js';
import type { FailedAttempt } from './retry-policy.js';
import type { ParsedResponse } from './response.js';

const failureMessages: Record<FailedAttempt['type'], string> = {
  unsendable: 'Cannot send the request: a header is not ASCII, or `fetch` blocks the port.',
  untrusted: 'The server certificate is not trusted: set `caFile` or KVORUM_CA to the file of its CA.',
  refused: 'Cannot connect.',
  broken: 'The connection closed before the response was complete.',
  dead: 'The server is not responding.',
  silent: 'The request timed out.',
};

interface FailedCall {
  applied: Applied;
  attempts: number;
  url: string;
  target: string;
}

export function toClientError(
  outcome: ParsedResponse | FailedAttempt,
  { applied, attempts, url, target }: FailedCall,
): KvorumError {
  const isResponse = outcome.type === 'answer';
  const isUnsendable = outcome.type === 'unsendable';
  const code = isResponse ? outcome.code : isUnsendable ? 'malformed-request' : 'no-response';
  const { text, cause } = isResponse
    ? { text: `${outcome.detail} (${outcome.status} ${code})`, cause: undefined }
    : { text: outcome.detail ?? failureMessages[outcome.type], cause: outcome.cause };
  const isConflict = isResponse && code === 'precondition-failed' && applied === 'nothing';
  const caveat = applied === 'unknown' ? ' The write may have been applied, or may be applied later.' : '';
  const message = `${text}${caveat} Attempts: ${attempts}, last endpoint: ${url}`;
  const requestId = isResponse ? outcome.requestId : undefined;
  const errorOptions = { code, applied, attempts, cause, requestId, keys: failedKeys(outcome, target) };
  if (isConflict) return new ConflictError(message, { ...errorOptions, version: outcome.version });
  if (applied === 'unknown') return new UnknownOutcomeError(message, errorOptions);
  if (!isResponse) return new (isUnsendable ? InvalidRequestError : UnavailableError)(message, errorOptions);
  return new (errorClassFor(outcome))(message, errorOptions);
}

function errorClassFor({ status, code }: ParsedResponse): typeof KvorumError {
  if (code === 'out-of-bounds') return OutOfBoundsError;
  if (status === 401 || status === 403) return AccessError;
  if (status === 501 || status === 505 || code === 'unknown-path') return UnsupportedError;
  return status >= 500 || status === 408 || status === 429 ? UnavailableError : InvalidRequestError;
}

function failedKeys(outcome: ParsedResponse | FailedAttempt, target: string): string[] {
  if (outcome.type !== 'answer' || (outcome.status !== 409 && outcome.status !== 412)) return [];
  return outcome.keys ?? new URLSearchParams(target.split('?')[1]).getAll('key');
}
