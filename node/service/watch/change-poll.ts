/** A long poll: returns the first changes after a cursor, or none when its time is up, and the next cursor. */
import { thresholds } from '../../../core/thresholds.js';
import type { Watch, WatchSink } from '../../ports.js';
import type { Change } from '../../cluster/watch/change.js';
import { formatCursor } from '../../cluster/watch/cursor.js';
import type { WatchScope } from './watch-command.js';

export type PollResult =
  { type: 'changes'; changes: readonly Change[]; cursor: string } | { type: 'historyGone' | 'unavailable' };

/** How long a poll with `waitMs` 0 waits for the primaries. */
const startTimeoutMs = 5_000;
/** A poll that waits at least this long is covered by the background confirmations of the feed. */
const lazyWaitMsMin = 5_000;

export class ChangePoll implements WatchSink {
  private readonly watch: Watch;
  private readonly cancelTimer: () => void;
  private readonly collected: Change[] = [];
  private bytes = 0;
  private isLive = false;
  private isFinished = false;

  /** @param done - Called exactly once. */
  constructor(
    private readonly scope: WatchScope,
    private readonly waitMs: number,
    private readonly done: (result: PollResult) => void,
  ) {
    const { store, timers, command, partitions, since } = scope;
    const confirmsLazily = since !== null && waitMs >= lazyWaitMsMin;
    this.watch = store.watch({ watched: command.watched, partitions, since, confirmsLazily }, this);
    this.cancelTimer = timers.after(waitMs === 0 ? startTimeoutMs : waitMs, () => this.timeOut());
  }

  start(): void {
    this.watch.start();
  }

  /** Completes the poll early, with the changes that it has collected. */
  end(): void {
    if (this.isLive || this.scope.since !== null) this.complete();
    else this.ended();
  }

  /**
   * Collects changes until the poll has caught up. Returning them one by one would make the primaries read their
   * logs again for every change of a client that lags.
   */
  changes(changes: readonly Change[]): boolean {
    if (this.isFinished) return true;
    for (const change of changes) {
      this.collected.push(change);
      this.bytes += change.key.length + change.value.length;
    }
    if (this.isLive || this.bytes > thresholds.longPollBytes) this.complete();
    return true;
  }

  live(): boolean {
    this.isLive = true;
    if (this.waitMs === 0 || this.collected.length > 0) this.complete();
    return true;
  }

  gone(): void {
    this.finish({ type: 'historyGone' });
  }

  ended(): void {
    this.finish({ type: 'unavailable' });
  }

  /** An empty result is a read: it requires a confirmation by the primaries. */
  private timeOut(): void {
    if (this.collected.length > 0 || this.watch.isConfirmed()) this.end();
    else this.ended();
  }

  private complete(): void {
    const cursor = formatCursor(this.scope.clusterId, this.scope.partitionCount, this.watch.positions());
    this.finish({ type: 'changes', changes: this.collected, cursor });
  }

  private finish(result: PollResult): void {
    if (this.isFinished) return;
    this.isFinished = true;
    this.cancelTimer();
    this.watch.stop();
    this.done(result);
  }
}
