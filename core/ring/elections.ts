/**
 * Merges and compares copies of the ring that differ in their elections.
 *
 * An election is a reconfiguration that keeps a partition's voters and uses a reserved epoch. It takes effect
 * before the ring store records it, so two copies with the same version can name different primaries.
 */
import { isRuleEnabled } from '../safety-rules.js';
import { hasSameReplicas, type PartitionRecord, type RingRecord } from './ring-record.js';

/**
 * Returns `ring` with the later elections in `others`, or `ring` itself if there are none. Only epochs and
 * primaries are merged. Voters, learners and a reset after a data loss always come from `ring`.
 *
 * @param others - The records of a copy whose version is not higher, indexed by partition.
 */
export function mergeElections(ring: RingRecord, others: readonly PartitionRecord[] = []): RingRecord {
  const partitions = ring.partitions.map((own, partition) => {
    const other = others[partition];
    if (other === undefined || other.epoch <= own.epoch || other.epoch > ring.epochCounter) return own;
    const isSuccessor = own.epoch > 0 && hasSameReplicas(own.voters, other.voters);
    if (!isSuccessor && isRuleEnabled('merge-keeps-reset')) return own;
    return {
      ...own,
      epoch: other.epoch,
      attempt: Math.max(own.attempt, other.epoch),
      primary: other.primary,
    };
  });
  return partitions.every((record, at) => record === ring.partitions[at]) ? ring : { ...ring, partitions };
}

/** Returns the sum of the partitions' epochs. Within one ring version, every election increases it. */
export function epochSum(ring: RingRecord | null): number {
  const sum = ring?.partitions.reduce((total, { epoch }) => total + epoch, 0) ?? 0;
  return Math.min(sum, Number.MAX_SAFE_INTEGER);
}
