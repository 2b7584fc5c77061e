/**
 * A request for a key, checked and understood before one byte of its body is read: whatever can be refused is
 * refused here. The result is what the store is asked.
 */
import { Buffer } from 'node:buffer';
import { KvorumError } from '../../core/errors.js';
import { keyBytesMost } from '../../core/limits.js';
import type { Limits } from '../../core/limits.js';
import type { ReadOperation, Version, WriteOperation } from '../../core/protocol/operation.js';
import { expiringKeyBytesMax } from '../../core/protocol/expiry.js';
import type { Transaction, TransactionOperation } from '../../core/protocol/transaction.js';
import { tagOf } from '../../core/ring/hash.js';
import { parseTagCondition, writePrecondition } from './entity-tag.js';
import { parseVersion } from '../service/versions.js';
import type { VersionList } from '../service/versions.js';
import type { RequestHead } from './http/request-head.js';
import { checkedKey, keyOf, kvPrefix, parseQuery } from './key-path.js';
import type { SplitTarget } from './key-path.js';
import { checkQueue, claimMs } from './queues/claim-call.js';
import { waitIn } from './watch/watch-call.js';

export interface ReadCall {
  type: 'read';
  operation: ReadOperation;
  ifMatch: VersionList | null;
  ifNoneMatch: VersionList | null;
  /** So long the client waits for a change; 0 if it does not. */
  waitMs: number;
}

export interface WriteCall {
  type: 'write';
  /** Its value is still to come. */
  operation: WriteOperation;
  /** Of a PUT: the key as it stands in the path; '' if it does not. */
  encodedKey: string;
}

export interface IncrementCall {
  type: 'increment';
  operation: TransactionOperation;
  /** Of a number that this makes; null if it stays. */
  ttlMs: number | null;
  idempotencyKey: string;
}

/** A job for a queue, which is the key of the operation. */
export interface AppendCall {
  type: 'append';
  operation: WriteOperation;
}

/** A job that its holder gives back. */
export interface ReleaseCall {
  type: 'release';
  key: Uint8Array;
  /** Of the claim. */
  version: Version;
  /** Others get the job after this. */
  delayMs: number;
  idempotencyKey: string;
}

/** Of a value that ends by itself, or its renewal. */
export interface LeaseCall {
  type: 'lease';
  method: 'PUT' | 'POST';
  key: Uint8Array;
  /** `keep`: it ends when it would have, if it would. */
  ttlMs: number | 'keep';
  /** Instead of a time: the key that it ends with. */
  owner?: Uint8Array;
  contentType: string;
  condition: Transaction['conditions'];
  idempotencyKey: string;
  /** So long the client waits until the key is free. */
  waitMs: number;
}

/** Of a value, and of how long it has. */
export interface TimedReadCall {
  type: 'timedRead';
  read: ReadCall;
}

/** Of the value that the key had in an earlier version. */
export interface PastReadCall {
  type: 'pastRead';
  read: ReadCall;
  version: Version;
}

export type KvCall =
  | (ReadCall | TimedReadCall | PastReadCall | WriteCall)
  | (IncrementCall | LeaseCall | AppendCall | ReleaseCall);

const readParameters = ['key', 'consistency', 'atLeast', 'wait', 'expires', 'version'];
const writeParameters = ['key'];
const putParameters = ['key', 'ttl', 'with', 'wait'];
const postParameters = ['key', 'increment', 'min', 'max', 'ttl', 'renew', 'release', 'append'];
/** Ten years. */
export const ttlSecondsMax = 315_360_000;
const textLengthMax = 255;
const noValue = new Uint8Array(0);
const mediaType = /^[!#$%&'*+.^_`|~\w-]+\/[!#$%&'*+.^_`|~\w-]+[ \t]*(?:;[\x20-\x7e\t]*)?$/;
const printable = /^[\x20-\x7e]{1,255}$/;

/** Of one of the methods that keys take. Throws {@link KvorumError}. */
export function parseCall(head: RequestHead, { path, query }: SplitTarget, limits: Limits): KvCall {
  const { method } = head;
  if (method === 'POST') return postCall(head, path, query, limits);
  const isWrite = method === 'PUT' || method === 'DELETE';
  const parameters = parseQuery(
    query,
    method === 'PUT' ? putParameters : isWrite ? writeParameters : readParameters,
  );
  const key = keyOf(path, parameters, method === 'PUT' ? limits.keyBytesMax : keyBytesMost);
  if (method === 'PUT') {
    const call = putCall(head, key);
    const lease = parameters.size === 0 ? null : leaseIn(call.operation, parameters);
    if (lease !== null) return lease;
    call.encodedKey = path.slice(kvPrefix.length);
    return call;
  }
  if (head.isChunked || (head.contentLength ?? 0) > 0)
    throw new KvorumError('unexpected-body', `${method} takes no body.`);
  if (isWrite) return writeCall('delete', head, key, '');
  const call = readCall(head, key, parameters);
  return parameters.size === 0 ? call : specialRead(call, parameters);
}

function specialRead(
  read: ReadCall,
  parameters: ReadonlyMap<string, string>,
): ReadCall | TimedReadCall | PastReadCall {
  const version = parameters.get('version');
  if (version === undefined) return withTime(read, parameters);
  if (parameters.size > (parameters.has('key') ? 2 : 1))
    throw new KvorumError('malformed-query', 'version goes without other parameters');
  return { type: 'pastRead', read, version: versionIn('version', version) };
}

/** How long a key has is known to its primary alone, and costs a look at what lies beside the key. */
function withTime(read: ReadCall, parameters: ReadonlyMap<string, string>): ReadCall | TimedReadCall {
  const expires = parameters.get('expires') ?? 'false';
  if (expires !== 'true' && expires !== 'false')
    throw new KvorumError('malformed-query', 'expires is true or false');
  if (expires === 'false') return read;
  if (read.waitMs > 0 || read.operation.atLeast !== null || read.operation.consistency === 'eventual')
    throw new KvorumError('malformed-query', 'expires goes without consistency, atLeast and wait');
  return { type: 'timedRead', read };
}

function putCall(head: RequestHead, key: Uint8Array): WriteCall {
  if (head.contentRange !== null)
    throw new KvorumError('malformed-header', 'Content-Range: a value is replaced as a whole');
  const coding = head.contentEncoding?.toLowerCase() ?? 'identity';
  if (coding !== 'identity')
    throw new KvorumError('unsupported-media-type', 'Content-Encoding is not kept: send the value as it is.');
  if (head.contentLength === null && !head.isChunked)
    throw new KvorumError('length-required', 'A PUT says Content-Length, or sends its body in chunks.');
  return writeCall('put', head, key, parseContentType(head.contentType));
}

type PostCall = IncrementCall | LeaseCall | AppendCall | ReleaseCall;

function postCall(head: RequestHead, path: string, query: string, limits: Limits): PostCall {
  const parameters = parseQuery(query, postParameters);
  // A stored key can exceed the limit: it was restored, or generated by an append, or the limit was lowered.
  const isForStoredKey = parameters.has('renew') || parameters.has('release');
  const key = keyOf(path, parameters, isForStoredKey ? keyBytesMost : limits.keyBytesMax);
  if (isAppend(parameters))
    return { type: 'append', operation: putCall(head, checkQueue(key, 'key')).operation };
  const release = parameters.get('release');
  if (release !== undefined) return releaseCall(head, key, release);
  const renew = parameters.get('renew');
  if (renew !== undefined) {
    if (head.ifMatch === null)
      throw new KvorumError('condition-required', 'A renewal needs If-Match with the version, or * for any.');
    return leaseCall('POST', writeCall('put', head, key, '').operation, renew);
  }
  const by = wholeNumber(parameters, 'increment');
  if (by === null)
    throw new KvorumError('malformed-query', 'POST takes increment=, renew=, append or release');
  const [min, max] = [wholeNumber(parameters, 'min'), wholeNumber(parameters, 'max')];
  const operation = { type: 'increment', key, by, min, max, contentType: '', value: noValue } as const;
  const ttl = parameters.get('ttl');
  if (ttl !== undefined) checkMayEnd(key);
  const ttlMs = ttl === undefined ? null : ttlIn(ttl, 'ttl is');
  return { type: 'increment', operation, ttlMs, idempotencyKey: checkIdempotencyKey(head.idempotencyKey) };
}

/** `?append`, or with `=true`. */
function isAppend(parameters: ReadonlyMap<string, string>): boolean {
  const text = parameters.get('append');
  if (text === undefined || text === 'false') return false;
  if (text !== '' && text !== 'true') throw new KvorumError('malformed-query', 'append has no value');
  if (parameters.size <= (parameters.has('key') ? 2 : 1)) return true;
  throw new KvorumError('malformed-query', 'append goes with no other parameter');
}

function releaseCall(head: RequestHead, key: Uint8Array, seconds: string): ReleaseCall {
  const delayMs = seconds === '' || seconds === '0' ? 0 : claimMs(seconds, 'release');
  // A delay is stored as a claim, whose internal keys are longer than the key of the job.
  if (delayMs > 0) checkMayEnd(key);
  const { precondition, idempotencyKey } = writeCall('put', head, key, '').operation;
  const [version] = precondition.versions ?? [];
  if (precondition.type !== 'ifMatch' || version === undefined || precondition.versions?.length !== 1)
    throw new KvorumError(
      'condition-required',
      'To give a job back takes If-Match with the version of the claim.',
    );
  return { type: 'release', key, version, delayMs, idempotencyKey };
}

function checkMayEnd(key: Uint8Array): void {
  if (key.length > expiringKeyBytesMax)
    throw new KvorumError('malformed-key', `A key that ends is at most ${expiringKeyBytesMax} bytes long.`);
}

const names = { PUT: 'ttl is keep, or', POST: 'renew is' };

function leaseCall(method: 'PUT' | 'POST', operation: WriteOperation, seconds: string): LeaseCall {
  const ttlMs = method === 'PUT' && seconds === 'keep' ? seconds : ttlIn(seconds, names[method]);
  const { key, contentType, idempotencyKey, precondition } = operation;
  checkMayEnd(key);
  const { type, versions } = precondition;
  const [version = null] = versions ?? [];
  if ((versions?.length ?? 1) !== 1 || (type === 'ifNoneMatch' && version !== null))
    throw new KvorumError('malformed-header', 'With a time to live a condition is one version, or *.');
  const condition = type === 'none' ? [] : [{ key, version, exists: type === 'ifMatch' }];
  return { type: 'lease', method, key, ttlMs, contentType, condition, idempotencyKey, waitMs: 0 };
}

function tiedCall(operation: WriteOperation, name: string, ttl: string | undefined): LeaseCall {
  if (ttl !== undefined)
    throw new KvorumError('malformed-query', 'a key has a ttl, or ends with another one');
  const owner = checkedKey(Buffer.from(name), keyBytesMost);
  const { key } = operation;
  if (owner.equals(key)) throw new KvorumError('malformed-query', 'with names another key');
  if (tagOf(key) === null || tagOf(key) !== tagOf(owner))
    throw new KvorumError(
      'different-tags',
      'Nothing was applied: both keys need the same {tag}, such as {w7}:alive and {w7}:job.',
    );
  if (key.length + owner.length > expiringKeyBytesMax)
    throw new KvorumError('malformed-key', `The two keys are at most ${expiringKeyBytesMax} bytes long.`);
  return { ...leaseCall('PUT', operation, 'keep'), owner };
}

/** Null if the value does not end. */
function leaseIn(operation: WriteOperation, parameters: ReadonlyMap<string, string>): LeaseCall | null {
  const [ttl, owner, wait] = [parameters.get('ttl'), parameters.get('with'), parameters.get('wait')];
  if (owner !== undefined) return withWait(tiedCall(operation, owner, ttl), wait);
  // A key that is longer than those that end has nothing to keep.
  const isLease = ttl !== undefined && (ttl !== 'keep' || operation.key.length <= expiringKeyBytesMax);
  if (isLease) return withWait(leaseCall('PUT', operation, ttl), wait);
  if (wait !== undefined) throw new KvorumError('malformed-query', onlyForLocks);
  return null;
}

function ttlIn(seconds: string, name: string): number {
  const ttlMs = /^\d{1,9}(?:\.\d{1,3})?$/.test(seconds) ? Math.round(Number(seconds) * 1_000) : 0;
  if (ttlMs >= 1 && ttlMs <= ttlSecondsMax * 1_000) return ttlMs;
  throw new KvorumError('malformed-query', `${name} a number of seconds above 0, up to ${ttlSecondsMax}`);
}

const onlyForLocks = 'A PUT waits for a key to be free: wait goes with ttl and If-None-Match: *';

function withWait(call: LeaseCall, wait: string | undefined): LeaseCall {
  if (wait === undefined) return call;
  if (call.condition[0]?.exists !== false) throw new KvorumError('malformed-query', onlyForLocks);
  return { ...call, waitMs: waitIn(wait) };
}

function wholeNumber(parameters: ReadonlyMap<string, string>, name: string): number | null {
  const text = parameters.get(name);
  if (text === undefined) return null;
  const number = /^-?\d{1,16}$/.test(text) ? Number(text) : NaN;
  if (Number.isSafeInteger(number)) return number;
  throw new KvorumError('malformed-query', `${name} is a whole number, at most 2^53 - 1`);
}

/** '' if there is none. */
export function checkIdempotencyKey(idempotencyKey: string | null): string {
  if (idempotencyKey === null) return '';
  if (printable.test(idempotencyKey)) return idempotencyKey;
  throw new KvorumError('malformed-header', 'Idempotency-Key: 1 to 255 printable ASCII characters');
}

function writeCall(
  type: 'put' | 'delete',
  head: RequestHead,
  key: Uint8Array,
  contentType: string,
): WriteCall {
  const precondition = writePrecondition(head.ifMatch, head.ifNoneMatch);
  const idempotencyKey = checkIdempotencyKey(head.idempotencyKey);
  const operation: WriteOperation = { type, key, value: noValue, contentType, precondition, idempotencyKey };
  if (head.traceparent !== null) operation.trace = head.traceparent;
  return { type: 'write', operation, encodedKey: '' };
}

function parseContentType(value: string | null): string {
  if (value === null || value === '') return '';
  if (value.length > textLengthMax || !mediaType.test(value) || value.includes('\t'))
    throw new KvorumError(
      'unsupported-media-type',
      `Content-Type: a media type of at most ${textLengthMax} ASCII characters`,
    );
  return value;
}

function readCall(head: RequestHead, key: Uint8Array, parameters: ReadonlyMap<string, string>): ReadCall {
  const consistency = parameters.get('consistency') ?? 'linearizable';
  if (consistency !== 'linearizable' && consistency !== 'eventual')
    throw new KvorumError('malformed-query', 'consistency is linearizable or eventual');
  const { ifMatch, ifNoneMatch } = head;
  const wait = parameters.get('wait');
  const atLeast = parameters.get('atLeast');
  if (wait !== undefined && consistency === 'eventual')
    throw new KvorumError('malformed-query', 'wait needs the newest value: it does not go with eventual');
  return {
    type: 'read',
    operation: {
      key,
      consistency,
      atLeast: atLeast === undefined ? null : versionIn('atLeast', atLeast),
      headOnly: head.method === 'HEAD',
    },
    ifMatch: ifMatch === null ? null : parseTagCondition('If-Match', ifMatch),
    ifNoneMatch: ifNoneMatch === null ? null : parseTagCondition('If-None-Match', ifNoneMatch),
    waitMs: wait === undefined ? 0 : waitIn(wait),
  };
}

/** With the quotes of the entity tag or without. */
function versionIn(name: string, text: string): Version {
  const version = parseVersion(/^"(.*)"$/.exec(text)?.[1] ?? text);
  if (version !== null) return version;
  const what = `${name} is a version like 486597520-17, from an ETag or a receipt`;
  throw new KvorumError('malformed-query', what);
}
