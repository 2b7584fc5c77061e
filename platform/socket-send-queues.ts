/**
 * Reads how many bytes the kernel holds for each TCP connection that the peer has not acknowledged. Node.js has
 * no API for this, so it parses the socket tables in /proc (see proc_net_tcp in the Linux documentation).
 */
import { open } from 'node:fs/promises';
import { SocketAddress, type Socket } from 'node:net';
import { endianness } from 'node:os';

export type SocketAddresses = Pick<Socket, 'localPort' | 'remoteAddress' | 'remotePort' | 'remoteFamily'>;

/** Matches the local port, remote address, remote port, length of a non-empty send queue, and pending timer. */
const socketLine = /: \w+:(\w{4}) (\w+):(\w{4}) \w\w (?!0{8})(\w{8}):\w{8} (\w\w):/g;
const zeroWindowTimer = '04';

export interface SendQueue {
  bytes: number;
  /** Whether the peer's receive buffer is full. Otherwise the bytes may merely be in transit. */
  isBlocked: boolean;
}

/**
 * Returns each socket's send queue. Sockets with an empty queue are omitted, and so are
 * all sockets on a system without these tables.
 */
export async function readSendQueues<S extends SocketAddresses>(
  sockets: readonly S[],
): Promise<Map<S, SendQueue>> {
  const byAddresses = new Map<string, SendQueue>();
  for (const family of new Set(sockets.map(({ remoteFamily }) => remoteFamily))) {
    if (family === undefined) continue;
    await readTable(family === 'IPv6' ? '/proc/net/tcp6' : '/proc/net/tcp', byAddresses).catch(
      () => undefined,
    );
  }
  const queues = new Map<S, SendQueue>();
  for (const socket of sockets) {
    const queue = byAddresses.get([socket.localPort, socket.remoteAddress, socket.remotePort].join());
    if (queue !== undefined) queues.set(socket, queue);
  }
  return queues;
}

/** Parses a table in chunks, because it can have tens of thousands of lines. */
async function readTable(file: string, byAddresses: Map<string, SendQueue>): Promise<void> {
  const addresses = new Map<string, string>();
  let partialLine = '';
  for await (const chunk of readChunks(file)) {
    const text = partialLine + chunk;
    const end = text.lastIndexOf('\n') + 1;
    partialLine = text.slice(end);
    for (const match of text.slice(0, end).matchAll(socketLine)) {
      const [, localPort = '', hexAddress = '', remotePort = '', bytes = '', timer] = match;
      const address = addresses.get(hexAddress) ?? formatAddress(hexAddress);
      addresses.set(hexAddress, address);
      byAddresses.set([parseInt(localPort, 16), address, parseInt(remotePort, 16)].join(), {
        bytes: parseInt(bytes, 16),
        isBlocked: timer === zeroWindowTimer,
      });
    }
  }
}

/**
 * Reads a table in chunks of 64 KiB. A plain read returns at most one page, so a large table would take a thousand
 * event loop iterations. A vectored read continues for as long as it can fill each of its buffers.
 */
async function* readChunks(file: string): AsyncGenerator<string> {
  const chunk = Buffer.allocUnsafe(64 * 1024);
  const parts: Buffer[] = [];
  for (let at = 0; at < chunk.length; at += 2048) parts.push(chunk.subarray(at, at + 2048));
  await using handle = await open(file);
  for (;;) {
    const { bytesRead } = await handle.readv(parts);
    if (bytesRead === 0) return;
    yield chunk.toString('latin1', 0, bytesRead);
  }
}

/** Converts an address from 32-bit words in host byte order to the notation of `Socket.remoteAddress`. */
function formatAddress(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  if (bytes.length === 4) return bytes.join('.');
  const address = bytes.toString('hex').replace(/(.{4})(?!$)/g, '$1:');
  return new SocketAddress({ address, family: 'ipv6' }).address;
}
