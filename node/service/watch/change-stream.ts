/**
 * A streaming watch, which optionally delivers the existing keys and then delivers every change.
 *
 *   starting -> listing (with `isInitial`) -> following -> closed
 *
 * If `isInitial` is set and the needed changes have been compacted, the stream sends a reset event and
 * returns to `starting`.
 */
import type { Watch, WatchSink } from '../../ports.js';
import type { Change } from '../../cluster/watch/change.js';
import { formatCursor, type PartitionLogPositions } from '../../cluster/watch/cursor.js';
import { WatchInitialListing } from './initial-listing.js';
import type { WatchScope } from './watch-command.js';
import type { RangeRow } from '../../../core/protocol/wire/packed-rows.js';

/**
 * Receives the events of a streaming watch ({@link ChangeStream}). A method can return false to apply
 * backpressure, which pauses the stream until `ChangeStream.resume` is called.
 *
 * Some events carry a `cursor`, which identifies a position in the stream. A client that reconnects must use
 * the cursor of the last such event that it processed.
 */
export interface ChangeSink {
  /** If true when a change is due, the stream pauses before delivering it. */
  readonly isHeld?: boolean;
  /** Receives one page of the initial listing of existing keys. */
  rows(rows: readonly RangeRow[], cursor: string): boolean;
  /** Receives changes of one partition, in order. */
  changes(changes: readonly Change[]): boolean;
  /**
   * Called when the watch has caught up: every write that was acknowledged before it started has been
   * delivered.
   */
  live(cursor: string): boolean;
  /**
   * Called when missed changes are no longer available. The client must discard its state, and then receives
   * all existing keys again.
   */
  reset(cursor: string): void;
  /**
   * Called when the watch fails. No further events follow.
   * @param cursor - The position from which the client can resume the watch. If null, the client keeps the
   *   last cursor that it received.
   */
  failed(reason: 'historyGone' | 'unavailable', cursor: string | null): void;
}

export class ChangeStream implements WatchSink {
  private watch: Watch;
  private listing: WatchInitialListing | null = null;
  private phase: 'starting' | 'listing' | 'following' | 'closed' = 'starting';
  private needsListing: boolean;

  constructor(
    private readonly scope: WatchScope,
    private readonly sink: ChangeSink,
  ) {
    this.needsListing = scope.command.isInitial && scope.since === null;
    this.watch = this.subscribe(scope.since);
  }

  get isHeld(): boolean {
    return this.sink.isHeld === true;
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

  /**
   * Returns the cursor from which a client can resume after the changes delivered so far. Returns null until
   * a new or reset stream has caught up, and after the stream has closed.
   */
  cursor(): string | null {
    const isResuming = this.phase === 'starting' && this.scope.since !== null && !this.needsListing;
    return isResuming || this.phase === 'following' ? this.currentCursor() : null;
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

  private subscribe(since: PartitionLogPositions | null): Watch {
    const { store, command, partitions, caller } = this.scope;
    return store.watch({ watched: command.watched, partitions, since, client: caller.memory.client }, this);
  }

  private currentCursor(): string {
    return formatCursor(this.scope.clusterId, this.scope.partitionCount, this.watch.positions());
  }

  /**
   * Returns a deliberately invalid watch cursor (resume position), with an empty cluster ID. It is sent while
   * the watch lists the existing keys, because an interrupted listing cannot be resumed. A client that
   * reconnects with it receives a reset event and the whole listing again.
   */
  private resetCursor(): string {
    return formatCursor('', this.scope.partitionCount, new Map());
  }

  private startListing(): void {
    this.phase = 'listing';
    this.needsListing = false;
    const listing = new WatchInitialListing(this.scope, this.watch.positions(), {
      rows: (rows) => this.sink.rows(rows, this.resetCursor()),
      completed: () => this.watch.resume(),
      failed: () => this.ended(),
    });
    this.listing = listing;
    // The watch is paused only once `live` has returned.
    this.scope.timers.after(0, () => listing.resume());
  }
}
