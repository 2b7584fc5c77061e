/** @level gate */
import { expect, it } from '@jest/globals';
import { ScenarioCluster } from './scenario-cluster.js';

it('retains a disk with lost writes if a long log sync ends with a snapshot', () => {
  const scenario = new ScenarioCluster(({ limits }) => {
    limits.rejoinDelayMs = 10_000;
  });
  const run = (...commands: string[]) => commands.flatMap((command) => scenario.execute(command));
  try {
    run('cluster workers=3 log=536870912', 'put 1 a one', 'run 2000');
    run('crash 2', 'put 1 a two', 'put 1 a three', 'run 3000');
    run('crash 1', 'wipe 3', 'start 2 3', 'run 20000', 'accept', 'run 40000');
    // A sync must send these entries, which exceed `maxSyncBytes`, once their epoch has ended.
    for (let index = 0; index < 200; index += 1) run(`put 2 b ${index}${'x'.repeat(60_000)}`);
    run('crash 2', 'start 2', 'run 30000', 'drain 3', 'run 3000', 'stay 3', 'run 30000');
    run('crash 3', 'run 1000', 'start 1', 'run 15000', 'start 3', 'run 60000');
    expect(run('retained')).toEqual(['1 stores are retained']);
  } finally {
    scenario.end();
  }
});
