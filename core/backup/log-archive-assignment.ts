/** Tracks which worker archives the log of each partition, and reassigns partitions when a worker fails. */
import type { WorkerId } from '../ring/ring-record.js';
import {
  listBackupSourceWorkers,
  assignBackupSources,
  hasBetterSource,
  type BackupSourceSelectionInput,
} from './select-source-workers.js';

interface PartitionState {
  worker: WorkerId | null;
  /** The worker that was asked to take over, until it responds. */
  offeredTo: WorkerId | null;
  /** The worker that was asked last, even if it has responded. The next offer goes to its successor. */
  lastOffer: WorkerId | null;
  /**
   * Workers that failed to archive the partition's log. They are chosen again only if there is no other
   * candidate.
   */
  readonly failed: Set<WorkerId>;
  retryAt: number;
}

export interface AssignedPartition {
  partition: number;
  /**
   * True if every eligible worker has already failed to archive this partition's log. The assigned worker
   * must then archive the entries that it has, even if older ones are missing and this leaves a gap in the
   * archive.
   */
  isLastResort: boolean;
}

export class LogArchiveAssignment {
  private readonly partitionStates: PartitionState[];

  constructor(readonly partitionCount: number) {
    this.partitionStates = Array.from({ length: partitionCount }, () => {
      return { worker: null, offeredTo: null, lastOffer: null, failed: new Set(), retryAt: -Infinity };
    });
  }

  workerOf(partition: number): WorkerId | null {
    return this.partitionStates[partition]?.worker ?? null;
  }

  get workers(): Set<WorkerId> {
    return new Set(this.partitionStates.flatMap(({ worker }) => worker ?? []));
  }

  /** Assigns the partitions that have no worker, and returns the new assignments. */
  assign(now: number, cluster: BackupSourceSelectionInput): [WorkerId, AssignedPartition[]][] {
    const candidates = new Map<number, readonly (readonly WorkerId[])[]>();
    const load = new Map<WorkerId, number>();
    const exhausted = new Set<number>();
    this.partitionStates.forEach(({ worker, failed, retryAt }, partition) => {
      if (worker !== null) load.set(worker, (load.get(worker) ?? 0) + 1);
      if (worker !== null || now < retryAt) return;
      const groups = listBackupSourceWorkers(cluster, partition, false);
      const others = groups.map((group) => group.filter((id) => !failed.has(id)));
      if (!others.some((group) => group.length > 0)) exhausted.add(partition);
      const found = exhausted.has(partition) ? groups : others;
      if (found.some((group) => group.length > 0)) candidates.set(partition, found);
    });
    return [...assignBackupSources(candidates, load)].map(([worker, partitions]) => {
      for (const partition of partitions) Object.assign(this.partitionStates[partition] ?? {}, { worker });
      return [worker, partitions.map((partition) => ({ partition, isLastResort: exhausted.has(partition) }))];
    });
  }

  /** Records that a worker has started to archive the partition. Returns true if it has accepted an offer. */
  confirm(partition: number, worker: WorkerId): boolean {
    const part = this.partitionStates[partition];
    part?.failed.clear();
    if (part?.offeredTo !== worker) return false;
    Object.assign(part, { worker, offeredTo: null });
    return true;
  }

  /**
   * Offers a partition to the next of `candidates`, even if it has failed before, and returns that worker.
   * The current worker keeps the partition until the offer is accepted, because it may have the only copy of the
   * unarchived entries. An earlier offer without a response is withdrawn.
   */
  offer(partition: number, candidates: readonly WorkerId[]): WorkerId | null {
    const part = this.partitionStates[partition];
    if (part === undefined || part.worker === null) return null;
    part.offeredTo = candidates[candidates.indexOf(part.lastOffer ?? '') + 1] ?? candidates[0] ?? null;
    part.lastOffer = part.offeredTo;
    return part.offeredTo;
  }

  /** Makes all workers candidates again, because the archive has caught up. */
  forgetFailures(): void {
    for (const { failed } of this.partitionStates) failed.clear();
  }

  /**
   * Unassigns the partition from `worker`, if that worker is archiving it or was offered it. The partition is not
   * reassigned before `retryAt`.
   */
  release(partition: number, worker: WorkerId, retryAt: number): void {
    const part = this.partitionStates[partition];
    if (part === undefined || (part.worker !== worker && part.offeredTo !== worker)) return;
    part.failed.add(worker);
    part.offeredTo = null;
    if (part.worker === worker) Object.assign(part, { worker: null, retryAt });
  }

  releaseAll(worker: WorkerId, now: number): void {
    this.partitionStates.forEach((_, partition) => this.release(partition, worker, now));
  }

  /**
   * Unassigns a partition from its archiving worker if that worker's replica is lagging or degraded, and a
   * better replica is available. Returns that worker, or null if nothing changed.
   */
  releaseIfLagging(partition: number, now: number, cluster: BackupSourceSelectionInput): WorkerId | null {
    const worker = this.workerOf(partition);
    if (worker === null || !hasBetterSource(cluster, partition, worker)) return null;
    this.release(partition, worker, now);
    return worker;
  }
}
