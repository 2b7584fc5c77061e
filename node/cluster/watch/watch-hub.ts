/**
 * Manages all watchers on this worker. They share one feed per partition, and each change is matched and
 * serialized once regardless of the number of recipients. Large fan-outs are spread over event loop
 * iterations so that they do not block writes.
 */
import { toKeyString, type Entry } from '../../../core/protocol/wire/log-entry.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import { thresholds } from '../../../core/performance-thresholds.js';
import { extractChanges, type Change } from './change.js';
import { ChangeFeed, type ChangeFeedOptions } from './change-feed.js';
import type { PartitionLogPositions } from './cursor.js';
import { ChangeFeedFreshnessTracker } from './feed-freshness.js';
import { Subscription, type SharedChangeFeed } from './subscription.js';
import type { WatchRequest, WatchSink } from '../../ports.js';
import { WatchIndex } from './watch-index.js';
import { oncePerIteration } from '../event-loop-budget.js';

/** Normal time spent on delivering changes before other work may run, in milliseconds. */
const sliceMs = 0.5;
/**
 * Number of queued batches for which a slice grows by its normal size. Watchers thus keep up with a write load
 * that saturates the worker, instead of falling behind until the log is compacted.
 */
const batchesPerExtraSlice = 256;
/** Approximate memory overhead of each batch of changes that is queued for delivery, in bytes. */
const batchOverheadBytes = 1024;
/**
 * How long this worker keeps polling a partition for changes after its last watcher has left, in
 * milliseconds. A long-polling client usually returns within this time. Restarting the polling for each of
 * its requests would leave many abandoned polls waiting on the primary.
 */
const unwatchedMs = 5_000;

export interface WatchHubOptions extends ChangeFeedOptions {
  /**
   * Runs a slice of a long task after the event loop has handled pending I/O. The default is `defer`, which may
   * run it before.
   */
  nextSlice?: (run: () => void) => void;
}

interface CachedPositions {
  partitions: readonly number[];
  positions: PartitionLogPositions;
}

interface QueuedBatch {
  partition: number;
  entries: readonly Entry[];
  through: Version;
  bytes: number;
}

/**
 * State of delivering one batch of a partition's changes to its watchers, which can span several event loop
 * iterations.
 */
interface Delivery {
  partition: number;
  /** Log position of the shared change feed before this batch of changes. */
  from: Version;
  through: Version;
  changes: readonly Change[];
  /** The subscriptions that have not yet received this batch, with the matches of each of their targets. */
  pending: Map<Subscription, Change[][]>;
  /** Live iterator over `pending`, which skips the subscriptions that are removed from it. */
  remaining: Iterator<[Subscription, Change[][]]>;
}

export class WatchHub implements SharedChangeFeed {
  private readonly feed: ChangeFeed;
  readonly freshness: ChangeFeedFreshnessTracker;
  /**
   * The watches that are waiting for the primaries of their partitions to confirm that this worker has
   * received all committed changes.
   */
  private readonly unconfirmed = new Set<Subscription>();
  /** The watches that include a stale partition and have yet to be closed. */
  private readonly closing = new Set<Subscription>();
  private readonly index = new WatchIndex<Subscription>();
  private readonly subscriptions = new Set<Subscription>();
  /** Number of watchers of each partition. */
  private readonly watchers = new Map<number, number>();
  /**
   * When the last watcher of a partition left. Contains only partitions whose change feed is still running.
   */
  private readonly unwatchedSince = new Map<number, number>();
  private readonly positions = new Map<number, Version>();
  /**
   * Last result of {@link positionsOf} for the watches that await a delivery, and (under null) for all others.
   * Cleared when any partition's log position changes.
   */
  private readonly cachedPositions = new Map<Delivery | null, CachedPositions>();
  private queue: QueuedBatch[] = [];
  private queuedBytes = 0;
  private delivery: Delivery | null = null;
  private readonly scheduleDelivery: () => void;

  constructor(private readonly options: WatchHubOptions) {
    this.feed = new ChangeFeed(options, {
      changes: (partition, entries, through) => this.enqueue(partition, entries, through),
      gone: (partition) => this.onFeedGap(partition),
      sending: () => this.freshness.advanceRound(),
    });
    this.scheduleDelivery = oncePerIteration(options.nextSlice ?? options.defer, () => this.deliverQueued());
    // One response confirms many partitions, so subscriptions are checked once per event loop iteration.
    const scheduleNotify = oncePerIteration(options.defer, () => this.notifyUnconfirmed());
    this.freshness = new ChangeFeedFreshnessTracker(options, () => {
      if (this.unconfirmed.size > 0) scheduleNotify();
    });
  }

  get size(): number {
    return this.subscriptions.size;
  }

  /** Registers a subscription. The caller must call its `start` method. */
  watch(request: WatchRequest, sink: WatchSink): Subscription {
    const subscription = new Subscription(request, sink, this, this.options);
    this.subscriptions.add(subscription);
    for (const watched of request.watched) this.index.add(watched, subscription);
    for (const partition of request.partitions) {
      if (!this.watchers.has(partition)) this.startFeed(partition);
      this.watchers.set(partition, (this.watchers.get(partition) ?? 0) + 1);
      this.unwatchedSince.delete(partition);
    }
    return subscription;
  }

  requestConfirmation(subscription: Subscription): void {
    this.unconfirmed.add(subscription);
    this.freshness.request(subscription.request.partitions);
  }

  private notifyUnconfirmed(): void {
    for (const subscription of [...this.unconfirmed]) {
      if (!subscription.isConfirmed()) continue;
      this.unconfirmed.delete(subscription);
      subscription.notifyIfLive();
    }
  }

  private startFeed(partition: number): void {
    this.feed.add(partition, null);
    this.freshness.add(partition);
  }

  undelivered(subscription: Subscription): Pick<Delivery, 'partition' | 'from'> | null {
    return this.delivery?.pending.has(subscription) === true ? this.delivery : null;
  }

  cancelDelivery(subscription: Subscription): void {
    this.delivery?.pending.delete(subscription);
  }

  positionOf(partition: number): Version | null {
    return this.positions.get(partition) ?? null;
  }

  positionsOf(partitions: readonly number[], isBeforeDelivery: boolean): PartitionLogPositions {
    const delivery = isBeforeDelivery ? this.delivery : null;
    const cached = this.cachedPositions.get(delivery);
    if (cached?.partitions === partitions) return cached.positions;
    const positions = new Map<number, Version>();
    for (const partition of partitions) {
      const position = delivery?.partition === partition ? delivery.from : this.positions.get(partition);
      if (position !== undefined) positions.set(partition, position);
    }
    this.cachedPositions.set(delivery, { partitions, positions });
    return positions;
  }

  leave(subscription: Subscription): void {
    if (!this.subscriptions.delete(subscription)) return;
    this.cancelDelivery(subscription);
    this.unconfirmed.delete(subscription);
    this.closing.delete(subscription);
    for (const watched of subscription.request.watched) this.index.delete(watched, subscription);
    for (const partition of subscription.request.partitions) {
      const watchers = (this.watchers.get(partition) ?? 1) - 1;
      this.watchers.set(partition, watchers);
      if (watchers === 0) this.unwatchedSince.set(partition, this.options.clock.now());
    }
  }

  private stopUnwatchedFeeds(): void {
    const since = this.options.clock.now() - unwatchedMs;
    for (const [partition, unwatchedAt] of this.unwatchedSince) {
      if (unwatchedAt > since) continue;
      this.unwatchedSince.delete(partition);
      this.watchers.delete(partition);
      this.resetPartition(partition);
      this.feed.remove(partition);
      this.freshness.remove(partition);
    }
  }

  /** Discards a partition's log position and queued changes when its change feed is stopped or restarted. */
  private resetPartition(partition: number): void {
    this.positions.delete(partition);
    this.cachedPositions.clear();
    this.queue = this.queue.filter((batch) => batch.partition !== partition);
    this.queuedBytes = this.queue.reduce((sum, { bytes }) => sum + bytes, 0);
    if (this.delivery?.partition === partition) this.delivery = null;
  }

  ringChanged(): void {
    this.feed.ringChanged();
    this.freshness.ringChanged();
    for (const subscription of this.subscriptions) subscription.ringChanged();
  }

  tick(): void {
    if (this.watchers.size === 0) return;
    this.stopUnwatchedFeeds();
    this.feed.tick();
    this.freshness.tick();
    for (const subscription of [...this.subscriptions]) subscription.tick();
    const stale = this.freshness.stalePartitions();
    if (stale.length === 0) return;
    // Close the watches that include a stale partition, so that their clients reconnect to another worker.
    for (const subscription of this.subscriptions)
      if (stale.some((partition) => subscription.request.partitions.includes(partition)))
        this.closing.add(subscription);
    if (this.closing.size > 0) this.scheduleDelivery();
  }

  /**
   * Handles the case that log entries needed for watches were removed by log compaction before this worker
   * read them. Restarts reading the partition's changes, and notifies all of its watchers that they have
   * missed changes.
   */
  private onFeedGap(partition: number): void {
    // Restart the feed first, because a client may resubscribe immediately and expects it to be running.
    this.resetPartition(partition);
    this.startFeed(partition);
    for (const subscription of [...this.subscriptions])
      if (subscription.request.partitions.includes(partition)) subscription.gone();
  }

  private enqueue(partition: number, entries: readonly Entry[], through: Version): void {
    const bytes = entries.reduce((sum, entry) => sum + entry.bytes.length, batchOverheadBytes);
    this.queue.push({ partition, entries, through, bytes });
    this.queuedBytes += bytes;
    if (this.queuedBytes > thresholds.watchQueueBytes) this.feed.pause();
    this.scheduleDelivery();
  }

  /** Closes stale watches and delivers queued changes, for one slice. Schedules another slice if work remains. */
  private deliverQueued(): void {
    const { clock } = this.options;
    const scale = 1 + Math.floor(this.queue.length / batchesPerExtraSlice);
    const endAt = clock.now() + scale * sliceMs;
    for (let left = scale * thresholds.watchFanOut; left > 0 && clock.now() < endAt;) {
      const [stale] = this.closing;
      if (stale !== undefined) {
        stale.end();
        left -= 1;
        continue;
      }
      if (this.delivery !== null) {
        if (this.deliverNext(this.delivery)) left -= 1;
        continue;
      }
      const batch = this.queue.shift();
      if (batch === undefined) return this.feed.resume();
      this.queuedBytes -= batch.bytes;
      this.startDelivery(batch);
    }
    this.scheduleDelivery();
  }

  /** Sends a batch of changes to its next watcher. If there is none, completes the delivery and returns false. */
  private deliverNext({ partition, through, changes, pending, remaining }: Delivery): boolean {
    const next = remaining.next();
    if (next.done === true) {
      this.delivery = null;
      this.freshness.delivered(partition, through);
      return false;
    }
    const [subscription, matches] = next.value;
    if (subscription.pauseIfHeld()) return true;
    pending.delete(subscription);
    subscription.deliver(partition, mergeMatches(changes, matches));
    return true;
  }

  private startDelivery({ partition, entries, through }: QueuedBatch): void {
    if (!this.watchers.has(partition)) return;
    const from = this.positions.get(partition);
    this.positions.set(partition, through);
    this.cachedPositions.clear();
    const changes = entries.flatMap((entry) => extractChanges(entry, () => true));
    const found = this.index.match(changes, ({ key }) => toKeyString(key));
    for (const subscription of found.keys()) if (!subscription.follows(partition)) found.delete(subscription);
    if (from !== undefined) {
      this.delivery = { partition, from, through, changes, pending: found, remaining: found.entries() };
      return;
    }
    this.freshness.delivered(partition, through);
    for (const subscription of [...this.subscriptions])
      if (subscription.request.partitions.includes(partition)) subscription.feedStarted(partition);
  }
}

/** Returns the changes that occur in any of `matches`, once each and in log order. */
function mergeMatches(changes: readonly Change[], matches: readonly Change[][]): readonly Change[] {
  if (matches.length === 1) return matches[0] ?? [];
  const matched = new Set(matches.flat());
  return changes.filter((change) => matched.has(change));
}
