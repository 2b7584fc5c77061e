/**
 * The log archive while scaling replaces all replicas of a partition with ones that are built from snapshots.
 *
 * @level gate
 */
import { afterEach, expect, it } from '@jest/globals';
import { present } from '../present.js';
import { ScenarioCluster } from './scenario-cluster.js';

let scenario: ScenarioCluster;
afterEach(() => scenario.end());

const run = (...commands: string[]) => commands.flatMap((command) => scenario.execute(command));
const controller = () => present(scenario.cluster.controllers[0]?.run).controller;
const voters = () => present(controller().controllerView().record?.partitions[0]).voters.map(({ id }) => id);

it.each([1, 3])(
  'moving all %i replicas leaves no gap, and does not wait for the archive interval',
  (factor) => {
    scenario = new ScenarioCluster((profile) => {
      profile.logEveryMs = 600_000;
    });
    run(`cluster workers=${2 * factor} partitions=1 factor=${factor} log=10000000`, 'run 10000');
    const { first } = present(scenario.cluster.logArchive.latest);
    for (let turn = 0; turn < 42; turn += 1) run(...Array<string>(100).fill('&put 1 key x'), 'run 100');
    scenario.cluster.logArchive.delayMs = 10_000;
    const former = voters();
    run('run 6000', ...former.map((id) => `remove ${id.slice(1)}`));
    run('run 3000');
    expect(controller().status().waitingFor).toBe('its log to be archived');
    const hasFormer = () => voters().some((id) => former.includes(id));
    for (let step = 0; step < 600 && hasFormer(); step += 1) run('run 100');
    expect(hasFormer()).toBe(false);
    run(...former.map((id) => `crash ${id.slice(1)}`));
    controller().log.finish();
    run('run 60000');
    expect(scenario.cluster.logArchive.latest).toMatchObject({
      first,
      partitions: [[expect.any(Number), 4_200, 0]],
    });
  },
);
