/**
 * One client's watch. For each partition, it normally receives changes from the change feed that all watches
 * on this worker share. If it is behind that feed, it catches up through a change feed of its own.
 *
 *   behind --reaches the shared position--> following --client applies backpressure--> behind
 */
import type { Version } from '../../../core/protocol/model/operation.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import { extractChanges, type Change } from './change.js';
import { ChangeFeed, type ChangeFeedOptions } from './change-feed.js';
import type { PartitionLogPositions } from './cursor.js';
import type { Watch, WatchRequest, WatchSink } from '../../ports.js';
import type { ChangeFeedFreshnessTracker } from './feed-freshness.js';
import { WatchIndex } from './watch-index.js';

/** The change feed that all watches on a worker share, as seen by one watch subscription. */
export interface SharedChangeFeed {
  /**
   * Returns the log position that the shared change feed has reached in a partition, or null if it is not
   * known yet. The latest changes may still be queued for delivery.
   */
  positionOf(partition: number): Version | null;
  /**
   * Returns the log positions that the shared change feed has reached in `partitions`. The result is cached:
   * calls with the same array return the same object until a position advances.
   *
   * @param isBeforeDelivery - Whether to return the positions before the changes that are being delivered.
   */
  positionsOf(partitions: readonly number[], isBeforeDelivery: boolean): PartitionLogPositions;
  leave(subscription: Subscription): void;
  /** Tracks whether the shared change feed is verified to be up to date. */
  readonly freshness: Pick<ChangeFeedFreshnessTracker, 'round' | 'isConfirmed'>;
  /**
   * Asks the primaries of the watched partitions to confirm that this worker has received all committed
   * changes. Once they have, calls `subscription.notifyIfLive`.
   */
  requestConfirmation(subscription: Subscription): void;
  /**
   * Returns where the changes that are queued for a watch, but not yet sent, begin. `partition` is their
   * partition, and `from` is the log position just before them. Returns null if nothing is queued for this
   * watch.
   */
  undelivered(subscription: Subscription): { partition: number; from: Version } | null;
  /** Discards the changes that are queued for a subscription. */
  cancelDelivery(subscription: Subscription): void;
}

export class Subscription implements Watch {
  /**
   * The partitions in which this watch still has to catch up, each mapped to the log position that the watch
   * has reached.
   *
   * A watch has caught up when it reaches the change feed that all watches on this worker share. A null
   * position means that the watch will start wherever that feed starts, which is not known yet.
   */
  private readonly behind = new Map<number, Version | null>();
  private readonly catchUpFeed: ChangeFeed;
  /**
   * The partitions in which the client has already seen changes that this worker has not received yet, each
   * mapped to the client's log position. This happens when a client resumes a watch that it started on
   * another worker. Changes up to these positions are not sent again.
   */
  private readonly ahead = new Map<number, Version>();
  private isPaused = false;
  private isLive = false;
  private hasStarted = false;
  private startRound = Infinity;
  private wasConfirmed = false;
  /** The log positions at which the watch stopped, or null if it is still running. */
  private finalPositions: PartitionLogPositions | null = null;

  constructor(
    readonly request: WatchRequest,
    private readonly sink: WatchSink,
    private readonly shared: SharedChangeFeed,
    options: ChangeFeedOptions,
  ) {
    this.catchUpFeed = new ChangeFeed(
      options,
      {
        changes: (partition, entries, through) => this.onCatchUp(partition, entries, through),
        gone: () => this.gone(),
      },
      request.client,
    );
  }

  get isFinished(): boolean {
    return this.finalPositions !== null;
  }

  start(): void {
    const { partitions, since, confirmsLazily = false } = this.request;
    this.startRound = this.shared.freshness.round;
    if (!confirmsLazily) this.shared.requestConfirmation(this);
    for (const partition of partitions) this.behind.set(partition, since?.get(partition) ?? null);
    for (const partition of partitions) this.tryToFollow(partition);
    this.notifyIfLive();
  }

  isConfirmed(): boolean {
    this.wasConfirmed ||= this.shared.freshness.isConfirmed(this.request.partitions, this.startRound);
    return this.wasConfirmed;
  }

  /** Returns whether the shared change feed must deliver the next changes of a partition to this watch. */
  follows(partition: number): boolean {
    // Without a cursor, the watch covers only the changes after it has become live.
    if (!this.hasStarted && this.request.since === null) return false;
    return !this.behind.has(partition) && !this.isFinished;
  }

  /**
   * Passes changes from the worker's shared change feed to the client. Called only for partitions in which
   * this watch has caught up with that feed.
   */
  deliver(partition: number, changes: readonly Change[]): void {
    const ahead = this.ahead.get(partition);
    const fresh = ahead === undefined ? changes : this.withoutDelivered(partition, changes, ahead);
    if (fresh.length > 0 && !this.isFinished && !this.sink.changes(fresh)) this.pause();
  }

  /** Pauses the watch if its client is held, which cancels its queued delivery. Returns whether it did. */
  pauseIfHeld(): boolean {
    if (this.sink.isHeld !== true) return false;
    this.pause();
    return true;
  }

  private withoutDelivered(partition: number, changes: readonly Change[], ahead: Version): readonly Change[] {
    const fresh = changes.filter(({ version }) => version.epoch > ahead.epoch || version.seq > ahead.seq);
    const [first] = fresh;
    if (first === undefined) return fresh;
    this.ahead.delete(partition);
    // A later epoch reused this sequence number, so the client saw history that was rolled back, as in a
    // restore.
    if (first.version.seq <= ahead.seq) this.gone();
    return fresh;
  }

  /**
   * Notifies this watch that the worker has started receiving a partition's changes from its primary, so the
   * starting log position is now known. If the watch was waiting for that position, it can now proceed.
   */
  feedStarted(partition: number): void {
    if (this.isPaused || !this.behind.has(partition)) return;
    this.tryToFollow(partition);
    this.notifyIfLive();
  }

  /** Resumes delivery after backpressure. */
  resume(): void {
    if (!this.isPaused || this.isFinished) return;
    this.isPaused = false;
    for (const partition of [...this.behind.keys()]) this.tryToFollow(partition);
    this.notifyIfLive();
  }

  /**
   * Returns, for each watched partition, the log position up to which all matching changes have been sent to
   * the client. These positions are encoded in the cursor with which the client can resume the watch.
   */
  positions(): PartitionLogPositions {
    if (this.finalPositions !== null) return this.finalPositions;
    const queued = isRuleEnabled('cursor-after-delivery') ? this.shared.undelivered(this) : null;
    if (this.behind.size === 0 && this.ahead.size === 0)
      return this.shared.positionsOf(this.request.partitions, queued !== null);
    const positions = new Map<number, Version>();
    for (const partition of this.request.partitions) {
      const delivered = queued?.partition === partition ? queued.from : this.shared.positionOf(partition);
      const position = this.behind.get(partition) ?? this.ahead.get(partition) ?? delivered;
      if (position !== null) positions.set(partition, position);
    }
    return positions;
  }

  ringChanged(): void {
    if (this.catchUpFeed.size > 0) this.catchUpFeed.ringChanged();
  }

  tick(): void {
    this.catchUpFeed.tick();
  }

  stop(): void {
    if (this.isFinished) return;
    // Leaving discards the queued changes, after which the shared positions would cover them.
    this.finalPositions = this.positions();
    for (const partition of this.behind.keys()) this.catchUpFeed.remove(partition);
    this.shared.leave(this);
  }

  gone(): void {
    if (this.isFinished) return;
    this.stop();
    this.sink.gone();
  }

  end(): void {
    if (this.isFinished) return;
    this.stop();
    this.sink.ended();
  }

  /**
   * Stops delivery because the client cannot keep up, and saves the current log positions. {@link resume}
   * continues from them.
   */
  private pause(): void {
    this.isPaused = true;
    this.isLive = false;
    for (const [partition, position] of this.positions()) this.behind.set(partition, position);
    this.shared.cancelDelivery(this);
    for (const partition of this.request.partitions) this.catchUpFeed.remove(partition);
    this.ahead.clear();
  }

  private tryToFollow(partition: number): void {
    const position = this.behind.get(partition);
    if (position === undefined || this.isPaused || this.isFinished) return;
    const shared = this.shared.positionOf(partition);
    if (shared === null) return;
    if (position !== null && position.seq < shared.seq) {
      if (this.catchUpFeed.positionOf(partition) === undefined) this.catchUpFeed.add(partition, position);
      return;
    }
    // Epochs never decrease in a log, so a position at or past the feed's with an older epoch is from another
    // log.
    if (position !== null && position.epoch < shared.epoch) return this.gone();
    this.behind.delete(partition);
    this.catchUpFeed.remove(partition);
    if (position !== null && position.seq > shared.seq) this.ahead.set(partition, position);
  }

  private onCatchUp(partition: number, entries: readonly Entry[], through: Version): void {
    if (this.isPaused || this.isFinished) return;
    const shared = this.shared.positionOf(partition);
    // Stop at the shared feed's position. Later changes arrive through the shared feed.
    const isAhead = shared !== null && through.seq > shared.seq;
    const taken = isAhead ? entries.filter(({ seq }) => seq <= shared.seq) : entries;
    this.behind.set(partition, isAhead ? shared : through);
    const index = new WatchIndex<this>();
    for (const watched of this.request.watched) index.add(watched, this);
    const changes = taken.flatMap((entry) => extractChanges(entry, (key) => index.has(key)));
    const hasCapacity = changes.length === 0 || this.sink.changes(changes);
    this.tryToFollow(partition);
    if (hasCapacity) this.notifyIfLive();
    else this.pause();
  }

  /**
   * Notifies the client that this watch has caught up and now receives changes as they commit. Does nothing
   * while the watch is behind the shared change feed, or until that feed has been verified to be up to date.
   */
  notifyIfLive(): void {
    if (this.isLive || this.behind.size > 0 || this.isFinished) return;
    if (this.request.confirmsLazily !== true && !this.isConfirmed()) return;
    this.isLive = true;
    this.hasStarted = true;
    if (!this.sink.live()) this.pause();
  }
}
