/** The reconfigurations in progress. Limits which tasks may start, and routes worker responses to them. */
import type { WorkerReport } from '../../protocol/messages/control-message.js';
import type { RingRecord, WorkerId } from '../../ring/ring-record.js';
import type { ReconfigurationTask } from '../reconfiguration-task.js';
import { Reconfiguration } from './reconfiguration.js';
import type { ControllerComponents } from '../controller-components.js';

/**
 * Maximum number of reconfiguration batches (groups of partitions whose primary or voters are changed
 * together) that may run concurrently. Failovers may exceed this limit, up to twice the number.
 */
const maxConcurrentBatches = 8;
const batchItemsMax = 1_024;
/**
 * How long the controller postpones planned changes of primaries and voters after a failover starts, in
 * milliseconds. This gives the failover priority, without letting a slow failover block work on other
 * partitions.
 */
const failoverPriorityMs = 3_000;
const waitMsMax = 10_000;

export class ActiveReconfigurations {
  batches: readonly Reconfiguration[] = [];

  constructor(private readonly components: ControllerComponents) {}

  isReconfiguring(partition: number): boolean {
    return this.batches.some((batch) => batch.isReconfiguring(partition));
  }

  /**
   * Returns whether a batch of primary handovers (`move`) or voter replacements (`replace`) may start. At
   * most one batch of each kind runs at a time.
   */
  canBegin(kind: 'move' | 'replace'): boolean {
    return this.batches.length < maxConcurrentBatches && !this.batches.some((batch) => batch.kind === kind);
  }

  /**
   * Returns whether planned changes of primaries and voters must wait, so that they do not slow down a
   * failover that has just started. They wait for at most `waitMsMax` milliseconds.
   *
   * @param plannedAt - Monotonic time at which the controller last planned such changes, in milliseconds.
   */
  hasFailoverPriority(plannedAt: number, now: number): boolean {
    if (now - plannedAt >= waitMsMax) return false;
    const failovers = this.batches.filter(({ kind }) => kind === 'failover');
    return failovers.some(({ startedAt }) => now - startedAt < failoverPriorityMs);
  }

  /** Returns those of the given reconfiguration tasks that can be started now as one batch. */
  startable(tasks: readonly ReconfigurationTask[]): ReconfigurationTask[] {
    if (this.batches.length >= 2 * maxConcurrentBatches) return [];
    return tasks.filter((task) => !this.isReconfiguring(task.partition)).slice(0, batchItemsMax);
  }

  begin(tasks: readonly ReconfigurationTask[], record: RingRecord, now: number): void {
    const batch = new Reconfiguration(tasks, record, this.components, now);
    this.batches = [...this.batches, batch];
    batch.tick(now);
  }

  handleResponse(worker: WorkerId, report: WorkerReport, now: number): void {
    for (const batch of this.batches) {
      if (report.type === 'fenced') batch.fenced(worker, report, now);
      else if (report.type === 'leading') batch.leading(worker, report, now);
      else if (report.type === 'writesPaused') batch.writesPaused(worker, report, now);
    }
  }

  tick(now: number): void {
    for (const batch of this.batches) batch.tick(now);
  }

  abandon(reason: string, now: number): void {
    for (const batch of this.batches) batch.abandon(reason, now);
  }

  /** Removes the reconfiguration batches that have finished, and returns whether there were any. */
  sweep(): boolean {
    const open = this.batches.filter((batch) => !batch.finished);
    const swept = open.length < this.batches.length;
    this.batches = open;
    return swept;
  }
}
