/**
 * Accounts for the memory of the work in progress on one worker.
 *
 * One rule provides fairness: a client must leave as much of a pool free as it holds, up to a fraction of the
 * pool. A single client can thus use most of a pool, but a lighter client still finds room.
 */
import type { MemoryPlan } from './memory-plan.js';

/** Work that holds memory in one pool can need memory in a later one. With a single pool, it could deadlock. */
export const memoryPools = ['requests', 'streams', 'peers', 'values', 'votes'] as const;
export type PoolName = (typeof memoryPools)[number];

/** Approximate size of the objects of one request in progress, including a small response, in bytes. */
export const requestOverheadBytes = 6 * 1024;
/** Reservations below this size, in bytes, can use a part of each pool that larger ones cannot. */
export const smallReservationBytes = 32 * 1024;

/** The fraction of a pool that a heavy client must leave free. Work that can wait yields to work that cannot. */
const headroom = { small: 1 / 8, large: 1 / 4, waiting: 3 / 8 };
/** The fraction of a pool that large reservations leave free, however many clients make them. */
const smallReserve = 1 / 16;
/** A client is light while its other reservations total at most this many bytes. */
const lightBytes = 512 * 1024;
/** Number of clients that keep their entry between requests, which is cheaper than adding it for each. */
const idleClientsMax = 256;
const waitMsMax = 2_000;
/** Bytes that are granted to waiters at once. Their work starts immediately, and blocks the event loop. */
const grantBytesMax = 2 * 1024 * 1024;

interface Scheduling {
  clock: { now(): number };
  /** Runs a function once, at the end of the current event loop iteration. */
  defer: (run: () => void) => void;
}

interface Waiter {
  deadline: number;
  tryGrow: () => boolean;
  done: (isGranted: boolean) => void;
}

export class MemoryBudget {
  private readonly pools: Record<PoolName, Pool>;

  constructor(sizes: Pick<MemoryPlan, PoolName>, scheduling: Scheduling) {
    const pools = memoryPools.map((name) => [name, new Pool(sizes[name], scheduling)]);
    this.pools = Object.fromEntries(pools) as Record<PoolName, Pool>;
  }

  /**
   * Returns an empty reservation, which must be released once it has grown.
   * @param client - The unit of fairness, such as a token subject, a peer or a partition.
   */
  open(pool: PoolName, client: string): Reservation {
    return new Reservation(this.pools[pool], client);
  }

  /** Returns the reserved fraction of a pool. */
  utilization(pool: PoolName): number {
    return this.pools[pool].used / this.pools[pool].size;
  }

  /** Ends the waits that have timed out. Call it periodically. */
  tick(): void {
    for (const name of memoryPools) this.pools[name].serveWaiters();
  }
}

/** The memory of one piece of work. All sizes are in bytes. */
export class Reservation {
  bytes = 0;
  private isReleased = false;

  constructor(
    private readonly pool: Pool,
    readonly client: string,
  ) {}

  /** Whether the client has little other work in progress. */
  get isLight(): boolean {
    return this.pool.heldBy(this.client) - this.pool.chargeFor(this.bytes) <= lightBytes;
  }

  /** Reserves `bytes` more. Returns false if they do not fit. */
  grow(bytes: number): boolean {
    return this.growTo(this.bytes + bytes);
  }

  /** Reserves at least `total`. Returns false if that does not fit. */
  growTo(total: number): boolean {
    return this.tryResize(total, headroom.large);
  }

  /** Reserves `bytes` more, and waits for up to two seconds if necessary. `done` may be called synchronously. */
  growWhenFree(bytes: number, done: (isGranted: boolean) => void): void {
    const tryGrow = () => this.tryResize(this.bytes + bytes, headroom.waiting);
    const isNext = bytes < smallReservationBytes || !this.pool.waiting.has(this.client);
    if (isNext && tryGrow()) done(true);
    else this.pool.enqueue(this.client, { deadline: this.pool.now() + waitMsMax, tryGrow, done });
  }

  /** Sets the size unconditionally, to return memory or to account for memory that is already in use. */
  resize(total: number): void {
    if (this.isReleased) return;
    this.pool.charge(this.client, this.pool.chargeFor(total) - this.pool.chargeFor(this.bytes));
    this.bytes = total;
  }

  /**
   * Declares that the work is waiting for its client. If the pool is exhausted, a light client can take the memory
   * from a heavier one, and after `graceMs` any client can. The reservation is then released.
   * @param abort - Must free the memory. It is called at the end of that event loop iteration.
   */
  allowReclaim(abort: () => void, graceMs = 10_000): void {
    if (!this.isReleased) this.pool.reclaimable.set(this, { abort, overdueAt: this.pool.now() + graceMs });
  }

  preventReclaim(): void {
    if (this.pool.reclaimable.size > 0) this.pool.reclaimable.delete(this);
  }

  /** Returns all memory. The reservation cannot grow afterwards. Idempotent. */
  release(): void {
    this.resize(0);
    this.preventReclaim();
    this.isReleased = true;
  }

  private tryResize(total: number, largeHeadroom: number): boolean {
    if (total <= this.bytes) return true;
    if (this.isReleased || !this.pool.ensureCapacity(this, total, largeHeadroom)) return false;
    this.resize(total);
    return true;
  }
}

class Pool {
  used = 0;
  /** The waiters of each client, in arrival order. */
  readonly waiting = new Map<string, Set<Waiter>>();
  /** The reservations that wait for their clients, oldest first. */
  readonly reclaimable = new Map<Reservation, { abort: () => void; overdueAt: number }>();
  private readonly held = new Map<string, number>();
  private isServeScheduled = false;

  constructor(
    readonly size: number,
    private readonly scheduling: Scheduling,
  ) {}

  now(): number {
    return this.scheduling.clock.now();
  }

  heldBy(client: string): number {
    return this.held.get(client) ?? 0;
  }

  /** A reservation counts as at most half of the pool. Every valid request can thus run, but only one of that size. */
  chargeFor(bytes: number): number {
    return Math.min(bytes, this.size / 2);
  }

  charge(client: string, bytes: number): void {
    const held = this.heldBy(client) + bytes;
    this.used += bytes;
    if (held > 0 || this.held.size < idleClientsMax) this.held.set(client, held);
    else this.held.delete(client);
    if (bytes < 0) this.scheduleServe();
  }

  private scheduleServe(): void {
    if (this.waiting.size === 0 || this.isServeScheduled) return;
    this.isServeScheduled = true;
    this.scheduling.defer(() => this.serveWaiters());
  }

  /** Returns whether `reservation` may grow to `total`, after reclaiming others if necessary. */
  ensureCapacity(reservation: Reservation, total: number, largeHeadroom: number): boolean {
    const added = this.chargeFor(total) - this.chargeFor(reservation.bytes);
    if (added === 0 || this.used + added <= this.size / 2) return true;
    const [least, most] = total < smallReservationBytes ? [0, headroom.small] : [smallReserve, largeHeadroom];
    const wanted = () => this.heldBy(reservation.client) + added;
    const fits = () =>
      this.size - this.used - added >= Math.min(most * this.size, least * this.size + wanted());
    if (fits()) return true;
    const [now, isLight] = [this.now(), reservation.isLight];
    for (const [other, { abort, overdueAt }] of this.reclaimable) {
      const mustYield = overdueAt <= now || (isLight && this.heldBy(other.client) > wanted());
      if (!mustYield || other === reservation) continue;
      other.release();
      this.scheduling.defer(abort);
      if (fits()) return true;
    }
    return false;
  }

  enqueue(client: string, waiter: Waiter): void {
    this.waiting.getOrInsert(client, new Set()).add(waiter);
  }

  /** Grants memory to waiters, starting with the lightest client, and rejects those that have timed out. */
  serveWaiters(): void {
    this.isServeScheduled = false;
    if (this.waiting.size === 0) return;
    const now = this.now();
    const usedMax = this.used + grantBytesMax;
    const results: [Waiter, boolean][] = [];
    for (const [client, queue] of [...this.waiting].sort(([a], [b]) => this.heldBy(a) - this.heldBy(b))) {
      for (const waiter of queue) {
        const isLate = waiter.deadline <= now;
        if (!isLate && (this.used >= usedMax || !waiter.tryGrow())) break;
        queue.delete(waiter);
        results.push([waiter, !isLate]);
      }
      if (queue.size === 0) this.waiting.delete(client);
    }
    if (this.used >= usedMax) this.scheduleServe();
    for (const [{ done }, isGranted] of results) done(isGranted);
  }
}
