/**
 * Tests a client whose only endpoint is a load balancer, which does not move open connections.
 *
 * @level gate
 */
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { expect, it } from '@jest/globals';
import { connect } from '@kvorum/client';
import { until } from '../../support/until.js';

it.each([
  ['is aborted', true],
  ['keeps waiting', false],
])('the client closes its idle connections to a stalled worker if a call %s', async (_, isAborted) => {
  const open = new Set<Socket>();
  let stalled: Socket[] = [];
  let lostRequests = 0;
  const server = createServer({ keepAliveTimeout: 0 }, ({ socket }, response) => {
    if (stalled.includes(socket)) lostRequests += 1;
    else response.writeHead(200, { ETag: '"1-1"' }).end('value');
  });
  server.on('connection', (socket) => open.add(socket.on('close', () => open.delete(socket))));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const kv = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, { autoBatch: false });
  const burst = () => Promise.all(Array.from({ length: 8 }, () => kv.get('key')));
  const controller = new AbortController();
  try {
    await burst();
    stalled = [...open];
    void kv.get('key', { signal: controller.signal }).catch(() => undefined);
    await until(() => lostRequests > 0);
    if (isAborted) controller.abort();
    await until(() => stalled.some((socket) => !open.has(socket)));
    await burst();
    expect(lostRequests).toBe(1);
  } finally {
    controller.abort();
    server.close().closeAllConnections();
  }
});
