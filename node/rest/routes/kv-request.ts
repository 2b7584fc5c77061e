/** Parses a request for one key into a command, before its body is read. */
import { KvorumError } from '../../../core/errors.js';
import { keyBytesUpperBound, type Limits } from '../../../core/limits.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import { claimSecondsMax, delaySecondsMax } from '../../../core/protocol/model/queue.js';
import type { EnqueueCommand } from '../../service/operations/enqueue.js';
import type { DeleteCommand } from '../../service/operations/delete.js';
import type { GetVersionCommand } from '../../service/operations/get-version.js';
import type { GetCommand } from '../../service/operations/get.js';
import type { IncrementCommand } from '../../service/operations/increment.js';
import type { PutCommand } from '../../service/operations/put.js';
import type { ReleaseCommand } from '../../service/operations/release.js';
import type { RenewCommand } from '../../service/operations/renew.js';
import {
  checkTransactionalCondition,
  malformedQueryError,
  toDelayMs,
  toTtlMs,
  type Expiry,
} from '../../service/write.js';
import { parseVersion } from '../../service/key-versions.js';
import { parseEntityTagCondition, parseWritePrecondition } from '../entity-tag.js';
import type { RequestHead } from '../server/request-head.js';
import { parseRequestKey, kvPathPrefix, parseQuery, type PathAndQuery } from '../key-path.js';
import {
  checkIdempotencyKey,
  parseBooleanParameter,
  parseConsistency,
  parseDecimal,
  parseWaitMs,
  rejectConditionalHeaders,
} from '../request-fields.js';

type ReadCommand = GetCommand | GetVersionCommand;
type PostCommand = IncrementCommand | RenewCommand | EnqueueCommand | ReleaseCommand;
/**
 * A parsed PUT request. `encodedKey` is the percent-encoded key from the URL path, kept so that the response
 * can include it without encoding it again. It is '' if the key was given as a query parameter.
 */
export type PutRequest = PutCommand & { encodedKey: string };
export type KeyCommand = ReadCommand | PutRequest | DeleteCommand | PostCommand;

type Parameters = ReadonlyMap<string, string>;

const readParameters = ['key', 'consistency', 'minVersion', 'wait', 'includeTtl', 'version'];
const deleteParameters = ['key'];
const putParameters = ['key', 'ttl', 'wait'];
/**
 * The operations that a POST request to a key can perform. Each property name is the query parameter that
 * selects an operation. Its value lists the additional query parameters that the operation accepts.
 */
const postOptions = {
  increment: ['min', 'max', 'ttl'],
  renew: [],
  release: ['minAttempt'],
  enqueue: ['delay'],
} as const;
const postKinds = Object.keys(postOptions) as (keyof typeof postOptions)[];
const postParameters = ['key', ...new Set([...postKinds, ...Object.values(postOptions).flat()])];
const contentTypeLengthMax = 255;
const noValue = new Uint8Array(0);
const mediaType = /^[!#$%&'*+.^_`|~\w-]+\/[!#$%&'*+.^_`|~\w-]+[ \t]*(?:;[\x20-\x7e\t]*)?$/;

const unsupportedMedia = (detail: string) => new KvorumError('unsupported-media-type', detail);
const preconditionRequired = (detail: string) => new KvorumError('precondition-required', detail);

/**
 * Parses the head of a single-key request into a command. The value of a put or enqueue is left empty,
 * because the body has not been read yet. Throws {@link KvorumError} if the request is invalid.
 */
export function parseKeyCommand(head: RequestHead, target: PathAndQuery, limits: Limits): KeyCommand {
  const { path, query } = target;
  const { method } = head;
  if (method === 'POST') return parsePost(head, path, parseQuery(query, postParameters), limits);
  if (method === 'PUT') {
    const parameters = parseQuery(query, putParameters);
    return parsePut(head, parseRequestKey(path, parameters, limits.maxKeyBytes), parameters, path);
  }
  const parameters = parseQuery(query, method === 'DELETE' ? deleteParameters : readParameters);
  const key = parseRequestKey(path, parameters, keyBytesUpperBound);
  if (head.isChunked || (head.contentLength ?? 0) > 0)
    throw new KvorumError('unexpected-body', `A ${method} request must not have a body.`);
  if (method !== 'DELETE') return parseGet(head, key, parameters);
  const condition = parseWritePrecondition(head.ifMatch, head.ifNoneMatch);
  return { type: 'delete', key, condition, idempotencyKey: checkIdempotencyKey(head.idempotencyKey) };
}

function parseGet(head: RequestHead, key: Uint8Array, parameters: Parameters): ReadCommand {
  const ifMatch = head.ifMatch === null ? null : parseEntityTagCondition('If-Match', head.ifMatch);
  const ifNoneMatch =
    head.ifNoneMatch === null ? null : parseEntityTagCondition('If-None-Match', head.ifNoneMatch);
  const pastVersion = parameters.get('version');
  if (pastVersion !== undefined) {
    rejectOthers(parameters, 'version', []);
    const version = parseVersionParameter('version', pastVersion);
    return { type: 'getVersion', key, version, ifMatch, ifNoneMatch };
  }
  const consistency = parseConsistency(parameters);
  const includeTtl = parseBooleanParameter(parameters, 'includeTtl');
  const wait = parameters.get('wait');
  const minVersion = parameters.get('minVersion');
  return {
    type: 'get',
    key,
    consistency,
    minVersion: minVersion === undefined ? null : parseVersionParameter('minVersion', minVersion),
    headOnly: head.method === 'HEAD',
    includeTtl,
    waitMs: wait === undefined ? 0 : parseWaitMs(wait),
    ifMatch,
    ifNoneMatch,
  };
}

function parsePut(head: RequestHead, key: Uint8Array, parameters: Parameters, path: string): PutRequest {
  const wait = parameters.get('wait');
  return {
    type: 'put',
    key,
    value: noValue,
    contentType: parseContentType(head),
    condition: parseWritePrecondition(head.ifMatch, head.ifNoneMatch),
    expiry: parseExpiry(parameters.get('ttl')),
    idempotencyKey: checkIdempotencyKey(head.idempotencyKey),
    waitMs: wait === undefined ? null : parseWaitMs(wait),
    encodedKey: path.slice(kvPathPrefix.length),
  };
}

function parseExpiry(ttl: string | undefined): Expiry | null {
  if (ttl === undefined) return null;
  return ttl === 'keep' ? { type: 'keep' } : { type: 'ttl', ttlMs: toTtlMs(parseDecimal(ttl), 'ttl') };
}

/** Checks the header fields that describe a value, and returns its content type, or '' if it has none. */
function parseContentType(head: RequestHead): string {
  if (head.contentRange !== null)
    throw new KvorumError('malformed-header', 'Content-Range is not supported: send the entire value');
  if (head.contentEncoding !== null && head.contentEncoding.toLowerCase() !== 'identity')
    throw unsupportedMedia('Content-Encoding is not supported: send the value unencoded.');
  if (head.contentLength === null && !head.isChunked)
    throw new KvorumError('length-required', 'A value requires Content-Length or chunked encoding.');
  const type = head.contentType ?? '';
  if (type === '' || (type.length <= contentTypeLengthMax && mediaType.test(type) && !type.includes('\t')))
    return type;
  throw unsupportedMedia(
    `Content-Type must be a media type of at most ${contentTypeLengthMax} ASCII characters`,
  );
}

function parsePost(head: RequestHead, path: string, all: Parameters, limits: Limits): PostCommand {
  // Generated clients send `enqueue=false` for a flag that is not set.
  const parameters = new Map([...all].filter(([name, text]) => name !== 'enqueue' || text !== 'false'));
  const kind = postKinds.find((name) => parameters.has(name));
  // A stored key can exceed the limit: it was restored, or generated by an enqueue, or the limit was lowered.
  const isForStoredKey = kind === 'renew' || kind === 'release';
  const key = parseRequestKey(path, parameters, isForStoredKey ? keyBytesUpperBound : limits.maxKeyBytes);
  if (kind === undefined)
    throw malformedQueryError(`POST requires one of the parameters ${postKinds.join(', ')}`);
  rejectOthers(parameters, kind, postOptions[kind]);
  if (kind === 'increment') return parseIncrement(head, key, parameters);
  if (kind === 'renew') return parseRenew(head, key, parameters.get(kind) ?? '');
  return kind === 'release' ? parseRelease(head, key, parameters) : parseEnqueue(head, key, parameters);
}

function parseIncrement(head: RequestHead, key: Uint8Array, parameters: Parameters): IncrementCommand {
  const ttl = parameters.get('ttl');
  return {
    type: 'increment',
    key,
    by: parseInteger(parameters, 'increment') ?? 0,
    min: parseInteger(parameters, 'min'),
    max: parseInteger(parameters, 'max'),
    condition: parseWritePrecondition(head.ifMatch, head.ifNoneMatch),
    ttlMs: ttl === undefined ? null : toTtlMs(parseDecimal(ttl), 'ttl'),
    idempotencyKey: checkIdempotencyKey(head.idempotencyKey),
  };
}

function parseRenew(head: RequestHead, key: Uint8Array, seconds: string): RenewCommand {
  if (head.ifMatch === null)
    throw preconditionRequired('To renew a TTL, set If-Match to the version of the key, or * for any.');
  const condition = parseWritePrecondition(head.ifMatch, head.ifNoneMatch);
  const ttlMs = toTtlMs(parseDecimal(seconds), 'renew');
  checkTransactionalCondition(condition, null);
  const version = condition.versions?.[0] ?? null;
  return { type: 'renew', key, version, ttlMs, idempotencyKey: checkIdempotencyKey(head.idempotencyKey) };
}

function parseEnqueue(head: RequestHead, key: Uint8Array, parameters: Parameters): EnqueueCommand {
  const flag = parameters.get('enqueue');
  if (flag !== '' && flag !== 'true') throw malformedQueryError('enqueue must be empty or true');
  rejectConditionalHeaders(head);
  return {
    type: 'enqueue',
    key,
    delayMs: toDelayMs(parseDecimal(parameters.get('delay') ?? '0'), delaySecondsMax, 'delay'),
    value: noValue,
    contentType: parseContentType(head),
    idempotencyKey: checkIdempotencyKey(head.idempotencyKey),
  };
}

function parseRelease(head: RequestHead, key: Uint8Array, parameters: Parameters): ReleaseCommand {
  const mode = parameters.get('release') ?? '';
  const minAttempt = parseInteger(parameters, 'minAttempt') ?? undefined;
  const isNamed = mode === 'backoff' || mode === 'cancel';
  const field = 'release, unless it is backoff or cancel,';
  const retry = isNamed ? mode : toDelayMs(mode === '' ? 0 : parseDecimal(mode), claimSecondsMax, field);
  const { type, versions } = parseWritePrecondition(head.ifMatch, head.ifNoneMatch);
  const [version] = versions ?? [];
  if (type !== 'ifMatch' || version === undefined || versions?.length !== 1)
    throw preconditionRequired('To release a queue job, set If-Match to the version returned by its claim.');
  const idempotencyKey = checkIdempotencyKey(head.idempotencyKey);
  return { type: 'release', key, version, retry, minAttempt, idempotencyKey };
}

/**
 * Rejects query parameters that cannot be combined with `selector`, the parameter that selects the kind of
 * request. Only `key` and the parameters in `options` are allowed with it.
 */
function rejectOthers(parameters: Parameters, selector: string, options: readonly string[]): void {
  const other = [...parameters.keys()].find((name) => !['key', selector, ...options].includes(name));
  if (other !== undefined) throw malformedQueryError(`${other} cannot be combined with ${selector}`);
}

function parseInteger(parameters: Parameters, name: string): number | null {
  const text = parameters.get(name);
  if (text === undefined) return null;
  const number = /^-?\d{1,16}$/.test(text) ? Number(text) : NaN;
  if (Number.isSafeInteger(number)) return number;
  throw malformedQueryError(`${name} must be an integer of at most 2^53 - 1`);
}

/** Parses a version, with or without the quotes of an entity tag. */
function parseVersionParameter(name: string, text: string): Version {
  const version = parseVersion(/^"(.*)"$/.exec(text)?.[1] ?? text);
  if (version !== null) return version;
  throw malformedQueryError(`${name} must be a version such as 486597520-17`);
}
