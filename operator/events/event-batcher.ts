/**
 * Converts controller log events into human-readable cluster events. Events of the same kind that occur in
 * quick succession are merged: a failover of 64 partitions produces one event, not 64.
 */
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
const batchMs = { prompt: 1_000, patient: 10_000 };
const promptKinds = new Set(['first', 'failover']);
const reasonsMax = 3;
const workersMax = 16;

export class EventBatcher {
  private readonly batches = new Map<string, EventBatch>();

  constructor(
    private readonly timers: Pick<Timers, 'after'>,
    private readonly tell: ClusterEventSink,
  ) {}

  note({ fields }: ControllerLogEvent): void {
    const worker = String(fields.worker ?? '');
    const awayMs = Number(fields.awayMs ?? 0);
    switch (fields.event) {
      case 'worker_unreachable':
        return this.tell(
          'Warning',
          'WorkerUnreachable',
          `${worker} is unreachable: ${String(fields.evidence)}`,
        );
      case 'worker_recovered':
        return this.tell('Normal', 'WorkerRecovered', `${worker} recovered after ${formatElapsed(awayMs)}`);
      case 'ring_created':
        return this.tell('Normal', 'RingCreated', 'The ring was created');
      case 'quorum_lost': {
        const count = Number(fields.count);
        const because = count === 1 ? ':' : ', for example because';
        const text = `${formatPartitionCount(count)} ${count === 1 ? 'is' : 'are'} unavailable${because} ${String(fields.reason)}`;
        return this.tell('Warning', 'QuorumLost', text);
      }
      case 'partitions_reconfigured':
        return this.add(String(fields.kind), {
          count: Number(fields.count),
          tookMs: Number(fields.tookMs),
        });
      case 'learner_added':
        return this.add('copy', { count: 1, tookMs: 0 }, String(fields.reason), worker);
      default:
    }
  }

  private add(
    kind: string,
    { count, tookMs }: Pick<EventBatch, 'count' | 'tookMs'>,
    reason = '',
    worker = '',
  ): void {
    let known = this.batches.get(kind);
    if (known === undefined) {
      known = { count: 0, tookMs: 0, reasons: new Set(), workers: new Set() };
      this.batches.set(kind, known);
      this.timers.after(batchMs[promptKinds.has(kind) ? 'prompt' : 'patient'], () => this.tellBatch(kind));
    }
    known.count += count;
    known.tookMs = Math.max(known.tookMs, tookMs);
    const why = reason === 'placement' ? 'rebalancing' : reason;
    if (why !== '' && known.reasons.size < reasonsMax) known.reasons.add(why);
    if (worker !== '' && known.workers.size < workersMax) known.workers.add(worker);
  }

  /** Emits all pending batches immediately. */
  flush(): void {
    for (const kind of [...this.batches.keys()]) this.tellBatch(kind);
  }

  private tellBatch(kind: string): void {
    const batch = this.batches.get(kind);
    if (batch === undefined) return;
    this.batches.delete(kind);
    const { count, tookMs, reasons, workers } = batch;
    const partitions = formatPartitionCount(count);
    switch (kind) {
      case 'failover':
        return this.tell('Warning', 'Failover', `${partitions} failed over in ${Math.round(tookMs)} ms`);
      case 'first':
        return this.tell('Normal', 'PartitionsReady', `Initialized ${partitions}`);
      case 'move':
        return this.tell('Normal', 'PrimariesMoved', `Completed the primary handover of ${partitions}`);
      case 'replace':
        return this.tell('Normal', 'ReplicasReplaced', `Replaced a replica in ${partitions}`);
      case 'copy': {
        const why = [...reasons].join(', ');
        const to = [...workers].join(', ');
        return this.tell(
          'Normal',
          'ReplicaRebuildStarted',
          `Building replicas of ${partitions} on ${to}: ${why}`,
        );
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
