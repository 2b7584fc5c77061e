/** Checks that each change from one ring version to the next is valid. */
import {
  hasSameReplicas,
  includesReplica,
  isDataLossConfirmed,
  type PartitionRecord,
  type RingRecord,
} from '../../../core/ring/ring-record.js';
import type { Finding } from './history.js';

/** @param isElected - Returns whether a configuration took effect before it was stored. */
export function checkRingChange(
  before: RingRecord | null,
  after: RingRecord,
  isElected: (partition: number, epoch: number) => boolean = () => false,
): Finding {
  if (before !== null) {
    if (after.version !== before.version + 1)
      return `ring version went from ${before.version} to ${after.version}`;
    if (after.epochCounter < before.epochCounter) {
      return `epoch counter decreased from ${before.epochCounter} to ${after.epochCounter}`;
    }
    if (after.partitions.length !== before.partitions.length) return 'the number of partitions changed';
  }
  for (const [partition, record] of after.partitions.entries()) {
    const problem =
      checkRecord(record, after) ??
      checkChange(
        before?.partitions[partition],
        record,
        before?.epochCounter ?? 0,
        isElected(partition, record.epoch),
      );
    if (problem !== undefined) return `ring version ${after.version}, partition ${partition}: ${problem}`;
  }
  return undefined;
}

function checkRecord(record: PartitionRecord, ring: RingRecord): Finding {
  if (record.attempt > ring.epochCounter) return `attempt ${record.attempt} is above the counter`;
  if (record.epoch > record.attempt) return `epoch ${record.epoch} is above the attempt ${record.attempt}`;
  if (record.epoch > 0 && !includesReplica(record.voters, record.primary))
    return 'the primary is not a voter';
  const stores = [...record.voters, ...record.learners].map(({ id, storeId }) => `${id}/${storeId}`);
  if (new Set(stores).size !== stores.length) return `a local store is listed twice: ${stores.join()}`;
  const voters = record.voters.map(({ id }) => id);
  if (new Set(voters).size !== voters.length) return `a worker has two votes: ${voters.join()}`;
  return undefined;
}

function checkChange(
  before: PartitionRecord | undefined,
  after: PartitionRecord,
  counterBefore: number,
  isElected: boolean,
): Finding {
  if (before === undefined) return undefined;
  if (isDataLossConfirmed(after) && after.attempt >= before.attempt) return undefined;
  if (after.epoch < before.epoch) return `epoch decreased from ${before.epoch} to ${after.epoch}`;
  if (after.attempt < before.attempt) return `attempt decreased from ${before.attempt} to ${after.attempt}`;
  // `EpochInvariants` checks the epoch of an election, which is recorded in one step.
  if (
    isElected &&
    before.epoch > 0 &&
    after.epoch > before.epoch &&
    hasSameReplicas(before.voters, after.voters)
  )
    return undefined;
  if (after.attempt !== before.attempt && after.attempt <= counterBefore) {
    return `attempt ${after.attempt} was allocated before`;
  }
  if (after.epoch !== before.epoch) {
    if (after.epoch !== before.attempt)
      return `epoch ${after.epoch} was committed while epoch ${before.attempt} was pending`;
    return undefined;
  }
  // Epoch 0 is not a configuration; it only lists the intended initial replicas.
  if (after.epoch === 0) return undefined;
  const named = ({ primary, voters }: PartitionRecord) => JSON.stringify([primary, voters]);
  if (named(before) !== named(after)) return `changed within epoch ${after.epoch}`;
  return undefined;
}
