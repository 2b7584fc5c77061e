/** Rolls back a disk during a ring store outage, in which no controller can verify it. */
import { afterEach, expect, it } from '@jest/globals';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { present } from '../present.js';
import { ScenarioCluster } from './scenario-cluster.js';

let scenario: ScenarioCluster;
afterEach(() => {
  enableAllRules();
  scenario.end();
});

const run = (...commands: string[]) => commands.flatMap((command) => scenario.execute(command));

/** Workers 3 (the primary) and 1 acknowledge a write. Both lose power, and 1 returns without that write. */
function rollBack(afterwards: string[]): string | undefined {
  scenario = new ScenarioCluster();
  run('cluster workers=3', 'run 8000', 'store down', 'crash 1', 'start 1', 'run 5000');
  run('put 3 key old', 'run 2000', 'partition 2|1,3', 'run 5000');
  const world = scenario.cluster;
  const { engine } = present(world.node('w1')).disk;
  const image = engine.image();
  expect(run('put 3 key new')[0]).toMatch(/^applied/);
  run('run 3000', 'power 1 3');
  world.invariants.storeRestored(engine.storeId);
  world.lostStores.add(engine.storeId);
  engine.restore(image);
  run('run 1000', 'heal', 'partition 2|3', ...afterwards, 'run 20000');
  return run('heal', 'store up', 'run 20000', 'get 2 key').at(-1);
}

const restartTwice = ['start 1 3', 'run 3000', 'crash 1', 'start 1'];

// Through a relay, the controller receives no boot history.
it.each([
  ['once', ['partition c|1', 'start 1 3']],
  ['twice', ['partition c|1', ...restartTwice]],
])('does not approve a rolled-back worker that starts %s behind a relay', (_, afterwards) => {
  expect(rollBack(afterwards)).toMatch(/^new/);
  scenario.end();
  disableRule('approval-needs-earlier-boot');
  expect(() => rollBack(afterwards)).toThrow('committed');
});

it('ignores a rolled-back worker that its peers have wrongly approved', () => {
  disableRule('approval-needs-earlier-boot');
  expect(rollBack(restartTwice)).toMatch(/^new/);
  scenario.end();
  disableRule('unverified-boots-tracked');
  expect(() => rollBack(restartTwice)).toThrow('committed');
});
