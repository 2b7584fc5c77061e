/** Display text for the states of the cluster, partitions, workers and operations in progress. */
import type {
  BackupSnapshot,
  ClusterHealth,
  PartitionSnapshot,
  PartitionState,
  WorkerSnapshot,
  ActiveOperationSnapshot,
} from '../../core/status-snapshot/cluster-snapshot.js';
import { formatCount, formatDuration, formatList } from '../components/format.js';

export const healthLabels: Record<ClusterHealth, string> = {
  starting: 'Starting',
  healthy: 'Healthy',
  lowReplicationFactor: 'Low replication factor',
  degraded: 'Degraded',
  repairing: 'Repairing',
  unavailable: 'Unavailable',
  stopped: 'Halted',
  standby: 'Standby',
};

export const partitionLabels: Record<PartitionState, string> = {
  full: 'fully replicated',
  few: 'fewer than three replicas',
  under: 'under-replicated',
  leaderless: 'failing over',
  noQuorum: 'without quorum',
  unreported: 'unknown',
  new: 'initializing',
};

/** Partition states in order of increasing severity. */
export const partitionStates: readonly PartitionState[] = [
  'full',
  'few',
  'new',
  'unreported',
  'under',
  'leaderless',
  'noQuorum',
];

export function formatPartitionCount(value: number): string {
  return value === 1 ? '1 partition' : `${formatCount(value)} partitions`;
}

/**
 * Abbreviates a worker ID to its trailing number (`worker-12` becomes `12`) or its first three characters.
 */
export function abbreviateWorkerId(id: string): string {
  return /(\d+)$/.exec(id)?.[1] ?? id.slice(0, 3);
}

/**
 * Describes a partition's state, replicas and epoch. `found` is undefined if the partition does not exist.
 */
export function describePartition(
  partition: number,
  found: PartitionSnapshot | undefined,
  workers: readonly Pick<WorkerSnapshot, 'id'>[],
): string {
  if (found === undefined) return `Partition ${partition} does not exist`;
  const nameOf = (index: number) => workers[index]?.id ?? 'a removed worker';
  const followers = found.voters.filter((index) => index !== found.primary).map(nameOf);
  const state = `${partitionLabels[found.state]}${found.moving ? ', moving' : ''}`;
  if (found.epoch === 0) return `Partition ${partition}: ${state}`;
  const learners = found.learners.length === 0 ? '' : `; learners ${formatList(found.learners.map(nameOf))}`;
  const others = followers.length === 0 ? 'no followers' : `followers ${formatList(followers)}`;
  const primary = nameOf(found.primary);
  return `Partition ${partition}: ${state}. Primary ${primary}, ${others}${learners}. Epoch ${found.epoch}.`;
}

export function operationTitle({ kind, worker, partitions: count }: ActiveOperationSnapshot): string {
  const partitions = formatPartitionCount(count);
  const titles: Record<ActiveOperationSnapshot['kind'], string> = {
    first: `Initializing ${partitions}`,
    failover: `Failover of ${partitions}`,
    move: `Transferring the primary of ${partitions}`,
    replace: `Replacing a replica of ${partitions}`,
    copy: `Copying ${partitions} to ${worker}`,
    absence: `${worker} is unavailable`,
  };
  return titles[kind];
}

export function operationDescription(operation: ActiveOperationSnapshot): string {
  const { kind, partitions: count, done, elapsedMs, remainingMs, lagEntries } = operation;
  if (kind === 'absence') {
    const away = elapsedMs === null ? '' : `for ${formatDuration(elapsedMs)}`;
    if (remainingMs === null) return `${away}; no other worker can host its ${formatCount(count)} replicas`;
    if (remainingMs === 0) return `${away}; rebuilding its ${formatCount(count)} replicas on other workers`;
    return `${away}; ${formatCount(count)} replicas will be rebuilt on other workers in ${formatDuration(remainingMs)}`;
  }
  if (kind === 'copy') {
    const lag = lagEntries === 0 ? '' : `, up to ${formatCount(lagEntries)} entries behind`;
    return `${formatCount(done)} of ${formatCount(count)} in sync${lag}`;
  }
  const since = elapsedMs === null ? '' : `, ${formatDuration(elapsedMs)}`;
  return `${formatCount(done)} of ${formatCount(count)} done${since}`;
}

/** Returns the progress of an operation, from 0 to 1. */
export function operationProgress(operation: ActiveOperationSnapshot): number {
  const { kind, partitions: count, done, elapsedMs, remainingMs } = operation;
  if (kind !== 'absence') return count === 0 ? 0 : done / count;
  if (elapsedMs === null || remainingMs === null) return 0;
  return elapsedMs / Math.max(1, elapsedMs + remainingMs);
}

/** Describes the backup status and the age of the last successful backup. `now` is the controller's time. */
export function formatBackupStatus({ lastSuccessAtMs, message }: BackupSnapshot, now: number): string {
  return lastSuccessAtMs === 0
    ? `${message}.`
    : `Last success ${formatDuration(now - lastSuccessAtMs)} ago. ${message}.`;
}
