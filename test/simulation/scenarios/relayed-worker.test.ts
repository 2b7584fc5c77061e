/**
 * Replica moves and repairs while the controller reaches one worker only through the others.
 *
 * @level full
 */
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { nextFormat } from '../../support/next-format.js';
import { checkVersions } from '../checkers/version-witness.js';
import { present } from '../present.js';
import { ScenarioCluster } from './scenario-cluster.js';

let scenario: ScenarioCluster;

const run = (...commands: string[]) => commands.flatMap((command) => scenario.execute(command));
const status = () => present(scenario.cluster.controllers[0]?.run).controller.status();
const voters = () =>
  new Set(present(scenario.cluster.ring).partitions.flatMap((record) => record.voters.map(({ id }) => id)));

afterEach(() => scenario.end());

/** Worker 1 is not used: no real peer dials the lowest ID, so it has no relay after it has lost its disk. */
function cutOffWorker2(firewall: string): void {
  scenario.cluster.network.refusesBlocked = firewall === 'rejects';
  run('partition c|2');
}

describe.each(['drops', 'rejects'])('behind a firewall that %s packets', (firewall) => {
  describe.each([
    ['was connected before', []],
    ['has restarted since', ['crash 2', 'start 2']],
    ['has lost its disk since', ['wipe 2', 'start 2']],
    ['is unknown to a new controller', ['controller stop', 'controller start']],
  ])('with a relayed worker that %s', (_, history) => {
    it.each([
      ['another worker is drained', 'remove 4'],
      ['a failed worker is replaced', 'crash 4'],
    ])('%s', (_title, command) => {
      scenario = new ScenarioCluster();
      run('cluster workers=4 partitions=16', 'put 1 key one');
      cutOffWorker2(firewall);
      run('run 5000', ...history, 'run 30000', command, 'run 40000');

      expect(voters()).toEqual(new Set(['w1', 'w2', 'w3']));
      expect(status().partitions).toMatchObject({ fullyReplicated: 16, withoutQuorum: 0, moving: 0 });
      expect(run('get 2 key')[0]).toMatch(/^one/);
      expect(checkVersions(scenario.history())).toBeUndefined();
    });
  });

  it('a worker stays in service, and is declared dead when it crashes', () => {
    scenario = new ScenarioCluster();
    run('cluster workers=4 partitions=16', 'run 15000');
    cutOffWorker2(firewall);
    run('run 60000');
    for (let sample = 0; sample < 20; sample += 1) {
      run('run 200');
      expect(status().phase).toBe('ready');
    }
    run('crash 2', 'run 4000');
    expect(status().workers[1]).toMatchObject({ id: 'w2', state: 'unreachable' });
    expect(status().partitions.withoutQuorum).toBe(0);
  });
});

it.each([
  ['c1', 'w2'],
  ['w2', 'c1'],
])('replaces a failed worker while large packets from %s to %s are dropped', (from, to) => {
  scenario = new ScenarioCluster();
  run('cluster workers=4 partitions=128', 'run 15000');
  scenario.cluster.network.dropPackets(from, to, (bytes) => (bytes > 1_400 ? 1 : 0));
  run('crash 4', 'run 8000');
  expect(status().partitions.withoutQuorum).toBe(0);
  run('run 60000');
  expect(voters()).toEqual(new Set(['w1', 'w2', 'w3']));
  expect(status().partitions.fullyReplicated).toBe(128);
});

it('moves no primary while the relayed worker serves its partitions', () => {
  scenario = new ScenarioCluster();
  run('cluster workers=4 partitions=16', 'run 15000');
  const before = run('status');
  run('partition c|2', 'run 60000');
  expect(run('status')).toEqual(before);
  expect(status().phase).toBe('ready');
});

describe('after an upgrade to a release with a new data format', () => {
  const format = () => present(scenario.cluster.ring).formatVersion;

  beforeEach(() => {
    scenario = new ScenarioCluster((profile) => {
      profile.upgrades = true;
      profile.limits = { ...profile.limits, rollbackWindowMs: 30_000 };
    });
    run('cluster workers=4 partitions=4');
    scenario.cluster.upgrade.hasStarted = true;
    run('crash 1 2 3 4', 'start 1 2 3 4', 'run 5000', 'partition c|2', 'run 5000');
  });

  it('keeps the format if the relayed worker returns to the previous release', () => {
    scenario.cluster.upgrade.hasStarted = false;
    run('crash 2', 'start 2', 'run 40000');
    expect(format()).toBe(nextFormat - 1);

    // The rollback window starts again with that worker's upgrade.
    scenario.cluster.upgrade.hasStarted = true;
    run('crash 2', 'start 2', 'heal', 'run 20000');
    expect(format()).toBe(nextFormat - 1);
    run('run 15000');
    expect(format()).toBe(nextFormat);
  });

  it('leaves the replicas on a relayed worker whose capabilities are unknown', () => {
    run('run 30000');
    expect(format()).toBe(nextFormat);
    run('controller stop', 'controller start', 'run 40000');
    expect(voters()).toContain('w2');
  });
});
