/**
 * Runs the workloads and checkers of the simulation against real processes, while workers and the controller
 * are killed and restarted. `KVORUM_TEST_SOAK_SECONDS` sets the duration.
 *
 * @level nightly
 */
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { runtimeFetch } from '../../../client/src/transport/fetch.js';
import { Random } from '../../simulation/random.js';
import { findViolations } from '../../support/workloads/checkers/index.js';
import type { History } from '../../support/workloads/history.js';
import { prefixes } from '../../support/workloads/keys.js';
import { countActivity, now, recordStalls } from '../../support/workloads/soak.js';
import { Workloads, type Environment, type Mix } from '../../support/workloads/workloads.js';
import { ProcessCluster, sleep } from '../harness/cluster.js';
import { until } from '../../support/until.js';

const durationMs = 1_000 * Number(process.env.KVORUM_TEST_SOAK_SECONDS ?? 60);
const mix: Mix = {
  processes: {
    ...{ watcher: 200, register: 2, cache: 1, session: 4, rateLimit: 1, exporter: 1 },
    ...{ lock: 3, lease: 2, producer: 1, consumer: 3, claimer: 1, counter: 2, transfer: 2, batcher: 1 },
  },
  pauseMs: 400,
};
const random = new Random(Date.now(), 'soak');
let cluster: ProcessCluster;

beforeAll(async () => {
  cluster = await ProcessCluster.start(['--partitions', '16', '--restart-delay', '1s']);
}, 300_000);

afterAll(() => cluster.stop());

/** Waits until the controller is connected to the worker. */
function pidOf(worker: string): Promise<number> {
  return until(`the process of ${worker}`, () => cluster.pidOf(worker));
}

async function restartGracefully(worker: string): Promise<void> {
  const pid = await pidOf(worker);
  process.kill(pid, 'SIGTERM');
  await cluster.waitForRestart(worker, pid);
}

/** Injects faults until `endsAt`, with a rolling restart halfway. Returns the number of kills. */
async function injectFaults(history: History, workers: string[], endsAt: number): Promise<number> {
  const disrupt = async (name: string, fault: () => Promise<unknown>) => {
    const start = now();
    history.setHealthy(false, start);
    await fault();
    await cluster.settled();
    history.setHealthy(true, now());
    process.stdout.write(`soak test: recovered from ${name} in ${Math.round(now() - start)} ms\n`);
  };
  let kills = 0;
  const killUntil = async (time: number) => {
    do {
      await sleep(random.between(1_000, 5_000));
      const victims = random.shuffled(workers).slice(0, random.pick([1, 1, 1, 2, workers.length]));
      await disrupt(`a kill of ${victims.join(', ')}`, async () => {
        const controller = random.chance(0.2) ? await cluster.controllerPid() : undefined;
        const pids = await Promise.all(victims.map(pidOf));
        for (const pid of controller === undefined ? pids : [...pids, controller])
          process.kill(pid, 'SIGKILL');
        await Promise.all(victims.map((worker, index) => cluster.waitForRestart(worker, pids[index] ?? 0)));
      });
      kills += victims.length;
    } while (now() < time);
  };
  await killUntil(endsAt - durationMs / 2);
  for (const worker of workers) await disrupt(`a restart of ${worker}`, () => restartGracefully(worker));
  await killUntil(endsAt);
  return kills;
}

it(
  'a cluster passes all consistency checks under repeated process kills and a rolling restart',
  async () => {
    const { workers } = await cluster.status();
    const network = { endpoints: workers.map(({ url }) => url), fetch: runtimeFetch };
    const environment: Environment = { now, spawn: (_name, main) => main(network) };
    const workloads = new Workloads(environment, mix, random.fork('workloads'));
    const { history } = workloads;
    const stopRecording = recordStalls(history);
    const longLived = `${prefixes.all}long-lived`;
    let kills: number;
    try {
      history.setHealthy(true, now());
      await workloads.writeWithTtl(longLived, durationMs / 1_000 + 3_600);
      workloads.start();
      kills = await injectFaults(
        history,
        workers.map(({ id }) => id),
        now() + durationMs,
      );
      await workloads.stopWriters();
      await workloads.probeWatchers();
      await workloads.readTtl(longLived);
      await workloads.readFinalState();
    } finally {
      await Promise.all([workloads.stopWriters(), workloads.stopWatchers()]);
      stopRecording();
    }

    const activity = { kills, ...countActivity(history) };
    process.stdout.write(`soak test: ${JSON.stringify(activity)}\n`);
    expect(findViolations(history, now())).toEqual([]);
    // An empty history would pass every checker.
    expect(Object.entries(activity).filter(([, count]) => count === 0)).toEqual([]);
  },
  durationMs + 600_000,
);
