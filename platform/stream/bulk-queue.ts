/**
 * A low-priority queue for large frames on a peer connection. A frame moves to the connection's regular send
 * queue only while that queue is short. This limits how long large frames can delay small, urgent messages.
 */

/**
 * Size of the connection's send queue, in bytes, at which low-priority frames are held back. Sending this
 * much takes about 4 ms at 1 Gbit/s.
 */
const highWaterBytes = 512 * 1024;

export class BulkSendQueue {
  private readonly waiting: (Uint8Array | (() => void))[] = [];
  /** Total size of the frames that are waiting in this queue. */
  bytes = 0;
  /**
   * Size, in bytes, of the frame that this low-priority queue most recently moved to the connection's send
   * queue. It is used as an estimate of how many bytes in that send queue are low-priority data.
   */
  latestFrameBytes = 0;

  /**
   * @param send - Adds a frame to the connection's send queue.
   * @param queuedBytes - Returns the size of the connection's send queue.
   */
  constructor(
    private readonly send: (frame: Uint8Array) => void,
    private readonly queuedBytes: () => number,
  ) {}

  /** Enqueues a frame, at the front of this queue if `isFirst` is true. */
  push(frame: Uint8Array, isFirst: boolean): void {
    if (isFirst) this.waiting.unshift(frame);
    else this.waiting.push(frame);
    this.bytes += frame.length;
    this.pump();
  }

  /**
   * Calls `run` as soon as the connection's send queue has space for a large, low-priority frame. If the
   * connection closes first, `run` is never called.
   */
  whenWritable(run: () => void): void {
    this.waiting.push(run);
    this.pump();
  }

  get isEmpty(): boolean {
    return this.waiting.length === 0;
  }

  /** Sends waiting frames while there is capacity. Call it whenever the connection has written data. */
  pump(): void {
    if (this.queuedBytes() === 0) this.latestFrameBytes = 0;
    while (this.waiting.length > 0 && this.queuedBytes() < highWaterBytes) {
      const next = this.waiting.shift();
      if (next === undefined) return;
      const before = this.queuedBytes();
      if (typeof next === 'function') {
        next();
      } else {
        this.bytes -= next.length;
        this.send(next);
      }
      this.latestFrameBytes = this.queuedBytes() - before;
    }
  }

  clear(): void {
    this.waiting.length = 0;
    this.bytes = 0;
  }
}
