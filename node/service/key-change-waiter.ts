/**
 * Implements blocking requests for one key: retries the request whenever the key changes, until the result is
 * acceptable or the wait times out.
 */
import { toKeyString } from '../../core/protocol/wire/log-entry.js';
import { partitionOf } from '../../core/ring/hash.js';
import type { Watch, WatchSink } from '../ports.js';
import type { Caller, OperationContext } from './operation.js';

/** The result of a request that can block until a key changes, together with the time that it waited. */
export type WaitResult<Result> = Result & {
  /**
   * Milliseconds between the arrival of the request and its last attempt. Set only for a blocking request.
   */
  waitedMs?: number;
};

export interface WaitRequest<Result> {
  key: Uint8Array;
  waitMs: number;
  attempt(done: (result: Result) => void): void;
  /** Returns true if the request should keep waiting for the key to change instead of returning `result`. */
  shouldWait(result: Result): boolean;
  /** Receives the result of the last attempt. */
  done(result: WaitResult<Result>): void;
}

export class KeyChangeWaiter<Result extends object> implements WatchSink {
  /** Whether the client has disconnected, has lost its permissions or must reconnect. */
  isStopped = false;
  private readonly startedAt: number;
  private attemptedAt = 0;
  /** The result of the most recent execution of the blocking request, or null while it is being executed. */
  private result: Result | null = null;
  private hasChanged = false;
  private isFinalAttempt = false;
  private isFinished = false;
  private watch: Watch | null = null;
  private cancelTimer: (() => void) | null = null;

  constructor(
    private readonly request: WaitRequest<Result>,
    private readonly context: Pick<OperationContext, 'store' | 'clock' | 'timers'>,
    private readonly caller: Pick<Caller, 'isGone' | 'onRevoked'>,
  ) {
    this.startedAt = context.clock.now();
  }

  start(): void {
    // Permissions can be revoked during the first attempt too.
    this.caller.onRevoked(() => this.stop());
    this.attempt();
  }

  changes(): boolean {
    this.wake();
    return true;
  }

  /**
   * Called when the key's watch has started. Retries the request, because the watch does not report changes
   * made before it started.
   */
  live(): boolean {
    this.wake();
    return true;
  }

  gone(): void {
    this.attemptLast();
  }

  ended(): void {
    this.attemptLast();
  }

  private attempt(): void {
    this.result = null;
    this.hasChanged = false;
    this.attemptedAt = this.context.clock.now();
    this.request.attempt((result) => this.attempted(result));
  }

  private attempted(result: Result): void {
    this.result = result;
    if (this.isFinalAttempt || !this.request.shouldWait(result)) return this.finish(result);
    if (this.watch === null) this.startWatch(result);
    else if (this.hasChanged) this.wake();
  }

  private startWatch(result: Result): void {
    const { store, timers } = this.context;
    const ring = store.ring();
    if (ring === null) return this.finish(result);
    const { key, waitMs } = this.request;
    const watched = [{ text: toKeyString(key), isPrefix: false }];
    const partitions = [partitionOf(key, ring.partitionCount)];
    this.cancelTimer = timers.after(waitMs, () => this.attemptLast());
    this.watch = store.watch({ watched, partitions, since: null }, this);
    this.watch.start();
  }

  /**
   * Executes the blocking request again, because its key may have changed.
   *
   * If the client has disconnected, ends the request with its previous result instead. Another attempt could
   * acquire a lock that would never be released.
   */
  private wake(): void {
    this.hasChanged = true;
    if (this.result === null || this.isFinished) return;
    if (this.caller.isGone) this.finish(this.result);
    else this.attempt();
  }

  /**
   * Executes the blocking request one last time when its wait times out. The key may have changed even though
   * the watch has not reported a change yet.
   */
  private attemptLast(): void {
    this.isFinalAttempt = true;
    this.wake();
  }

  private stop(): void {
    this.isStopped = true;
    this.isFinalAttempt = true;
    if (this.result !== null) this.finish(this.result);
  }

  private finish(result: Result): void {
    if (this.isFinished) return;
    this.isFinished = true;
    this.cancelTimer?.();
    this.watch?.stop();
    this.request.done({ ...result, waitedMs: this.attemptedAt - this.startedAt });
  }
}
