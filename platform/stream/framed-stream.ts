/**
 * A peer connection: one TCP connection that carries frames in both directions. It coalesces the messages of
 * an event loop iteration into one write, limits the send queue and detects an unresponsive peer. Any failure
 * of the peer closes only this connection.
 *
 *   open ──EOF, error, idle timeout, full queue, malformed frame, close()──▶ closed
 *
 * `StreamHandler.closed` is then called once with the reason.
 */
import { messageBytesMax } from '../../core/protocol/wire/message-fields.js';
import { WireError, type Codec } from '../../core/protocol/wire/wire.js';
import { subscribeToSocketData } from '../socket-read-buffer.js';
import { BulkSendQueue } from './bulk-queue.js';
import { FrameParser, preamble, type ConnectionPurpose } from './frame-parser.js';
import { OutgoingFrames } from './outgoing-frames.js';
import { KeepaliveTimer } from './keepalive-timer.js';
import type { Socket } from 'node:net';
import type { Limits } from '../../core/limits.js';
import type { EndOfTickScheduler } from '../time/end-of-tick.js';

/**
 * The reasons for which a connection between cluster processes can close. For example, `ended` means that the
 * peer closed it, `failed` means a socket error, and `idle_timeout` means that no data arrived in time.
 */
export const closeReasons = [
  'ended',
  'failed',
  'idle_timeout',
  'queue_full',
  'malformed',
  'refused',
  'replaced',
  'stopped',
] as const;
export type CloseReason = (typeof closeReasons)[number];

/** Maximum size of a frame received from a peer that has not completed the handshake yet, in bytes. */
const maxHelloBytes = 4_096;
/**
 * Maximum size of a received frame (a batch of messages), in bytes. A sender keeps adding messages to a frame
 * until it reaches 256 KiB. The limit must therefore allow for 256 KiB plus one message of the maximum size.
 */
const maxFrameBytes = messageBytesMax + 1024 * 1024;
const lingerMs = 1_000;
const emptyFrame = new Uint8Array(0);
/**
 * Enough empty frames, of four zero bytes each, to exceed an Ethernet frame. More would disconnect a cluster with
 * slightly mismatched jumbo frames, which works as long as its messages are small.
 */
const padding = new Uint8Array(1_600);

export interface StreamSettings {
  /**
   * Maximum size of the send queue. Beyond it the connection is closed, and the peer catches up after
   * reconnecting.
   */
  maxQueueBytes: number;
  idleTimeoutMs: number;
  /** Returns the monotonic time in milliseconds. */
  now: () => number;
  endOfTick: EndOfTickScheduler;
  keepalive: KeepaliveTimer;
  /** Totals of all connections that use this settings object. */
  traffic: TrafficCounters;
}

export interface TrafficCounters {
  /** Bytes in each direction. */
  sent: number;
  received: number;
  messages: number;
  writes: number;
}

/**
 * Creates the settings object that all peer connections of a process share. Through it, the connections use
 * one keepalive timer and one scheduler that batches their socket writes.
 */
export function createStreamSettings(
  limits: Pick<Limits, 'maxPeerQueueBytes' | 'peerIdleTimeoutMs'>,
  clock: { now(): number },
  endOfTick: EndOfTickScheduler,
  traffic: TrafficCounters = { sent: 0, received: 0, messages: 0, writes: 0 },
): StreamSettings {
  const { maxPeerQueueBytes: maxQueueBytes, peerIdleTimeoutMs: idleTimeoutMs } = limits;
  const now = () => clock.now();
  const keepalive = new KeepaliveTimer(idleTimeoutMs, now);
  return { maxQueueBytes, idleTimeoutMs, now, endOfTick, keepalive, traffic };
}

export interface StreamCloseInfo {
  reason: CloseReason;
  /** Additional information for the log. */
  detail: string;
}

export interface StreamHandler {
  /** Handles a received frame. Throws WireError if it is malformed, which closes the connection. */
  frame(payload: Uint8Array): void;
  /** Called once when the connection closes, and never from within a send call. */
  closed(end: StreamCloseInfo): void;
}

export class FramedStream {
  /** Receives the connection's frames and its close event. It is replaced when the handshake completes. */
  handler: StreamHandler;
  /** The keepalive frame, sent when the connection is otherwise idle. */
  keepaliveFrame: Uint8Array = emptyFrame;
  /** Idle timeout: the connection is closed if nothing is received for this long. */
  idleTimeoutMs: number;
  private readonly parser = new FrameParser(maxHelloBytes);
  private readonly outgoing = new OutgoingFrames();
  private readonly bulk = new BulkSendQueue(
    (frame) => this.sendFrame(frame),
    () => this.queuedBytes,
  );
  private receivedAt: number;
  private sentAt: number;
  private flushing = false;
  private closedReason: CloseReason | null = null;

  constructor(
    private readonly socket: Socket,
    private readonly settings: StreamSettings,
    purpose: ConnectionPurpose,
    handler: StreamHandler,
  ) {
    this.handler = handler;
    this.idleTimeoutMs = settings.idleTimeoutMs;
    const now = settings.now();
    this.receivedAt = now;
    this.sentAt = now;
    settings.keepalive.add(this);
    socket.setNoDelay(true);
    subscribeToSocketData(socket, (chunk) => this.receive(chunk));
    socket.on('end', () => this.finish('ended', ''));
    socket.on('error', (error) => this.finish('failed', error.message));
    socket.on('close', () => this.finish('ended', ''));
    socket.on('drain', () => this.bulk.pump());
    this.outgoing.raw(preamble(purpose));
    this.scheduleFlush();
  }

  get isOpen(): boolean {
    return this.closedReason === null;
  }

  /**
   * Whether the peer opened a regular connection (`stream`) or a liveness check (`probe`). Null until the
   * first bytes of the connection, which declare this, have been received.
   */
  get purpose(): ConnectionPurpose | null {
    return this.parser.purpose;
  }

  /** Number of bytes in the send queue. */
  get queuedBytes(): number {
    return this.outgoing.bytes + this.socket.writableLength;
  }

  /**
   * Number of bytes of normal-priority data in the send queue, as an estimate that may be too low but never
   * too high. Flow control uses this instead of the total queue size, so that large, low-priority transfers
   * do not throttle other traffic.
   */
  get urgentBytes(): number {
    return Math.max(0, this.queuedBytes - this.bulk.latestFrameBytes);
  }

  /** Number of bytes in the low-priority send queue. */
  get bulkBytes(): number {
    return this.bulk.bytes;
  }

  /** Milliseconds since anything was received. */
  get idleForMs(): number {
    return this.settings.now() - this.receivedAt;
  }

  /** Raises the frame size limit to its maximum. Call it after the handshake. */
  raiseFrameLimit(): void {
    this.parser.maxFrameBytes = maxFrameBytes;
  }

  /**
   * Sends padding that the peer ignores. Call it before sending the handshake, so that the handshake fails on a path
   * that drops full-size packets (an MTU black hole, RFC 2923). The connection would stall at its first large message.
   */
  sendPadding(): void {
    this.outgoing.raw(padding);
    this.scheduleFlush();
  }

  /** Sends `payload` as a separate frame. It is dropped if the connection is closed. */
  sendFrame(payload: Uint8Array): void {
    if (!this.checkCapacity()) return;
    this.outgoing.frame(payload);
    this.settings.traffic.messages += 1;
    this.scheduleFlush();
  }

  /**
   * Sends a low-priority frame, which regular frames may overtake. It is dropped if the connection is closed.
   *
   * @param isFirst - Whether to send it before the other waiting low-priority frames.
   */
  sendBulk(payload: Uint8Array, isFirst = false): void {
    if (this.isOpen) this.bulk.push(payload, isFirst);
  }

  /**
   * Calls `run` when there is capacity for a large frame. It is never called if the connection closes first.
   */
  whenWritable(run: () => void): void {
    if (this.isOpen) this.bulk.whenWritable(run);
  }

  /**
   * Queues a message. The messages of one event loop iteration are sent together. The message is dropped if
   * the connection is closed.
   *
   * @throws WireError if the message cannot be encoded.
   */
  sendMessage<T>(codec: Codec<T>, message: T): void {
    if (!this.checkCapacity()) return;
    this.outgoing.message(codec, message, messageBytesMax);
    this.settings.traffic.messages += 1;
    this.scheduleFlush();
  }

  /** Flushes the send queue and closes the connection. */
  close(reason: CloseReason, detail = ''): void {
    if (this.isOpen) this.flush();
    this.finish(reason, detail);
  }

  /**
   * Returns whether the send queue can accept another message. If the queue already exceeds its size limit,
   * closes the connection and returns false. Only the bytes already queued count, so an empty queue accepts a
   * message of any size.
   */
  private checkCapacity(): boolean {
    if (this.closedReason !== null) return false;
    const queued = this.queuedBytes;
    if (queued <= this.settings.maxQueueBytes) return true;
    this.finish('queue_full', `${queued} bytes queued`);
    return false;
  }

  private scheduleFlush(): void {
    if (this.flushing) return;
    this.flushing = true;
    this.settings.endOfTick.flush(this.flush);
  }

  private readonly flush = (): void => {
    this.flushing = false;
    if (this.closedReason !== null || this.outgoing.bytes === 0) return;
    this.sentAt = this.settings.now();
    this.outgoing.take((bytes, release) => {
      this.settings.traffic.sent += bytes.length;
      this.settings.traffic.writes += 1;
      this.socket.write(bytes, release);
    });
    // No `drain` event follows a write that the kernel accepted completely.
    if (!this.bulk.isEmpty && !this.socket.writableNeedDrain) setImmediate(() => this.bulk.pump());
  };

  private receive(chunk: Uint8Array): void {
    if (this.closedReason !== null) return;
    this.receivedAt = this.settings.now();
    this.settings.traffic.received += chunk.length;
    try {
      this.parser.push(chunk, this.onFrame);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.finish('malformed', error.message);
    }
  }

  private readonly onFrame = (payload: Uint8Array): boolean => {
    if (payload.length > 0) this.handler.frame(payload);
    return this.closedReason === null;
  };

  /**
   * Periodic check that closes the connection if no data was received within the idle timeout. Otherwise,
   * sends a keepalive if nothing was sent since the previous check.
   *
   * @param wasPaused - Whether this process has just stalled. If so, the timeout is not enforced, because the
   *   peer's data may have arrived and still be unread.
   */
  check(now: number, sinceCheckMs: number, wasPaused: boolean): void {
    if (!wasPaused && now - this.receivedAt > this.idleTimeoutMs) {
      this.finish('idle_timeout', `no data received for ${Math.round(now - this.receivedAt)} ms`);
    } else if (now - this.sentAt >= sinceCheckMs) {
      this.sendFrame(this.keepaliveFrame);
    }
  }

  private finish(reason: CloseReason, detail: string): void {
    if (this.closedReason !== null) return;
    this.closedReason = reason;
    this.settings.keepalive.delete(this);
    this.bulk.clear();
    if (reason === 'refused' || reason === 'stopped') {
      // Try to deliver the final frames, but wait at most `lingerMs`.
      this.socket.setTimeout(lingerMs, () => this.socket.destroy());
      this.socket.resume();
      this.socket.destroySoon();
    } else {
      this.socket.destroy();
    }
    // A full queue is detected within a send call, so defer the callback to avoid reentrancy.
    if (reason === 'queue_full') this.settings.endOfTick.defer(() => this.handler.closed({ reason, detail }));
    else this.handler.closed({ reason, detail });
  }
}
