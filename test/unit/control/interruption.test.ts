/**
 * Checks that the cluster converges despite interruptions: each ring compare-and-swap in turn conflicts, is
 * lost, or succeeds without a response; the controller is killed at each step of a failover; or two
 * controllers run concurrently.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import { recoveryEpochSafetyMargin } from '../../../core/control/ring/epoch-clock.js';
import {
  expectFullyReplicated,
  expectIntact,
  countVoterRoles,
  countPrimaryRoles,
  settledCluster,
} from './expectations.js';
import { FakeCluster, type SwapOutcome } from './fake-cluster.js';

const small = { partitionCount: 4, workers: 4 };

/** Runs a scenario with every kind of ring update: bootstrap, failover, replacement and drain. */
function runFullScenario(cluster: FakeCluster, controllers: string[]): void {
  for (const name of controllers) cluster.startController(name);
  cluster.run(8_000);
  cluster.writeAll();
  cluster.worker('w1').kill();
  cluster.run(3_000);
  cluster.writeAll();
  cluster.run(9_000);
  cluster.worker('w1').start();
  cluster.run(10_000);
  cluster.writeAll();
  cluster.desiredState('w2', 'remove');
  cluster.run(20_000);
}

function expectEnd(cluster: FakeCluster): void {
  expectFullyReplicated(cluster);
  expect(countVoterRoles(cluster, 'w2')).toBe(0);
  expectIntact(cluster);
}

function swapsInScenario(): number {
  const cluster = new FakeCluster(small);
  runFullScenario(cluster, ['c1']);
  expectEnd(cluster);
  return cluster.swaps;
}

describe('the controller, when its updates of the ring configuration are interrupted', () => {
  const swaps = swapsInScenario();

  it('is tested with a scenario that contains more than 20 updates', () => expect(swaps).toBeGreaterThan(20));

  for (const outcome of ['conflict', 'lost', 'doneUnanswered'] as SwapOutcome[]) {
    it(`reaches the desired state when any one update has the outcome ${outcome}`, () => {
      for (let failing = 1; failing <= swaps; failing += 1) {
        const cluster = new FakeCluster(small);
        cluster.swapOutcome = (count) => (count === failing ? outcome : 'normal');
        runFullScenario(cluster, ['c1']);
        expectEnd(cluster);
      }
    }, 300_000);
  }

  it('reaches the desired state when the response to every update arrives after the timeout', () => {
    const cluster = settledCluster(small);
    cluster.swapLatencyMs = 3 * cluster.limits.ringUpdateTimeoutMs;
    cluster.worker('w1').kill();
    cluster.runUntil(() => countPrimaryRoles(cluster, 'w1') === 0, 20_000);
    expect(countPrimaryRoles(cluster, 'w1')).toBe(0);
    cluster.swapLatencyMs = 5;
    cluster.worker('w1').start();
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });

  it('reaches the desired state when the response to every second update arrives after the timeout', () => {
    const cluster = settledCluster(small);
    cluster.swapOutcome = (count) => {
      cluster.swapLatencyMs = count % 2 === 0 ? 5 : 2 * cluster.limits.ringUpdateTimeoutMs;
      return 'normal';
    };
    cluster.worker('w1').kill();
    cluster.run(15_000);
    cluster.worker('w1').start();
    expectFullyReplicated(cluster);
    cluster.desiredState('w2', 'remove');
    cluster.runUntil(() => countVoterRoles(cluster, 'w2') === 0, 60_000);
    cluster.run(5_000);
    expectEnd(cluster);
  });

  it('reaches the desired state after a temporary outage of the ring store', () => {
    const cluster = new FakeCluster(small);
    let failing = false;
    cluster.swapOutcome = () => (failing ? 'lost' : 'normal');
    cluster.startController();
    expectFullyReplicated(cluster);
    cluster.writeAll();
    failing = true;
    cluster.worker('w1').kill();
    cluster.run(15_000);
    failing = false;
    cluster.run(10_000);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });
});

describe('a failover', () => {
  it('completes before planned changes start', () => {
    const cluster = settledCluster({ partitionCount: 64 });
    const noted = (event: string, kind: string) =>
      cluster.notes.findIndex((note) => note.fields.event === event && note.fields.kind === kind);
    cluster.notes.length = 0;
    cluster.worker('w1').kill();
    cluster.runUntil(() => noted('reconfiguration_started', 'failover') >= 0, 5_000);
    cluster.desiredState('w2', 'restart');
    cluster.runUntil(() => noted('reconfiguration_started', 'move') >= 0, 10_000);
    const done = noted('partitions_reconfigured', 'failover');
    expect(done).toBeGreaterThan(0);
    expect(noted('reconfiguration_started', 'move')).toBeGreaterThan(done);
  });
});

describe('a controller crash', () => {
  it('at any point of a failover leaves a state from which the next controller recovers', () => {
    for (let instant = 0; instant < 1_500; instant += 50) {
      const cluster = settledCluster(small);
      cluster.worker('w1').kill();
      cluster.run(instant);
      cluster.stopController('c1');
      cluster.run(300);
      cluster.startController('c2');
      cluster.run(9_000);
      expectFullyReplicated(cluster);
      expectIntact(cluster);
    }
  }, 300_000);

  it('at any point of a primary handover leaves a state from which the next controller recovers', () => {
    for (let instant = 0; instant < 400; instant += 10) {
      const cluster = settledCluster(small);
      cluster.worker('w1').leaving = true;
      cluster.worker('w1').beat();
      cluster.run(instant);
      cluster.stopController('c1');
      cluster.writeAll();
      cluster.startController('c2');
      cluster.run(6_000);
      expectFullyReplicated(cluster);
      expectIntact(cluster);
    }
  }, 300_000);

  it('leaves pending reconfigurations that the next controller completes immediately', () => {
    let unfinished = 0;
    for (let instant = 0; instant < 400; instant += 10) {
      const cluster = settledCluster(small);
      cluster.worker('w1').leaving = true;
      cluster.worker('w1').beat();
      cluster.run(instant);
      cluster.stopController('c1');
      const open = () => cluster.document?.partitions.filter(({ epoch, attempt }) => attempt > epoch) ?? [];
      if (open().length === 0) continue;
      unfinished += 1;
      cluster.startController('c2');
      expect(cluster.runUntil(() => open().length === 0, 400)).toBeGreaterThan(0);
    }
    expect(unfinished).toBeGreaterThan(0);
  }, 300_000);

  it('during a reconfiguration makes the next controller retry it only once, even with slow disks', () => {
    const cluster = settledCluster({ partitionCount: 16, workers: 4 });
    for (const worker of cluster.workers.values()) worker.syncMs = () => 700;
    cluster.worker('w1').leaving = true;
    cluster.worker('w1').beat();
    const open = () => cluster.document?.partitions.filter(({ epoch, attempt }) => attempt > epoch) ?? [];
    expect(cluster.runUntil(() => open().length > 0, 1_000)).toBeGreaterThan(0);
    cluster.stopController('c1');
    const before = cluster.document?.epochCounter ?? 0;
    const found = open().length;
    cluster.startController('c2');
    expect(cluster.runUntil(() => open().length < found, 2_500)).toBeGreaterThan(0);
    expect(cluster.document?.epochCounter).toBe(before + 1);
  });

  it('does not affect clients while the cluster is stable', () => {
    const cluster = settledCluster();
    cluster.stopController();
    for (let second = 0; second < 60; second += 1) {
      cluster.run(1_000);
      expect(cluster.writeAll()).toBe(cluster.partitionCount);
    }
    cluster.startController('c2');
    cluster.run(3_000);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });
});

describe('a reconfiguration whose new leader syncs its partitions slowly', () => {
  it('does not time out as long as the leader keeps making progress', () => {
    const cluster = settledCluster({ partitionCount: 16, workers: 4 });
    for (const worker of cluster.workers.values()) {
      const turns = new Map<number, number>();
      worker.syncMs = (partition) => {
        if (!turns.has(partition)) turns.set(partition, turns.size + 1);
        return 300 * (turns.get(partition) ?? 0);
      };
    }
    cluster.worker('w1').leaving = true;
    cluster.worker('w1').beat();
    const led = () => cluster.document?.partitions.filter(({ primary }) => primary.id === 'w1').length;
    expect(led()).toBeGreaterThan(2);
    expect(cluster.runUntil(() => led() === 0, 12_000)).toBeGreaterThan(0);
    expect(cluster.notes.map(({ fields }) => fields.event)).not.toContain('reconfiguration_failed');
    cluster.run(1_000);
    expectIntact(cluster);
  });
});

describe('two concurrent controllers', () => {
  it('converge on the same final state', () => {
    const cluster = new FakeCluster(small);
    runFullScenario(cluster, ['c1', 'c2']);
    expectEnd(cluster);
  });

  it('converge even if one started before the initial ring configuration was created', () => {
    const cluster = new FakeCluster(small);
    for (const id of ['w0', 'w1', 'w2', 'w3']) cluster.cut('c1', id);
    cluster.startController('c1');
    cluster.run(2_000);
    cluster.startController('c2');
    cluster.run(6_000);
    cluster.heal();
    cluster.stopController('c2');
    cluster.writeAll();
    cluster.worker('w1').kill();
    cluster.run(10_000);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });

  it('stop changing the ring once the cluster is balanced', () => {
    const cluster = new FakeCluster({ workers: 5 });
    cluster.startController('c1');
    cluster.run(3_000);
    cluster.worker('w1').kill();
    cluster.run(1_000);
    cluster.startController('c2');
    cluster.run(10_000);
    cluster.worker('w1').start();
    cluster.addWorker('w9');
    cluster.run(180_000);
    const { swaps, document } = cluster;
    cluster.run(60_000);
    // Each controller saves its metadata about the local stores once a minute, and one may retry a conflict.
    expect(cluster.swaps).toBeLessThanOrEqual(swaps + 3);
    expect(cluster.document).toEqual(document);
    expectFullyReplicated(cluster);
  }, 300_000);

  it('converge when one cannot reach workers that the other can', () => {
    const cluster = settledCluster(small);
    cluster.startController('c2');
    cluster.run(2_000);
    cluster.cut('c2', 'w1');
    cluster.cut('c2', 'w0');
    cluster.run(10_000);
    cluster.writeAll();
    cluster.worker('w3').kill();
    cluster.run(10_000);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });
});

describe('the persisted ring configuration', () => {
  it('is recovered from the workers when it was replaced by a stale copy', () => {
    const cluster = settledCluster(small);
    const old = structuredClone(cluster.document);
    cluster.worker('w1').kill();
    cluster.run(4_000);
    const counter = cluster.document?.epochCounter ?? 0;
    cluster.stopController('c1');
    cluster.document = old;
    cluster.startController('c2');
    cluster.run(10_000);
    expect(cluster.stops).toEqual([]);
    expect(cluster.document?.epochCounter).toBeGreaterThanOrEqual(counter + recoveryEpochSafetyMargin);
    cluster.run(10_000);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });

  it('blocks the controller while it is unreadable, and the reason is logged once', () => {
    const cluster = settledCluster(small);
    cluster.stopController('c1');
    cluster.swaps = 0;
    cluster.unreadable = 'a newer release wrote it';
    const controller = cluster.startController('c2');
    cluster.run(10_000);
    expect(controller.status().waitingFor).toBe(
      'the ring store to become readable: a newer release wrote it',
    );
    const reported = cluster.notes.filter(({ message }) => message === 'failed to read the ring');
    expect(reported.map(({ fields }) => fields)).toEqual([{ reason: 'a newer release wrote it' }]);
    expect(cluster.swaps).toBe(0);
    cluster.unreadable = '';
    cluster.run(10_000);
    expectFullyReplicated(cluster);
  });

  it('is not modified by a new controller until at least one worker has reported its state', () => {
    const cluster = settledCluster(small);
    for (const id of cluster.workers.keys()) cluster.worker(id).kill();
    cluster.stopController('c1');
    cluster.swaps = 0;
    cluster.startController('c2');
    cluster.desiredState('w1', 'remove');
    cluster.run(10_000);
    expect(cluster.swaps).toBe(0);
    for (const id of cluster.workers.keys()) cluster.worker(id).start();
    cluster.run(20_000);
    expect(cluster.swaps).toBeGreaterThan(0);
  });

  it('is recovered from the other workers when it is lost while one worker is down', () => {
    const cluster = settledCluster(small);
    cluster.worker('w1').kill();
    cluster.run(4_000);
    const counter = cluster.document?.epochCounter ?? 0;
    cluster.stopController('c1');
    cluster.document = null;
    cluster.startController('c2');
    cluster.run(5_000);
    const adopted = cluster.document as unknown as { epochCounter: number };
    expect(adopted.epochCounter).toBeGreaterThanOrEqual(counter + recoveryEpochSafetyMargin);
    cluster.run(15_000);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });

  it('is not recovered while too many workers are down, and the status lists them', () => {
    const cluster = settledCluster(small);
    cluster.stopController('c1');
    cluster.document = null;
    cluster.worker('w1').kill();
    cluster.worker('w2').kill();
    const controller = cluster.startController('c2');
    cluster.run(10_000);
    expect(cluster.document).toBeNull();
    expect(controller.status().waitingFor).toContain('w1, w2');
    cluster.worker('w1').start();
    cluster.run(20_000);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });

  it('does not delay a failover when its epoch counter is years ahead of the clock', () => {
    const cluster = settledCluster({ ...small, clockSetAt: Date.UTC(2026, 11, 18) });
    cluster.stopController('c1');
    const before = cluster.document?.epochCounter ?? 0;
    Object.assign(cluster.document ?? {}, { epochCounter: 2 ** 32 + 70 });
    cluster.startController('c2');
    cluster.run(2_000);
    cluster.worker('w1').kill();
    cluster.run(4_000);
    const workers = [...cluster.workers.values()];
    const served = [0, 1, 2, 3].filter((partition) => workers.some((worker) => worker.serves(partition)));
    expect(served).toEqual([0, 1, 2, 3]);
    expect(cluster.document?.epochCounter).toBeGreaterThan(2 ** 32 + before);
    cluster.run(20_000);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });

  it('is recovered when it is lost while the controller is idle', () => {
    const cluster = settledCluster(small);
    cluster.document = null;
    cluster.run(30_000);
    expect(cluster.document).not.toBeNull();
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });

  it('is recovered automatically when it is lost together with one volume', () => {
    const cluster = settledCluster(small);
    cluster.stopController('c1');
    cluster.document = null;
    cluster.worker('w1').kill();
    cluster.worker('w1').start({ wiped: true });
    cluster.startController('c2');
    cluster.run(20_000);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });
});
