/** Replica moves and repairs while the controller reaches one worker only through the others. */
import { afterEach, describe, expect, it } from '@jest/globals';
import { checkVersions } from '../checkers/version-witness.js';
import { present } from '../present.js';
import { ScenarioCluster } from './scenario-cluster.js';

let scenario: ScenarioCluster;

const run = (...commands: string[]) => commands.flatMap((command) => scenario.execute(command));
const status = () => present(scenario.cluster.controllers[0]?.run).controller.status();
const voters = () =>
  new Set(present(scenario.cluster.ring).partitions.flatMap((record) => record.voters.map(({ id }) => id)));

afterEach(() => scenario.end());

describe.each([
  ['was connected before', []],
  ['has restarted since', ['crash 1', 'start 1']],
  ['has lost its disk since', ['wipe 1', 'start 1']],
  ['is unknown to a new controller', ['controller stop', 'controller start']],
])('with a relayed worker that %s', (_, history) => {
  it.each([
    ['another worker is drained', 'remove 4'],
    ['a failed worker is replaced', 'crash 4'],
  ])('%s', (_title, command) => {
    scenario = new ScenarioCluster();
    run('cluster workers=4 partitions=16', 'put 2 key one', 'partition c|1', 'run 5000');
    run(...history, 'run 30000', command, 'run 40000');

    expect(voters()).toEqual(new Set(['w1', 'w2', 'w3']));
    expect(status().partitions).toMatchObject({ fullyReplicated: 16, withoutQuorum: 0, moving: 0 });
    expect(run('get 1 key')[0]).toMatch(/^one/);
    expect(checkVersions(scenario.history())).toBeUndefined();
  });
});

it('moves no primary while the relayed worker serves its partitions', () => {
  scenario = new ScenarioCluster();
  run('cluster workers=4 partitions=16', 'run 15000');
  const before = run('status');
  run('partition c|1', 'run 60000');
  expect(run('status')).toEqual(before);
  expect(status().phase).toBe('ready');
});
