/**
 * Admission control on the primary. Requests are admitted only for partitions that it serves, and writes only
 * while the disks, the table and memory have capacity.
 */
import { largeValueThresholdBytes } from '../../limits.js';
import { definitionOf } from '../../operations/registry.js';
import {
  notAppliedOutcome,
  type NotAppliedOutcome,
  type WriteOperation,
} from '../../protocol/model/operation.js';
import { writeClasses, type WriteClass } from '../../protocol/model/write-class.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { LeaderState } from '../state/leader.js';
import type { Replica } from '../state/replica.js';
import type { LogEntryApplier } from '../table/log-entry-applier.js';
import { isServingPrimary } from './read-lease.js';
import { overloadedOutcome } from '../../rejections.js';

/** Maximum size of a value whose write can count as the acquisition of a lock. */
const lockValueBytesMax = 1_024;
/**
 * Fractions of the disk at which idempotency records stop being added. Records that can contain values have a
 * lower limit, so that a few of them cannot block all other writes.
 */
const idempotencyShareMax = { withValues: 1 / 8, all: 1 / 4 };

/** Returns why this worker cannot serve the partition in `epoch`, or null if it can. */
export function checkCanServePartition(replica: Replica | undefined, epoch: number) {
  const leader = replica?.leader ?? null;
  if (replica === undefined || leader === null || !isServingPrimary(replica)) {
    return notAppliedOutcome('moved', 'this worker does not serve the partition');
  }
  if (leader.epoch < epoch)
    return notAppliedOutcome('moved', 'this worker has not received the latest ring yet');
  if (leader.pause !== null) return notAppliedOutcome('moving', 'the partition is being handed over');
  return null;
}

/** Returns why this primary cannot accept a write now, or null if it can. */
export function checkWriteAdmission(
  context: ReplicaContext,
  applier: LogEntryApplier,
  leader: LeaderState,
  operation: WriteOperation,
): NotAppliedOutcome | null {
  const { limits, diskPressure } = context;
  if (context.pausedWrites !== null)
    return notAppliedOutcome('moving', 'writes are briefly paused for a backup');
  const reason = diskPressure.reasonToRefuse(leader, writeClassOf(operation));
  if (reason !== '') return notAppliedOutcome(diskPressure.isLocked ? 'unavailable' : 'full', reason);
  if (exceedsIdempotencyLimit(operation, diskPressure.idempotencyShare))
    return overloadedOutcome('idempotency_records');
  if (leader.pending.length >= limits.maxUncommittedEntries) {
    return overloadedOutcome('uncommitted_writes');
  }
  // A single write is always admitted: a transaction can exceed a low limit.
  const uncommittedBytes = leader.pendingBytes + operation.value.length;
  if (leader.pending.length > 0 && uncommittedBytes > limits.maxUncommittedBytes) {
    return overloadedOutcome('uncommitted_bytes');
  }
  const isLarge = operation.value.length >= largeValueThresholdBytes;
  if (context.lagRejects.writes || (isLarge && !applier.canAdmitLargeValue)) {
    return overloadedOutcome('apply_lag');
  }
  return null;
}

/** Returns whether a single-partition operation never appends to the log, so that it needs no admission. */
export function isReadOnly({ transaction, recordsNoOp = false }: WriteOperation): boolean {
  return (
    !recordsNoOp && transaction?.operations.every((each) => definitionOf(each).writeClass === 'read') === true
  );
}

function writeClassOf({ type, transaction, ttlMs, precondition, value }: WriteOperation): WriteClass {
  if (type === 'delete') return 'delete';
  if (transaction === undefined) {
    const isLock = ttlMs !== undefined && precondition.type === 'ifNoneMatch';
    return isLock && value.length <= lockValueBytesMax ? 'lock' : 'put';
  }
  const classes = transaction.operations.map((each) => definitionOf(each).writeClass ?? 'put');
  return writeClasses.find((each) => classes.includes(each)) ?? 'delete';
}

/** Returns whether a write would add a record beyond the limit. Evicting another could apply a retry twice. */
function exceedsIdempotencyLimit(operation: WriteOperation, share: number): boolean {
  if (share < idempotencyShareMax.withValues || operation.idempotencyKey === '') return false;
  const { transaction, headOnly = false, isCrossPartition = false } = operation;
  // The reads of the other partitions are not known here.
  if (isCrossPartition) return true;
  if (transaction?.operations.length === 0) return false;
  return share >= idempotencyShareMax.all || (!headOnly && (transaction?.reads.length ?? 0) > 0);
}
