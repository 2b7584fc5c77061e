import { expect, it } from '@jest/globals';
import { ScenarioCluster } from './scenario-cluster.js';

it('offers the same token after a controller restart, although heartbeats omitted the last writes', () => {
  const scenario = new ScenarioCluster();
  const run = (...commands: string[]) => commands.flatMap((command) => scenario.execute(command));
  const puts = (worker: number) => ['a', 'c', 'd', 'e', 'f', 'g'].map((key) => `put ${worker} ${key} value`);
  const token = () => scenario.cluster.controllers[0]?.run?.controller.status().unconfirmedDataLoss?.token;
  try {
    run('cluster workers=4 partitions=4', ...puts(3), 'run 2000', 'crash 3', 'run 1000', ...puts(4));
    run('crash 4 2', 'wipe 2', 'start 2 3', 'run 20000');
    const first = token();
    expect(first).toBeDefined();
    run('controller stop', 'controller start', 'run 30000');
    expect(token()).toBe(first);
  } finally {
    scenario.end();
  }
});
