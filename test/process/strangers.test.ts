/**
 * A stranger who reaches the peer ports and knows everything but the key. What once erased the store,
 * disowned its disks or ended all writes for ever gets no answer.
 */
import { afterEach, expect, it, jest } from '@jest/globals';
import { dial } from '../../platform/stream/carrier.js';
import { preamble } from '../../platform/stream/frame-parser.js';
import { KeyFile } from '../../platform/stream/key-file.js';
import { ProcessCluster } from './cluster.js';
import { attack, keyFileOf, peerPorts } from './stranger.js';

jest.setTimeout(300_000);
let cluster: ProcessCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

/** Whoever has the key is answered: silence towards others is no accident. */
async function isFriendAnswered(running: ProcessCluster): Promise<boolean> {
  const key = new KeyFile(keyFileOf(running)).forAttempt(0);
  const socket = dial({ host: '127.0.0.1', port: peerPorts(running)[0] ?? 0 }, key);
  socket.write(preamble('stream'));
  const isAnswered = await new Promise<boolean>((resolve) => {
    socket.once('data', () => resolve(true)).once('close', () => resolve(false));
  });
  socket.destroy();
  return isAnswered;
}

it('without the key nobody reads, erases, disowns or stops anything', async () => {
  const running = await ProcessCluster.start(['--workers', '3', '--partitions', '8']);
  cluster = running;
  const url = `${running.workerUrl(0)}/v1/kv/precious`;
  expect((await fetch(url, { method: 'PUT', body: 'value' })).status).toBe(201);
  const before = await running.status();

  expect(await attack(running)).toEqual({ spoke: 24, answered: 0 });
  expect(await isFriendAnswered(running)).toBe(true);

  const pids = (status: typeof before) => status.workers.map(({ pid }) => pid);
  expect(pids(await running.status())).toEqual(pids(before));
  expect(await (await fetch(url)).text()).toBe('value');
  expect((await fetch(url, { method: 'PUT', body: 'another' })).status).toBe(200);
});
