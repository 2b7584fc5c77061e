/**
 * Writes small messages directly to the file descriptor of a TCP socket, from one buffer shared by the whole
 * process. `Socket.write` needs a buffer per message, allocates a native request object and schedules a
 * callback, even if the kernel accepts all bytes immediately.
 *
 * Node.js does not document the descriptor of a socket. If it is unavailable, as on Windows, the stream is
 * used instead.
 */
import { Buffer } from 'node:buffer';
import { writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';

/** Buffer in which a message is assembled. For a message that does not fit, a vectored write is cheaper. */
const shared = Buffer.alloc(17 * 1024);

export class SocketWriter {
  /** The socket's file descriptor, or -1 if all bytes must pass through the stream. */
  private readonly descriptor: number;

  /** @param socket - A connected socket. It may also be written to directly. */
  constructor(private readonly socket: Socket) {
    const { _handle: handle } = socket as unknown as { _handle?: { fd?: number } | null };
    this.descriptor = socket instanceof TLSSocket ? -1 : (handle?.fd ?? -1);
  }

  /**
   * Writes `text`, encoded as latin1, followed by `bytes`.
   *
   * @returns False if the caller should wait for the socket's `drain` event, like `Socket.write`.
   */
  write(text: string, bytes: Uint8Array): boolean {
    const { socket } = this;
    const length = text.length + bytes.length;
    if (length > shared.length) {
      if (bytes.length === 0) return socket.write(text, 'latin1');
      socket.cork();
      socket.write(text, 'latin1');
      const hasCapacity = socket.write(bytes);
      socket.uncork();
      return hasCapacity;
    }
    shared.write(text, 0, 'latin1');
    shared.set(bytes, text.length);
    const written = this.tryWrite(length);
    return written === length || socket.write(Buffer.from(shared.subarray(written, length)));
  }

  /** Writes the start of the shared buffer, and returns the number of bytes that the kernel accepted. */
  private tryWrite(length: number): number {
    const { socket, descriptor } = this;
    // The descriptor of a destroyed socket may belong to another file, and queued bytes must be sent first.
    if (descriptor < 0 || !socket.writable || socket.writableLength > 0) return 0;
    try {
      return writeSync(descriptor, shared, 0, length);
    } catch {
      // The kernel buffer is full or the connection has failed. The stream handles both cases.
      return 0;
    }
  }
}
