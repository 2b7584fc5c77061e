/**
 * The log archive when its controller or its interval changes while clients write.
 *
 * @level gate
 */
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { present } from '../present.js';
import { ScenarioCluster } from './scenario-cluster.js';

let scenario: ScenarioCluster;
const run = (...commands: string[]) => commands.flatMap((command) => scenario.execute(command));
const leader = () => present(scenario.cluster.controllers[0]);
const latest = () => present(scenario.cluster.logArchive.latest);

/** Writes to all partitions for `ms` milliseconds. */
function write(ms: number): void {
  for (let elapsed = 0; elapsed < ms; elapsed += 50) run(`&put 1 key${elapsed % 350} x`, 'run 50');
}

/** Returns a function that checks that later restore points continue the current archive. */
function rememberArchive(): () => void {
  const { number, first, fromEpoch } = latest();
  return () => {
    expect(latest().number).toBeGreaterThan(number + 1);
    expect(latest()).toMatchObject({ first, fromEpoch });
  };
}

beforeEach(() => {
  scenario = new ScenarioCluster((profile) => {
    profile.logEveryMs = 4_000;
  });
  run('cluster workers=3 partitions=2 controllers=2 lease=200 log=10000000');
  write(9_000);
});
afterEach(() => scenario.end());

it('continues the archive after a controller has written its final restore point', () => {
  const expectContinuation = rememberArchive();
  present(leader().run).controller.log.finish();
  write(2_000);
  leader().stop();
  write(10_000);
  expectContinuation();
});

it('continues the archive after a controller has crashed', () => {
  const expectContinuation = rememberArchive();
  leader().stop();
  write(10_000);
  expectContinuation();
});

it('continues the archive after its interval has changed, without ending the archiving sessions', () => {
  const expectContinuation = rememberArchive();
  const { log } = present(leader().run).controller;
  const { everyMs, ...spec } = present(scenario.cluster.logArchive.spec);
  log.configure({ ...spec, everyMs: 100 * everyMs });
  write(10_000);
  // Only the running sessions know which files they have stored since the latest restore point.
  const archivedSeq = log.archivedSeq(0);
  scenario.cluster.logArchive.delayMs = 500;
  log.configure({ ...spec, everyMs });
  write(300);
  expect(log.archivedSeq(0)).toBeGreaterThanOrEqual(archivedSeq);
  expect(archivedSeq).toBeGreaterThan(0);
  write(10_000);
  expectContinuation();
});
