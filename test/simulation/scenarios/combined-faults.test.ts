/**
 * Progress and readiness when a second fault follows one that the cluster has already handled.
 *
 * @level gate
 */
import { afterEach, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { inSyncVoters } from '../../../core/control/status/out-of-sync-partitions.js';
import { assessRestartSafety } from '../../../core/control/status/restart-safety.js';
import { present } from '../present.js';
import { ScenarioCluster } from './scenario-cluster.js';

let scenario: ScenarioCluster;
afterEach(() => scenario.end());

const run = (...commands: string[]) => commands.flatMap((command) => scenario.execute(command));
const node = (number: number) => present(scenario.cluster.node(`w${number}`));
const unfitReason = (number: number) => present(node(number).run).worker.unfitReason();
const keys = Array.from({ length: 24 }, (_, index) => `key${index}`);

function start(workers: number): void {
  scenario = new ScenarioCluster();
  run(`cluster workers=${workers} partitions=8`, 'run 5000');
}

it.each<[string, number, () => unknown]>([
  ['another disk is slow', 3, () => (node(1).disk.syncDelayMs = 200)],
  ['another disk is slow', 4, () => (node(1).disk.syncDelayMs = 200)],
  ['its connection to a peer is broken', 3, () => run('partition 2|3')],
  ['its connection to the controller is broken', 4, () => run('partition 2|c')],
])('replaces a primary whose disk stalls while %s, with %i workers', (_name, workers, firstFault) => {
  start(workers);
  firstFault();
  run('run 8000');
  node(2).disk.stalled = 'syncs';
  run(...keys.map((key) => `&put 3 ${key} early`), 'run 5000');
  expect(unfitReason(2)).toContain('its disk');
  for (const key of keys) expect(run(`put 3 ${key} late`)).toEqual([expect.stringMatching(/^applied/)]);
});

it.each([
  [2, 3],
  [3, 3],
  [2, 4],
  [3, 4],
  [4, 4],
])('reports unavailable partitions within ten seconds if %i of %i disks stall', (stalled, workers) => {
  start(workers);
  const status = () => present(scenario.cluster.controllers[0]?.run).controller.status();
  const seenByWorker = () =>
    status().workers.filter(({ id }) => present(node(3).run).worker.isDiskStalled(id));
  for (let number = 1; number <= stalled; number += 1) node(number).disk.stalled = 'syncs';
  run(...keys.map((key) => `&put 3 ${key} early`));
  for (const waitMs of [10_000, 20_000]) {
    run(`run ${waitMs}`);
    expect(status()).toMatchObject({
      phase: 'unavailable',
      waitingFor: expect.stringContaining('have stalled on w'),
    });
    expect(seenByWorker()).toHaveLength(stalled);
  }
  scenario.cluster.heal();
  run('recovered', 'run 60000');
  expect([status().phase, seenByWorker()]).toEqual(['ready', []]);
});

it.each<[string, (primary: number, follower: number) => string[]]>([
  ['has a broken connection to the primary', (primary, follower) => [`partition ${primary}|${follower}`]],
  ['cannot send to the primary', (primary, follower) => [`one-way ${follower}>${primary}`]],
  ['has crashed', (_, follower) => [`crash ${follower}`]],
  ['has lost its volume', (_, follower) => [`wipe ${follower}`, `start ${follower}`]],
  ['has discarded its log', (_, follower) => [`corrupt-log ${follower}`, `start ${follower}`]],
])('reports whether writes fail if one follower has a stalled disk and the other %s', (_name, fault) => {
  scenario = new ScenarioCluster((profile) => void Object.assign(profile.limits, defaultLimits));
  run('cluster workers=4 partitions=1', 'run 15000', 'put 1 key early');
  const worker = (number: number) => present(node(number).run).worker;
  const numberOf = ({ id }: { id: string }) => Number(id.slice(1));
  const record = present(worker(1).ring()?.partitions[0]);
  const primary = numberOf(record.primary);
  const followers = record.voters.map(numberOf).filter((number) => number !== primary);
  const bystander = present([1, 2, 3, 4].find((number) => ![primary, ...followers].includes(number)));
  const observed = () => ({
    writes: run(`put ${bystander} key late`)[0]?.startsWith('applied'),
    controller: present(scenario.cluster.controllers[0]?.run).controller.status().phase !== 'unavailable',
    worker: !worker(bystander).isPrimaryBlocked(0),
  });
  node(present(followers[0])).disk.stalled = 'syncs';
  run('run 8000');
  expect(observed()).toEqual({ writes: true, controller: true, worker: true });
  run(...fault(primary, present(followers[1])), 'run 5000');
  for (const waitMs of [0, 30_000, 60_000]) {
    run(`run ${waitMs}`);
    const { writes, ...reports } = observed();
    expect(reports).toEqual({ controller: writes, worker: writes });
  }
  scenario.cluster.heal();
  run('recovered', 'run 5000');
  expect(observed()).toEqual({ writes: true, controller: true, worker: true });
});

it('does not allow the restart of a slow worker while another disk is stalled', () => {
  scenario = new ScenarioCluster((profile) => void Object.assign(profile.limits, defaultLimits));
  run('cluster workers=3 partitions=8', 'run 15000');
  node(1).disk.syncDelayMs = 2_600;
  run('run 12000');
  node(2).disk.stalled = 'syncs';
  run('run 20000');
  const view = present(scenario.cluster.controllers[0]?.run).controller.controllerView();
  expect(assessRestartSafety(view).map(({ safe }) => safe)).toEqual([false, false, false]);
});

it('does not count stalled disks toward the quorum that an eviction must leave', () => {
  start(3);
  for (const number of [1, 2]) node(number).disk.stalled = 'syncs';
  run('run 30000');
  const view = present(present(scenario.cluster.controllers[0]?.run).controller.controllerView().view);
  const counted = view.record.partitions.flatMap((_, partition) => inSyncVoters(view, partition));
  expect(new Set(counted.map(({ id }) => id))).toEqual(new Set(['w3']));
});

it.each([
  [1_000, false],
  [4_800, true],
])('reports a problem only if writes time out while every sync takes %i ms', (syncDelayMs, isFailing) => {
  scenario = new ScenarioCluster((profile) => void Object.assign(profile.limits, defaultLimits));
  run('cluster workers=3 partitions=8', 'run 15000');
  for (const number of [1, 2, 3]) node(number).disk.syncDelayMs = syncDelayMs;
  for (const key of keys) run(`&put 3 ${key} early`, 'run 500');
  const phases = new Set<string>();
  const responses = keys.flatMap((key) => {
    phases.add(present(scenario.cluster.controllers[0]?.run).controller.status().phase);
    return run(`&put 3 ${key} value`, 'run 500');
  });
  const applied = [...responses, ...run('run 6000')].filter((line) => line.includes(') applied'));
  expect([applied.length < keys.length, ...phases]).toEqual([isFailing, isFailing ? 'unavailable' : 'ready']);
});

it('reports no unavailable partitions while all tables stall but writes succeed', () => {
  start(3);
  for (const number of [1, 2, 3]) node(number).disk.stalled = 'table';
  run(...keys.map((key) => `put 3 ${key} early`), 'run 20000');
  for (const key of keys) expect(run(`put 3 ${key} late`)).toEqual([expect.stringMatching(/^applied/)]);
  expect(present(scenario.cluster.controllers[0]?.run).controller.status().partitions.withoutQuorum).toBe(0);
});

it('keeps a degraded worker out of service without a controller, until its fault ends', () => {
  start(4);
  run('partition 1|2', 'run 5000', 'controller stop', 'run 30000');
  expect([1, 2].map(unfitReason)).toEqual([null, expect.stringContaining('its network')]);
  run('heal', 'run 15000');
  expect(unfitReason(2)).toBeNull();
});

it('takes a worker out of service without a controller only while it reaches no quorum', () => {
  start(3);
  run('controller stop', 'run 5000');
  expect(unfitReason(2)).toBeNull();
  run('isolate 2', 'run 3000');
  expect([1, 2].map(unfitReason)).toEqual([null, expect.stringContaining('cannot reach a quorum')]);
  run('heal', 'run 5000');
  expect(unfitReason(2)).toBeNull();
});

it.each([
  ['the primary', '1', true],
  ['one follower', '2', false],
  ['both followers', '2 3', true],
])(
  'tells all workers whether writes fail after a restart of %s without a controller',
  (_name, positions, isFailing) => {
    scenario = new ScenarioCluster();
    run('cluster workers=3 partitions=1', 'put 1 key early', 'run 15000');
    const worker = (number: number) => present(node(number).run).worker;
    const primary = Number(worker(1).ring()?.partitions[0]?.primary.id.slice(1));
    const restarted = positions.replace(/\d/g, (position) =>
      String(((primary + Number(position) - 2) % 3) + 1),
    );
    const observed = () => [
      run('put 1 key late')[0]?.startsWith('applied') === false,
      ...[1, 2, 3].map((number) => worker(number).isPrimaryBlocked(0)),
    ];
    run('controller stop', `crash ${restarted}`, `start ${restarted}`, 'run 5000');
    expect(observed()).toEqual(Array(4).fill(isFailing));
    run('controller start', 'recovered', 'run 1000');
    expect(observed()).toEqual(Array(4).fill(false));
  },
);
