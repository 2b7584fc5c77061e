/**
 * Rolls back a disk during a ring store outage, in which no controller can verify it.
 *
 * @level gate
 */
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

/** Creates a cluster. A relayed store report would reveal a rollback, but a vote can precede it, so it is lost. */
function start(): void {
  scenario = new ScenarioCluster();
  run('cluster workers=3', 'run 8000', 'store down');
  present(scenario.cluster.controllers[0]?.run).losesRelayedReports = true;
}

/** Returns a function that rolls the worker's disk back to its current state. */
function snapshot(worker: string): () => void {
  const world = scenario.cluster;
  const { engine } = present(world.node(worker)).disk;
  const image = engine.image();
  return () => {
    world.invariants.storeRestored(engine.storeId);
    world.lostStores.add(engine.storeId);
    engine.restore(image);
  };
}

/** Workers 3 (the primary) and 1 acknowledge a write. Both lose power, and 1 returns without that write. */
function rollBack(afterwards: string[]): string | undefined {
  start();
  run('crash 1', 'start 1', 'run 5000');
  run('put 3 key old', 'run 2000', 'partition 2|1,3', 'run 5000');
  const restore = snapshot('w1');
  expect(run('put 3 key new')[0]).toMatch(/^applied/);
  run('run 3000', 'power 1 3');
  restore();
  run('run 1000', 'heal', 'partition 2|3', ...afterwards, 'run 20000');
  return run('heal', 'store up', 'run 20000', 'get 2 key').at(-1);
}

const restartTwice = ['start 1 3', 'run 3000', 'crash 1', 'start 1'];

it.each([
  ['once', ['partition c|1', 'start 1 3']],
  ['twice', ['partition c|1', ...restartTwice]],
])('does not approve a rolled-back worker that starts %s behind a relay', (_, afterwards) => {
  // Leave the detection to the peers.
  disableRule('fence-carries-boot-history');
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

/** Worker 1 loses a write after it has reported its new position only to the controller. */
function loseEntry(): void {
  run('partition 2|1,3', 'run 5000');
  const restore = snapshot('w1');
  expect(run('put 3 key new')[0]).toMatch(/^applied/);
  run('isolate 3', 'partition c|2', 'run 1000', 'power 1');
  restore();
  run('heal', 'isolate 2', 'partition c|1,3', 'start 1', 'run 3000');
  run('heal', 'isolate 3', 'partition c|1', 'run 20000');
}

/** Worker 2 helps to select worker 1, loses that promise, and then receives a write from the old primary. */
function losePromise(): void {
  run('isolate 3', 'partition 1|2');
  const restore = snapshot('w2');
  run('run 6000', 'power 2');
  restore();
  run('heal', 'isolate 3', 'partition c|1,2', 'start 2', 'run 3000');
  run('heal', 'isolate 1', 'partition c|2,3', 'run 3000', 'put 3 key new');
  run('heal', 'isolate 2', 'run 15000');
}

it.each([
  ['fence-carries-boot-history', loseEntry, /^new/],
  ['approval-carries-promises', losePromise, /^old/],
] as const)('survives a rollback that no peer can detect, unless `%s` is disabled', (rule, fault, value) => {
  const read = () => {
    start();
    run('put 3 key old', 'run 2000');
    fault();
    return run('heal', 'store up', 'run 20000', 'get 2 key').at(-1);
  };
  expect(read()).toMatch(value);
  scenario.end();
  disableRule(rule);
  expect(read).toThrow('committed');
});
