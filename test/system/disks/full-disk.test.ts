/**
 * Tests real worker processes on disks that really fill up: writes are rejected with 507, reads continue, and
 * writes resume automatically when space is freed.
 *
 * @level full
 */
import { afterEach, expect, it, jest } from '@jest/globals';
import type { RestartSafety } from '../../../core/control/status/restart-safety.js';
import { defaultLimits } from '../../../core/limits.js';
import { defaultVacuumDelayMs } from '../../../node/storage/open-local-store.js';
import { checkVersions } from '../../simulation/checkers/version-witness.js';
import { longTimeouts, ProcessCluster, sleep } from '../harness/cluster.js';
import { Recorder } from '../harness/recorder.js';
import { SmallDisks } from './small-disks.js';
import { describeWith } from '../../support/conditional-tests.js';
import { until } from '../../support/until.js';

const keys = Array.from({ length: 12 }, (_, index) => `key-${index}`);
const workers = ['worker-1', 'worker-2', 'worker-3'];
const diskBytes = 96 * 1024 * 1024;
const valueBytes = 16 * 1024;
jest.setTimeout(600_000);
let cluster: ProcessCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

interface Fixture {
  running: ProcessCluster;
  recorder: Recorder;
  disks: SmallDisks;
  urls: string[];
}

async function start(timeouts = longTimeouts): Promise<Fixture> {
  const disks = new SmallDisks(workers, diskBytes);
  const options = ['--workers', '3', '--partitions', '16', '--no-restart', ...timeouts];
  cluster = await ProcessCluster.start(options, disks);
  const recorder = new Recorder((await cluster.status()).partitions.total, 'x'.repeat(valueBytes));
  const urls = workers.map((_, index) => cluster?.workerUrl(index) ?? '');
  return { running: cluster, recorder, disks, urls };
}

/** Runs `act` under client load, then checks the history of all requests. */
async function underLoad({ recorder, urls }: Fixture, act: () => Promise<void>): Promise<void> {
  let stopped = false;
  const clients = Array.from({ length: 4 }, () => recorder.clientLoop(urls, keys, () => stopped));
  try {
    await act();
    await recorder.moreWrites(25);
  } finally {
    stopped = true;
    await Promise.all(clients);
  }
  expect(checkVersions(recorder.history)).toBeUndefined();
}

async function putStatuses({ recorder, urls }: Fixture): Promise<number[]> {
  const puts = keys.map((key, index) => recorder.put(urls[index % urls.length] ?? '', key));
  return (await Promise.all(puts)).map(({ status }) => status);
}

/** Writes all keys repeatedly until every write of a round returns one of the `desired` statuses. */
async function everyPutReturns(fixture: Fixture, what: string, desired: number[]): Promise<void> {
  let seen: number[] = [];
  await until(
    () => `${what}: ${seen.join(' ')}`,
    async () => {
      seen = await putStatuses(fixture);
      return seen.every((status) => desired.includes(status));
    },
  );
}

async function readEverything({ recorder, urls }: Fixture): Promise<void> {
  for (const key of keys) {
    for (const url of urls) {
      const { type } = await recorder.get(url, key);
      // Includes the read's error in the assertion output. Concurrent writes fail too, so they are skipped.
      const failed = recorder.failures.findLast(({ what }) => !what.startsWith('PUT'));
      const failure = type === 'failed' ? failed?.what : undefined;
      expect({ key, url, type, failure }).toMatchObject({ type: 'found' });
    }
  }
  expect(checkVersions(recorder.history)).toBeUndefined();
}

describeWith('small disks')('workers with full disks', () => {
  it('a cluster moves the primaries off a worker with a full disk and keeps accepting writes', async () => {
    const fixture = await start();
    const { running, recorder, disks } = fixture;
    await everyPutReturns(fixture, 'every key is written', [200, 201]);
    const before = await running.pids();
    const { primary } = await running.explain('key-0');
    let handedOverAt = Infinity;
    await underLoad(fixture, async () => {
      await recorder.moreWrites(25);
      disks.fill(primary);
      await until('the worker gives its primaries away', async () => {
        const full = (await running.status()).workers.find(({ id }) => id === primary);
        return full?.diskFull === true && full.primaries === 0;
      });
      handedOverAt = performance.now();
      await recorder.moreWrites(100);
      disks.freeSpace(primary);
      await until('the worker has free space again', async () => {
        const full = (await running.status()).workers.find(({ id }) => id === primary);
        return full?.diskFull === false;
      });
    });
    // Requests that were already in flight may fail later with an unknown outcome.
    expect(recorder.failures.filter(({ invokedAt }) => invokedAt > handedOverAt)).toEqual([]);
    await running.settled();
    await readEverything(fixture);
    expect(await running.pids()).toEqual(before);
  });

  it('an idle cluster allows no restart after which a quorum would depend on a full disk', async () => {
    const { running, disks } = await start();
    await until('the worker gives its primaries away', async () => {
      disks.fill('worker-3', diskBytes / 21);
      return (await running.status()).workers.some(({ diskFull, primaries }) => diskFull && primaries === 0);
    });
    const safeWorkers = async () => {
      const response = await fetch(`${running.controller}/v1/restart-safety`);
      const body = (await response.json()) as { workers: RestartSafety[] };
      return body.workers.filter(({ safe }) => safe).map(({ id }) => id);
    };
    await until('the full worker can be restarted', async () => (await safeWorkers()).includes('worker-3'));
    expect(await safeWorkers()).toEqual(['worker-3']);
    expect((await running.status()).faultTolerance.current).toBe('none');
    disks.fill('worker-2', diskBytes / 21);
    await until('the second disk is full', async () => {
      const full = (await running.status()).workers.filter(({ diskFull }) => diskFull);
      return full.length === 2;
    });
    expect(await safeWorkers()).toEqual([]);
    for (const worker of ['worker-2', 'worker-3']) disks.freeSpace(worker);
    await until('any worker can be restarted', async () => (await safeWorkers()).length === workers.length);
  });

  it('a cluster rejects writes with 507 but serves reads while all disks are full, and recovers when space is freed', async () => {
    const fixture = await start();
    const { running, recorder, disks } = fixture;
    await everyPutReturns(fixture, 'every key is written', [200, 201]);
    const before = await running.pids();
    // The load starts afterwards. Writes that are accepted before the workers measure their disks could use up the
    // rest, and a partition then has no space for a failover.
    await until('every disk is full', async () => {
      // Leaves slightly less than the reserve, which is 5% of a small disk.
      for (const worker of workers) disks.fill(worker, diskBytes / 21);
      return (await running.status()).workers.every(({ diskFull }) => diskFull);
    });
    await underLoad(fixture, async () => {
      await everyPutReturns(fixture, 'every write is refused', [507]);
      const expected = { phase: 'degraded', workers: workers.map(() => ({ diskFull: true })) };
      const workerView = async () =>
        (await (await fetch(`${fixture.urls[0]}/v1/status`)).json()) as typeof expected;
      for (const read of [() => running.status(), workerView]) {
        await until('the status reports the disks', async () =>
          (await read()).workers.every(({ diskFull }) => diskFull),
        );
        expect(await read()).toMatchObject(expected);
      }
      expect((await running.status()).faultTolerance.current).toBe('none');
      for (const worker of workers) disks.fill(worker);
      for (let round = 0; round < 3; round += 1) await readEverything(fixture);
      expect(await putStatuses(fixture)).toEqual(keys.map(() => 507));
      for (const worker of workers) disks.freeSpace(worker);
      await everyPutReturns(fixture, 'every write is taken again', [200]);
    });
    await running.settled();
    await readEverything(fixture);
    expect(recorder.failures.filter(({ what }) => what === 'PUT 507').length).toBeGreaterThan(keys.length);
    expect(await running.pids()).toEqual(before);
  });

  it('a cluster loses no acknowledged write and recovers automatically when all disks fill up suddenly', async () => {
    const fixture = await start();
    const { running, recorder, disks } = fixture;
    await everyPutReturns(fixture, 'every key is written', [200, 201]);
    const before = await running.pids();
    await underLoad(fixture, async () => {
      for (let round = 0; round < 2; round += 1) {
        await recorder.moreWrites(25);
        for (const worker of workers) disks.fill(worker);
        await everyPutReturns(fixture, 'no write is taken', [503, 504, 507]);
        for (const worker of workers) disks.freeSpace(worker);
        await everyPutReturns(fixture, 'every write is taken again', [200]);
      }
    });
    await running.settled();
    await readEverything(fixture);
    expect(await running.pids()).toEqual(before);
  });

  it('a follower does not fill its disk with the entries that it missed before a failover', async () => {
    const { running, recorder, disks, urls } = await start([]);
    await until('the follower gives its primaries away', async () => {
      disks.fill('worker-3', diskBytes / 21);
      return (await running.status()).workers.some(({ diskFull, primaries }) => diskFull && primaries === 0);
    });
    // These entries fit into the follower's free space once, but not twice.
    const missedBytes = diskBytes / 28;
    for (let written = 0; written < missedBytes; written += valueBytes)
      await until('a write', async () => (await recorder.put(urls[2] ?? '', 'key-0')).status < 300);
    process.kill(await running.pidOf((await running.explain('key-0')).primary), 'SIGKILL');
    await until('a second attempt to catch up, or no free space', async () => {
      const metrics = await (await fetch(`${urls[2]}/metrics`)).text();
      const received = /^kvorum_catch_up_bytes_total\{.*"received".* (\d+)$/m.exec(metrics)?.[1];
      return Number(received) > 1.5 * missedBytes || disks.freeBytes('worker-3') === 0;
    });
    expect(disks.freeBytes('worker-3')).toBeGreaterThan(missedBytes);
    disks.freeSpace('worker-3');
    await until('writes resume', async () => (await recorder.put(urls[2] ?? '', 'key-0')).status === 200);
    expect(checkVersions(recorder.history)).toBeUndefined();
  });

  it('a cluster whose disks are all full accepts deletes that free space, even while one worker is paused', async () => {
    const fixture = await start([]);
    const { running, recorder, urls } = fixture;
    const filled = await fillByWriting(fixture);
    expect(await putStatuses(fixture)).toEqual(keys.map(() => 507));
    const kept = filled.filter((_, index) => index % 4 === 0);
    const removed = filled.filter((_, index) => index % 4 !== 0);
    for (const key of removed) await deleted(fixture, key);
    await everyPutReturns(fixture, 'new keys are written', [200, 201]);

    const stopped = await running.pidOf('worker-3');
    process.kill(stopped, 'SIGSTOP');
    try {
      // Writes much more than the log can retain for the paused worker.
      for (let round = 0; round < 600; round += 1) {
        await Promise.all(keys.map((key) => recorder.put(urls[round % 2] ?? '', key)));
      }
    } finally {
      process.kill(stopped, 'SIGCONT');
    }
    await running.settled();
    await everyPutReturns(fixture, 'writes resume', [200]);
    for (const key of kept.slice(0, 10)) await deleted(fixture, key);
    for (const key of kept.slice(10))
      expect(await recorder.get(urls[0] ?? '', key)).toMatchObject({ type: 'found' });
  });
});

/**
 * Writes new keys until the workers cannot reclaim any more space, and returns the keys that were accepted.
 *
 * The first rejections may be temporary. A burst of writes enlarges the log file, which shrinks again once the
 * entries have been applied and their blocks have stayed unused for a whole vacuum period.
 */
async function fillByWriting({ recorder, urls }: Fixture): Promise<string[]> {
  const reclaimMs = 2 * (defaultLimits.applyDelayMs + defaultVacuumDelayMs);
  const accepted: string[] = [];
  let rejectedSince = performance.now();
  for (let index = 0; performance.now() - rejectedSince < reclaimMs; index += 1) {
    const key = `filling-${index}`;
    const { status } = await recorder.put(urls[index % urls.length] ?? '', key);
    if (status === 201) accepted.push(key);
    if (status === 507) await sleep(20);
    else rejectedSince = performance.now();
  }
  return accepted;
}

async function deleted({ urls }: Fixture, key: string): Promise<void> {
  let mayBeDeleted = false;
  await until(`the deletion of ${key}`, async (observe) => {
    const reply = await fetch(`${urls[0]}/v1/kv/${key}`, { method: 'DELETE' }).catch(() => null);
    const status = observe(reply?.status ?? 'connection error');
    // An attempt with an unknown outcome may have deleted the key, in which case every retry returns 404.
    mayBeDeleted ||= reply === null || status === 504;
    return status === 204 || (status === 404 && mayBeDeleted);
  });
}
