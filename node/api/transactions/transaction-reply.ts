/** What a transaction came to, as HTTP. */
import { Buffer } from 'node:buffer';
import type { ErrorCode } from '../../../core/errors.js';
import type { ReadOutcome, WriteOutcome } from '../../../core/protocol/operation.js';
import type { Transaction, TransactionResult, TransactionRow } from '../../../core/protocol/transaction.js';
import { problem, problemReply } from '../../../platform/http/reply.js';
import type { Reply } from '../../../platform/http/reply.js';
import { formatVersion } from '../../service/versions.js';
import { resultOf } from '../../service/store-operations.js';
import type { LeaseCall, ReadCall, ReleaseCall } from '../kv-call.js';
import { errorCodeOf, readReply } from '../kv-reply.js';
import { timeLeft, valueFields } from '../../service/row-form.js';

const refusals: Record<Exclude<TransactionResult['outcome'], 'done'>, [ErrorCode, string]> = {
  condition: ['precondition-failed', 'a key is not as `if` says'],
  notNumber: ['not-a-number', 'the value is no whole number'],
  noOwner: [
    'precondition-failed',
    'the key that `with` names does not exist, or one of the two is tied to another key',
  ],
  tooLarge: ['body-too-large', 'the values that it reads are over 8 MiB'],
  outOfBounds: ['out-of-bounds', 'the number would leave its bounds'],
};

/**
 * Failures whose response includes the current rows. Only conditions and increments cause them, and both
 * require read permission. A primary of an earlier version attaches rows to other failures too.
 */
const failuresWithRows = new Set<TransactionResult['outcome']>(['condition', 'notNumber', 'outOfBounds']);

export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('utf8');
}

export function rowJson({ key, version, contentType, value }: TransactionRow): object {
  if (version === null) return { key: textOf(key), absent: true };
  const type = contentType === '' ? {} : { type: contentType };
  return { key: textOf(key), ...valueFields(value), ...type, version: formatVersion(version) };
}

export function json(status: number, body: object, headers: readonly string[] = []): Reply {
  const all = ['Content-Type', 'application/json', ...headers];
  return { status, headers: all, body: Buffer.from(`${JSON.stringify(body)}\n`) };
}

/** Returns the error response for a failed transaction, or null if it succeeded. */
export function failureReply(outcome: WriteOutcome, result: TransactionResult | null): Reply | null {
  if (outcome.type === 'notApplied')
    return problemReply(errorCodeOf(outcome.reason), `Nothing was applied: ${outcome.detail}.`);
  if (outcome.type === 'unknown')
    return problemReply(
      'outcome-unknown',
      `It may or may not have been applied: ${outcome.reason}. Repeat it with the same Idempotency-Key.`,
    );
  if (result === null || result.outcome === 'done') return null;
  const [code, why] = refusals[result.outcome];
  const detail = `Nothing was applied: ${why}.`;
  const reply = problemReply(code, detail);
  if (!failuresWithRows.has(result.outcome)) return reply;
  const body = { ...problem(code, detail), rows: result.rows.map(rowJson) };
  return { ...reply, body: Buffer.from(`${JSON.stringify(body)}\n`) };
}

export function replayedField(outcome: WriteOutcome): readonly string[] {
  return outcome.type === 'applied' && outcome.replayed ? ['Idempotency-Replayed', 'true'] : [];
}

/** What a transaction tells: the jobs that it made, in the queues that it names, then what it read. */
function isAnswerTo({ operations, reads }: Transaction, rows: readonly TransactionRow[]): boolean {
  const queues = operations.filter(({ type }) => type === 'append').map(({ key }) => key);
  return rows.every(({ key }, at) => {
    const asked = queues[at] ?? reads[at - queues.length];
    const told = at < queues.length ? key.subarray(0, asked?.length) : key;
    return asked !== undefined && Buffer.compare(told, asked) === 0;
  });
}

export function transactionReply(transaction: Transaction, outcome: WriteOutcome): Reply {
  const result = resultOf(outcome);
  const failure = failureReply(outcome, result);
  if (failure !== null) return failure;
  // An unscoped idempotency record has a checksum that can be forged, so it may hold another client's rows.
  if (!isAnswerTo(transaction, result?.rows ?? []))
    return problemReply('idempotency-key-reused', 'Nothing was applied: it was used before.');
  const version = outcome.type === 'applied' ? { version: formatVersion(outcome.version) } : {};
  const { numbers = [], rows = [] } = result ?? {};
  const appended = transaction.operations.filter(({ type }) => type === 'append').length;
  const jobs = rows.slice(0, appended).map(({ key }) => textOf(key));
  const found = {
    ...(numbers.length > 0 ? { numbers } : {}),
    ...(jobs.length > 0 ? { appended: jobs } : {}),
    rows: rows.slice(appended).map(rowJson),
  };
  return json(200, { ...version, ...found }, replayedField(outcome));
}

export function incrementReply(key: Uint8Array, outcome: WriteOutcome): Reply {
  const result = resultOf(outcome);
  const failure = failureReply(outcome, result);
  if (failure !== null) return failure;
  const version = outcome.type === 'applied' ? formatVersion(outcome.version) : '';
  const body = { key: textOf(key), value: result?.numbers[0], version };
  return json(200, body, ['ETag', `"${version}"`, ...replayedField(outcome)]);
}

/** A value, and in a header the seconds that it has, if it ends by itself. */
export function timedReadReply(call: ReadCall, outcome: WriteOutcome): Reply {
  const result = resultOf(outcome);
  const [row] = result?.rows ?? [];
  if (row === undefined) {
    const reason = outcome.type === 'notApplied' ? outcome.reason : 'unavailable';
    const detail = outcome.type === 'notApplied' ? outcome.detail : 'its primary has not answered';
    return readReply(call, { type: 'notApplied', reason, detail });
  }
  const { version, contentType, value } = row;
  const place = { partition: 0, staleMs: null };
  const found: ReadOutcome =
    version === null
      ? { type: 'missing', ...place }
      : { type: 'found', row: { version, contentType, value }, valueBytes: value.length, ...place };
  const reply = readReply(call, found);
  const { expiresIn } = timeLeft(result?.numbers[0]);
  if (expiresIn === undefined || reply.status >= 400) return reply;
  return { ...reply, headers: [...reply.headers, 'Kvorum-Expires-In', String(expiresIn)] };
}

/** A value that ends by itself, or its renewal: the receipt of a write, and the seconds that it has. */
export function leaseReply({ key, ttlMs, method }: LeaseCall, outcome: WriteOutcome): Reply {
  const result = resultOf(outcome);
  const [before] = result?.rows ?? [];
  const isUnmet = result?.outcome === 'condition';
  if (isUnmet) {
    const version = before?.version ?? null;
    const now = version === null ? 'it does not exist' : `its version is "${formatVersion(version)}"`;
    const tag = version === null ? [] : ['ETag', `"${formatVersion(version)}"`];
    const detail = `Nothing was applied: the key does not meet the condition; ${now}.`;
    return problemReply('precondition-failed', detail, tag);
  }
  const failure = failureReply(outcome, result);
  if (failure !== null || outcome.type !== 'applied')
    return failure ?? problemReply('internal', 'No version.');
  // A renewal leaves the value in its version, which is what a lock is known by.
  const version = method === 'PUT' ? outcome.version : (before?.version ?? outcome.version);
  const text = formatVersion(version);
  const { partition, acks } = outcome;
  const [numberMs] = result?.numbers ?? [];
  // Of a job, the claim ends.
  const isClaim = ttlMs !== 'keep' && numberMs !== undefined;
  const time = isClaim
    ? { heldFor: numberMs / 1_000 }
    : timeLeft(ttlMs !== 'keep' ? ttlMs : outcome.replayed ? -1 : numberMs);
  const body = {
    key: textOf(key),
    version: text,
    partition,
    epoch: version.epoch,
    acks,
    ...time,
  };
  const isNew = method === 'PUT' && before?.version === null;
  return json(isNew ? 201 : 200, body, ['ETag', `"${text}"`, ...replayedField(outcome)]);
}

/** The receipt of a write under the key that the store has made. */
export function appendReply(outcome: WriteOutcome): Reply {
  const result = resultOf(outcome);
  const failure = failureReply(outcome, result);
  const [job] = result?.rows ?? [];
  if (failure !== null || outcome.type !== 'applied' || job === undefined)
    return failure ?? problemReply('internal', 'No job.');
  const { version, partition, acks } = outcome;
  const text = formatVersion(version);
  const body = { key: textOf(job.key), version: text, partition, epoch: version.epoch, acks };
  return json(201, body, ['ETag', `"${text}"`, ...replayedField(outcome)]);
}

/** Nobody may have held the job: then it is as it was. */
export function releaseReply({ key, version }: ReleaseCall, outcome: WriteOutcome): Reply {
  const failure = failureReply(outcome, resultOf(outcome));
  if (failure !== null) return failure;
  const text = formatVersion(outcome.type === 'applied' ? outcome.version : version);
  return json(200, { key: textOf(key), version: text }, ['ETag', `"${text}"`, ...replayedField(outcome)]);
}
