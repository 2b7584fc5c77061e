/** Decides which idempotency record applies to a write, and in which form a new record is written. */
import { requestDigest, type EntryContent } from '../../protocol/wire/log-entry.js';
import { isPerKeyIdempotencyId, idempotencyLookupId } from '../../protocol/model/idempotency.js';
import type { Version, WriteOperation } from '../../protocol/model/operation.js';
import { hasCapability } from '../../protocol/model/boot-id.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { LeaderState } from '../state/leader.js';

/** An idempotency record: the stored outcome of a write. */
export interface IdempotencyRecord {
  /** The record ID (see `core/protocol/model/idempotency.ts`). */
  idempotencyKey: string;
  version: Version;
  created: boolean;
  kind: 'put' | 'delete';
  /** CRC-32 of the request, used to recognize a retry. 0 if the record ID already identifies the request. */
  digest: number;
  /** The encoded result of a transaction, one character per byte. */
  result?: string;
}

/** The result of looking up a write's idempotency key in the table. */
export interface IdempotencyLookup {
  /** ID under which the write's idempotency record is stored (see `core/protocol/model/idempotency.ts`). */
  recordId: string;
  /**
   * The stored outcome of an earlier write with the same idempotency key, or null if there is none. A record
   * for the same data key takes precedence over a partition-wide one.
   */
  reply: IdempotencyRecord | null;
}

/** The fields of a log entry that identify its idempotency record. */
export type RecordIdentity = Pick<EntryContent, 'idempotencyKey' | 'digest'>;

export const noIdempotencyRecord: RecordIdentity = { idempotencyKey: '', digest: 0 };

/**
 * Looks for an earlier write with the same idempotency key among the log entries that are not yet applied to
 * the table. Returns the sequence number of its log entry, or undefined if there is none.
 */
export function findUnappliedIdempotencySeq(
  leader: LeaderState,
  operation: WriteOperation,
  { recordId, reply }: IdempotencyLookup,
): number | undefined {
  const seq = leader.idempotency.get(idempotencyLookupId(recordId));
  // An unscoped record may belong to another data key, so a scoped record takes precedence.
  if (seq !== undefined || (reply !== null && isPerKeyIdempotencyId(reply.idempotencyKey))) return seq;
  return leader.idempotency.get(operation.idempotencyKey);
}

/** Returns whether a write is a retry of the request that created a record. */
export function isRetryOfRecordedWrite(
  context: ReplicaContext,
  record: RecordIdentity,
  operation: WriteOperation,
  { recordId }: IdempotencyLookup,
): boolean {
  if (isPerKeyIdempotencyId(record.idempotencyKey)) return record.idempotencyKey === recordId;
  return record.digest === requestDigest(operation, context.checksum);
}

/**
 * Returns the `idempotencyKey` and `digest` fields for a write's log entry, which allow a later retry of the
 * write to be recognized. Pass null as `lookup` if the write has no idempotency key.
 */
export function buildIdempotencyFields(
  context: ReplicaContext,
  operation: WriteOperation,
  lookup: IdempotencyLookup | null,
): RecordIdentity {
  if (lookup === null) return noIdempotencyRecord;
  context.writesScopedRecords ??= allMembersReadScopedRecords(context);
  if (context.writesScopedRecords) return { idempotencyKey: lookup.recordId, digest: 0 };
  return { idempotencyKey: operation.idempotencyKey, digest: requestDigest(operation, context.checksum) };
}

/**
 * Returns whether all workers support idempotency records that are scoped to a data key (the `format3`
 * capability). A primary without that support would not find such a record, and would apply a retried write
 * twice.
 */
function allMembersReadScopedRecords({ ring, self, peers, peerBoots }: ReplicaContext): boolean {
  return Object.keys(ring?.members ?? {}).every((id) => {
    const run = peers.get(id)?.run ?? peerBoots.latest(id);
    return id === self.id || run === undefined || hasCapability(run.runId, 'format3');
  });
}
