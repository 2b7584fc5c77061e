/**
 * Checks the cost of a write and of an idle second against budgets. The counts (entries and syncs per write,
 * peer bytes, wakeups) do not depend on the host's load. CPU time does slightly, so its budget is several
 * times the normal value and catches only large regressions.
 *
 * @level nightly
 */
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { readdir, readFile } from 'node:fs/promises';
import { HttpConnection } from '../../../tools/bench/wire/http-connection.js';
import { ProcessCluster, sleep } from '../harness/cluster.js';

const clients = 64;
const warmUpWrites = 6_000;
const writes = 6_000;
const valueBytes = 256;
const replicas = 3;
const budget = {
  /** Two appends, two acknowledgments, and a forward with its response for 75% of writes: about 1,200. */
  streamBytesPerWrite: 2_500,
  /** Summed over all replicas, with 64 clients. Concurrent writes share syncs. */
  syncsPerWrite: 1.5,
  /** Summed over all workers. Typically 300 to 500 on two otherwise idle cores. */
  cpuMicrosPerWrite: 3_000,
  /**
   * Summed over all processes except the launcher, in the quietest measurement window. Typically about 60.
   */
  idleWakesPerSecond: 600,
};

jest.setTimeout(600_000);
let cluster: ProcessCluster;

beforeAll(async () => {
  cluster = await ProcessCluster.start();
}, 300_000);
afterAll(async () => cluster.stop());

interface Spent {
  entries: number;
  commits: number;
  syncs: number;
  streamBytes: number;
  cpuMicros: number;
}

/** Returns the cumulative counters, summed over all workers. */
async function spent(): Promise<Spent> {
  const sums = { entries: 0, commits: 0, syncs: 0, streamBytes: 0, cpuMicros: 0 };
  for (const { url, pid } of (await cluster.status()).workers) {
    const text = await (await fetch(`${url}/metrics`)).text();
    const value = (series: string) => {
      const line = text.split('\n').find((candidate) => candidate.startsWith(`${series} `));
      if (line === undefined) throw new Error(`no series ${series}`);
      return Number(line.slice(series.length));
    };
    sums.entries += value('kvorum_log_commit_entries_sum');
    sums.commits += value('kvorum_log_commit_entries_count');
    sums.syncs += value('kvorum_log_fsync_duration_seconds_count');
    sums.streamBytes += value('kvorum_peer_bytes_total{direction="sent"}');
    const stat = await readFile(`/proc/${pid}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    // utime and stime, in clock ticks of 10 ms.
    sums.cpuMicros += (Number(fields[11]) + Number(fields[12])) * 10_000;
  }
  return sums;
}

/**
 * Writes `count` keys that are unique to `round`. A write that misses its deadline on a busy host is retried.
 * Returns the number of retries.
 */
async function write(count: number, round: number): Promise<number> {
  const body = Buffer.alloc(valueBytes, 'v');
  let next = 0;
  let repeated = 0;
  const client = async (index: number) => {
    const connection = await HttpConnection.open(new URL(cluster.workerUrl(index % 4)));
    while (next < count) {
      const key = `cost/${round}/${String(next).padStart(17, '0')}`;
      next += 1;
      const put = async () => (await connection.request('PUT', `/v1/kv/${key}`, body)).status;
      for (let status = await put(); status >= 300; status = await put()) {
        expect(status).toBeGreaterThanOrEqual(500);
        repeated += 1;
        await sleep(100);
      }
    }
    connection.close();
  };
  await Promise.all(Array.from({ length: clients }, (_, index) => client(index)));
  return repeated;
}

/** Returns the number of voluntary context switches of all threads of the processes. */
async function wakes(ofProcesses: readonly number[]): Promise<number> {
  let sum = 0;
  for (const pid of ofProcesses) {
    for (const thread of await readdir(`/proc/${pid}/task`)) {
      const status = await readFile(`/proc/${pid}/task/${thread}/status`, 'utf8').catch(() => '');
      sum += Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)?.[1] ?? 0);
    }
  }
  return sum;
}

describe('resource budgets', () => {
  it('an idle cluster rarely wakes up', async () => {
    const all = [...(await cluster.pids()), await cluster.controllerPid()];
    await sleep(5_000);
    const found: number[] = [];
    // Takes the minimum, because under load a thread also waits for locks that preempted threads hold.
    for (let window = 0; window < 3; window += 1) {
      const startedAt = performance.now();
      const before = await wakes(all);
      await sleep(5_000);
      found.push(((await wakes(all)) - before) / ((performance.now() - startedAt) / 1_000));
    }
    expect(Math.min(...found)).toBeGreaterThan(1);
    expect(Math.min(...found)).toBeLessThan(budget.idleWakesPerSecond);
  });

  it('a write costs one log entry per replica and stays within the fsync, network and CPU budgets', async () => {
    await write(warmUpWrites, 1);
    // Lets the third replica catch up.
    await sleep(2_000);
    const before = await spent();
    const repeated = await write(writes, 2);
    await sleep(2_000);
    const after = await spent();
    const per = (name: keyof Spent) => (after[name] - before[name]) / writes;
    expect(after.entries - before.entries).toBeGreaterThanOrEqual(replicas * writes);
    expect(after.entries - before.entries).toBeLessThanOrEqual(replicas * (writes + repeated));
    expect(after.syncs - before.syncs).toBe(after.commits - before.commits);
    expect(per('syncs')).toBeGreaterThan(0);
    expect(per('syncs')).toBeLessThan(budget.syncsPerWrite);
    expect(per('streamBytes')).toBeGreaterThan(2 * valueBytes);
    expect(per('streamBytes')).toBeLessThan(budget.streamBytesPerWrite);
    expect(per('cpuMicros')).toBeGreaterThan(0);
    expect(per('cpuMicros')).toBeLessThan(budget.cpuMicrosPerWrite);
  });
});
