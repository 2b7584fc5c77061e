/**
 * Creates the `node:http` servers of all processes. By default, Node.js starts all pipelined requests of a
 * connection at once and buffers their responses, so a few kilobytes of input can exhaust the heap.
 */
import {
  createServer,
  IncomingMessage,
  type RequestListener,
  type Server,
  type ServerOptions,
} from 'node:http';
import type { Socket } from 'node:net';

/** Maximum number of requests on one connection that have been received but not completed. */
const openRequestsMax = 16;
/** Maximum total size of the complete responses that one server buffers for clients that read slowly. */
const defaultUnsentBytesMax = 16 * 1024 * 1024;

const openRequests = new WeakMap<Socket, number>();

/**
 * Creates an HTTP server that handles one request at a time per connection. It closes connections that pipeline
 * too many requests, and those with the oldest unread responses when its buffers are full. It then emits `limit`
 * with the name of the limit.
 */
export function createNodeServer(
  options: ServerOptions,
  handle: RequestListener,
  unsentBytesMax = defaultUnsentBytesMax,
): Server {
  const trackUnsent = createUnsentTracker(unsentBytesMax, () => server.emit('limit', 'unread_status'));
  const server: Server = createServer(
    { ...options, IncomingMessage: CountedRequest },
    (request, response) => {
      const { socket } = request;
      const start = () => {
        if (socket.writable) handle(request, response);
      };
      response.once('prefinish', () => response.once('close', trackUnsent(socket)));
      response.once('finish', () => addOpenRequests(socket, -1));
      // A response is assigned the socket once the previous response has been sent.
      if (response.socket === null) response.once('socket', () => process.nextTick(start));
      else start();
    },
  );
  return server;
}

/** Counts requests as they are parsed, which includes those that Node.js rejects without calling the handler. */
class CountedRequest extends IncomingMessage {
  constructor(socket: Socket & { parser?: { onIncoming(): number } | null }) {
    super(socket);
    if (addOpenRequests(socket, 1) <= openRequestsMax) return;
    socket.server?.emit('limit', 'pipelining');
    socket.destroy();
    // The parser would still allocate thousands of requests for the bytes that it has already read. No public
    // API stops it, but an error code from this callback does.
    if (socket.parser) socket.parser.onIncoming = () => -1;
  }

  /** Applies backpressure until the handler reads the body. Each buffered chunk costs memory, however short it is. */
  override push(chunk: unknown, encoding?: BufferEncoding): boolean {
    return super.push(chunk, encoding) && this.readableFlowing !== null;
  }
}

function addOpenRequests(socket: Socket, change: number): number {
  const count = (openRequests.get(socket) ?? 0) + change;
  openRequests.set(socket, count);
  return count;
}

/**
 * Returns a function that counts a socket's write buffer toward `unsentBytesMax`, and closes older connections
 * to make room. That function returns the callback that releases the bytes.
 */
function createUnsentTracker(unsentBytesMax: number, onEvicted: () => void): (socket: Socket) => () => void {
  const held = new Set<{ socket: Socket; bytes: number }>();
  let total = 0;
  return (socket) => {
    const entry = { socket, bytes: socket.writableLength };
    const release = (released = entry) => {
      if (held.delete(released)) total -= released.bytes;
    };
    if (entry.bytes === 0 || socket.destroyed) return release;
    total += entry.bytes;
    for (const oldest of held) {
      if (total <= unsentBytesMax) break;
      release(oldest);
      oldest.socket.destroy();
      onEvicted();
    }
    held.add(entry);
    return release;
  };
}
