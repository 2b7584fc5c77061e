/**
 * Selects the worker that reads each partition for a backup. Partitions are spread evenly over in-sync
 * followers. The primary is used only as a last resort, because load on it delays clients.
 */
import { isFollowerCaughtUp, servingPrimaryReport } from '../control/planning/planner-input.js';
import { isWorkerUp, type WorkerDirectory, type WorkerRecord } from '../control/workers/worker-directory.js';
import {
  isSameReplicaIdentity,
  type ReplicaIdentity,
  type RingRecord,
  type WorkerId,
} from '../ring/ring-record.js';

/** The cluster state from which backup sources are selected. */
export interface BackupSourceSelectionInput {
  record: RingRecord;
  workers: WorkerDirectory;
}

/** Groups of equally suitable workers, best group first. */
type Candidates = readonly (readonly WorkerId[])[];

/**
 * Returns the workers from which a partition can be backed up, in two groups in order of preference: the
 * in-sync followers, then the primary. Impaired workers are included only if there is no other source.
 *
 * @param isUrgent - Used only if the partition has no serving primary. If true, the result is one group with
 *   all usable replicas. If false, the result is empty.
 */
export function listBackupSourceWorkers(
  cluster: BackupSourceSelectionInput,
  partition: number,
  isUrgent: boolean,
): Candidates {
  const { record, workers } = cluster;
  const configuration = record.partitions[partition];
  if (configuration === undefined || configuration.epoch === 0) return [];
  const { voters, primary } = configuration;
  const eligible = voters.filter((voter) => canArchive(workers.get(voter.id), voter, partition));
  const report = servingPrimaryReport(cluster, partition);
  const healthiest = (replicas: ReplicaIdentity[]) =>
    avoidImpaired(replicas.flatMap(({ id }) => workers.get(id) ?? [])).map(({ id }) => id);
  if (report === null) return isUrgent ? [healthiest(eligible)] : [];
  const inSync = healthiest(
    eligible.filter((voter) => isFollowerCaughtUp(report, voter) || isSameReplicaIdentity(voter, primary)),
  );
  return [inSync.filter((id) => id !== primary.id), inSync.filter((id) => id === primary.id)];
}

/** Returns whether a worker may be unable to keep up with the log, because it is degraded or its disk is full. */
export function isImpaired(worker: WorkerRecord | undefined): boolean {
  return worker !== undefined && (worker.degraded !== null || worker.diskFull);
}

/** Returns the workers that are not impaired, or all of them if every one is. */
export function avoidImpaired(workers: WorkerRecord[]): WorkerRecord[] {
  const healthy = workers.filter((worker) => !isImpaired(worker));
  return healthy.length > 0 ? healthy : workers;
}

/** Remembers when workers last failed to use the backup target, which can be unreachable for only some of them. */
export class TargetFailures {
  private readonly times = new Map<WorkerId, number>();

  record(worker: WorkerId, now: number): void {
    this.times.set(worker, now);
  }

  /** Returns the time of the worker's last failure, or a negative number if there was none. */
  lastAt(worker: WorkerId): number {
    return this.times.get(worker) ?? -1;
  }

  /** Returns the first of the workers whose last failure is the oldest, and counts it as failed until `clear`. */
  select(workers: readonly { id: WorkerId }[], now: number): WorkerId | undefined {
    const [worker] = workers.map(({ id }) => id).sort((a, b) => this.lastAt(a) - this.lastAt(b));
    if (worker !== undefined) this.record(worker, now);
    return worker;
  }

  clear(worker: WorkerId): void {
    this.times.delete(worker);
  }
}

/** Returns whether `worker` is no longer a suitable source for the partition, and another worker is. */
export function hasBetterSource(
  cluster: BackupSourceSelectionInput,
  partition: number,
  worker: WorkerId,
): boolean {
  const sources = listBackupSourceWorkers(cluster, partition, false).flat();
  return sources.length > 0 && !sources.includes(worker);
}

/** Returns whether the worker can accept backup commands. */
export function canRunBackup(worker: WorkerRecord): boolean {
  return receivesCommands(worker) && !worker.leaving;
}

/** Returns whether commands reach the worker, even if it is shutting down. */
export function receivesCommands({ connected, bootId }: WorkerRecord): boolean {
  return connected && bootId !== '';
}

function canArchive(worker: WorkerRecord | undefined, voter: ReplicaIdentity, partition: number): boolean {
  if (worker === undefined || !isWorkerUp(worker, voter)) return false;
  const replica = worker.replicas.get(partition);
  const isComplete = replica !== undefined && !replica.corrupt && !replica.copying;
  return isComplete && canRunBackup(worker);
}

/**
 * Assigns each partition to the least loaded worker among its preferred candidates. Partitions with the
 * fewest candidates are assigned first, and those without any are omitted.
 *
 * @param load - Number of partitions already assigned to each worker. It is updated in place.
 */
export function assignBackupSources(
  candidates: ReadonlyMap<number, Candidates>,
  load: Map<WorkerId, number>,
): Map<WorkerId, number[]> {
  const shares = new Map<WorkerId, number[]>();
  const choices = [...candidates].map(([partition, groups]) => {
    return { partition, workers: groups.find((group) => group.length > 0) ?? [] };
  });
  choices.sort((a, b) => a.workers.length - b.workers.length || a.partition - b.partition);
  for (const { partition, workers } of choices) {
    const [chosen] = [...workers].sort((a, b) => (load.get(a) ?? 0) - (load.get(b) ?? 0));
    if (chosen === undefined) continue;
    load.set(chosen, (load.get(chosen) ?? 0) + 1);
    shares.getOrInsert(chosen, []).push(partition);
  }
  return shares;
}
