/**
 * Tests recovery after all processes are killed, and after a data directory is deleted or rolled back.
 *
 * @level gate
 */
import { cp, rm } from 'node:fs/promises';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { checkVersions } from '../../simulation/checkers/version-witness.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { Recorder } from '../harness/recorder.js';
import { until } from '../../support/until.js';

const keys = Array.from({ length: 12 }, (_, index) => `key-${index}`);
const rounds = Number(process.env.KVORUM_TEST_KILL_ROUNDS ?? 2);
jest.setTimeout(600_000);
/** Shared by all tests. Each test injects faults and leaves the cluster fully replicated. */
let running: ProcessCluster;
let recorder: Recorder;
let urls: string[];

beforeAll(async () => {
  running = await ProcessCluster.start([...longTimeouts, '--partitions', '16', '--restart-delay', '200ms']);
  recorder = new Recorder((await running.status()).partitions.total);
  urls = [0, 1, 2, 3].map((index) => running.workerUrl(index));
});

afterAll(() => running.stop());

function directoryOf(worker: string): string {
  const name = readdirSync(running.directory).find((entry) => entry === worker || entry.endsWith(worker));
  if (name === undefined) throw new Error(`no folder of ${worker} in ${running.directory}`);
  return path.join(running.directory, name);
}

/** Runs clients until 100 writes are acknowledged, then calls `fault` while they are still writing. */
async function write(fault = () => Promise.resolve()): Promise<void> {
  let stopped = false;
  const clients = Array.from({ length: 8 }, () => recorder.clientLoop(urls, keys, () => stopped));
  try {
    await recorder.moreWrites(100);
    await fault();
  } finally {
    stopped = true;
    await Promise.all(clients);
  }
}

/**
 * Reads every key on every worker and checks the history. The reads follow all writes, so they reveal any
 * lost write.
 */
async function readAll(): Promise<void> {
  for (const key of keys) for (const url of urls) await recorder.get(url, key);
  expect(checkVersions(recorder.history)).toBeUndefined();
}

describe('a multi-process cluster', () => {
  it("returns the primary's view of a key's placement from any worker", async () => {
    for (const url of urls) {
      const seen = await until('the view of the primary', async () => {
        const view = (await (await fetch(`${url}/v1/explain/key-0`)).json()) as {
          primary: string;
          reportedBy: string;
          voters: { lag: number | null }[];
        };
        return view.reportedBy === view.primary ? view : undefined;
      });
      expect(seen.voters.map(({ lag }) => lag)).toEqual([0, 0, 0]);
    }
  });

  it(`keeps every acknowledged write after kill -9 of all processes under load, ${rounds} times`, async () => {
    for (let round = 0; round < rounds; round += 1) {
      await write(() => running.killAll());
      await running.launch();
      await readAll();
    }
  });

  it('rebuilds a worker whose data directory was deleted', async () => {
    await write();
    const { primary } = await running.explain('key-0');
    await running.whileKilled(primary, () => rm(directoryOf(primary), { recursive: true }));
    await running.settled();
    await readAll();
  });

  it('quarantines and rebuilds a worker whose data directory was rolled back', async () => {
    const { primary } = await running.explain('key-0');
    const directory = directoryOf(primary);
    const copy = `${running.directory}-older`;
    await running.whileKilled(primary, () => cp(directory, copy, { recursive: true }));
    await running.settled();
    await write();
    await running.whileKilled(primary, async () => {
      await rm(directory, { recursive: true });
      await cp(copy, directory, { recursive: true });
    });
    await rm(copy, { recursive: true });
    await until('the stale files are quarantined', () =>
      readdirSync(directory).some((name) => name.includes('disowned')),
    );
    await running.settled();
    await readAll();
    const { workers } = await running.status();
    expect(workers.find(({ id }) => id === primary)).toMatchObject({ bootCount: 1 });
  });
});
