/**
 * Compares the health reports of workers. A delay identifies a faulty worker only if the others do not share it:
 * when all disks or connections are slow, evicting one worker would not help.
 */
import type { Limits } from '../../limits.js';
import type { Delay, Suspect } from '../../protocol/model/degradation.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { severities, type Fault, type WorkerRecord } from './worker-directory.js';

/** Factor by which a worker's usual delay must exceed the longest delay of a typical other worker. */
const outlierFactor = 4;
const noDelay: Delay = { medianMs: 0, maxMs: 0 };

export class HealthComparison {
  constructor(
    private readonly limits: Limits,
    private readonly now: number,
    /** Workers that are stopping or have just started. Their peers' reports may be about the downtime. */
    private readonly restarting: ReadonlySet<WorkerRecord> = new Set(),
  ) {}

  /** Returns the fault of the worker's disk, or null unless it is much slower than those of `others`. */
  findDiskFault(worker: WorkerRecord, others: readonly WorkerRecord[]): Fault | null {
    const { medianMs } = this.disk(worker);
    if (medianMs <= this.toleratedMs(worker, 'disk')) return null;
    const otherDisks = others.flatMap((other) => this.reportOf(other)?.disk ?? []);
    if (!this.isOutlier(worker, medianMs, otherDisks)) return null;
    return { suspect: 'disk', severity: this.isStall(medianMs) ? severities.stalled : severities.slow };
  }

  /**
   * Returns the fault of the worker's connections to `others`, or null unless they are much slower than the rest.
   *
   * @param mayGuess - Whether to count a connection that still works, and whose delay either end could cause.
   */
  findNetworkFault(worker: WorkerRecord, others: readonly WorkerRecord[], mayGuess = true): Fault | null {
    if (!this.hasFaultyNetwork(worker, others, mayGuess)) return null;
    const broken = others.filter((peer) => this.isStall(this.link(worker, peer).medianMs)).length;
    if (broken === others.length) return { suspect: 'network', severity: severities.stalled };
    return { suspect: 'network', severity: broken > 0 ? severities.partitioned : severities.slow };
  }

  isDiskStalled(worker: WorkerRecord): boolean {
    return this.reportOf(worker)?.isDiskStalled ?? false;
  }

  disk(worker: WorkerRecord): Delay {
    return this.reportOf(worker)?.disk ?? noDelay;
  }

  /** Returns the delay between two workers, as seen by the one that waits longer. */
  link(a: WorkerRecord, b: WorkerRecord): Delay {
    const there = this.reportedDelay(a, b);
    const back = this.reportedDelay(b, a);
    return { medianMs: Math.max(there.medianMs, back.medianMs), maxMs: Math.max(there.maxMs, back.maxMs) };
  }

  private reportedDelay(from: WorkerRecord, to: WorkerRecord): Delay {
    return this.restarting.has(to) ? noDelay : (this.reportOf(from)?.network.get(to.id) ?? noDelay);
  }

  private hasFaultyNetwork(
    worker: WorkerRecord,
    others: readonly WorkerRecord[],
    mayGuess: boolean,
  ): boolean {
    // The maximum reveals a new fault sooner. The median keeps a brief delay from reversing an earlier decision.
    const measure = worker.degraded === null ? 'maxMs' : 'medianMs';
    const countSlowLinks = (end: WorkerRecord) =>
      [worker, ...others].filter((peer) => this.link(end, peer)[measure] > this.limits.degradedLatencyMs)
        .length;
    let worstMs = 0;
    for (const peer of others) {
      const { medianMs, maxMs } = this.link(worker, peer);
      if (medianMs <= Math.max(worstMs, this.toleratedMs(worker, 'network'))) continue;
      // A slow connection is attributed to the end that has more of them. In a tie, it could be either end.
      const lead = countSlowLinks(worker) - countSlowLinks(peer);
      const isTied = lead === 0 && medianMs > this.toleratedMs(peer, 'network');
      if (lead > 0 || (isTied && (mayGuess || this.isStall(maxMs)))) worstMs = medianMs;
    }
    if (worstMs === 0) return false;
    // The connections of a worker that has just started are not known to be fast.
    const measured = others.filter((other) => other.leaving || !this.restarting.has(other));
    const otherLinks = measured.flatMap((a, index) => measured.slice(index + 1).map((b) => this.link(a, b)));
    return this.isOutlier(worker, worstMs, otherLinks);
  }

  /** Returns the longest acceptable delay. A busy worker may be slow, because its load would follow its primaries. */
  private toleratedMs(worker: WorkerRecord, part: Suspect): number {
    const { degradedLatencyMs, peerIdleTimeoutMs, requestDeadlineMs } = this.limits;
    // The socket buffers of a saturated worker can hold several seconds of messages.
    const maxMs = part === 'network' ? requestDeadlineMs : peerIdleTimeoutMs;
    const busyMs = isRuleEnabled('busy-worker-not-degraded') ? (this.reportOf(worker)?.busyMs[part] ?? 0) : 0;
    return Math.max(degradedLatencyMs, Math.min(busyMs, maxMs));
  }

  /** Returns whether a delay is too long for the worker to take part in a failover. */
  private isStall(delayMs: number): boolean {
    return delayMs >= this.limits.fenceTimeoutMs;
  }

  private reportOf({ health }: WorkerRecord): WorkerRecord['health'] {
    return health !== null && this.now - health.at <= this.limits.heartbeatTimeoutMs ? health : null;
  }

  /** Compares a delay with the typical one, or a known fault with the shortest, so that a second fault cannot hide it. */
  private isOutlier(worker: WorkerRecord, delayMs: number, others: readonly Delay[]): boolean {
    const sorted = others.map(({ maxMs }) => maxMs).sort((a, b) => a - b);
    const typicalMs = sorted[worker.degraded === null ? Math.floor(sorted.length / 2) : 0] ?? Infinity;
    return delayMs > outlierFactor * typicalMs || !isRuleEnabled('only-outliers-degraded');
  }
}
