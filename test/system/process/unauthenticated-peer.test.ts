/**
 * Tests an attacker who can reach the peer ports and knows everything except the cluster key. Attempts to
 * erase data, quarantine local stores or block writes get no response.
 */
import { afterEach, expect, it, jest } from '@jest/globals';
import { dial } from '../../../platform/stream/transport.js';
import { preamble } from '../../../platform/stream/frame-parser.js';
import { FileBackedClusterKeys } from '../../../platform/stream/key-file.js';
import { ProcessCluster } from './cluster.js';
import { attack, keyFileOf, peerPorts } from './peer-attacker.js';

jest.setTimeout(300_000);
let cluster: ProcessCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

/** Returns whether a client with the cluster key gets a response, which shows that the port itself works. */
async function acceptsAuthenticatedPeer(running: ProcessCluster): Promise<boolean> {
  const key = new FileBackedClusterKeys(keyFileOf(running)).forAttempt(0);
  const socket = dial({ host: '127.0.0.1', port: peerPorts(running)[0] ?? 0 }, key);
  socket.write(preamble('stream'));
  const hasResponded = await new Promise<boolean>((resolve) => {
    socket.once('data', () => resolve(true)).once('close', () => resolve(false));
  });
  socket.destroy();
  return hasResponded;
}

it('a worker ignores all peer messages from a client without the cluster key', async () => {
  const running = await ProcessCluster.start(['--workers', '3', '--partitions', '8']);
  cluster = running;
  const url = `${running.workerUrl(0)}/v1/kv/precious`;
  expect((await fetch(url, { method: 'PUT', body: 'value' })).status).toBe(201);
  const before = await running.status();

  expect(await attack(running)).toEqual({ attempts: 24, receivedBytes: 0 });
  expect(await acceptsAuthenticatedPeer(running)).toBe(true);

  const pids = (status: typeof before) => status.workers.map(({ pid }) => pid);
  expect(pids(await running.status())).toEqual(pids(before));
  expect(await (await fetch(url)).text()).toBe('value');
  expect((await fetch(url, { method: 'PUT', body: 'another' })).status).toBe(200);
});
