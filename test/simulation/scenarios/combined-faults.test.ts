/** Progress and readiness when a second fault follows one that the cluster has already handled. */
import { afterEach, expect, it } from '@jest/globals';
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
