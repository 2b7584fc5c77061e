/**
 * Reads how many bytes the kernel holds for each TCP connection that the peer has not acknowledged. Node.js has
 * no API for this, so it parses the socket tables in /proc (see proc_net_tcp in the Linux documentation).
 */
import { createReadStream } from 'node:fs';
import { SocketAddress, type Socket } from 'node:net';
import { endianness } from 'node:os';

export type SocketAddresses = Pick<Socket, 'localPort' | 'remoteAddress' | 'remotePort' | 'remoteFamily'>;

/** Matches the local port, remote address, remote port and length of a send queue that is not empty. */
const socketLine = /: \w+:(\w{4}) (\w+):(\w{4}) \w\w (?!0{8})(\w{8}):/g;

/**
 * Returns the size of each socket's send queue, in bytes. Sockets with an empty queue are omitted, and so are
 * all sockets on a system without these tables.
 */
export async function readSendQueues<S extends SocketAddresses>(
  sockets: readonly S[],
): Promise<Map<S, number>> {
  const byAddresses = new Map<string, number>();
  for (const family of new Set(sockets.map(({ remoteFamily }) => remoteFamily))) {
    if (family === undefined) continue;
    await readTable(family === 'IPv6' ? '/proc/net/tcp6' : '/proc/net/tcp', byAddresses).catch(
      () => undefined,
    );
  }
  const queues = new Map<S, number>();
  for (const socket of sockets) {
    const bytes = byAddresses.get([socket.localPort, socket.remoteAddress, socket.remotePort].join());
    if (bytes !== undefined) queues.set(socket, bytes);
  }
  return queues;
}

/** Parses a table in chunks, because it can have tens of thousands of lines. */
async function readTable(file: string, byAddresses: Map<string, number>): Promise<void> {
  const addresses = new Map<string, string>();
  let partialLine = '';
  for await (const chunk of createReadStream(file, { encoding: 'latin1', highWaterMark: 16 * 1024 })) {
    const text = partialLine + String(chunk);
    const end = text.lastIndexOf('\n') + 1;
    partialLine = text.slice(end);
    for (const match of text.slice(0, end).matchAll(socketLine)) {
      const [, localPort = '', hexAddress = '', remotePort = '', bytes = ''] = match;
      const address = addresses.get(hexAddress) ?? formatAddress(hexAddress);
      addresses.set(hexAddress, address);
      byAddresses.set(
        [parseInt(localPort, 16), address, parseInt(remotePort, 16)].join(),
        parseInt(bytes, 16),
      );
    }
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
