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
import type { ReplicaContext } from '../state/replica-context.js';
import type { LeaderState } from '../state/leader.js';
import type { Replica } from '../state/replica.js';
import type { LogEntryApplier } from '../table/log-entry-applier.js';
import { isServingPrimary } from './read-lease.js';
import { overloadedOutcome } from '../../rejections.js';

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
  const reason = diskPressure.reasonToRefuse(leader, isAllowedWhenFull(operation) ? 'delete' : 'put');
  if (reason !== '') return notAppliedOutcome(diskPressure.isLocked ? 'unavailable' : 'full', reason);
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

function isAllowedWhenFull({ type, transaction }: WriteOperation): boolean {
  if (type === 'delete') return true;
  return transaction?.operations.every((each) => definitionOf(each).isAllowedWhenFull) === true;
}
