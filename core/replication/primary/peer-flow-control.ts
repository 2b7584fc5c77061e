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
 * Send queue sizes, in bytes, at which a log sync must wait: `first` for its first message, and `next` for
 * the later ones. Both exceed the limit for normal replication, because a replica cannot vote until its sync
 * has finished.
 */
const syncBytes = { first: 4 * 1024 * 1024, next: 8 * 1024 * 1024 };

/** Shares one peer connection between the replicas that have large batches to send. */
export class PeerFlowControl {
  private readonly waiting = new Set<Replica>();
  private turnOf: Replica | null = null;
  /**
   * Bytes that were admitted in the current step of the state machine. They are not in the send queue yet.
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

  /** Reserves capacity for a sync segment. Returns false if there is none. */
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
