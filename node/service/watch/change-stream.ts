/**
 * A streaming watch: optionally the existing keys, then every change.
 *
 *   starting -> listing (with `isInitial`) -> following -> closed
 *
 * With `isInitial`, a compacted history leads back to `starting`, after a reset.
 */
import type { RangeRow } from '../../../core/protocol/messages/range-read.js';
import type { Watch, WatchSink } from '../../ports.js';
import type { Change } from '../../cluster/watch/change.js';
import { formatCursor, type Positions } from '../../cluster/watch/cursor.js';
import { InitialListing } from './initial-listing.js';
import type { WatchScope } from './watch-command.js';

/**
 * Receives the events of a {@link ChangeStream}. A method that returns false pauses the stream until its
 * `resume` is called. A client that has processed an event with a `cursor` must resume from that cursor.
 */
export interface ChangeSink {
  /** One page of the existing keys. */
  rows(rows: readonly RangeRow[], cursor: string): boolean;
  /** Changes of one partition, in order. */
  changes(changes: readonly Change[]): boolean;
  /** Every write that was acknowledged before the watch started has been delivered. */
  live(cursor: string): boolean;
  /** Changes were lost. The client must discard its state; the existing keys follow. */
  reset(cursor: string): void;
  /** The last event. `cursor` is null if the stream has no newer one than those in earlier events. */
  failed(reason: 'historyGone' | 'unavailable', cursor: string | null): void;
}

export class ChangeStream implements WatchSink {
  private watch: Watch;
  private listing: InitialListing | null = null;
  private phase: 'starting' | 'listing' | 'following' | 'closed' = 'starting';
  private needsListing: boolean;

  constructor(
    private readonly scope: WatchScope,
    private readonly sink: ChangeSink,
  ) {
    this.needsListing = scope.command.isInitial && scope.since === null;
    this.watch = this.subscribe(scope.since);
  }

  start(): void {
    this.watch.start();
  }

  resume(): void {
    if (this.listing?.isFinished === false) this.listing.resume();
    else this.watch.resume();
  }

  /** Stops the stream without notifying the sink. */
  stop(): void {
    this.phase = 'closed';
    this.listing?.stop();
    this.watch.stop();
  }

  /** Returns the cursor that follows all delivered changes; null unless the stream is live. */
  cursor(): string | null {
    return this.phase === 'following' ? this.currentCursor() : null;
  }

  changes(changes: readonly Change[]): boolean {
    const unseen = changes.filter((change) => this.listing?.includes(change) !== true);
    return unseen.length === 0 || this.phase === 'closed' || this.sink.changes(unseen);
  }

  live(): boolean {
    if (this.phase === 'closed' || this.phase === 'following') return true;
    if (this.needsListing) {
      this.startListing();
      return false;
    }
    this.phase = 'following';
    return this.sink.live(this.currentCursor());
  }

  gone(): void {
    if (this.phase === 'closed') return;
    // The current positions may lie beyond the lost changes, so they are not passed on.
    if (!this.scope.command.isInitial) return this.fail('historyGone', null);
    this.listing?.stop();
    this.listing = null;
    this.phase = 'starting';
    this.needsListing = true;
    this.watch = this.subscribe(null);
    this.sink.reset(this.resetCursor());
    // The sink may have stopped the stream.
    if (!this.isClosed) this.watch.start();
  }

  ended(): void {
    if (this.phase !== 'closed') this.fail('unavailable', this.cursor());
  }

  private get isClosed(): boolean {
    return this.phase === 'closed';
  }

  private fail(reason: 'historyGone' | 'unavailable', cursor: string | null): void {
    this.stop();
    this.sink.failed(reason, cursor);
  }

  private subscribe(since: Positions | null): Watch {
    const { store, command, partitions } = this.scope;
    return store.watch({ watched: command.watched, partitions, since }, this);
  }

  private currentCursor(): string {
    return formatCursor(this.scope.clusterId, this.scope.partitionCount, this.watch.positions());
  }

  /**
   * Returns a cursor that belongs to no cluster, so that resuming from it causes a reset. A client that is
   * disconnected during a listing has an incomplete state, which no sequence of changes would repair.
   */
  private resetCursor(): string {
    return formatCursor('', this.scope.partitionCount, new Map());
  }

  private startListing(): void {
    this.phase = 'listing';
    this.needsListing = false;
    const listing = new InitialListing(this.scope, this.watch.positions(), {
      rows: (rows) => this.sink.rows(rows, this.resetCursor()),
      completed: () => this.watch.resume(),
      failed: () => this.ended(),
    });
    this.listing = listing;
    // The watch is paused only once `live` has returned.
    this.scope.timers.after(0, () => listing.resume());
  }
}
