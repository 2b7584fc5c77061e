/**
 * The controller's stats. They are used only for metrics, never for decisions, and can be carried over from
 * one controller state machine to the next.
 */
import { BucketHistogram, durationBuckets } from '../../histogram.js';
import type { RingRecord, WorkerId } from '../../ring/ring-record.js';
import type {
  ReconfigurationTask,
  ReconfigurationKind,
  ReconfigurationOutcome,
} from '../reconfiguration-task.js';
import type { WorkerDirectory, WorkerRecord } from './worker-directory.js';

export const reconfigurationKinds: readonly ReconfigurationKind[] = ['first', 'failover', 'move', 'replace'];
const maxEndedBoots = 1_024;
const msPerSecond = 1_000;

interface EndedBoot extends Pick<WorkerRecord, 'storeId' | 'bootCount'> {
  at: number;
}

export class ControllerStats {
  /** Failover duration in seconds, measured from the last contact with the old primary. */
  readonly failover = new BucketHistogram(durationBuckets);
  /** Reconfiguration duration in seconds, measured from the start of the task. */
  readonly reconfiguration = perKind(() => new BucketHistogram(durationBuckets));
  readonly done = perKind(() => 0);
  readonly failed = perKind(() => 0);
  missingPlaced = 0;
  misplacedPlaced = 0;
  suspected = 0;
  lost = 0;
  /**
   * The most recent disconnect of each worker: when the connection closed, and which worker process (store ID
   * and boot count) was connected.
   */
  private readonly ended = new Map<WorkerId, EndedBoot>();
  /** Time since which each partition that is failing over has had no primary. */
  private readonly downSince = new Map<number, number>();

  connectionClosed({ id, storeId, bootCount }: WorkerRecord, now: number): void {
    if (this.ended.size >= maxEndedBoots) this.ended.clear();
    this.ended.set(id, { storeId, bootCount, at: now });
  }

  /**
   * Records the start time of failovers, for the duration metrics. `record` is the ring configuration on
   * which the tasks were planned.
   */
  tasksStarted(
    tasks: readonly ReconfigurationTask[],
    record: RingRecord,
    workers: WorkerDirectory,
    now: number,
  ): void {
    for (const { kind, partition } of tasks) {
      const primary = record.partitions[partition]?.primary;
      if (kind !== 'failover' || primary === undefined || this.downSince.has(partition)) continue;
      const run = this.ended.get(primary.id);
      const sameRun = run?.storeId === primary.storeId && run.bootCount === primary.bootCount;
      const worker = workers.get(primary.id);
      const lastSeenAt = worker === undefined || worker.liveness === 'alive' ? now : worker.lastSeenAt;
      this.downSince.set(partition, sameRun ? Math.min(run.at, lastSeenAt) : lastSeenAt);
    }
  }

  taskEnded({ task, done, tookMs }: ReconfigurationOutcome, now: number): void {
    const { kind, partition, replacement, reason } = task;
    const counts = done ? this.done : this.failed;
    counts[kind] += 1;
    if (!done) return;
    this.reconfiguration[kind].record(tookMs / msPerSecond);
    const since = this.downSince.get(partition);
    if (since !== undefined) this.failover.record((now - since) / msPerSecond);
    this.downSince.delete(partition);
    if ((replacement?.joining ?? null) === null) return;
    if (reason === 'placement') this.misplacedPlaced += 1;
    else this.missingPlaced += 1;
  }
}

function perKind<T>(make: () => T): Record<ReconfigurationKind, T> {
  return { first: make(), failover: make(), move: make(), replace: make() };
}
