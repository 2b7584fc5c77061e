/**
 * Limits the memory that watch streams occupy in the process.
 *
 * A stream stops writing when its socket is full, but its last write stays in memory. That can be a page of an
 * initial listing or a batch of changes, for each of thousands of streams. Above the limit, this module resets the
 * streams that have been blocked the longest. Their clients resume from their last cursor.
 */
import type { Timers } from '../../ports.js';

export interface BlockedStream {
  abort(): void;
}

/** Minimum time for which a stream is blocked before it is reset, in milliseconds. A burst is thus tolerated. */
const graceMs = 1_000;

export class BlockedStreamLimiter {
  /** The unsent writes of each blocked stream, in the order in which the streams became blocked. */
  private readonly blocked = new Map<BlockedStream, Uint8Array[]>();
  /** Reference count of each unsent write. An event that many streams share counts once. */
  private readonly references = new Map<Uint8Array, number>();
  private bytes = 0;
  private isCheckScheduled = false;

  constructor(
    private readonly bytesMax: number,
    private readonly timers: Timers,
  ) {}

  /** Records a write that the socket of `stream` has not accepted completely. */
  add(stream: BlockedStream, write: Uint8Array): void {
    const writes = this.blocked.get(stream) ?? [];
    writes.push(write);
    this.blocked.set(stream, writes);
    const count = this.references.get(write) ?? 0;
    this.references.set(write, count + 1);
    if (count === 0) this.bytes += write.length;
    this.scheduleCheck();
  }

  /** Forgets the writes of a stream that has drained or ended. */
  remove(stream: BlockedStream): void {
    for (const write of this.blocked.get(stream) ?? []) {
      const count = (this.references.get(write) ?? 1) - 1;
      if (count > 0) {
        this.references.set(write, count);
      } else {
        this.references.delete(write);
        this.bytes -= write.length;
      }
    }
    this.blocked.delete(stream);
  }

  private scheduleCheck(): void {
    if (this.isCheckScheduled || this.bytes <= this.bytesMax) return;
    this.isCheckScheduled = true;
    const candidates = [...this.blocked];
    this.timers.after(graceMs, () => {
      for (const [stream, writes] of candidates) {
        if (this.bytes <= this.bytesMax) break;
        // A stream that has drained in the meantime has a different array, or none.
        if (this.blocked.get(stream) !== writes) continue;
        this.remove(stream);
        stream.abort();
      }
      this.isCheckScheduled = false;
      this.scheduleCheck();
    });
  }
}
