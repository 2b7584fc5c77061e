/**
 * Converts controller log events into human-readable cluster events. Events of the same kind that occur in
 * quick succession are merged: a failover of 64 partitions produces one event, not 64.
 */
import { describeDegradedWorkers } from '../../core/status-snapshot/degraded-message.js';
import { formatPartitionCount } from '../../core/control/status/cluster-status.js';
import type { ControllerLogEvent } from '../controller.js';
import type { Timers } from '../ports.js';

export type EventType = 'Normal' | 'Warning';
/** Emits a cluster event. The parameters match the fields of a Kubernetes Event. */
export type ClusterEventSink = (type: EventType, reason: string, text: string) => void;

interface EventBatch {
  count: number;
  tookMs: number;
  reasons: Set<string>;
  workers: Set<string>;
}

/** Batching windows, in milliseconds. Long-running activities use the longer one to emit fewer events. */
const batchMs = { short: 1_000, long: 10_000 };
const urgentKinds = new Set(['first', 'failover']);
const maxReasons = 3;
const maxWorkers = 16;

export class EventBatcher {
  private readonly batches = new Map<string, EventBatch>();

  constructor(
    private readonly timers: Pick<Timers, 'after'>,
    private readonly emit: ClusterEventSink,
  ) {}

  handle({ fields }: ControllerLogEvent): void {
    const worker = String(fields.worker ?? '');
    const evidence = String(fields.evidence);
    const downMs = Number(fields.downMs ?? 0);
    switch (fields.event) {
      case 'worker_unreachable':
        return this.emit('Warning', 'WorkerUnreachable', `${worker} is unreachable: ${evidence}`);
      case 'worker_recovered':
        return this.emit('Normal', 'WorkerRecovered', `${worker} recovered after ${formatElapsed(downMs)}`);
      case 'worker_degraded': {
        const [text = ''] = describeDegradedWorkers([{ id: worker, suspect: String(fields.suspect) }]);
        return this.emit('Warning', 'WorkerDegraded', text);
      }
      case 'worker_restored':
        return this.emit('Normal', 'WorkerRestored', `${worker} is no longer degraded`);
      case 'ring_created':
        return this.emit('Normal', 'RingCreated', 'The ring was created');
      case 'quorum_lost': {
        const count = Number(fields.count);
        const because = count === 1 ? ':' : ', for example because';
        const text = `${formatPartitionCount(count)} ${count === 1 ? 'is' : 'are'} unavailable${because} ${String(fields.reason)}`;
        return this.emit('Warning', 'QuorumLost', text);
      }
      case 'partitions_reconfigured':
        return this.add(String(fields.kind), Number(fields.count), Number(fields.tookMs));
      case 'learner_added':
        return this.add('copy', 1, 0, String(fields.reason), worker);
      default:
    }
  }

  private add(kind: string, count: number, tookMs: number, reason = '', worker = ''): void {
    let batch = this.batches.get(kind);
    if (batch === undefined) {
      batch = { count: 0, tookMs: 0, reasons: new Set(), workers: new Set() };
      this.batches.set(kind, batch);
      this.timers.after(batchMs[urgentKinds.has(kind) ? 'short' : 'long'], () => this.emitBatch(kind));
    }
    batch.count += count;
    batch.tookMs = Math.max(batch.tookMs, tookMs);
    const cause = reason === 'placement' ? 'rebalancing' : reason;
    if (cause !== '' && batch.reasons.size < maxReasons) batch.reasons.add(cause);
    if (worker !== '' && batch.workers.size < maxWorkers) batch.workers.add(worker);
  }

  /** Emits all pending batches immediately. */
  flush(): void {
    for (const kind of [...this.batches.keys()]) this.emitBatch(kind);
  }

  private emitBatch(kind: string): void {
    const batch = this.batches.get(kind);
    if (batch === undefined) return;
    this.batches.delete(kind);
    const { count, tookMs, reasons, workers } = batch;
    const partitions = formatPartitionCount(count);
    switch (kind) {
      case 'failover':
        return this.emit('Warning', 'Failover', `${partitions} failed over in ${Math.round(tookMs)} ms`);
      case 'first':
        return this.emit('Normal', 'PartitionsReady', `Initialized ${partitions}`);
      case 'move':
        return this.emit('Normal', 'PrimariesMoved', `Completed the primary handover of ${partitions}`);
      case 'replace':
        return this.emit('Normal', 'ReplicasReplaced', `Replaced a replica in ${partitions}`);
      case 'copy': {
        const details = `on ${[...workers].join(', ')}: ${[...reasons].join(', ')}`;
        return this.emit('Normal', 'ReplicaRebuildStarted', `Building replicas of ${partitions} ${details}`);
      }
      default:
    }
  }
}

/** Formats a duration, for example as `850 ms`, `12.3 s` or `4 min`. */
export function formatElapsed(durationMs: number): string {
  if (durationMs < 1_000) return `${Math.round(durationMs)} ms`;
  if (durationMs < 60_000) return `${(durationMs / 1_000).toFixed(1)} s`;
  return `${Math.round(durationMs / 60_000)} min`;
}
