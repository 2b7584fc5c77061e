/**
 * The send buffer of a connection between cluster processes. Messages that are sent in the same event loop
 * iteration are batched into frames (length-prefixed lists of messages). Each message is encoded as soon as
 * it is added, so the buffer knows its exact size and keeps no message objects in memory.
 */
import { WireError, Writer, type Codec } from '../../core/protocol/wire/wire.js';

/**
 * Size in bytes at which a frame is finished and a new one is started, so that the receiver can begin
 * processing before the whole batch has arrived.
 */
const targetFrameBytes = 256 * 1024;
const maxMessagesPerFrame = 65_536;
const frameHeaderBytes = 8;
/**
 * Maximum size of a send buffer that is kept for reuse, in bytes. A buffer that grew larger during a burst is
 * discarded.
 */
const maxReusedBytes = 256 * 1024;
/** Maximum number of idle send buffers. One event loop iteration flushes a connection at most twice. */
const maxSpareBuffers = 2;

export class OutgoingFrames {
  private writer = new Writer();
  /** Earlier buffers that the socket has released. A TLS socket releases them asynchronously. */
  private readonly spare: Writer[] = [];
  /** Offset of the frame that is being filled; -1 if there is none. */
  private openAt = -1;
  private messageCount = 0;

  get bytes(): number {
    return this.writer.at;
  }

  /** Appends bytes without framing. */
  raw(bytes: Uint8Array): void {
    this.closeFrame();
    this.writer.raw(bytes);
  }

  /** Appends `payload` as a separate frame. */
  frame(payload: Uint8Array): void {
    this.closeFrame();
    this.writer.reserve(4).setUint32(this.writer.at, payload.length);
    this.writer.at += 4;
    this.writer.raw(payload);
  }

  /**
   * Appends a message to the current frame.
   *
   * @throws WireError if it cannot be encoded or exceeds `maxBytes`, in which case nothing is appended.
   */
  message<T>(codec: Codec<T>, message: T, maxBytes: number): void {
    if (this.openAt < 0) {
      this.openAt = this.writer.at;
      this.writer.reserve(frameHeaderBytes);
      this.writer.at += frameHeaderBytes;
    }
    const start = this.writer.at;
    try {
      codec.write(this.writer, message);
      if (this.writer.at - start > maxBytes) {
        throw new WireError(`a message of ${this.writer.at - start} bytes exceeds the limit of ${maxBytes}`);
      }
    } catch (error) {
      this.writer.at = this.messageCount === 0 ? this.openAt : start;
      if (this.messageCount === 0) this.openAt = -1;
      throw error;
    }
    this.messageCount += 1;
    const size = this.writer.at - this.openAt;
    if (size >= targetFrameBytes || this.messageCount === maxMessagesPerFrame) this.closeFrame();
  }

  /**
   * Passes all buffered bytes to `write` and empties the send buffer.
   *
   * @param write - Must call `release` when it has finished with the bytes, so that their memory can be reused
   *   for later messages.
   */
  take(write: (bytes: Uint8Array, release: () => void) => void): void {
    this.closeFrame();
    const { writer } = this;
    this.writer = this.spare.pop() ?? new Writer();
    write(writer.written, () => {
      if (writer.at <= maxReusedBytes && this.spare.length < maxSpareBuffers) this.spare.push(writer);
      writer.at = 0;
    });
  }

  private closeFrame(): void {
    if (this.openAt < 0) return;
    const view = this.writer.reserve(0);
    view.setUint32(this.openAt, this.writer.at - this.openAt - 4);
    view.setUint32(this.openAt + 4, this.messageCount);
    this.openAt = -1;
    this.messageCount = 0;
  }
}
