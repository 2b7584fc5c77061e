/**
 * The locks of one primary, and the requests that wait for them.
 *
 * Only cross-partition transactions *take* locks. Any other request is evaluated within one step, so it just
 * *waits* until no conflicting lock is held, and is then submitted again.
 *
 * A request takes all of its locks at once, and never ahead of an earlier waiter that it conflicts with, so no
 * waiter starves. The exception is a waiter behind a stalled lock, such as one whose coordinator partition is
 * unavailable. Otherwise one waiter would extend that outage to all of its keys.
 */
import { lockWaitMs } from '../../limits.js';
import { lowerBound } from '../../protocol/model/key-range.js';
import { notAppliedOutcome, type NotAppliedOutcome } from '../../protocol/model/operation.js';
import type { ReplicaContext } from '../state/replica-context.js';
import { LockIndex, type LockSet } from './lock-set.js';
import { LockedJobs } from './locked-jobs.js';
import { overloadedOutcome } from '../../rejections.js';

/** A request for locks. Its callbacks are called within a step, and at most one of them is called. */
interface LockRequest {
  locks: LockSet;
  /** True if the request takes the locks, and false if it only waits until they are free. */
  takes: boolean;
  proceed: () => void;
  refuse: (outcome: NotAppliedOutcome) => void;
}

/** A request in the table. Pass it to `release` to unlock its keys or to stop waiting. */
export interface LockTicket extends LockRequest {
  /** `woken`: a waiter that takes no locks may proceed. It keeps its place until it is released. */
  state: 'waiting' | 'woken' | 'held' | 'stalled' | 'ended';
  /** The time at which the request started to wait or, if it holds its locks, took them. */
  since: number;
  /** True for the locks of a stored intent, which a previous primary took before `since`. */
  isRestored?: boolean;
  /** The exclusively locked keys in order. Set when a listing first searches them. */
  sortedKeys?: string[];
}

/** The lock state of a key. A lock is `stalled` after half of the time that a request may wait for it. */
export type KeyLockState = 'unlocked' | 'locked' | 'stalled';

/** Limits on the waiting requests of a partition, and on the total number of their keys. */
const queueMax = { requests: 1_024, keys: 65_536 };

const queueFull = overloadedOutcome('lock_queue');
const timedOut = notAppliedOutcome('blocked', 'a key is locked by a cross-partition transaction');
export const stillLoading = notAppliedOutcome(
  'unavailable',
  'a new primary is loading its open transactions',
);

export class LockTable {
  /** True until a new primary has restored the locks of its intents. Until then, every key counts as locked. */
  isLoading = false;
  readonly jobs = new LockedJobs<LockTicket>();
  private readonly holders = new Set<LockTicket>();
  private readonly held = new LockIndex();
  /** The subset of `held` that has been held for more than half of the time that a request may wait. */
  private readonly stalled = new LockIndex();
  private queue: LockTicket[] = [];
  private queuedKeys = 0;
  /** The locks of the waiters that later requests must not overtake. */
  private wanted = new LockIndex();
  private isReviewScheduled = false;

  /** @param later - Runs a function in a new step, after the effects that have been emitted so far. */
  constructor(
    private readonly context: Pick<ReplicaContext, 'now' | 'limits' | 'stats'>,
    private readonly later: (run: () => void) => void,
  ) {}

  get isEmpty(): boolean {
    return !this.isLoading && this.holders.size === 0 && this.queue.length === 0;
  }

  /** Returns whether a transaction holds a lock of either kind on a key. */
  isLocked(key: string): boolean {
    return this.held.has(key);
  }

  /** Returns whether a key is locked, and whether that lock is stalled. */
  stateOf(key: string): KeyLockState {
    if (!this.isLocked(key)) return 'unlocked';
    return this.stalled.has(key) ? 'stalled' : 'locked';
  }

  /** Returns whether a request would have to wait. */
  blocks({ locks, takes }: Pick<LockRequest, 'locks' | 'takes'>): boolean {
    if (this.isLoading) return true;
    const { scan } = locks;
    if (this.held.conflicts(locks) || (takes && this.wanted.conflicts(locks))) return true;
    if (scan === undefined) return false;
    const isEarlier = (holder: LockTicket) => holder.isRestored === true || holder.since <= scan.arrivedAt;
    if ('queues' in scan) return scan.queues.some((queue) => this.jobs.holdersOf(queue).some(isEarlier));
    return [...this.holders].some((holder) => {
      const keys = (holder.sortedKeys ??= holder.locks.exclusive.toSorted());
      const first = keys[lowerBound(keys, scan.start)];
      return isEarlier(holder) && first !== undefined && (scan.end === null || first < scan.end);
    });
  }

  /** Lets a request proceed immediately, queues it, or refuses it if the queue is full. */
  request(request: LockRequest): LockTicket {
    const { locks, takes, proceed, refuse } = request;
    const ticket: LockTicket = { locks, takes, proceed, refuse, state: 'ended', since: this.context.now };
    if (!this.blocks(ticket)) {
      if (takes) this.hold(ticket);
      proceed();
      return ticket;
    }
    if (!this.isLoading) this.context.stats.transactions.conflicts += 1;
    if (this.queue.length >= queueMax.requests || this.queuedKeys >= queueMax.keys) refuse(queueFull);
    else this.enqueue(ticket, 'waiting');
    return ticket;
  }

  /**
   * Takes locks without waiting. The caller must know that they conflict with none that are held: they belong
   * to a stored intent, or to keys that were generated to be unlocked.
   */
  seize(locks: LockSet): LockTicket {
    const ignore = () => undefined;
    const ticket: LockTicket = {
      locks,
      takes: true,
      proceed: ignore,
      refuse: ignore,
      state: 'ended',
      since: 0,
      isRestored: this.isLoading,
    };
    this.hold(ticket);
    return ticket;
  }

  /** Unlocks the keys of a ticket or ends its wait. Waiters proceed in a later step. */
  release(ticket: LockTicket): void {
    if (this.holders.delete(ticket)) {
      this.held.remove(ticket.locks);
      this.jobs.remove(ticket, ticket.locks.exclusive);
    }
    if (ticket.state === 'stalled') this.stalled.remove(ticket.locks);
    const wasWoken = ticket.state === 'woken';
    ticket.state = 'ended';
    // A review visits every waiter, so waiters that were woken together share one.
    if (!wasWoken || !this.queue.some(({ state }) => state === 'woken')) this.scheduleReview();
  }

  finishLoading(): void {
    this.isLoading = false;
    this.scheduleReview();
  }

  tick(): void {
    const stalledSince = this.context.now - lockWaitMs(this.context.limits) / 2;
    for (const ticket of this.holders) {
      if (ticket.state !== 'held' || ticket.since > stalledSince) continue;
      ticket.state = 'stalled';
      this.stalled.add(ticket.locks);
    }
    this.scheduleReview();
  }

  /** Refuses all waiters, because the primary has stepped down. */
  close(outcome: NotAppliedOutcome): void {
    for (const ticket of this.queue.splice(0)) {
      if (ticket.state !== 'waiting') continue;
      ticket.state = 'ended';
      ticket.refuse(outcome);
    }
  }

  private hold(ticket: LockTicket): void {
    ticket.state = 'held';
    ticket.since = this.context.now;
    this.holders.add(ticket);
    this.held.add(ticket.locks);
    this.jobs.add(ticket, ticket.locks.exclusive);
  }

  private enqueue(ticket: LockTicket, state: 'waiting' | 'woken'): void {
    const { locks } = ticket;
    ticket.state = state;
    this.queue.push(ticket);
    this.queuedKeys += locks.shared.length + locks.exclusive.length;
    if (!this.stalled.conflicts(locks)) this.wanted.add(locks);
  }

  private scheduleReview(): void {
    if (this.isReviewScheduled || this.queue.length === 0) return;
    this.isReviewScheduled = true;
    this.later(() => this.review());
  }

  /** Rebuilds the queue in arrival order, without the waiters that can proceed or have timed out. */
  private review(): void {
    const waiting = this.queue.filter(({ state }) => state === 'waiting' || state === 'woken');
    this.queue = [];
    this.queuedKeys = 0;
    this.wanted = new LockIndex();
    const expiredSince = this.context.now - lockWaitMs(this.context.limits);
    const expired: LockTicket[] = [];
    const ready: LockTicket[] = [];
    for (const ticket of waiting) {
      if (ticket.state === 'woken') {
        this.enqueue(ticket, 'woken');
      } else if (ticket.since <= expiredSince) {
        ticket.state = 'ended';
        expired.push(ticket);
      } else if (this.blocks(ticket)) {
        this.enqueue(ticket, 'waiting');
      } else {
        if (ticket.takes) this.hold(ticket);
        else this.enqueue(ticket, 'woken');
        ready.push(ticket);
      }
    }
    for (const ticket of ready) ticket.proceed();
    this.isReviewScheduled = false;
    for (const ticket of expired) ticket.refuse(this.isLoading ? stillLoading : timedOut);
  }
}
