/** Tests that the dialer opens no connection on a path that drops full-size packets. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { afterEach, expect, it } from '@jest/globals';
import { until } from '../../support/until.js';
import { closeAll, closeLater, host, members, startWorker } from './peer-fixture.js';

afterEach(closeAll);

/** The largest write that passes an overlay network with a mismatched MTU. */
const packetBytes = 1_400;

/** Forwards writes of at most `limit` bytes. As with a lost TCP segment, nothing behind a larger one is delivered. */
function forward(from: Socket, to: Socket, limit: number): void {
  let isStalled = false;
  from.on('data', (chunk: Buffer) => {
    isStalled ||= chunk.length > limit;
    if (!isStalled) to.write(chunk);
  });
  from.on('error', () => undefined).on('close', () => to.destroy());
  closeLater(() => from.destroy());
}

/** Connects two workers through a proxy, with a limit for each direction. */
async function connectThroughProxy(requestBytes: number, responseBytes: number) {
  const [dialer, listener] = [await startWorker('a'), await startWorker('b')];
  let attempts = 0;
  const proxy = createServer((socket) => {
    attempts += 1;
    const upstream = connect(listener.port, host);
    forward(socket, upstream, requestBytes);
    forward(upstream, socket, responseBytes);
  });
  closeLater(() => proxy.close());
  await once(proxy.listen(0, host), 'listening');
  dialer.peers.connect(members({ id: 'b', port: (proxy.address() as AddressInfo).port }));
  await until('a connection or a retry', () => dialer.inbox.connected.length > 0 || attempts > 1);
  return dialer;
}

it.each([
  ['to', packetBytes, Infinity],
  ['from', Infinity, packetBytes],
])(
  'opens no connection if a large packet %s the listener is lost',
  async (_, requestBytes, responseBytes) => {
    const dialer = await connectThroughProxy(requestBytes, responseBytes);
    expect(dialer.inbox.connected).toEqual([]);
  },
);

it('opens the connection if only jumbo packets are lost', async () => {
  const dialer = await connectThroughProxy(8_900, 8_900);
  await until('the connection', () => dialer.inbox.connected.length > 0);
  expect(dialer.inbox.connected[0]?.id).toBe('b');
});
