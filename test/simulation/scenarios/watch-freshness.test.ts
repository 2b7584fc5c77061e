/**
 * Watches on an isolated worker, on a simulated cluster with simulated time.
 *
 * @level gate
 */
import { afterEach, describe, expect, it } from '@jest/globals';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import type { WatchRequest } from '../../../node/ports.js';
import { present } from '../present.js';
import type { WorkerRun } from '../worker-node.js';
import { ScenarioCluster } from './scenario-cluster.js';

let scenario: ScenarioCluster;

afterEach(() => {
  enableAllRules();
  scenario.end();
});

const run = (...commands: string[]) => commands.flatMap((command) => scenario.execute(command));

/** Starts a cluster with one partition. Returns its primary and another worker, with their numbers. */
function start() {
  scenario = new ScenarioCluster();
  run('cluster workers=3 partitions=1 factor=3');
  const { nodes } = scenario.cluster;
  const primaryId = present(nodes[0]?.run?.worker.ring()).partitions[0]?.primary.id;
  const at = nodes.findIndex(({ id }) => id === primaryId);
  const member = (index: number) => ({ number: index + 1, run: present(nodes[index]?.run) });
  return { primary: member(at), other: member((at + 1) % 3) };
}

function watchOn({ process, gateway }: WorkerRun, options: Partial<WatchRequest> = {}) {
  const events: string[] = [];
  const watch = gateway.watch(
    { watched: [{ text: '', isPrefix: true }], partitions: [0], since: null, ...options },
    {
      changes: () => events.push('change') > 0,
      live: () => events.push('live') > 0,
      gone: () => void events.push('gone'),
      ended: () => void events.push('ended'),
    },
  );
  process.enter(() => watch.start());
  return { events, watch };
}

describe('a watch on a primary that is cut off by a network partition', () => {
  function eventsAfterIsolation(): string[] {
    const { primary } = start();
    const { events } = watchOn(primary.run);
    run('run 100', `isolate ${primary.number}`, 'run 11000');
    return events;
  }

  it('is closed, so that its client reconnects to another worker', () => {
    expect(eventsAfterIsolation()).toEqual(['live', 'ended']);
  });

  it('wrongly stays open without events when the safety rule watch-needs-quorum is disabled', () => {
    disableRule('watch-needs-quorum');
    expect(eventsAfterIsolation()).toEqual(['live']);
  });

  it('is not reported as up to date until the network partition heals', () => {
    const { primary, other } = start();
    const { watch } = watchOn(primary.run);
    run('run 100', `isolate ${primary.number}`, 'run 4000');
    expect(run(`put ${other.number} 1 new`).join()).not.toContain('not applied');
    const since = watch.positions();
    const eager = watchOn(primary.run, { since });
    const lazy = watchOn(primary.run, { since, confirmsLazily: true });
    run('run 3000');
    expect([eager.events, lazy.watch.isConfirmed()]).toEqual([[], false]);
    run('heal', 'run 2500');
    expect([eager.events, lazy.watch.isConfirmed()]).toEqual([['change', 'live'], true]);
  });
});

it('idle watches stay open without causing continuous read lease renewals on the primary', () => {
  const { primary, other } = start();
  const watches = Array.from({ length: 20 }, () => watchOn(other.run));
  run('run 30000');
  expect(watches.map(({ events }) => events)).toEqual(watches.map(() => ['live']));
  const { worker } = primary.run;
  // One confirmation every two seconds, regardless of the number of watchers.
  expect(worker.stats.readsByRound + worker.stats.readsByLease).toBeLessThan(20);
  expect(worker.inspect()[0]?.leader?.readAt).toBe(-Infinity);
});

it('an idle watch resumes after a failover despite unrelated writes, until its cursor is 90 seconds old', () => {
  scenario = new ScenarioCluster();
  run('cluster workers=3 partitions=1 factor=3 log=1000000 history=10000', 'put 1 other 0');
  const worker = (index: number) => present(scenario.cluster.nodes[index]?.run);
  const watched = [{ text: 'config/', isPrefix: true }];
  const { watch } = watchOn(worker(0), { watched });
  run('run 1000');
  const since = new Map(watch.positions());
  for (let turn = 0; turn < 15; turn += 1) run(`put 2 other ${String(turn).padEnd(1_000, 'x')}`, 'run 4000');
  const resumeAfter = (...commands: string[]) => {
    run(...commands);
    const { events } = watchOn(worker(1), { watched, since });
    run('run 2000');
    return events;
  };
  expect(resumeAfter('crash 1', 'run 5000')).toEqual(['live']);
  // The restarted worker measures the age of its entries from its first checkpoint.
  run('start 1', 'run 5000', 'put 2 other 1', 'run 10000');
  expect(resumeAfter('run 90000', 'put 2 other 1', 'run 10000')).toEqual(['gone']);
});

it.each([false, true])(
  'a watch resumes on a primary that was built from a snapshot (one follower hangs: %s)',
  (hangs) => {
    scenario = new ScenarioCluster(({ limits }) => void Object.assign(limits, { maxSyncBytes: 2_000 }));
    run('cluster workers=3 partitions=1 factor=3 log=1000000', 'put 1 key 0');
    const worker = (index: number) => present(scenario.cluster.nodes[index]?.run);
    const { watch } = watchOn(worker(1));
    run('run 1000');
    const since = new Map(watch.positions());
    for (let turn = 0; turn < 20; turn += 1) run(`put 2 key ${'x'.repeat(300)}`);
    run('run 6000', 'crash 3', 'wipe 3', 'start 3', 'recovered', 'run 30000', 'put 2 key last');
    const { leader, log } = present(worker(2).worker.inspect()[0]);
    expect([leader?.active, log.durable.baseSeq]).toEqual([true, 21]);
    if (hangs) run('pause 1 20000');
    const resumed = watchOn(worker(1), { since });
    run('run 6000');
    expect([...new Set(resumed.events)]).toEqual(['change', 'live']);
    expect(resumed.watch.positions()).toEqual(watch.positions());
  },
);

it('history never grows so large on a small disk that all of it is discarded', () => {
  scenario = new ScenarioCluster();
  run('cluster workers=3 partitions=1 factor=3 log=1000000 history=10000 disk=160000', 'put 1 other 0');
  const worker = present(scenario.cluster.nodes[0]?.run);
  const watched = [{ text: 'config/', isPrefix: true }];
  for (let turn = 0; turn < 25; turn += 1) {
    const { watch } = watchOn(worker, { watched });
    run('run 1000');
    const since = new Map(watch.positions());
    run(`put 1 other ${String(turn).padEnd(1_500, 'x')}`, 'run 4000');
    const { events } = watchOn(worker, { watched, since });
    run('run 500');
    expect([turn, events]).toEqual([turn, ['live']]);
  }
});
