/** Runs a cluster whose workers have an operations port, as on Kubernetes, and report their longest pause. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import type { Harness } from '../harness/harness.js';
import { readProcFile } from '../harness/procfs.js';
import { sleep } from '../harness/timing.js';
import { programPath } from '../systems/build.js';
import { Cluster } from '../systems/kvorum.js';
import { storeFixtures } from './behaviors.js';
import type { MemoryCgroups } from './memory-cgroups.js';
import type { RouteCase } from './route-cases.js';

/** The largest measurements of a process in an interval. */
export interface Peak {
  /** Time between two runs of a timer. */
  elapsedMs: number;
  /** CPU time of the main thread between two runs of a timer. It hardly depends on the load of the host. */
  cpuMs: number;
  /** Anonymous resident memory. */
  mebibytes: number;
}

/** Distance between the controller's port and that before the first operations port. */
const operationsPortOffset = 30;

export class MonitoredCluster {
  readonly listeners: Record<RouteCase['listener'], URL[]>;

  private constructor(
    readonly cluster: Cluster,
    private readonly harness: Harness,
  ) {
    const operations = cluster.urls.map(
      ({ port }) => new URL(`http://127.0.0.1:${Number(port) + operationsPortOffset}`),
    );
    this.listeners = { worker: cluster.urls, operations, controller: [cluster.controllerUrl] };
  }

  /** Starts four workers that are never restarted, and stores the data for the route cases. */
  static async start(harness: Harness, cgroups?: MemoryCgroups): Promise<MonitoredCluster> {
    // Node.js sizes its heap at startup, so a process must join its cgroup before then.
    const script = `#!/bin/sh
number=$(echo "$*" | sed -n 's/.* --id worker-\\([0-9]*\\) .*/\\1/p')
name=\${number:+worker-$number}
[ -z "$number" ] || export KVORUM_OPS_PORT=$((${harness.port + operationsPortOffset} + number))
[ -z "$CGROUP_PREFIX" ] || echo $$ >"$CGROUP_PREFIX\${name:-controller}/cgroup.procs" || exit 1
exec "${process.execPath}" "$@"
`;
    writeFileSync(harness.path('start-process'), script, { mode: 0o755 });
    const mebibytes = cgroups?.workerMebibytes ?? 1_024;
    const cluster = await Cluster.start(harness, {
      name: `kvorum-${mebibytes}`,
      args: ['--no-restart', '--memory-limit', `${mebibytes}MiB`],
      env: {
        NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ''} --import ${pathToFileURL(programPath('monitor-hook')).href}`,
        MONITOR_DIRECTORY: harness.directory,
        CGROUP_PREFIX: cgroups?.prefix,
      },
    });
    for (const { id, pid } of cgroups === undefined ? [] : cluster.workers)
      if (!readProcFile(pid, 'cgroup').includes(`-${id}\n`)) throw new Error(`${id} has no memory limit`);
    await storeFixtures(new URL(cluster.workers[0]?.url ?? ''));
    return new MonitoredCluster(cluster, harness);
  }

  /** Returns the peaks since the previous call, of the controller and then the workers. Null if one has exited. */
  takePeaks(): Promise<{ name: string; peak: Peak | null }[]> {
    const processes = [{ id: 'controller', pid: this.cluster.controllerPid }, ...this.cluster.workers];
    return Promise.all(processes.map(async ({ id, pid }) => ({ name: id, peak: await this.takePeak(pid) })));
  }

  private async takePeak(pid: number): Promise<Peak | null> {
    const file = this.harness.path(`${pid}.peak`);
    const isRunning = () => this.cluster.processes.pids().includes(pid);
    rmSync(file, { force: true });
    if (isRunning()) process.kill(pid, 'SIGUSR2');
    for (let polls = 0; polls < 3_000 && isRunning(); polls += 1) {
      await sleep(0.01);
      try {
        return JSON.parse(readFileSync(file, 'utf8')) as Peak;
      } catch {
        // The file is not complete yet.
      }
    }
    return null;
  }
}
