/**
 * Emits an event when the cluster is fully replicated again after a disruption. It polls the partition counts
 * from the disruption until recovery, and does not poll while the cluster is healthy.
 *
 *   healthy --(worker down, failover, rebuild, quorum lost, new ring)--> disrupted --(replicated)--> healthy
 */
import type { LogEventName } from '../../core/log-event.js';
import { formatPartitionCount, type PartitionCounts } from '../../core/control/status/cluster-status.js';
import type { ControllerLogEvent } from '../controller.js';
import type { Timers } from '../ports.js';
import { formatElapsed, type ClusterEventSink } from './event-batcher.js';

const pollMs = 2_000;
const disruptiveEvents = new Set<LogEventName | undefined>([
  'worker_unreachable',
  'worker_degraded',
  'quorum_lost',
  'learner_added',
  'ring_created',
  'reconfiguration_started',
]);

export class RecoveryDetector {
  private disruptedAt: number | null = null;

  constructor(
    private readonly timers: Timers,
    /** Returns the number of partitions in each health state, or null if this process does not know it. */
    private readonly counts: () => PartitionCounts | null,
    private readonly emit: ClusterEventSink,
  ) {}

  handle({ fields }: ControllerLogEvent): void {
    if (this.disruptedAt !== null || !disruptiveEvents.has(fields.event)) return;
    // A primary handover does not reduce replication.
    if (fields.kind === 'move') return;
    this.disruptedAt = this.timers.now();
    this.schedulePoll();
  }

  private schedulePoll(): void {
    this.timers.after(pollMs, () => this.poll());
  }

  private poll(): void {
    const counts = this.counts();
    if (counts === null || this.disruptedAt === null) {
      this.disruptedAt = null;
      return;
    }
    if (counts.total === 0 || counts.fullyReplicated < counts.total || counts.moving > 0)
      return this.schedulePoll();
    const tookMs = this.timers.now() - this.disruptedAt;
    this.disruptedAt = null;
    const subject = counts.total === 1 ? 'The partition is' : `All ${formatPartitionCount(counts.total)} are`;
    const after = `after ${formatElapsed(tookMs)}`;
    if (counts.lowReplicationFactor === 0)
      this.emit('Normal', 'FullyReplicated', `${subject} fully replicated ${after}`);
    else this.emit('Normal', 'Repaired', `${subject} in sync ${after}, with fewer than three replicas`);
  }
}
