/**
 * Limits the memory that streamed responses occupy in the kernel.
 *
 * A socket accepts about 4 MiB for a client that has stopped reading before it applies backpressure. A few
 * hundred stalled watchers can thus exhaust the TCP memory of the host, which stalls all other connections,
 * including replication. Node.js cannot limit a socket's send buffer. Instead, this module measures the send
 * queues whenever enough data has been written, and applies backpressure to the streams that exceed their share.
 */
import {
  readSendQueues,
  type SendQueue,
  type SocketAddresses,
} from '../../../platform/socket-send-queues.js';
import type { Timers } from '../../ports.js';

export interface LimitedStream {
  readonly socket: SocketAddresses;
  /** Applies backpressure until `release` is called. Called again whenever the client has made progress. */
  hold(): void;
  release(): void;
}

/** Default maximum size of a send buffer on Linux. */
const socketBytesMax = 4 * 1024 * 1024;
/**
 * Smallest share of a stream, by whether its client's receive window is closed. A client that keeps up can have
 * this much in transit, and a window can be closed briefly before the receive buffer is full. Holding such
 * streams would make all their watches catch up from the log at once.
 */
const shareBytesMin = { blocked: 40 * 1024, flowing: 128 * 1024 };
/** Data per open stream that is written between two measurements, whose cost grows with the number of sockets. */
const unmeasuredBytesPerStream = 16 * 1024;
/** Interval between measurements while streams are held, in milliseconds. */
const recheckMs = 1_000;

export class SendQueueLimiter {
  /** The held streams, with the size of their send queue at the last measurement. */
  private held = new Map<LimitedStream, number>();
  private readonly streams = new Set<LimitedStream>();
  private writtenBytes = 0;
  private isMeasuring = false;
  private cancelRecheck: (() => void) | null = null;

  /** @param bytesMax - Total size of the send queues above which streams are held. */
  constructor(
    private readonly bytesMax: number,
    private readonly timers: Timers,
  ) {}

  /** Records bytes written to a stream, and starts a measurement if they may have exceeded the limit. */
  recordWrite(bytes: number): void {
    this.writtenBytes += bytes;
    const { size } = this.streams;
    const isDue = this.writtenBytes >= Math.max(this.bytesMax, size * unmeasuredBytesPerStream);
    if (isDue && size * socketBytesMax > this.bytesMax) this.measure();
  }

  add(stream: LimitedStream): void {
    this.streams.add(stream);
  }

  /** Forgets a stream that has ended. */
  remove(stream: LimitedStream): void {
    this.streams.delete(stream);
    if (this.held.delete(stream) && this.held.size === 0) this.cancelRecheck?.();
  }

  private measure(): void {
    if (this.isMeasuring) return;
    this.isMeasuring = true;
    this.writtenBytes = 0;
    this.cancelRecheck?.();
    void readSendQueues([...this.streams].map(({ socket }) => socket)).then((queues) => {
      this.isMeasuring = false;
      this.apply(queues);
    });
  }

  private apply(queues: ReadonlyMap<SocketAddresses, SendQueue>): void {
    let total = 0;
    for (const { bytes } of queues.values()) total += bytes;
    const share = total > this.bytesMax ? this.bytesMax / this.streams.size : Infinity;
    const previous = this.held;
    this.held = new Map();
    for (const stream of this.streams) {
      const { bytes, isBlocked } = queues.get(stream.socket) ?? { bytes: 0, isBlocked: false };
      if (bytes <= Math.max(share, isBlocked ? shareBytesMin.blocked : shareBytesMin.flowing)) continue;
      this.held.set(stream, bytes);
      if (bytes < (previous.get(stream) ?? Infinity)) stream.hold();
    }
    if (this.held.size > 0) this.cancelRecheck = this.timers.after(recheckMs, () => this.measure());
    for (const stream of previous.keys()) if (!this.held.has(stream)) stream.release();
  }
}
