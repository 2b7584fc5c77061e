/**
 * Opens watches on a prefix and never reads their events. Sends a message to its parent when all are open.
 *
 *   node stalled-watchers.js PREFIX COUNT URL…
 */
import { connect } from 'node:net';
import { roundRobin, times } from '../harness/indexing.js';

const [, , prefix = '', count = '0', ...addresses] = process.argv;
const urls = addresses.map((address) => new URL(address));
const buffer = Buffer.alloc(4_096);

/** Opens a watch, and stops reading from the socket once the stream has started. */
function openStalledWatch(url: URL): Promise<void> {
  return new Promise((resolve, reject) => {
    const callback = () => {
      const status = buffer.toString('latin1', 9, 12);
      if (status === '200') resolve();
      else reject(new Error(`a watch request returned ${status}. Reduce --watchers.`));
      return false;
    };
    const socket = connect({ port: Number(url.port), host: url.hostname, onread: { buffer, callback } });
    socket.on('error', reject).on('close', () => reject(new Error('a watch was closed before it started')));
    socket.write(`GET /v1/watch?prefix=${prefix}&values=true HTTP/1.1\r\nHost: ${url.host}\r\n\r\n`);
  });
}

process.on('disconnect', () => process.exit(0));
for (let opened = 0; opened < Number(count); opened += 100) {
  const open = (index: number) => openStalledWatch(roundRobin(urls, opened + index));
  await Promise.all(times(Math.min(100, Number(count) - opened), open));
}
process.send?.('open');
