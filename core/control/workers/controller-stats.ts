/**
 * The controller's stats. They are used only for metrics, never for decisions, and can be carried over from
 * one controller state machine to the next.
 */
import { BucketHistogram, durationBuckets } from '../../histogram.js';
import type { PartitionRecord, RingRecord } from '../../ring/ring-record.js';
import type {
  ReconfigurationTask,
  ReconfigurationKind,
  ReconfigurationOutcome,
} from '../reconfiguration-task.js';
import type { WorkerDirectory, WorkerRecord } from './worker-directory.js';

export const reconfigurationKinds: readonly ReconfigurationKind[] = ['first', 'failover', 'move', 'replace'];
const msPerSecond = 1_000;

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
  ringStoreFailures = 0;
  /** For each partition that is failing over, the epoch of its failed primary and the start of the outage. */
  private readonly outages = new Map<number, { epoch: number; since: number }>();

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
      const current = record.partitions[partition];
      if (current === undefined) continue;
      const { epoch, attempt, primary } = current;
      // Only the retry of an unfinished failover continues an outage. Any other outage may have ended long ago.
      if (attempt > epoch && this.outages.get(partition)?.epoch === epoch) continue;
      if (kind === 'failover')
        this.outages.set(partition, { epoch, since: lastContact(primary, workers.get(primary.id), now) });
      else this.outages.delete(partition);
    }
  }

  taskEnded({ task, done, tookMs }: ReconfigurationOutcome, now: number): void {
    const { kind, partition, replacement, reason } = task;
    const counts = done ? this.done : this.failed;
    counts[kind] += 1;
    if (!done) return;
    this.reconfiguration[kind].record(tookMs / msPerSecond);
    const since = this.outages.get(partition)?.since;
    if (since !== undefined) this.failover.record((now - since) / msPerSecond);
    this.outages.delete(partition);
    if ((replacement?.joining ?? null) === null) return;
    if (reason === 'placement') this.misplacedPlaced += 1;
    else this.missingPlaced += 1;
  }
}

/** Returns the time of the last contact with the process that was the primary. */
function lastContact(
  primary: PartitionRecord['primary'],
  worker: WorkerRecord | undefined,
  now: number,
): number {
  if (worker === undefined) return now;
  if (worker.storeId !== primary.storeId || worker.bootCount !== primary.bootCount)
    return worker.previousBootSeenAt;
  return worker.liveness === 'alive' ? now : worker.lastSeenAt;
}

function perKind<T>(make: () => T): Record<ReconfigurationKind, T> {
  return { first: make(), failover: make(), move: make(), replace: make() };
}
