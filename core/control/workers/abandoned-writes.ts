/**
 * Finds the disks that may have the writes of a confirmed data loss. The controller neither deletes nor syncs their
 * replicas. It replaces the whole local store, and has its files retained for review.
 */
import type { ConfirmedDataLoss } from '../../ring/ring-metadata.js';
import { includesReplica, isDataLossConfirmed, type RingRecord } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { hasDiscardedLog, type WorkerRecord } from './worker-directory.js';

/**
 * Returns whether a worker has a replica from before `loss` that is more up-to-date than the one from which the
 * partition resumed. Any other replica has no committed entry that the survivor lacked (Raft, section 5.4.1).
 */
export function hasAbandonedWrites(worker: WorkerRecord, loss: ConfirmedDataLoss, ring: RingRecord): boolean {
  const replica = worker.replicas.get(loss.partition);
  const record = ring.partitions[loss.partition];
  if (replica === undefined || record === undefined || !isRuleEnabled('committed-never-truncated'))
    return false;
  // If the partition resumed from a snapshot of a disk, the original has the voter's identity, but is not trusted.
  const isTrusted = worker.distrustReason === '' || isDataLossConfirmed(record);
  if (isTrusted && includesReplica(record.voters, worker)) return false;
  // Without a log, the rows cannot be compared, and only the promise shows their age.
  if (hasDiscardedLog(worker, loss.partition)) return replica.promisedEpoch <= loss.epoch;
  if (replica.lastSeq === 0 || replica.syncedEpoch > loss.epoch) return false;
  return (replica.syncedEpoch - loss.syncedEpoch || replica.lastSeq - loss.lastSeq) > 0;
}
