/** Parses header fields and query parameters that several routes share. */
import { KvorumError } from '../../core/errors.js';
import type { RequestHead } from './server/request-head.js';
import { malformedQueryError } from '../service/write.js';
import type { Consistency } from '../../core/protocol/model/operation.js';
import { notAppliedError } from '../service/json-fields.js';

const waitSecondsMax = 60;
const printable = /^[\x20-\x7e]+$/;

/** Returns the `Idempotency-Key` of a request, or '' if it has none. Throws `malformed-header`. */
export function checkIdempotencyKey(idempotencyKey: string | null, lengthMax = 255): string {
  if (idempotencyKey === null) return '';
  if (idempotencyKey.length <= lengthMax && printable.test(idempotencyKey)) return idempotencyKey;
  const detail = `Idempotency-Key must be 1 to ${lengthMax} printable ASCII characters`;
  throw new KvorumError('malformed-header', detail);
}

/**
 * Throws `malformed-header` if the request has a conditional header. Used for writes that do not support
 * conditions, so that the header is not silently ignored.
 */
export function rejectConditionalHeaders(head: Pick<RequestHead, 'ifMatch' | 'ifNoneMatch'>): void {
  if (head.ifMatch === null && head.ifNoneMatch === null) return;
  const name = head.ifMatch === null ? 'If-None-Match' : 'If-Match';
  throw notAppliedError('malformed-header', `${name} does not apply to this request`);
}

/**
 * Parses a non-negative decimal number, in the notations that programming languages print. Returns NaN for
 * other text.
 */
export function parseDecimal(text: string): number {
  return /^\d+(?:\.\d+)?(?:[eE]-\d+)?$/.test(text) ? Number(text) : NaN;
}

/** Parses a boolean parameter, which defaults to false. */
export function parseBooleanParameter(parameters: ReadonlyMap<string, string>, name: string): boolean {
  const text = parameters.get(name) ?? 'false';
  if (text !== 'true' && text !== 'false') throw malformedQueryError(`${name} must be true or false`);
  return text === 'true';
}

/** Parses the `consistency` parameter, which defaults to `linearizable`. */
export function parseConsistency(parameters: ReadonlyMap<string, string>): Consistency {
  const text = parameters.get('consistency') ?? 'linearizable';
  if (text === 'linearizable' || text === 'eventual') return text;
  throw malformedQueryError('consistency must be linearizable or eventual');
}

/** Parses the `wait` parameter, given in seconds, and returns milliseconds. */
export function parseWaitMs(text: string): number {
  const seconds = /^\d{1,2}$/.test(text) ? Number(text) : Infinity;
  if (seconds > waitSecondsMax)
    throw malformedQueryError(`wait must be a whole number of seconds up to ${waitSecondsMax}`);
  return seconds * 1_000;
}
