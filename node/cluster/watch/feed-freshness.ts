/**
 * Verifies that the shared change feeds are up to date.
 *
 * A feed that receives no changes proves nothing, because its primary may have been deposed without knowing
 * it. "Nothing changed" is a read and needs a lease or a quorum. This module therefore probes the primaries
 * for their commit positions, which they return only after confirming their leadership. A partition is
 * confirmed once its changes have been delivered up to that position.
 *
 * All watchers of a worker share the probes, so the cost does not depend on their number.
 */
import type { Version } from '../../../core/protocol/model/operation.js';
import { ChangeFeed, type ChangeFeedOptions } from './change-feed.js';

/** Interval between background probes. */
const probeIntervalMs = 2_000;
/** A partition without a confirmation or a change for this long is stale. */
const staleAfterMs = 10_000;

interface PartitionState {
  /** The position up to which all changes have been delivered; null until the feed has started. */
  deliveredSeq: number | null;
  /** The latest round that is confirmed. */
  confirmedRound: number;
  /** The latest round for which a confirmation was requested. */
  wantedRound: number;
  /** The probe in progress. `seq` is null until the primary has responded. */
  probe: { round: number; seq: number | null } | null;
  progressAt: number;
}

export class FeedFreshness {
  /**
   * A logical clock that advances whenever requests are sent to primaries. A confirmation of round `r` covers
   * every write that was acknowledged before the clock advanced beyond `r`.
   */
  round = 1;
  private readonly states = new Map<number, PartitionState>();
  private readonly probes: ChangeFeed;
  private nextProbeAt = 0;

  /** @param onConfirmed - Called after a partition has been confirmed. */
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

  /** Starts tracking a new feed. Its request for the initial position serves as the first probe. */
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

  /** Requests a confirmation of the current round without waiting for the next background probe. */
  request(partitions: Iterable<number>): void {
    for (const partition of partitions) {
      const state = this.states.get(partition);
      if (state === undefined) continue;
      state.wantedRound = this.round;
      this.advance(partition, state);
    }
  }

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

  /** Returns the partitions whose watchers must reconnect to another worker. */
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

  /** Completes the current probe if the feed has reached its position, and starts the next one if needed. */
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
