/**
 * Manages job queue consumers whose claim requests are waiting on this worker for a job.
 *
 * For each queue, the worker keeps the waiting requests in arrival order and watches the queue for new jobs.
 * When a job arrives, the first request tries to claim it. If it succeeds, the next request tries too.
 * Waiting requests therefore do not poll the primary.
 */
import { toKeyString } from '../../core/protocol/wire/log-entry.js';
import { partitionOf } from '../../core/ring/hash.js';
import type { Watch, WatchSink } from '../ports.js';
import type { Change } from '../cluster/watch/change.js';
import type { Caller, OperationContext } from './operation.js';
import { isJobUnavailable } from '../../core/protocol/model/job-records.js';

export interface BlockedClaimRequest {
  queue: Uint8Array;
  waitMs: number;
  caller: Pick<Caller, 'isGone' | 'onRevoked'>;
  /** Tries once to claim a job, and calls `done`. `isEmpty` means that no job was available. */
  attempt(done: (isEmpty: boolean) => void): void;
  /**
   * Ends the wait of a request to claim a queue job. Called once.
   * @param waitedMs - The time from the request's arrival to its last claim attempt, in milliseconds.
   */
  finish(waitedMs: number): void;
}

interface Waiter extends BlockedClaimRequest {
  startedAt: number;
  attemptedAt: number;
  isAttempting: boolean;
  /**
   * Whether the claim attempt in progress is the final one, after which the request completes even without a
   * job.
   */
  isFinalAttempt: boolean;
  cancelTimer: () => void;
}

type Dependencies = Pick<OperationContext, 'store' | 'clock' | 'timers'>;

/**
 * Number of waiting claim requests at which a job queue first removes those whose client has disconnected.
 * The next cleanup runs when the number of remaining requests has doubled, but never below this number.
 */
const minSweepLength = 64;

export class BlockedClaimRequests {
  private readonly lists = new Map<string, WaitList>();

  constructor(private readonly dependencies: Dependencies) {}

  /** Adds a claim request, and retries it until it gets a job, fails or times out. */
  add(claim: BlockedClaimRequest): void {
    const name = toKeyString(claim.queue);
    const create = () => new WaitList(claim.queue, this.dependencies, () => this.lists.delete(name));
    const list = this.lists.getOrInsertComputed(name, create);
    list.add(claim);
  }
}

class WaitList implements WatchSink {
  private readonly waiters: Waiter[] = [];
  private watch: Watch | null = null;
  /**
   * Whether a new job was reported while no waiting request was free to try to claim it. If so, another claim
   * attempt is made when a running one finishes, so that the job is not missed.
   */
  private hasUnclaimedJobs = false;
  /** Number of attempts that the running call of `wake` has yet to start, or null if none is running. */
  private wakeups: number | null = null;
  private sweepAt = minSweepLength;

  constructor(
    private readonly queue: Uint8Array,
    private readonly dependencies: Dependencies,
    private readonly onEmpty: () => void,
  ) {}

  add(claim: BlockedClaimRequest): void {
    const { clock, timers } = this.dependencies;
    const now = clock.now();
    const waiter: Waiter = {
      ...claim,
      startedAt: now,
      attemptedAt: now,
      isAttempting: false,
      isFinalAttempt: false,
      cancelTimer: timers.after(claim.waitMs, () => this.attemptLast(waiter)),
    };
    claim.caller.onRevoked(() => this.stop(waiter));
    this.waiters.push(waiter);
    if (this.waiters.length > this.sweepAt) this.sweep();
    // The request may be a retry that has already claimed a job, so it must not wait behind the others.
    if (claim.caller.isGone) this.finish(waiter);
    else this.attempt(waiter);
  }

  changes(changes: readonly Change[]): boolean {
    this.wake(changes.filter(({ kind, metadata }) => kind === 'put' && !isJobUnavailable(metadata)).length);
    return true;
  }

  /**
   * Called when the queue's watch has started. Retries the claim, because the watch does not report jobs that
   * were added before it started.
   */
  live(): boolean {
    this.wake(1);
    return true;
  }

  gone(): void {
    this.watch = null;
    this.startWatch();
  }

  /**
   * Called when the queue's watch has ended. Completes all waiting claim requests, so that their clients can
   * try another worker.
   */
  ended(): void {
    this.watch = null;
    for (const waiter of [...this.waiters]) this.attemptLast(waiter);
  }

  /**
   * Starts an attempt to claim a job for up to `count` waiting requests, oldest first. Requests that already
   * have an attempt in progress are skipped.
   */
  private wake(count: number): void {
    // An attempt that is rejected at once wakes the next request. Recursion would overflow the stack.
    const isRunning = this.wakeups !== null;
    this.wakeups = (this.wakeups ?? 0) + count;
    if (isRunning) return;
    for (const waiter of [...this.waiters]) {
      if (this.wakeups === 0) break;
      if (waiter.isAttempting) continue;
      if (waiter.caller.isGone) {
        this.finish(waiter);
        continue;
      }
      this.attempt(waiter);
      this.wakeups -= 1;
    }
    if (this.wakeups > 0) this.hasUnclaimedJobs = true;
    this.wakeups = null;
  }

  private attempt(waiter: Waiter): void {
    waiter.isAttempting = true;
    waiter.attemptedAt = this.dependencies.clock.now();
    waiter.attempt((isEmpty) => {
      waiter.isAttempting = false;
      if (!isEmpty || waiter.isFinalAttempt) this.finish(waiter);
      const mayBeMore = !isEmpty || this.hasUnclaimedJobs;
      this.hasUnclaimedJobs = false;
      if (mayBeMore) this.wake(1);
      if (this.waiters.length > 0 && this.watch === null) this.startWatch();
    });
  }

  private startWatch(): void {
    const { store } = this.dependencies;
    const ring = store.ring();
    if (ring === null) return;
    const watched = [{ text: toKeyString(this.queue), isPrefix: true }];
    const partitions = [partitionOf(this.queue, ring.partitionCount)];
    this.watch = store.watch({ watched, partitions, since: null }, this);
    this.watch.start();
  }

  /**
   * Tries one last time to claim a job for a request whose wait ends. This is needed even if the watch has
   * reported no new job, because that does not prove that the queue is empty.
   */
  private attemptLast(waiter: Waiter): void {
    if (!this.waiters.includes(waiter)) return;
    waiter.isFinalAttempt = true;
    if (!waiter.isAttempting && !waiter.caller.isGone) this.attempt(waiter);
    else this.stop(waiter);
  }

  private stop(waiter: Waiter): void {
    waiter.isFinalAttempt = true;
    if (!waiter.isAttempting) this.finish(waiter);
  }

  private sweep(): void {
    const disconnected = this.waiters.filter(({ caller, isAttempting }) => caller.isGone && !isAttempting);
    for (const waiter of disconnected) this.finish(waiter);
    this.sweepAt = Math.max(minSweepLength, 2 * this.waiters.length);
  }

  private finish(waiter: Waiter): void {
    const index = this.waiters.indexOf(waiter);
    if (index < 0) return;
    this.waiters.splice(index, 1);
    waiter.cancelTimer();
    waiter.finish(waiter.attemptedAt - waiter.startedAt);
    if (this.waiters.length > 0) return;
    this.watch?.stop();
    this.watch = null;
    this.onEmpty();
  }
}
