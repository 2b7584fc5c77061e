/**
 * Verifies that the watches on this worker are not missing any writes.
 *
 * The worker gets changes by long-polling each partition's primary. An empty response does not prove that
 * nothing changed, because that primary may have been replaced without knowing it.
 *
 * This module therefore asks each primary for the position of its last committed log entry. A primary
 * responds only after confirming that it is still the leader. Once the changes up to that position have been
 * delivered, the partition is confirmed as up to date.
 *
 * All watches on the worker share these requests, so the cost does not grow with the number of watches.
 */
import type { Version } from '../../../core/protocol/model/operation.js';
import { ChangeFeed, type ChangeFeedOptions } from './change-feed.js';

/**
 * Interval at which primaries are asked for their commit positions, to verify that watches are up to date.
 */
const probeIntervalMs = 2_000;
/**
 * Timeout after which the watches on a partition are closed as stale, in milliseconds. The timeout restarts
 * whenever a change is delivered, or the partition's primary confirms that no changes were missed.
 */
const staleAfterMs = 10_000;

interface PartitionState {
  /**
   * Log position up to which all changes have been delivered to watchers. Null until the change feed has
   * started.
   */
  deliveredSeq: number | null;
  /**
   * Round number of the last successful check that the partition's watches have missed no writes, or 0 if no
   * check has succeeded yet. Rounds are counted by `ChangeFeedFreshnessTracker.round`.
   */
  confirmedRound: number;
  /**
   * Round number of the latest request to check that the partition's watches have missed no writes. The check
   * is still pending while this is greater than `confirmedRound`.
   */
  wantedRound: number;
  /**
   * The check in progress that the partition's watches have missed no writes, or null if there is none.
   * `round` records when the check started. `seq` is the sequence number of the primary's last committed
   * entry, or null until the primary has reported it.
   */
  probe: { round: number; seq: number | null } | null;
  progressAt: number;
}

export class ChangeFeedFreshnessTracker {
  /**
   * The current round number, a counter that increases whenever requests are sent to primaries.
   *
   * It orders the checks that watches have missed no writes. Each check records the round in which it
   * started. If a check from round `r` succeeds, the partition's watchers have received every write that was
   * acknowledged before round `r` ended.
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
   * Starts monitoring whether the watches on a partition are up to date. Called when this worker starts
   * polling the partition for changes. The first check needs no request of its own, because the first poll
   * already returns the primary's commit position.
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
   * Returns whether the watchers of all `partitions` are known to have received every write that was
   * acknowledged up to a given moment. `round` identifies that moment: pass the value that the counter {@link
   * round} had then.
   */
  isConfirmed(partitions: readonly number[], round: number): boolean {
    return partitions.every((partition) => (this.states.get(partition)?.confirmedRound ?? 0) >= round);
  }

  /**
   * Records that all watchers of a partition have been sent its changes up to the log position `position`.
   */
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
   * Updates the check that a partition's watches have missed no writes. The check succeeds once all changes
   * up to the last committed entry reported by the primary have been delivered. If another check has been
   * requested, starts it as soon as none is in progress.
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
