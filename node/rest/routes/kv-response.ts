/** Formats the results of single-key commands as HTTP responses. */
import type { ErrorCode } from '../../../core/errors.js';
import {
  omittedValueOutcome,
  type NotAppliedOutcome,
  type NotAppliedReason,
  type Version,
} from '../../../core/protocol/model/operation.js';
import { toAsciiJson, problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import type { DeleteCommand } from '../../service/operations/delete.js';
import type { GetVersionCommand, GetVersionResult } from '../../service/operations/get-version.js';
import type { GetResult, ReadResult } from '../../service/operations/get.js';
import type { PutCommand, PutResult } from '../../service/operations/put.js';
import type { RenewCommand } from '../../service/operations/renew.js';
import type { AppliedWrite, PreconditionFailed } from '../../service/store-operations.js';
import { formatVersion } from '../../service/key-versions.js';
import { decodeKey } from '../../service/json-fields.js';

type WriteCommand = (PutCommand | DeleteCommand | RenewCommand) & { encodedKey?: string };

/** Matches a path segment that has no percent-encoding and needs no escaping in JSON. */
const plainKey = /^[!$&-[\]-~]+$/;

/** The error code for each reason for which the store does not apply a request. */
export const errorCodeByReason: Record<NotAppliedReason, ErrorCode> = {
  moved: 'unavailable',
  unavailable: 'unavailable',
  blocked: 'unavailable',
  moving: 'partition-moving',
  noQuorum: 'no-quorum',
  overloaded: 'overloaded',
  full: 'disk-full',
  idempotencyConflict: 'idempotency-key-reused',
};

/**
 * Error messages for a write whose query options cannot be satisfied, by cause. For example, `ttl=keep` fails
 * if the key does not exist. Failed `If-Match` and `If-None-Match` headers are not covered here.
 */
export const preconditionFailureMessages: Record<NonNullable<PreconditionFailed['cause']>, string> = {
  nothingToKeep: 'ttl=keep requires an existing key, but the key does not exist or has expired',
  nothingToRenew: 'the key has no TTL or claim that can be renewed',
};

export const lockLostMessage =
  'An earlier attempt with this Idempotency-Key acquired the lock, but the key has expired or changed since.';

/**
 * Response headers sent with every stored value. Values are untrusted, so browsers must not sniff their type,
 * execute them in this origin or expose them to other origins.
 */
const valueHeaders =
  'X-Content-Type-Options: nosniff\r\nContent-Security-Policy: sandbox\r\n' +
  'Cross-Origin-Resource-Policy: same-origin\r\nCache-Control: no-cache\r\n';

function notAppliedResponse(outcome: NotAppliedOutcome, what: string): HttpResponse {
  return problemResponse(errorCodeByReason[outcome.reason], `${what}: ${outcome.detail}`);
}

/** Returns the `ETag` header for a version; no header if `version` is null. */
export function etagHeaders(version: Version | null): string[] {
  return version === null ? [] : ['ETag', `"${formatVersion(version)}"`];
}

/** Adds the `Kvorum-Waited-Seconds` header, which tells the client how long its blocking request waited. */
export function withWaitedSecondsHeader(response: HttpResponse, waitedMs: number | undefined): HttpResponse {
  if (waitedMs !== undefined)
    response.headers.push('Kvorum-Waited-Seconds', (Math.floor(waitedMs) / 1_000).toFixed(3));
  return response;
}

/** Formats the result of a put, delete or renewal. */
export function formatWriteResponse(command: WriteCommand, result: PutResult): HttpResponse {
  if (result.type !== 'applied') return withWaitedSecondsHeader(writeFailure(result), result.waitedMs);
  return command.type === 'delete'
    ? deleteResponse(result)
    : withWaitedSecondsHeader(appliedWriteResponse(command.key, result, command.encodedKey), result.waitedMs);
}

function writeFailure(result: Exclude<PutResult, { type: 'applied' }>): HttpResponse {
  switch (result.type) {
    case 'preconditionFailed': {
      const { current, cause } = result;
      const state = current === null ? 'it does not exist' : `its version is "${formatVersion(current)}"`;
      const unmet = `the key does not meet the condition; ${state}`;
      const reason = cause === undefined ? unmet : preconditionFailureMessages[cause];
      return problemResponse('precondition-failed', `Nothing was applied: ${reason}.`, etagHeaders(current));
    }
    case 'absent':
      return problemResponse('key-not-found', 'Nothing was applied: the key does not exist.');
    case 'lockLost':
      return problemResponse('ttl-expired', lockLostMessage);
    case 'notApplied':
      return notAppliedResponse(result, 'Nothing was applied');
    case 'unknown':
      return problemResponse(
        'outcome-unknown',
        `The write may or may not have been applied: ${result.reason}. ` +
          'Read the key, or retry the request with a precondition or, if it had one, ' +
          'with the same Idempotency-Key.',
      );
  }
}

/**
 * Returns the response to a successful write of one key. The JSON is assembled by hand for speed.
 *
 * @param encodedKey - The key as it appears in the URL path, if known. It is reused if it needs no escaping.
 */
export function appliedWriteResponse(key: Uint8Array, result: AppliedWrite, encodedKey = ''): HttpResponse {
  const keyJson = plainKey.test(encodedKey) ? `"${encodedKey}"` : toAsciiJson(decodeKey(key));
  const { version, partition, acks, expiresInMs, claimExpiresInMs } = result;
  const text = formatVersion(version);
  const expiresIn = expiresInMs === undefined ? '' : `,"expiresIn":${expiresInMs / 1_000}`;
  const claimExpiresIn =
    claimExpiresInMs === undefined ? '' : `,"claimExpiresIn":${claimExpiresInMs / 1_000}`;
  const body =
    `{"key":${keyJson},"version":"${text}","partition":${partition},` +
    `"epoch":${version.epoch},"acks":${acks}${expiresIn}${claimExpiresIn}}\n`;
  return {
    status: result.created ? 201 : 200,
    headers: result.replayed ? ['Idempotency-Replayed', 'true'] : [],
    fields: `Content-Type: application/json\r\nETag: "${text}"\r\n`,
    body,
  };
}

/**
 * Formats the response to an applied delete. It contains the version of the deletion, which a later read can
 * pass as `minVersion`.
 */
function deleteResponse(result: AppliedWrite): HttpResponse {
  const headers = ['Kvorum-Version', formatVersion(result.version)];
  if (result.replayed) headers.push('Idempotency-Replayed', 'true');
  return { status: 204, headers, body: '' };
}

/** Formats the result of a read. */
export function formatGetResponse(_command: unknown, result: GetResult): HttpResponse {
  return withWaitedSecondsHeader(readResponse(result), result.waitedMs);
}

/** Formats the result of a read of an earlier version. */
export function formatGetVersionResponse(command: GetVersionCommand, result: GetVersionResult): HttpResponse {
  if (result.type !== 'noValue') return readResponse(result);
  const text = formatVersion(command.version);
  if (result.cause === 'compacted')
    return problemResponse('history-compacted', `Version ${text} has been compacted.`);
  const reason = result.cause === 'deleted' ? 'is a deletion' : 'was never a version of this key';
  return problemResponse('key-not-found', `There is no value: ${text} ${reason}.`);
}

function readResponse(result: ReadResult): HttpResponse {
  if (result.type === 'notApplied' && result.detail === omittedValueOutcome.detail)
    return problemResponse('body-too-large', result.detail);
  if (result.type === 'notApplied') return notAppliedResponse(result, 'The key could not be read');
  const headers = result.staleMs === null ? [] : ['Kvorum-Stale-Ms', String(Math.ceil(result.staleMs))];
  if (result.expiresInMs !== undefined) headers.push('Kvorum-Expires-In', String(result.expiresInMs / 1_000));
  if (result.type === 'found') {
    const { version, contentType, value } = result.row;
    const type = contentType === '' ? 'application/octet-stream' : contentType;
    const fields = `Content-Type: ${type}\r\nETag: "${formatVersion(version)}"\r\n${valueHeaders}`;
    return { status: 200, headers, fields, body: value, bodyBytes: result.valueBytes };
  }
  if (result.type === 'missing') return problemResponse('key-not-found', 'The key does not exist.', headers);
  headers.unshift(...etagHeaders(result.current));
  if (result.type === 'notModified') return { status: 304, headers, body: '' };
  return problemResponse('precondition-failed', 'The version of the key does not match If-Match.', headers);
}
