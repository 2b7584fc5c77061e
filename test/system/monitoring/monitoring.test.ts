/**
 * Tests the dashboards and alerts with a real Prometheus and a real cluster under load. On a healthy cluster
 * every expression returns data. After a fault the relevant alerts fire, and they clear on recovery. The
 * alerting rules are the shipped ones, with shortened durations.
 *
 * @level nightly
 */
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { alertGroups } from '../../../tools/monitoring/alerts.js';
import { dashboards } from '../../../tools/monitoring/dashboards.js';
import { buildRulesFile } from '../../../tools/monitoring/rules-file.js';
import { scaleRuleDurations } from '../../../tools/monitoring/time-scaled-rules.js';
import { ProcessCluster, sleep } from '../harness/cluster.js';
import { RunningPrometheus } from './prometheus.js';
import { SmallDisks } from '../disks/small-disks.js';
import { SteadyLoad } from './steady-load.js';
import { describeWith } from '../../support/conditional-tests.js';
import { until } from '../../support/until.js';

const workers = 4;
const keys = Array.from({ length: 48 }, (_, index) => `key-${index}`);
const diskBytes = 96 * 1024 * 1024;
/** Shortens durations 60-fold (five minutes become five seconds). Rate windows are 10 s, or ten scrapes. */
const rules = scaleRuleDurations(buildRulesFile(alertGroups), 60, 10);

/**
 * Metrics whose expressions may be empty on a healthy cluster, with the reason. All others must return a
 * value.
 */
const emptyInHealth: Record<string, string> = {
  kvorum_controller_failover_duration_seconds: 'quantiles of failovers, of which there are none',
  kvorum_controller_ring_write_duration_seconds:
    'time of changes of the ring document, of which there are none',
  kvorum_cluster_repair_remaining_seconds: 'an estimate may be open for moments',
};

/** Alerts that may legitimately fire when other tests slow down the host. */
const ofSlowMachines = [
  'KvorumHighWriteLatency',
  'KvorumSlowDisk',
  'KvorumEventLoopLagging',
  'KvorumReplicaLagging',
];

interface ShownDashboard {
  uid: string;
  panels: { title: string; targets?: { expr: string }[] }[];
  annotations: { list: { expr: string }[] };
}

const shown = dashboards.map(({ json }) => json as unknown as ShownDashboard);

jest.setTimeout(600_000);
let cluster: ProcessCluster;
let prometheus: RunningPrometheus;
let load: SteadyLoad;
let urls: string[];
const disks = new SmallDisks(['worker-1'], diskBytes);

function signal(pids: readonly number[], name: NodeJS.Signals): void {
  for (const pid of pids) process.kill(pid, name);
}

beforeAll(async () => {
  const options = [
    '--partitions',
    '16',
    '--replacement-delay',
    '1h',
    '--heartbeat-timeout',
    '4s',
    '--peer-idle-timeout',
    '4s',
  ];
  cluster = await ProcessCluster.start(options, disks);
  urls = Array.from({ length: workers }, (_, index) => cluster.workerUrl(index));
  load = new SteadyLoad({ urls, keys });
  prometheus = await RunningPrometheus.start(cluster.port, workers, rules);
});

afterAll(async () => {
  await load.stop();
  await prometheus.stop();
  await cluster.stop();
});

describeWith('prometheus', 'small disks')('a healthy cluster under load', () => {
  it('Prometheus scrapes well-formed metrics from every process of a cluster', async () => {
    await until('all targets are up', async () => {
      const up = await prometheus.query('up == 1');
      return up.length === workers + 1;
    });
    for (const url of [cluster.controller, cluster.workerUrl(0)]) {
      const text = await (await fetch(`${url}/metrics`)).text();
      const output = execFileSync('promtool', ['check', 'metrics'], { input: text, encoding: 'utf8' });
      expect(output).toBe('');
    }
  });

  it('every dashboard query returns a value for a healthy cluster under load', async () => {
    const expressions = shown.flatMap(({ uid, panels }) =>
      panels.flatMap(({ title, targets = [] }) =>
        targets.map(({ expr }) => ({ place: `${uid}: ${title}: ${expr}`, expr: inThisCluster(expr) })),
      ),
    );
    expect(expressions.length).toBeGreaterThan(60);
    await allHaveNumbers(expressions);
  });

  it('a healthy cluster exports every series that the alerting rules use', async () => {
    const series = new Set(
      alertGroups
        .flatMap(({ alerts }) => alerts)
        .flatMap(({ expr }) => [...expr.matchAll(/[a-z]\w*\{[^}]*\}/g)].map(([selector]) => selector)),
    );
    expect(series.size).toBeGreaterThan(30);
    await allHaveNumbers([...series].map((expr) => ({ place: expr, expr })));
  });

  it('Prometheus evaluates every alerting rule and dashboard annotation without errors', async () => {
    for (const { annotations } of shown) {
      for (const { expr } of annotations.list)
        expect(await prometheus.query(inThisCluster(expr))).toEqual([]);
    }
    await until('every rule is evaluated', async () => (await prometheus.unhealthyRules()).length === 0);
  });

  it('no alert fires for a healthy cluster under load', async () => {
    let firing: string[] = [];
    await until(
      () => `no alert fires, but ${firing.join(', ')}`,
      async () => {
        firing = (await prometheus.firing()).map(({ name }) => name);
        return firing.every((name) => ofSlowMachines.includes(name));
      },
      180_000,
    );
  });
});

function inThisCluster(expression: string): string {
  return expression
    .replaceAll('$namespace', 'local')
    .replaceAll('$cluster', 'kvorum')
    .replaceAll('$worker', 'worker-1')
    .replaceAll('$__rate_interval', '15s');
}

async function allHaveNumbers(expressions: { place: string; expr: string }[]): Promise<void> {
  let empty: string[] = [];
  await until(
    () => `expressions without a number:\n${empty.join('\n')}\n`,
    async () => {
      empty = [];
      for (const { place, expr } of expressions) {
        if ((await prometheus.query(expr)).length > 0) continue;
        if (!Object.keys(emptyInHealth).some((name) => expr.includes(name))) empty.push(place);
      }
      return empty.length === 0;
    },
  );
}

describeWith('prometheus', 'small disks')('a cluster with faults', () => {
  it('the alerts for a worker outage, under-replication and quorum loss fire when workers stop, and clear when they resume', async () => {
    const [first, second] = [await cluster.pidOf('worker-2'), await cluster.pidOf('worker-3')];
    try {
      signal([first], 'SIGSTOP');
      const down = await prometheus.fires('KvorumWorkerDown');
      expect(down.labels).toMatchObject({ worker: 'worker-2', cluster: 'kvorum', severity: 'warning' });
      expect(down.annotations.summary).toBe('Worker worker-2 in local/kvorum is down');
      await prometheus.fires('KvorumUnderReplicated');
      await prometheus.fires('KvorumNotScraped');
      expect((await prometheus.firing()).map(({ name }) => name)).not.toContain('KvorumQuorumLost');
      signal([second], 'SIGSTOP');
      const lost = await prometheus.fires('KvorumQuorumLost');
      expect(lost.annotations.description).toMatch(/^[1-9]\d* partitions cannot be read or written/);
    } finally {
      signal([first, second], 'SIGCONT');
    }
    await prometheus.clears(
      'KvorumQuorumLost',
      'KvorumWorkerDown',
      'KvorumNotScraped',
      'KvorumUnderReplicated',
    );
  });

  it('the KvorumControllerDown alert fires during a controller outage and clears afterwards', async () => {
    const controller = await cluster.controllerPid();
    try {
      signal([controller], 'SIGSTOP');
      await prometheus.fires('KvorumControllerDown');
    } finally {
      signal([controller], 'SIGCONT');
    }
    await prometheus.clears('KvorumControllerDown');
  });

  it('the KvorumHighWriteLatency alert fires while followers are slow and clears afterwards', async () => {
    await cluster.settled();
    await prometheus.clears('KvorumHighWriteLatency');
    const backups = await Promise.all(['worker-2', 'worker-3', 'worker-4'].map((id) => cluster.pidOf(id)));
    const own = await keysOf('worker-1');
    load.setTargets({ urls: [cluster.workerUrl(0)], keys: own });
    let over = false;
    const flapping = flap(backups, () => over);
    try {
      const slow = await prometheus.fires('KvorumHighWriteLatency');
      expect(slow.annotations.description).toMatch(
        /^The p99 time until a write is durable on a quorum is ([5-9]\d\d(\.\d+)?ms|[1-9][\d.]*s)/,
      );
    } finally {
      over = true;
      await flapping;
      load.setTargets({ urls, keys });
    }
    await prometheus.clears('KvorumHighWriteLatency');
  });

  it('the KvorumDiskNearlyFull alert fires when a disk is nearly full and clears when space is freed', async () => {
    disks.fill('worker-1', diskBytes * 0.1);
    const full = await prometheus.fires('KvorumDiskNearlyFull');
    expect(full.labels).toMatchObject({ instance: 'worker-1', component: 'worker' });
    expect(full.annotations.description).toMatch(/^(\d|1[0-4])(\.\d+)?% of the disk is free/);
    disks.freeSpace('worker-1');
    await prometheus.clears('KvorumDiskNearlyFull');
  });
});

/** Returns the keys for which the worker is the primary. */
async function keysOf(worker: string): Promise<string[]> {
  return until(`${worker} is primary of some keys`, async () => {
    const placed = await Promise.all(keys.map(async (key) => ({ key, ...(await cluster.explain(key)) })));
    const own = placed.filter(({ primary }) => primary === worker).map(({ key }) => key);
    return own.length > 0 ? own : undefined;
  });
}

/** Pauses the processes most of the time, but never long enough for them to be declared dead. */
async function flap(pids: readonly number[], over: () => boolean): Promise<void> {
  while (!over()) {
    signal(pids, 'SIGSTOP');
    await sleep(1_000);
    signal(pids, 'SIGCONT');
    await sleep(300);
  }
}
