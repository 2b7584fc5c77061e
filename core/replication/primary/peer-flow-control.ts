/**
 * Flow control for log data on one peer connection. Leases, acknowledgements and small entries are sent
 * immediately. Large batches are sent only while the send queue is short. They thus delay small messages only
 * briefly, and a peer that is slow or is catching up receives no more than it can accept. Waiting replicas
 * are served in FIFO order.
 */
import type { Replica } from '../state/replica.js';

/** Send queue size at which large batches must wait, in bytes. */
const shareBytes = 1024 * 1024;
/**
 * Flow control limits for a log sync, which brings a follower's log in line with the leader's. The sync waits
 * while the peer's send queue holds this many bytes or more. `first` applies to the first message of the
 * sync, and `next` to later messages.
 *
 * Both limits are higher than for normal replication, because the follower cannot vote until the sync ends.
 */
const syncBytes = { first: 4 * 1024 * 1024, next: 8 * 1024 * 1024 };

/** Shares one peer connection between the replicas that have large batches to send. */
export class PeerFlowControl {
  private readonly waiting = new Set<Replica>();
  private turnOf: Replica | null = null;
  /**
   * Bytes of log data that were approved for sending while handling the current event. They are counted
   * separately because they have not reached the peer's send queue yet.
   */
  private admittedBytes = 0;
  private admittedAt = -Infinity;

  /** @param queuedBytes - Returns the size of the peer's send queue. */
  constructor(private readonly queuedBytes: () => number) {}

  /** Reserves capacity for `bytes` of log data. If there is none, queues the replica and returns false. */
  take(replica: Replica, bytes: number, now: number): boolean {
    const isItsTurn = this.waiting.size === 0 || this.turnOf === replica;
    if (!isItsTurn || this.busyBytes(now) >= shareBytes) {
      this.waiting.add(replica);
      return false;
    }
    this.admittedBytes += bytes;
    return true;
  }

  /**
   * Reserves `bytes` in the peer's send queue for one message of a log sync, which brings a follower's log in
   * line with the leader's. Returns false if the queue is too full.
   */
  takeSync(bytes: number, isFirst: boolean, now: number): boolean {
    if (this.busyBytes(now) >= (isFirst ? syncBytes.first : syncBytes.next)) return false;
    this.admittedBytes += bytes;
    return true;
  }

  /** Returns the replica that has waited longest, or null if none is waiting or there is no capacity. */
  next(now: number): Replica | null {
    this.turnOf = null;
    if (this.waiting.size === 0 || this.busyBytes(now) >= shareBytes) return null;
    const [first] = this.waiting;
    if (first === undefined) return null;
    this.waiting.delete(first);
    this.turnOf = first;
    return first;
  }

  private busyBytes(now: number): number {
    if (now !== this.admittedAt) this.admittedBytes = 0;
    this.admittedAt = now;
    return this.admittedBytes + this.queuedBytes();
  }
}
