/** Decides which idempotency record applies to a write, and in which form a new record is written. */
import { requestDigest, type EntryContent } from '../../protocol/wire/entry.js';
import { isScopedRecordId, recordIdScope } from '../../protocol/model/idempotency.js';
import type { Version, WriteOperation } from '../../protocol/model/operation.js';
import { hasCapability } from '../../protocol/model/boot-id.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { Leader } from '../state/leader.js';

/** An idempotency record: the stored outcome of a write. */
export interface IdempotencyRecord {
  /** The record ID (see `core/protocol/model/idempotency.ts`). */
  idempotencyKey: string;
  version: Version;
  created: boolean;
  kind: 'put' | 'delete';
  /** CRC-32 of the request; 0 in a scoped record. */
  digest: number;
  /** The encoded result of a transaction, one character per byte. */
  result?: string;
}

/** The result of looking up a write's idempotency key in the table. */
export interface IdempotencyLookup {
  /** The scoped record ID of the write. */
  recordId: string;
  /** The record with the same scope, or else the unscoped record with the same idempotency key. */
  reply: IdempotencyRecord | null;
}

type RecordIdentity = Pick<EntryContent, 'idempotencyKey' | 'digest'>;

const noRecord: RecordIdentity = { idempotencyKey: '', digest: 0 };

/** Returns the sequence number of the write's record if its entry is not applied to the table yet. */
export function unappliedRecordSeq(
  leader: Leader,
  operation: WriteOperation,
  { recordId, reply }: IdempotencyLookup,
): number | undefined {
  const seq = leader.idempotency.get(recordIdScope(recordId));
  // An unscoped record may belong to another data key, so a scoped record takes precedence.
  if (seq !== undefined || (reply !== null && isScopedRecordId(reply.idempotencyKey))) return seq;
  return leader.idempotency.get(operation.idempotencyKey);
}

/** Returns whether a write is a retry of the request that created a record. */
export function isRetryOf(
  context: ReplicaContext,
  record: RecordIdentity,
  operation: WriteOperation,
  { recordId }: IdempotencyLookup,
): boolean {
  if (isScopedRecordId(record.idempotencyKey)) return record.idempotencyKey === recordId;
  return record.digest === requestDigest(operation, context.checksum);
}

/** Returns the idempotency fields of the log entry for a write. `lookup` is null if it has no such key. */
export function buildIdempotencyFields(
  context: ReplicaContext,
  operation: WriteOperation,
  lookup: IdempotencyLookup | null,
): RecordIdentity {
  if (lookup === null) return noRecord;
  context.writesScopedRecords ??= allMembersReadScopedRecords(context);
  if (context.writesScopedRecords) return { idempotencyKey: lookup.recordId, digest: 0 };
  return { idempotencyKey: operation.idempotencyKey, digest: requestDigest(operation, context.checksum) };
}

/**
 * Returns false if a member of the ring was last seen without the `idem` capability. If that worker became
 * primary, it would not find a scoped record and would apply a retry again.
 */
function allMembersReadScopedRecords({ ring, self, peers, peerBoots }: ReplicaContext): boolean {
  return Object.keys(ring?.members ?? {}).every((id) => {
    const run = peers.get(id)?.run ?? peerBoots.latest(id);
    return id === self.id || run === undefined || hasCapability(run.runId, 'idem');
  });
}
