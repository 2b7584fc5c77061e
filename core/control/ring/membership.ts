/**
 * Maintains the list of workers and their network addresses in the ring configuration. Updating the list
 * never changes which replicas a partition has.
 */
import type { PlacementMember } from '../../ring/placement.js';
import { commitQuorumSize, type RingMember, type RingRecord, type WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { PeerAddress, ExpectedWorker } from '../control-event.js';
import type { WorkerDirectory, WorkerRecord } from '../workers/worker-directory.js';

/** Returns the ID and the location of a worker. */
export function toPlacementMember({ id, expected }: WorkerRecord): PlacementMember {
  return { id, zone: expected?.zone ?? '', node: expected?.node ?? '' };
}

export function toRingMember(expectation: ExpectedWorker): RingMember {
  const { host, peerPort, clientPort, zone, node, desiredState } = expectation;
  return { host, peerPort, clientPort, zone, node, state: desiredState === 'remove' ? 'draining' : 'active' };
}

/**
 * Returns the network address of every worker that is in the ring configuration or is expected to join it. If
 * the address from Kubernetes or the local settings differs from the one in the ring configuration, the
 * former is used.
 */
export function workerAddresses(
  record: RingRecord | null,
  workers: WorkerDirectory,
): Map<WorkerId, PeerAddress> {
  const addresses = new Map<WorkerId, PeerAddress>();
  for (const [id, { host, peerPort }] of Object.entries(record?.members ?? {})) {
    addresses.set(id, { host, peerPort });
  }
  for (const { id, expected } of workers.all()) {
    if (expected !== null) addresses.set(id, { host: expected.host, peerPort: expected.peerPort });
  }
  return addresses;
}

/** Returns the number of partitions of which the reached workers are not a majority of the voters. */
export function countUnreachablePartitions(record: RingRecord, isReached: (id: WorkerId) => boolean): number {
  return record.partitions.filter(
    ({ voters }) => voters.filter(({ id }) => isReached(id)).length < commitQuorumSize(voters.length),
  ).length;
}

function sameMember(a: RingMember | undefined, b: RingMember): boolean {
  const fields = ['host', 'peerPort', 'clientPort', 'zone', 'node', 'state'] as const;
  return fields.every((field) => a?.[field] === b[field]);
}

/** Returns whether the ring has the current address of every expected worker. */
export function hasCurrentWorkerAddresses(record: RingRecord, workers: WorkerDirectory): boolean {
  const expected = workers.all().flatMap((worker) => worker.expected ?? []);
  const isCurrent = ({ id, host, peerPort }: ExpectedWorker) => {
    const member = record.members[id];
    return member?.host === host && member.peerPort === peerPort;
  };
  return expected.length > 0 && expected.every(isCurrent);
}

/**
 * Returns the ring with the desired members and replication factor, or null if nothing needs to change. A
 * worker that still has a replica remains a member.
 */
export function withDesiredMembers(
  record: RingRecord,
  workers: WorkerDirectory,
  replicationFactor: number,
): RingRecord | null {
  if (workers.all().every((worker) => worker.expected === null)) return null;
  const members: Record<WorkerId, RingMember> = {};
  let changed = record.replicationFactor !== replicationFactor;
  for (const worker of workers.all()) {
    if (worker.expected === null) continue;
    const member = toRingMember(worker.expected);
    changed ||= !sameMember(record.members[worker.id], member);
    members[worker.id] = member;
  }
  let hosting: Set<WorkerId> | null = null;
  for (const [id, member] of Object.entries(record.members)) {
    if (members[id] !== undefined) continue;
    hosting ??= replicaHostingWorkers(record);
    if (hosting.has(id)) members[id] = member;
    else changed = true;
  }
  const keepsIdentities = isRuleEnabled('registration-keeps-identities');
  const identified = keepsIdentities ? null : withReportedStores(record, workers);
  if (identified !== null) return { ...identified, members, replicationFactor };
  return changed ? { ...record, members, replicationFactor } : null;
}

/**
 * Returns whether a worker that has just contacted the controller should be reported as recovered from a
 * failure. Returns false while the cluster is being created, and for a worker that is joining for the first
 * time.
 */
export function hasWorkerRecovered(worker: WorkerRecord, record: RingRecord | null): boolean {
  if (worker.deadAt === null || record === null) return false;
  return worker.missed || replicaHostingWorkers(record).has(worker.id);
}

/** Returns the workers that are a voter or learner of any partition. */
export function replicaHostingWorkers(record: RingRecord): Set<WorkerId> {
  const replicas = record.partitions.flatMap(({ voters, learners }) => [...voters, ...learners]);
  return new Set(replicas.map(({ id }) => id));
}

/**
 * Replaces the disk ID (`storeId`) of every voter in the ring configuration with the ID that its worker
 * currently reports. Returns the updated configuration, or null if no ID differs.
 *
 * This is deliberately unsafe, because a new, empty disk then votes in place of the old one. It runs only in
 * tests that disable the safety rule `registration-keeps-identities`.
 */
function withReportedStores(record: RingRecord, workers: WorkerDirectory): RingRecord | null {
  const refreshed = <T extends { id: WorkerId; storeId: string }>(identity: T): T => {
    const storeId = workers.get(identity.id)?.storeId ?? '';
    return storeId === '' ? identity : { ...identity, storeId };
  };
  const partitions = record.partitions.map((partition) => ({
    ...partition,
    primary: refreshed(partition.primary),
    voters: partition.voters.map(refreshed),
  }));
  const next = { ...record, partitions };
  return JSON.stringify(next) === JSON.stringify(record) ? null : next;
}
