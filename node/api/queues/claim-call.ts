/** What a request for a job asks for, checked before anything is performed. */
import { Buffer } from 'node:buffer';
import { KvorumError } from '../../../core/errors.js';
import { claimSecondsMax, queueBytesMax } from '../../../core/protocol/queue.js';
import { hasTag } from '../../../core/ring/hash.js';
import type { RequestHead } from '../http/request-head.js';
import { parseQuery } from '../key-path.js';
import { checkIdempotencyKey } from '../request-fields.js';
import { waitIn } from '../watch/watch-call.js';

export interface ClaimCall {
  type: 'claim';
  queue: Uint8Array;
  ttlMs: number;
  waitMs: number;
  idempotencyKey: string;
}

const parameterNames = ['prefix', 'ttl', 'wait'];
const ttlUsual = '30';

/** Throws {@link KvorumError}. */
export function parseClaim(head: RequestHead, query: string): ClaimCall {
  const parameters = parseQuery(query, parameterNames);
  if (head.isChunked || (head.contentLength ?? 0) > 0)
    throw new KvorumError('unexpected-body', 'A claim takes no body.');
  const wait = parameters.get('wait');
  return {
    type: 'claim',
    queue: checkQueue(Buffer.from(parameters.get('prefix') ?? ''), 'prefix'),
    ttlMs: claimMs(parameters.get('ttl') ?? ttlUsual, 'ttl'),
    waitMs: wait === undefined ? 0 : waitIn(wait),
    idempotencyKey: checkIdempotencyKey(head.idempotencyKey),
  };
}

/** Jobs of a queue lie together, or nobody could say which is the oldest. */
export function checkQueue<Name extends Uint8Array>(queue: Name, parameter: 'key' | 'prefix'): Name {
  const code = parameter === 'key' ? 'malformed-key' : 'malformed-query';
  if (queue.includes(0)) throw new KvorumError(code, `${parameter} contains a zero byte`);
  if (!hasTag(queue))
    throw new KvorumError(
      code,
      `${parameter} names a queue, which has a {tag}, such as {jobs}/ (curl keeps the braces if it is given -g)`,
    );
  if (queue.length <= queueBytesMax) return queue;
  throw new KvorumError(code, `${parameter}: the name of a queue is at most ${queueBytesMax} bytes long`);
}

/** Of a claim, which is short. */
export function claimMs(seconds: string, name: string): number {
  const ms = /^\d{1,9}(?:\.\d{1,3})?$/.test(seconds) ? Math.round(Number(seconds) * 1_000) : 0;
  if (ms >= 1 && ms <= claimSecondsMax * 1_000) return ms;
  const text = `${name} is a number of seconds above 0, up to ${claimSecondsMax}: so long nobody else gets the job`;
  throw new KvorumError('malformed-query', text);
}
