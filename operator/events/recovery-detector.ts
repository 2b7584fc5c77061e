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

const lookMs = 2_000;
const disturbing = new Set<LogEventName | undefined>([
  'worker_unreachable',
  'quorum_lost',
  'learner_added',
  'ring_created',
  'reconfiguration_started',
]);

export class RecoveryDetector {
  private disturbedAt: number | null = null;

  constructor(
    private readonly timers: Timers,
    /** Returns the partition counts, or null if this process does not know them. */
    private readonly counts: () => PartitionCounts | null,
    private readonly tell: ClusterEventSink,
  ) {}

  note({ fields }: ControllerLogEvent): void {
    if (this.disturbedAt !== null || !disturbing.has(fields.event)) return;
    // A primary handover does not reduce replication.
    if (fields.kind === 'move') return;
    this.disturbedAt = this.timers.now();
    this.lookLater();
  }

  private lookLater(): void {
    this.timers.after(lookMs, () => this.look());
  }

  private look(): void {
    const counts = this.counts();
    if (counts === null || this.disturbedAt === null) {
      this.disturbedAt = null;
      return;
    }
    if (counts.total === 0 || counts.fullyReplicated < counts.total || counts.moving > 0) {
      this.lookLater();
      return;
    }
    const tookMs = this.timers.now() - this.disturbedAt;
    this.disturbedAt = null;
    const subject = counts.total === 1 ? 'The partition is' : `All ${formatPartitionCount(counts.total)} are`;
    const after = `after ${formatElapsed(tookMs)}`;
    if (counts.lowReplicationFactor === 0)
      this.tell('Normal', 'FullyReplicated', `${subject} fully replicated ${after}`);
    else this.tell('Normal', 'Repaired', `${subject} in sync ${after}, with fewer than three replicas`);
  }
}
