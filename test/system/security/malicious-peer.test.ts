/**
 * Tests attackers who can reach the peer ports, with and without the cluster key. They try to erase data,
 * quarantine local stores and block writes.
 *
 * @level full
 */
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { attack, keyFileOf, peerPorts } from './peer-attacker.js';
import { until } from '../../support/until.js';
import { dial } from '../../../platform/stream/transport.js';
import { preamble } from '../../../platform/stream/frame-parser.js';
import { FileBackedClusterKeys } from '../../../platform/stream/key-file.js';

jest.setTimeout(300_000);
let running: ProcessCluster;

beforeAll(async () => {
  running = await ProcessCluster.start([...longTimeouts, '--workers', '3', '--partitions', '8']);
});
afterAll(() => running.stop());

/** Returns whether a client with the cluster key gets a response, which shows that the port itself works. */
async function acceptsAuthenticatedPeer(): Promise<boolean> {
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
  const url = `${running.workerUrl(0)}/v1/kv/precious`;
  expect((await fetch(url, { method: 'PUT', body: 'value' })).status).toBe(201);
  const before = await running.status();

  expect(await attack(running)).toEqual({ attempts: 24, receivedBytes: 0 });
  expect(await acceptsAuthenticatedPeer()).toBe(true);

  const pids = (status: typeof before) => status.workers.map(({ pid }) => pid);
  expect(pids(await running.status())).toEqual(pids(before));
  expect(await (await fetch(url)).text()).toBe('value');
  expect((await fetch(url, { method: 'PUT', body: 'another' })).status).toBe(200);
});

it('a worker rejects destructive messages from a non-member that has the cluster key', async () => {
  const keys = Array.from({ length: 40 }, (_, index) => `/v1/kv/precious-${index}`);
  const put = async (worker: number, key: string, body: string) =>
    (await fetch(running.workerUrl(worker) + key, { method: 'PUT', body })).status;
  for (const key of keys) expect(await put(0, key, 'value')).toBe(201);
  const before = await running.status();

  const { attempts, receivedBytes } = await attack(running, { KVORUM_CLUSTER_KEY_FILE: keyFileOf(running) });
  expect([attempts, receivedBytes > 0]).toEqual([12, true]);
  const metrics = await until('the rejection of the last message', async () => {
    const text = await (await fetch(`${running.workerUrl(0)}/metrics`)).text();
    return /reason="epoch_out_of_range"[^}]*\} [1-9]/.test(text) && text;
  });
  expect(metrics).toMatch(/kvorum_peer_messages_rejected_total\{[^}]*reason="non_member"[^}]*\} 2/);
  expect(metrics).toMatch(/kvorum_peer_messages_rejected_total\{[^}]*reason="epoch_out_of_range"[^}]*\} 1/);

  // Verifies that a failover still works, which requires a new epoch and the votes of the remaining workers.
  process.kill(await running.pidOf('worker-1'), 'SIGKILL');
  for (const key of keys) {
    const read = async () => {
      const reply = await fetch(running.workerUrl(1) + key);
      return reply.status === 200 ? reply.text() : undefined;
    };
    expect(await until('a value', read)).toBe('value');
    expect(await put(1, key, 'another')).toBe(200);
  }
  const after = await running.settled();
  const others = ({ workers }: typeof after) => workers.slice(1).map(({ pid, storeId }) => [pid, storeId]);
  expect(others(after)).toEqual(others(before));
});
