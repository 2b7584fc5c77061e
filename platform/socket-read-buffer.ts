/**
 * Reads from sockets into one buffer shared by the whole process. By default, Node allocates a 64 KiB buffer
 * for every read and passes it through a stream, which adds 20 to 30% to a worker's CPU time for small
 * requests (`npm run bench -- cpu`).
 *
 * Node's `onread` option avoids this, but is available only for outgoing sockets, not accepted ones. This
 * module therefore sets the internal fields behind that option. It does so only on the Node.js version on which
 * it has been tested, and falls back to `data` events on others.
 */
import type { Socket } from 'node:net';
import { Readable } from 'node:stream';

const isTested = process.versions.node.startsWith('26.');
const bufferBytes = 64 * 1024;
const shared = Buffer.alloc(bufferBytes);

/**
 * Counts the socket reads of this process. `EndOfTickScheduler` checks whether the count is still rising, and
 * if so delays its output briefly to send more in one batch.
 */
export const socketReadCounter = { count: 0 };

interface ReadingHandle {
  useUserBuffer(buffer: Uint8Array): void;
}

type Fields = Record<symbol, unknown>;

/**
 * Handle returned by `subscribeToSocketData`. Calling `release` ends the subscription, after which the socket
 * delivers its data as an ordinary Node.js stream again.
 */
export interface SocketSubscription {
  release(): void;
}

/**
 * Passes all further data of `socket` to `onBytes`. The buffer is reused after `onBytes` returns. Call this
 * in the event loop iteration in which the socket was accepted or started to connect.
 */
export function subscribeToSocketData(socket: Socket, onBytes: (bytes: Buffer) => void): SocketSubscription {
  let isReleased = false;
  const countedBytes = (bytes: Buffer) => {
    socketReadCounter.count += 1;
    onBytes(bytes);
  };
  const readEarly = () => {
    const early = socket.read(socket.readableLength) as Buffer | null;
    if (early !== null) countedBytes(early);
  };
  const install = () => {
    const isShared = readIntoShared(socket, (count) => {
      const bytes = shared.subarray(0, count);
      socketReadCounter.count += 1;
      if (isReleased) return socket.push(Buffer.from(bytes));
      onBytes(bytes);
      return true;
    });
    if (!isShared) socket.on('data', countedBytes);
    // Protocol detection may have read the first bytes and pushed them back with `unshift`.
    else if (socket.readableLength > 0) process.nextTick(readEarly);
  };
  // A connecting socket may try several addresses, each with a new handle.
  if (socket.connecting) socket.once('connect', install);
  else install();
  return {
    release() {
      isReleased = true;
      socket.off('data', countedBytes);
      // With a user buffer, `Socket.read` restarts a paused socket however much data the stream already holds.
      socket.read = Readable.prototype.read.bind(socket);
    },
  };
}

/**
 * Makes `socket` read into the process-wide shared buffer, by setting internal Node.js fields. Returns false
 * if this Node.js version does not support that.
 *
 * @param onCount - Called after each read with the number of bytes received. It returns false to pause
 *   reading.
 */
function readIntoShared(socket: Socket, onCount: (count: number) => boolean): boolean {
  if (!isTested) return false;
  const symbols = new Map(Object.getOwnPropertySymbols(socket).map((symbol) => [symbol.description, symbol]));
  const buffer = symbols.get('kBuffer');
  const callback = symbols.get('kBufferCb');
  const { _handle: handle } = socket as unknown as { _handle: Partial<ReadingHandle> | null };
  if (buffer === undefined || callback === undefined || handle?.useUserBuffer === undefined) return false;
  const fields = socket as unknown as Fields;
  fields[buffer] = shared;
  fields[callback] = onCount;
  handle.useUserBuffer(shared);
  return true;
}
