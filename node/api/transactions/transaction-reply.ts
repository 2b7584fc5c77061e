/** Formats the results of transactions, and of the single-key commands that use one, as HTTP responses. */
import { Buffer } from 'node:buffer';
import type { ErrorCode } from '../../../core/errors.js';
import type { TransactionRow } from '../../../core/protocol/transaction.js';
import { problem, problemReply } from '../../../platform/http/reply.js';
import type { Reply } from '../../../platform/http/reply.js';
import type { AppendResult } from '../../service/operations/append.js';
import type { IncrementCommand, IncrementResult } from '../../service/operations/increment.js';
import type { ReleaseCommand, ReleaseResult } from '../../service/operations/release.js';
import type { TransactionResult } from '../../service/operations/transaction.js';
import { valueFields } from '../../../platform/value-fields.js';
import type { Rejected, TransactionFailure } from '../../service/store-operations.js';
import { formatVersion } from '../../service/versions.js';
import { causeTexts, errorCodeOf, receipt, textOf } from '../kv-reply.js';

const rejections: Record<Rejected['cause'], [ErrorCode, string]> = {
  condition: [
    'precondition-failed',
    'a condition is not met, or a key written with ttl "keep" does not exist',
  ],
  notNumber: ['not-an-integer', 'the value is not an integer'],
  noOwner: ['precondition-failed', causeTexts.noOwner],
  observesDependent: [
    'malformed-body',
    'a transaction that deletes an owner cannot check, read or update its dependent keys; delete the owner separately',
  ],
  tooLarge: ['body-too-large', 'the values that it reads are over 8 MiB'],
  outOfBounds: ['out-of-bounds', 'the number would leave its bounds'],
};

/** Returns the JSON form of a row that a transaction has read. */
export function rowJson({ key, version, contentType, value }: TransactionRow): object {
  if (version === null) return { key: textOf(key), absent: true };
  const type = contentType === '' ? {} : { contentType };
  return { key: textOf(key), ...valueFields(value), ...type, version: formatVersion(version) };
}

/** Returns a response with a JSON body. */
export function json(status: number, body: object, headers: readonly string[] = []): Reply {
  const all = ['Content-Type', 'application/json', ...headers];
  return { status, headers: all, body: Buffer.from(`${JSON.stringify(body)}\n`) };
}

/** Returns the error response for a failed transaction. */
export function rejectionReply(failure: TransactionFailure): Reply {
  if (failure.type === 'notApplied')
    return problemReply(errorCodeOf(failure.reason), `Nothing was applied: ${failure.detail}.`);
  if (failure.type === 'unknown')
    return problemReply(
      'outcome-unknown',
      `It may or may not have been applied: ${failure.reason}. Repeat it with the same Idempotency-Key.`,
    );
  const [code, reason] = rejections[failure.cause];
  const detail = `Nothing was applied: ${reason}.`;
  const reply = problemReply(code, detail);
  if (failure.rows === null) return reply;
  const body = { ...problem(code, detail), rows: failure.rows.map(rowJson) };
  return { ...reply, body: Buffer.from(`${JSON.stringify(body)}\n`) };
}

/** Returns the error response for a failed request to one key. A 412 has the current version as its ETag. */
function keyRejectionReply(failure: TransactionFailure): Reply {
  if (failure.type !== 'rejected' || failure.cause !== 'condition') return rejectionReply(failure);
  // A list of versions yields one row for each.
  const rows = failure.rows?.slice(0, 1) ?? null;
  const reply = rejectionReply({ ...failure, rows });
  const version = rows?.[0]?.version ?? null;
  if (version === null) return reply;
  return { ...reply, headers: [...reply.headers, 'ETag', `"${formatVersion(version)}"`] };
}

/** Returns the header that marks the response to a retry, or no header. */
export function replayedField(result: { type: string; replayed?: boolean }): readonly string[] {
  return result.replayed === true ? ['Idempotency-Replayed', 'true'] : [];
}

export function transactionReply(_command: unknown, result: TransactionResult): Reply {
  if (result.type !== 'applied' && result.type !== 'unchanged') return rejectionReply(result);
  const { numbers, appended, rows, isTruncated } = result;
  const body = {
    ...(result.type === 'applied' ? { version: formatVersion(result.version) } : {}),
    ...(numbers.length > 0 ? { incrementResults: numbers } : {}),
    ...(appended.length > 0 ? { enqueued: appended.map(textOf) } : {}),
    rows: rows.map(rowJson),
    ...(isTruncated ? { truncated: true } : {}),
  };
  return json(200, body, replayedField(result));
}

export function incrementReply({ key }: IncrementCommand, result: IncrementResult): Reply {
  if (result.type !== 'applied') return keyRejectionReply(result);
  const version = formatVersion(result.version);
  const body = { key: textOf(key), value: result.value, version };
  return json(200, body, ['ETag', `"${version}"`, ...replayedField(result)]);
}

export function appendReply(_command: unknown, result: AppendResult): Reply {
  return result.type === 'applied'
    ? receipt(result.job, { ...result, created: true })
    : rejectionReply(result);
}

export function releaseReply({ key, version }: ReleaseCommand, result: ReleaseResult): Reply {
  if (result.type !== 'applied' && result.type !== 'unchanged') return keyRejectionReply(result);
  const text = formatVersion(result.type === 'applied' ? result.version : version);
  const deadLetter = result.type === 'applied' ? result.deadLetter : null;
  const body = {
    key: textOf(deadLetter ?? key),
    version: text,
    ...(deadLetter === null ? {} : { deadLettered: true }),
  };
  return json(200, body, ['ETag', `"${text}"`, ...replayedField(result)]);
}
