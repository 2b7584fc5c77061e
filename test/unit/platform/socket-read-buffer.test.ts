/** Tests the reads into the shared buffer, which depend on internal fields of Node.js. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { subscribeToSocketData } from '../../../platform/socket-read-buffer.js';
import { until } from '../../support/until.js';

let client: Socket;
let accepted: Socket;

beforeEach(async () => {
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  [accepted] = (await once(server, 'connection')) as [Socket];
  server.close();
});
afterEach(() => {
  for (const socket of [client, accepted]) socket.destroy();
});

it('reuses one buffer for all reads', async () => {
  const reads: Buffer[] = [];
  subscribeToSocketData(accepted, (bytes) => reads.push(bytes));
  accepted.resume();
  for (const [index, text] of ['a', 'b'].entries()) {
    client.write(text);
    await until(() => reads.length > index);
  }
  expect(reads.map(String)).toEqual(['b', 'b']);
});

it('first delivers all bytes that were pushed back', async () => {
  let received = '';
  for (const text of ['b', 'a']) accepted.unshift(text);
  subscribeToSocketData(accepted, (bytes) => (received += bytes.toString()));
  client.write('c');
  await until(() => received.endsWith('c'));
  expect(received).toBe('abc');
});
