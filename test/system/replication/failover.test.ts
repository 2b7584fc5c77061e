/**
 * Tests process crashes and pauses under load: no acknowledged write is lost, and histories stay
 * linearizable.
 *
 * @level full
 */
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { ProcessCluster, sleep } from '../harness/cluster.js';
import { Recorder } from '../harness/recorder.js';
import { underLoad } from '../harness/under-load.js';
import { until } from '../../support/until.js';

const keys = Array.from({ length: 12 }, (_, index) => `key-${index}`);
const controllerAwaySeconds = Number(process.env.KVORUM_TEST_CONTROLLER_AWAY_SECONDS ?? 4);
jest.setTimeout(600_000);
/** Shared by all tests. The last test leaves a worker dead. */
let running: ProcessCluster;
let recorder: Recorder;
let urls: string[];

beforeAll(async () => {
  // A killed process stays down for this delay.
  const delay = `${controllerAwaySeconds}s`;
  running = await ProcessCluster.start(['--partitions', '16', '--restart-delay', delay]);
  recorder = new Recorder((await running.status()).partitions.total);
  urls = [0, 1, 2, 3].map((index) => running.workerUrl(index));
});

afterAll(() => running.stop());

/** Returns the URLs of all workers except the given one. */
async function urlsWithout(worker: string): Promise<string[]> {
  return (await running.status()).workers.filter(({ id }) => id !== worker).map(({ url }) => url);
}

/** Runs `act` under client load and returns the requests that failed. */
async function failuresDuring(places: string[], act: () => Promise<void>): Promise<Recorder['failures']> {
  const before = recorder.failures.length;
  await underLoad({ recorder, urls: places, keys }, act);
  return recorder.failures.slice(before);
}

describe('a multi-process cluster', () => {
  it('fails no request during a graceful worker restart', async () => {
    const { primary } = await running.explain('key-2');
    const pid = await running.pidOf(primary);
    const failures = await failuresDuring(await urlsWithout(primary), async () => {
      process.kill(pid, 'SIGTERM');
      await running.waitForRestart(primary, pid);
    });
    expect(failures).toEqual([]);
    await running.settled();
  });

  it(`fails no request while the controller is down for ${controllerAwaySeconds} s`, async () => {
    const pid = await running.controllerPid();
    const failures = await failuresDuring(urls, async () => {
      process.kill(pid, 'SIGKILL');
      await sleep(controllerAwaySeconds * 1_000);
    });
    expect(failures).toEqual([]);
    await running.settled();
  });

  it('loses no write and serves no stale read when a primary is paused and resumed', async () => {
    const { primary } = await running.explain('key-1');
    const pid = await running.pidOf(primary);
    await failuresDuring(urls, async () => {
      process.kill(pid, 'SIGSTOP');
      await until('a failover', async (observe) => {
        const { workers } = observe(await running.status());
        return workers.find(({ id }) => id === primary)?.primaries === 0;
      });
      await until('a write that the paused worker misses', async () => {
        const [url = ''] = await urlsWithout(primary);
        return [200, 201].includes((await recorder.put(url, 'key-1')).status);
      });
      process.kill(pid, 'SIGCONT');
      await running.settled();
    });
  });

  it('fails over and returns to full replication after a primary is killed', async () => {
    expect(await running.interrupt()).toBe(0);
    await running.launch(['--no-restart', '--replacement-delay', '3000']);
    const { primary } = await running.explain('key-0');
    const pid = await running.pidOf(primary);
    const applied = () =>
      recorder.history.filter(({ key, result }) => key === 'key-0' && result.type === 'applied');
    await failuresDuring(await urlsWithout(primary), async () => {
      process.kill(pid, 'SIGKILL');
      const before = applied().length;
      await until('writes to the key resume', () => applied().length > before + 3);
    });
    const after = await running.explain('key-0', primary);
    expect(after.primary).not.toBe(primary);
    const { workers } = await running.settled([primary]);
    expect(workers.find(({ id }) => id === primary)?.replicas ?? 0).toBe(0);
  });
});
