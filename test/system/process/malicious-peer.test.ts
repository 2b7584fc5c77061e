/**
 * Tests a faulty or malicious peer that has the cluster key. Its attempts to erase data, quarantine local
 * stores or block writes are rejected, without data loss or restarts.
 */
import { afterEach, expect, it, jest } from '@jest/globals';
import { ProcessCluster } from './cluster.js';
import { attack, keyFileOf } from './peer-attacker.js';
import { until } from '../../support/until.js';

jest.setTimeout(300_000);
let cluster: ProcessCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

it('a worker rejects destructive messages from a non-member that has the cluster key', async () => {
  const running = await ProcessCluster.start(['--workers', '3', '--partitions', '8']);
  cluster = running;
  const keys = Array.from({ length: 40 }, (_, index) => `/v1/kv/precious-${index}`);
  const put = async (worker: number, key: string, body: string) =>
    (await fetch(running.workerUrl(worker) + key, { method: 'PUT', body })).status;
  for (const key of keys) expect(await put(0, key, 'value')).toBe(201);
  const before = await running.status();

  const { attempts, receivedBytes } = await attack(running, { KVORUM_CLUSTER_KEY_FILE: keyFileOf(running) });
  expect([attempts, receivedBytes > 0]).toEqual([12, true]);
  const metrics = await (await fetch(`${running.workerUrl(0)}/metrics`)).text();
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
