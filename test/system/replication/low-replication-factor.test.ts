/**
 * Tests restarting a single-worker cluster with more workers: it adds replicas while serving requests, and
 * does not claim to tolerate a worker failure until it does.
 *
 * @level full
 */
import { afterEach, expect, it, jest } from '@jest/globals';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { Recorder } from '../harness/recorder.js';
import { underLoad } from '../harness/under-load.js';
import { until } from '../../support/until.js';

const keys = Array.from({ length: 12 }, (_, index) => `key-${index}`);
const promise = /No data is lost:\n\n {2}kill -9 (\d+)/;
jest.setTimeout(600_000);
let cluster: ProcessCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

it('a cluster grows from one replica to three under load, and reports its fault tolerance accurately', async () => {
  const running = await ProcessCluster.start([...longTimeouts, '--workers', '1', '--partitions', '16']);
  cluster = running;
  const { message, partitions } = await running.status();
  expect(message).toBe('only 1 replica of each partition');
  expect(partitions.lowReplicationFactor).toBe(partitions.total);
  const recorder = new Recorder(partitions.total);
  for (const key of keys) await recorder.put(running.workerUrl(0), key);
  await until('the welcome', () => running.output.includes('Three replicas require at least three workers.'));
  expect(running.output).not.toMatch(promise);
  expect(await running.interrupt()).toBe(0);

  running.output = '';
  const isUsable = async () => {
    const { workers, partitions: now } = await running.status();
    const isServed = now.total > 0 && now.withoutQuorum === 0;
    return isServed && workers.every(({ state }) => state === 'ready');
  };
  // Omits `--workers`, so the launcher's default applies.
  await running.spawnLauncher(longTimeouts);
  await until('an available cluster', isUsable);
  const urls = [0, 1, 2, 3].map((index) => running.workerUrl(index));
  let wasAnnouncedEarly = false;
  await underLoad({ recorder, urls, keys }, async () => {
    await until(
      () => `three copies of everything\n${running.output}`,
      async () => {
        // Read the output first, because replication may complete right after the status is read.
        const isAnnounced = promise.test(running.output);
        const { lowReplicationFactor, fullyReplicated, total } = (await running.status()).partitions;
        wasAnnouncedEarly ||= isAnnounced && lowReplicationFactor !== 0;
        return lowReplicationFactor === 0 && fullyReplicated === total;
      },
      240_000,
    );
  });
  expect(wasAnnouncedEarly).toBe(false);
  expect(recorder.failures).toEqual([]);

  const [, pid] = await until('the promise', () => promise.exec(running.output));
  process.kill(Number(pid), 'SIGKILL');
  const survivor = running.workerUrl(1);
  for (const key of keys) expect((await recorder.get(survivor, key)).type).toBe('found');
});
