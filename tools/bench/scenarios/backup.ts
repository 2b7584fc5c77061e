/**
 * Measures CPU time per row and peak memory of a backup and a restore, and the increase in write latency
 * during a backup while the cluster runs at 80% of its maximum throughput.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { measure } from '../harness/closed-loop.js';
import { secondsSince, sleep } from '../harness/timing.js';
import { Keyspace } from '../harness/keyspace.js';
import { PacedWriter } from '../harness/open-loop.js';
import { killOnExit } from '../harness/process-group.js';
import { cpuMicros, descendants, memoryMegabytes, readProcFile } from '../harness/procfs.js';
import { defineScenario, duration, integer } from '../harness/scenario.js';
import { sum, summarize } from '../harness/statistics.js';
import { check } from '../report/table.js';
import { distDirectory } from '../systems/build.js';
import { startLoadedCluster } from '../systems/kvorum-api.js';

const replicationFactor = 3;

export const backup = defineScenario({
  name: 'backup',
  summary: 'cost of backup and restore, and the impact of a backup on writes',
  options: {
    keys: integer('number of keys', 1_000_000),
    valueBytes: integer('size of each value', 256),
    rounds: integer('number of backups during writes', 3),
    duration: duration('duration of the baseline measurement before each backup', '10s'),
    warmUp: duration('warm-up before measuring the maximum throughput', '20s'),
  },
  async run({ keys, valueBytes, rounds, duration: seconds, warmUp }, harness) {
    const cluster = await startLoadedCluster(harness, keys, valueBytes);
    const target = harness.path('backups');
    const backupArgs = ['backup', '--to', target, '--controller', String(cluster.controllerUrl)];
    const runBackup = () => runCommand('cli/main.js', backupArgs, '--role=backup');
    const created = await runBackup();

    const load = new Keyspace(10_000).load(cluster.endpoint, 64);
    const { perSecond } = await measure(cluster.processes, load, seconds, warmUp);
    harness.log(`maximum throughput: ${perSecond.toFixed(0)} PUT/s`);
    // Use more clients than for the maximum throughput, so that a brief stall does not delay scheduled writes.
    const writer = new PacedWriter(cluster.urls, perSecond * 0.8, 256);
    const slowdowns = [];
    // Round 0 is a warm-up and is not counted.
    for (let round = 0; round <= rounds; round += 1) {
      writer.sample();
      await sleep(seconds);
      const before = writer.sample().p99Ms;
      const { seconds: backupSeconds } = await runBackup();
      const during = writer.sample().p99Ms;
      harness.logRow({ round, 'backup s': backupSeconds, 'p99 before ms': before, 'p99 during ms': during });
      if (round > 0) slowdowns.push(during / before);
    }
    await writer.stop();
    await cluster.processes.stop();

    const restoreArgs = ['--from', target, '--data-dir', harness.path('restored')];
    const restored = await runCommand('cli/local/restore.js', restoreArgs, '--role=loader');
    const rows = [
      check('backup CPU time, µs per row', created.cpuMicros / keys, { atMost: 12 }),
      check('restore CPU time, µs per row and replica', restored.cpuMicros / keys / replicationFactor, {
        atMost: 15,
      }),
      check('peak memory of a backup process, MB', created.peakMegabytes, { atMost: 256 }),
      check('write p99, during ÷ before a backup', summarize(slowdowns), { atMost: 1.2 }),
      { metric: 'backup duration, s', measured: created.seconds },
      { metric: 'restore duration, s', measured: restored.seconds },
    ];
    return { tables: [{ title: `Backup and restore of ${keys} keys`, rows }] };
  },
});

/**
 * Runs `script` to completion and measures the descendants of this process that have `roleArgument`. Their
 * /proc entries disappear on exit, so they are polled, and usage after the last poll is not counted.
 */
async function runCommand(
  script: string,
  args: string[],
  roleArgument: string,
): Promise<{ cpuMicros: number; peakMegabytes: number; seconds: number }> {
  const startedAt = performance.now();
  const child = killOnExit(
    spawn(process.execPath, [path.join(distDirectory, script), ...args], { stdio: 'inherit' }),
  );
  const cpuByPid = new Map<number, number>();
  let peakMegabytes = 0;
  const timer = setInterval(() => {
    for (const pid of descendants(process.pid)) {
      if (!readProcFile(pid, 'cmdline').includes(roleArgument)) continue;
      cpuByPid.set(pid, Math.max(cpuMicros(pid), cpuByPid.get(pid) ?? 0));
      peakMegabytes = Math.max(peakMegabytes, memoryMegabytes(pid, 'VmHWM'));
    }
  }, 50);
  await once(child, 'exit').finally(() => clearInterval(timer));
  if (child.exitCode !== 0)
    throw new Error(`${script} exited with ${child.signalCode ?? String(child.exitCode)}`);
  if (cpuByPid.size === 0) throw new Error(`no process with ${roleArgument} was observed`);
  return { cpuMicros: sum(cpuByPid.values()), peakMegabytes, seconds: secondsSince(startedAt) };
}
