/**
 * Stats of the process that hosts the controller: ring writes, API server requests, reconciliations and
 * leader changes.
 */
import { ControllerStats } from '../../core/control/workers/controller-stats.js';
import { BucketHistogram, latencyBuckets } from '../../core/histogram.js';
import { BackupStats } from './backup-stats.js';
import { LogArchiveStats } from './log-archive-stats.js';

export type RingWriteResult = 'swapped' | 'conflict' | 'unknown';
export type ReconcileResult = 'success' | 'requeue' | 'failed';

const msPerSecond = 1_000;

export class OperatorStats {
  readonly control = new ControllerStats();
  readonly backups = new BackupStats();
  readonly log = new LogArchiveStats();
  readonly ringWrites = { success: 0, conflict: 0, unknown: 0 };
  readonly ringWrite = new BucketHistogram(latencyBuckets);
  readonly reconciles: Record<ReconcileResult, number> = { success: 0, requeue: 0, failed: 0 };
  readonly reconcile = new BucketHistogram(latencyBuckets);
  /** Request counts, by method and result. */
  readonly apiRequests = new Map<string, { method: string; result: string; count: number }>();
  readonly apiRequest = new BucketHistogram(latencyBuckets);
  watchRestarts = 0;
  leaderChanges = 0;

  recordRingWrite(result: RingWriteResult, tookMs: number): void {
    this.ringWrites[result === 'swapped' ? 'success' : result] += 1;
    this.ringWrite.record(tookMs / msPerSecond);
  }

  recordReconcile(result: ReconcileResult, tookMs: number): void {
    this.reconciles[result] += 1;
    this.reconcile.record(tookMs / msPerSecond);
  }

  recordApiRequest(method: string, result: string, tookMs: number): void {
    const key = `${method} ${result}`;
    const known = this.apiRequests.get(key) ?? { method, result, count: 0 };
    known.count += 1;
    this.apiRequests.set(key, known);
    this.apiRequest.record(tookMs / msPerSecond);
  }
}
