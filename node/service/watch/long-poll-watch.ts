/**
 * A watch by long polling. It returns the first changes after a cursor, or no changes when it times out,
 * together with the cursor for the next poll.
 */
import { thresholds } from '../../../core/performance-thresholds.js';
import type { Watch, WatchSink } from '../../ports.js';
import { copyChange, type Change } from '../../cluster/watch/change.js';
import { formatCursor } from '../../cluster/watch/cursor.js';
import type { WatchScope } from './watch-command.js';
import { resultFactor } from '../request-memory.js';

export type PollResult =
  | { type: 'changes'; changes: readonly Change[]; cursor: string }
  | { type: 'historyGone' | 'unavailable' | 'overloaded' };

/**
 * Timeout in milliseconds for a watch poll with `waitMs` 0. Such a poll does not wait for changes, but it
 * still needs a response from the primary of each watched partition.
 */
const startTimeoutMs = 5_000;
/**
 * A long poll that has a cursor and waits at least this many milliseconds does not start by asking the
 * primaries to confirm that they are still primary. A periodic background check obtains that confirmation
 * during the wait.
 */
const lazyWaitMsMin = 5_000;
const changeOverheadBytes = 512;

export class LongPollWatch implements WatchSink {
  private readonly watch: Watch;
  private readonly cancelTimer: () => void;
  private readonly collected: Change[] = [];
  private bytes = 0;
  private isLive = false;
  private isFinished = false;

  /**
   * Creates the watch and starts its timeout.
   *
   * @param done - Called exactly once, with the result of the poll.
   */
  constructor(
    private readonly scope: WatchScope,
    private readonly waitMs: number,
    private readonly done: (result: PollResult) => void,
  ) {
    const { store, timers, command, partitions, since } = scope;
    const confirmsLazily = since !== null && waitMs >= lazyWaitMsMin;
    const { client } = scope.caller.memory;
    this.watch = store.watch({ watched: command.watched, partitions, since, confirmsLazily, client }, this);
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
   * Adds changes to the long poll's response. The response is sent once the watch has caught up with the log
   * or the size limit is reached. Responding after the first change would force a client that is behind to
   * poll once per change, and each poll makes the primaries reread their logs.
   */
  changes(changes: readonly Change[]): boolean {
    if (this.isFinished) return true;
    for (const change of changes) {
      this.collected.push(this.isLive ? change : copyChange(change));
      this.bytes += change.key.length + change.value.length;
    }
    const heldBytes = resultFactor * this.bytes + changeOverheadBytes * this.collected.length;
    if (!this.scope.caller.memory.growTo(heldBytes)) this.finish({ type: 'overloaded' });
    else if (this.isLive || this.bytes > thresholds.longPollBytes) this.complete();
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

  /**
   * Ends a long poll whose wait time is over, and returns any collected changes. An empty result is returned
   * only if the primaries have confirmed that they are still primary, because a deposed primary could have
   * missed changes. Without that confirmation, the poll fails.
   */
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
