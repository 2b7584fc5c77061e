/**
 * A voter replacement completes or is abandoned, whichever participant fails at whichever step.
 *
 * @level full
 */
import { afterEach, describe, expect, it } from '@jest/globals';
import { PermanentFaultInjector, type PermanentFault } from '../permanent-fault.js';
import { present } from '../present.js';
import { ScenarioCluster } from './scenario-cluster.js';

let scenario: ScenarioCluster;
afterEach(() => scenario.end());

const run = (...commands: string[]) => commands.flatMap((command) => scenario.execute(command));
const record = () => present(scenario.cluster.ring?.partitions[0]);
const node = (id: string | undefined) => present(scenario.cluster.node(present(id)));

function runUntil(isReached: () => boolean): void {
  for (let step = 0; step < 50_000 && !isReached(); step += 1) run('run 0.1');
  expect(isReached()).toBe(true);
}

/** Removes a follower, runs until its replacement is a learner, and returns the participants. */
function startReplacement() {
  scenario = new ScenarioCluster();
  run('cluster workers=4 partitions=1', 'put 1 key early', 'run 5000');
  const primary = node(record().primary.id);
  const followers = record().voters.filter(({ id }) => id !== primary.id);
  const leaving = node(followers[0]?.id);
  scenario.cluster.setDesiredState(leaving, 'remove');
  runUntil(() => record().learners.length > 0);
  return { primary, leaving, staying: node(followers[1]?.id), joining: node(record().learners[0]?.id) };
}

const faults: PermanentFault[] = ['full', 'stalledSyncs', 'down', 'cutFromPeers', 'deaf'];

describe.each(['primary', 'staying', 'leaving', 'joining'] as const)('a fault of the %s replica', (role) => {
  describe.each(['allocated', 'promised'])('once the new epoch is %s', (step) => {
    it.each(faults)('interrupts writes only briefly: %s', (fault) => {
      const participants = startReplacement();
      const victim = participants[role];
      const others = Object.values(participants).filter((other) => other !== victim);
      runUntil(() => record().attempt > record().epoch);
      const { attempt } = record();
      if (step === 'promised') runUntil(() => victim.run?.worker.inspect()[0]?.durablePromise === attempt);
      new PermanentFaultInjector(scenario.cluster, [victim, ...others], fault).begin();
      run('run 3000');
      const coordinator = present(others[1]).id.slice(1);
      for (let write = 0; write < 20; write += 1)
        expect(run(`put ${coordinator} key late${write}`, 'run 500')[0]).toMatch(/^applied/);
    });
  });
});
