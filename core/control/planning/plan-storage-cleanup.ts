/**
 * Plans the commands that let workers discard data: replicas that are no longer in the ring, untrusted local
 * stores, and the files of quarantined stores. Any of these could be the last complete copy, so a command is
 * sent only while a quorum of the other replicas is in sync.
 */
import type { ControlRequestOf } from '../../protocol/messages/control-message.js';
import {
  fenceQuorum,
  hasIdentity,
  isDataLossConfirmed,
  sameIdentity,
  type ReplicaIdentity,
  type PartitionRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { servingPrimaryReport, type PlannerInput } from './planner-input.js';
import { isWorkerUp, isLocalStoreVerified, type WorkerRecord } from '../workers/worker-directory.js';

export interface StorageCleanupCommand {
  worker: WorkerId;
  request: ControlRequestOf<'remove' | 'compared' | 'giveUp' | 'deletePutAside'>;
}

export function planStorageCleanup(view: PlannerInput): StorageCleanupCommand[] {
  return [...revocation(view), ...deletions(view)];
}

/**
 * Revokes the vote of a retiring store that no partition needs, after which it is quarantined like any store
 * without a vote. Only one is selected, because each may be dispensable only while the others vote.
 */
function revocation(view: PlannerInput): StorageCleanupCommand[] {
  const facts = view.workers
    .all()
    .filter((one) => one.retirement !== '' && one.liveness === 'alive' && isLocalStoreVerified(one))
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .find((one) => isDispensable(view, one));
  if (facts === undefined) return [];
  const { id, storeId, runId, retirement: doubt } = facts;
  const request = { storeId, runId, doubt, isOfAnotherCluster: false, losses: [] };
  return [{ worker: id, request: { type: 'compared', ...request } }];
}

function deletions(view: PlannerInput): StorageCleanupCommand[] {
  return view.workers.all().flatMap((facts) => {
    if (facts.liveness !== 'alive' || facts.store === null) return [];
    // The store has not been verified yet.
    if (facts.doubt === '' && !isLocalStoreVerified(facts)) return [];
    const requests =
      facts.doubt === '' ? [removal(view, facts), deletion(view, facts)] : [givingUp(view, facts)];
    return requests.flatMap((request) => (request === null ? [] : [{ worker: facts.id, request }]));
  });
}

function removal(
  view: PlannerInput,
  { id, storeId, runId, replicas }: WorkerRecord,
): StorageCleanupCommand['request'] | null {
  const items = [...replicas.values()].flatMap((replica) => {
    const { partition, promisedEpoch, syncedEpoch, lastSeq, corrupt } = replica;
    const record = view.record.partitions[partition];
    if (record === undefined || (syncedEpoch === 0 && lastSeq === 0 && !corrupt)) return [];
    const identity = { id, storeId };
    const isNamed = hasIdentity(record.voters, identity) || hasIdentity(record.learners, identity);
    const hasEnded = record.attempt === record.epoch && promisedEpoch <= record.epoch;
    if (isNamed || !hasEnded || !isWholeWithout(view, partition, record, identity)) return [];
    return [{ partition, epoch: record.epoch }];
  });
  return items.length === 0 ? null : { type: 'remove', storeId, runId, items };
}

function givingUp(view: PlannerInput, facts: WorkerRecord): StorageCleanupCommand['request'] | null {
  const { storeId, runId, doubt } = facts;
  return isDispensable(view, facts) ? { type: 'giveUp', storeId, runId, reason: doubt } : null;
}

/** Checks all partitions, because an outdated ring may omit some that the store belongs to. */
function isDispensable(view: PlannerInput, store: ReplicaIdentity): boolean {
  return view.record.partitions.every((record, partition) => isWholeWithout(view, partition, record, store));
}

/**
 * Plans the deletion of the oldest quarantined store when the disk is short of space. The worker's own
 * replicas are not counted, because they may be waiting for exactly that space. A store that may have unique
 * data is never deleted, and after a confirmed data loss that applies to all of them.
 */
function deletion(
  view: PlannerInput,
  { id, storeId, runId, store }: WorkerRecord,
): StorageCleanupCommand['request'] | null {
  const oldest = store?.report.putAside.find(({ isKept }) => !isKept);
  if (oldest === undefined || view.hasLoss) return null;
  const isSpare = view.record.partitions.every((record, partition) => {
    const own = record.voters.find((voter) => voter.id === id) ?? { id, storeId };
    return servingPrimaryReport(view, partition) !== null && isWholeWithout(view, partition, record, own);
  });
  const mayGo = (store?.report.hasDiskPressure === true && isSpare) || !isRuleEnabled('quarantine-retained');
  return mayGo ? { type: 'deletePutAside', storeId, runId, number: oldest.number } : null;
}

/**
 * Returns whether a fence quorum of the other voters is up and synced in the ring's configuration or a later
 * attempt. It intersects every commit quorum, so together these voters have every committed write.
 */
function isWholeWithout(
  view: PlannerInput,
  partition: number,
  record: PartitionRecord,
  without: ReplicaIdentity,
): boolean {
  const { epoch, voters } = record;
  if (!isRuleEnabled('discard-needs-quorum')) return true;
  // After a confirmed loss, any remaining store may have the most data.
  if (isDataLossConfirmed(record)) return false;
  const synced = voters.filter((voter) => {
    const facts = view.workers.get(voter.id);
    // Require compared voters, which would reveal a stale ring that omits voters added since.
    const isCounted = isWorkerUp(facts, voter) && facts?.complete === true && facts.compared;
    if (sameIdentity(voter, without) || !isCounted) return false;
    // A corrupt replica does not count.
    const replica = facts.replicas.get(partition);
    return (replica?.syncedEpoch ?? 0) >= epoch && replica?.corrupt !== true;
  });
  return synced.length >= fenceQuorum(voters.length);
}
