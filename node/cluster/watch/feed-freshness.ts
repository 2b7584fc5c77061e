/**
 * Verifies that the change feeds which supply this worker's watches are up to date.
 *
 * Receiving no changes does not prove that there were none, because the polled primary may have been deposed
 * without knowing it. This module therefore probes the primaries for their commit positions, which they
 * return only after confirming their leadership. A partition is "confirmed" once its changes have been
 * delivered up to that position.
 *
 * All watchers of a worker share the probes, so the cost does not depend on their number.
 */
import type { Version } from '../../../core/protocol/model/operation.js';
import { ChangeFeed, type ChangeFeedOptions } from './change-feed.js';

/**
 * Interval at which primaries are asked for their commit positions, to verify that watches are up to date.
 */
const probeIntervalMs = 2_000;
/**
 * Time without a change or a successful probe of the primary after which a partition's watches are considered
 * stale and are closed, in milliseconds.
 */
const staleAfterMs = 10_000;

interface PartitionState {
  /**
   * Log position up to which all changes have been delivered to watchers. Null until the change feed has
   * started.
   */
  deliveredSeq: number | null;
  /**
   * How recently the partition's change feed was verified to be up to date, as a value of the logical clock
   * `ChangeFeedFreshnessTracker.round`. It is 0 until the first verification.
   */
  confirmedRound: number;
  /**
   * When a freshness check of the partition was last requested, as a value of the logical clock
   * `ChangeFeedFreshnessTracker.round`. A check is outstanding while this exceeds `confirmedRound`.
   */
  wantedRound: number;
  /**
   * The pending request for the primary's commit position, or null if there is none. `seq` is that position,
   * or null until the primary has responded.
   */
  probe: { round: number; seq: number | null } | null;
  progressAt: number;
}

export class ChangeFeedFreshnessTracker {
  /**
   * A logical clock that advances whenever requests are sent to primaries. Each freshness check is stamped
   * with its current value. When a check with the stamp `r` succeeds, the partition's watchers have received
   * every write that was acknowledged before the clock passed `r`.
   */
  round = 1;
  private readonly states = new Map<number, PartitionState>();
  private readonly probes: ChangeFeed;
  private nextProbeAt = 0;

  /**
   * Creates a tracker that checks whether change feeds are up to date.
   *
   * @param onConfirmed - Called whenever a partition's change feed has been verified to be up to date.
   */
  constructor(
    private readonly options: ChangeFeedOptions,
    private readonly onConfirmed: () => void,
  ) {
    this.probes = new ChangeFeed(options, {
      changes: (partition, _entries, through) => this.probed(partition, through),
      gone: () => undefined,
      sending: () => this.advanceRound(),
    });
  }

  advanceRound(): void {
    this.round += 1;
  }

  /**
   * Starts tracking a partition whose change feed has just been created. No separate probe is sent, because
   * the feed's first request already fetches the primary's commit position.
   */
  add(partition: number): void {
    const { round } = this;
    this.probes.remove(partition);
    this.states.set(partition, {
      deliveredSeq: null,
      confirmedRound: 0,
      wantedRound: round,
      probe: { round, seq: 0 },
      progressAt: this.options.clock.now(),
    });
  }

  remove(partition: number): void {
    this.states.delete(partition);
    this.probes.remove(partition);
  }

  /**
   * Starts checking that the change feeds of these partitions are up to date, without waiting for the next
   * periodic check.
   */
  request(partitions: Iterable<number>): void {
    for (const partition of partitions) {
      const state = this.states.get(partition);
      if (state === undefined) continue;
      state.wantedRound = this.round;
      this.advance(partition, state);
    }
  }

  /**
   * Returns whether the change feeds of `partitions` are verified to have delivered every write that was
   * acknowledged before the logical clock {@link round} passed the given value.
   */
  isConfirmed(partitions: readonly number[], round: number): boolean {
    return partitions.every((partition) => (this.states.get(partition)?.confirmedRound ?? 0) >= round);
  }

  /** Records that all subscriptions have received the changes of a partition up to `position`. */
  delivered(partition: number, position: Version): void {
    const state = this.states.get(partition);
    if (state === undefined) return;
    state.deliveredSeq = position.seq;
    state.progressAt = this.options.clock.now();
    this.advance(partition, state);
  }

  /**
   * Returns the partitions whose change feed has not been verified as up to date for too long. Their watchers
   * must reconnect to another worker.
   */
  stalePartitions(): number[] {
    const since = this.options.clock.now() - staleAfterMs;
    const stale: number[] = [];
    for (const [partition, { progressAt }] of this.states) if (progressAt < since) stale.push(partition);
    return stale;
  }

  ringChanged(): void {
    if (this.probes.size > 0) this.probes.ringChanged();
  }

  tick(): void {
    const now = this.options.clock.now();
    if (now >= this.nextProbeAt) {
      this.nextProbeAt = now + probeIntervalMs;
      this.request(this.states.keys());
    }
    this.probes.tick();
  }

  private probed(partition: number, { seq }: Version): void {
    this.probes.remove(partition);
    const state = this.states.get(partition);
    if (state === undefined || state.probe === null) return;
    state.probe.seq = seq;
    this.advance(partition, state);
  }

  /**
   * Advances a partition's freshness check. The check succeeds once the change feed has delivered all changes
   * up to the commit position that the primary reported. If another check was requested in the meantime, it
   * is then started.
   */
  private advance(partition: number, state: PartitionState): void {
    const { probe, deliveredSeq } = state;
    if (probe !== null) {
      if (probe.seq === null || deliveredSeq === null || deliveredSeq < probe.seq) return;
      state.confirmedRound = probe.round;
      state.progressAt = this.options.clock.now();
      state.probe = null;
      this.onConfirmed();
    }
    if (state.wantedRound <= state.confirmedRound) return;
    state.probe = { round: this.round, seq: null };
    this.probes.add(partition, null);
  }
}
