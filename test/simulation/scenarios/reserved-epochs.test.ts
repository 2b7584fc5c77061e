/**
 * Failovers and handovers while the ring store or the Lease holder is unavailable.
 *
 * @level gate
 */
import { afterEach, expect, it } from '@jest/globals';
import { checkVersions } from '../checkers/version-witness.js';
import { present } from '../present.js';
import { ScenarioCluster } from './scenario-cluster.js';

let scenario: ScenarioCluster;

const run = (...commands: string[]) => commands.flatMap((command) => scenario.execute(command));
const controller = (index: number) => present(scenario.cluster.controllers[index]?.run).controller;
const primaries = () => present(scenario.cluster.ring).partitions.map(({ primary }) => primary.id);
/** Returns a write command. The history checker needs unique values. */
const put = (worker: number, key: string) => `put ${worker} ${key} value${scenario.cluster.nextId()}`;
const keys = Array.from({ length: 16 }, (_, index) => `key${index}`);

function start(options = 'workers=4 partitions=4'): void {
  scenario = new ScenarioCluster();
  run(`cluster ${options} controllers=2 lease=5000`, 'run 15000');
}

/** Waits two seconds, so that with the request deadline each write must succeed within five. */
function expectAvailable(worker: number): void {
  run('run 2000');
  for (const key of keys) expect(run(put(worker, key))).toEqual([expect.stringMatching(/^applied/)]);
}

afterEach(() => {
  scenario.cluster.heal();
  expect(run('recovered')).toEqual(['recovered']);
  expect(checkVersions(scenario.history())).toBeUndefined();
  scenario.end();
});

it('completes a handover during which the ring store fails', () => {
  start();
  run('drain 1');
  for (let step = 0; step < 1_000 && controller(0).controllerView().batches.length === 0; step += 1)
    run('run 1');
  expect(primaries()).toContain('w1');
  run('store down');
  expectAvailable(2);
  expect(primaries()).not.toContain('w1');
});

it('survives two successive crashes without the ring store, and reports that it is behind', () => {
  start();
  run('store down', 'run 12000', 'crash 1');
  expectAvailable(3);
  run('run 6000', 'start 1', 'run 5000', 'crash 2');
  expectAvailable(3);
  expect(controller(0).status().ringStore).toMatchObject({ isFailing: true, unrecordedPartitions: 2 });
  run('store up', 'start 2', 'recovered', 'run 10000');
  expect(controller(0).status().ringStore).toMatchObject({ isFailing: false, unrecordedPartitions: 0 });
});

it('fails over while ring updates take seconds', () => {
  start();
  scenario.cluster.ringStore.profile.delayMs = 2_400;
  run('crash 1');
  expectAvailable(2);
  scenario.cluster.ringStore.profile.delayMs = 2;
});

it('lets the standby continue from unrecorded elections when the acting controller fails with a worker', () => {
  start();
  run('store down', 'crash 1', 'run 3000', 'start 1', 'run 5000');
  expect(controller(1).ring()).toEqual(controller(0).ring());
  expect(controller(1).isActing).toBe(false);
  run('controller stop', 'power 2');
  expectAvailable(3);
});

it.each(['up', 'down'])(
  'has one acting controller despite different views, with the ring store %s',
  (state) => {
    start();
    const { network } = scenario.cluster;
    network.block('c2', 'w1');
    run(`store ${state}`, 'partition 1,c|2', 'run 20000');
    const { ring } = scenario.cluster;
    for (let step = 0; step < 100; step += 1) {
      run('run 200');
      expect([controller(0).isActing, controller(1).isActing]).toEqual([true, false]);
    }
    expect(scenario.cluster.ring?.partitions).toEqual(ring?.partitions);
    expectAvailable(3);
  },
);

it('leaves failovers to the standby if the ring store fails before the Lease holder reads its reservation', () => {
  start();
  const version = (index: number) => controller(index).ring()?.version ?? 0;
  scenario.cluster.controllers[1]?.stop();
  scenario.cluster.controllers[1]?.start();
  for (let step = 0; step < 15_000 && version(1) <= version(0); step += 1) run('run 1');
  run('store down', 'crash 1');
  expectAvailable(2);
  run('run 10000');
  expect([controller(0).isActing, controller(1).isActing]).toEqual([false, true]);
});

it('keeps a standby passive on the minority side of a network partition', () => {
  start('workers=3 partitions=4');
  for (const id of ['w2', 'w3']) scenario.cluster.network.block(id, 'c2');
  run('isolate 1', 'run 15000');
  expect(controller(1).isActing).toBe(false);
});

it('fails over without the Lease while most workers are reached through a relay', () => {
  start();
  scenario.cluster.controllers[1]?.stop();
  run('store down', 'partition c|1,2', 'run 12000', 'crash 3');
  expectAvailable(4);
});

it('spends no further epochs on a failover whose quorum may not vote yet', () => {
  start('workers=3 partitions=4');
  run('store down', 'run 12000', 'crash 1', 'run 3000', 'crash 2', 'start 2', 'run 60000');
  expect(controller(0).status()).toMatchObject({ phase: 'unavailable', ringStore: { reservedEpochs: 15 } });
});

it('waits for the ring store once the reserved epochs are exhausted', () => {
  start('workers=3 partitions=1');
  const crashPrimary = () => {
    const worker = present(primaries()[0]).slice(1);
    return run(`crash ${worker}`, 'run 1500', `start ${worker}`, 'run 1500', put(1, 'key')).at(-1);
  };
  run('store down', 'run 12000');
  const outcomes = Array.from({ length: 18 }, crashPrimary);
  expect(outcomes.slice(0, 16)).toEqual(Array(16).fill(expect.stringMatching(/^applied/)));
  expect(outcomes.at(-1)).not.toMatch(/^applied/);
  expect(controller(0).status().ringStore?.reservedEpochs).toBe(0);
});
