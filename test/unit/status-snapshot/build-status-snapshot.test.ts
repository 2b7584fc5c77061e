/** Tests the status snapshot of one partition in each state that an administrator needs to distinguish. */
import { describe, expect, it } from '@jest/globals';
import { diagnoseStatus } from '../../../cli/diagnostics.js';
import { buildClusterStatus } from '../../../core/control/status/cluster-status.js';
import {
  buildStatusResponse,
  explainKey,
  type LocalWorkerState,
} from '../../../node/telemetry/status/status-view.js';
import {
  buildStatusSnapshot,
  type ControllerStatusSnapshot,
} from '../../../core/control/status/build-status-snapshot.js';
import type { ControllerStatusInput } from '../../../core/control/status/controller-status-input.js';
import { defaultLimits } from '../../../core/limits.js';
import { decodePartitionSnapshot } from '../../../core/status-snapshot/partition-encoding.js';
import { report, PlannerFixture } from '../control/planner-fixture.js';

const shape = { clusterId: 'cluster', partitionCount: 1, replicationFactor: 3 };

function healthOf(
  fixture: PlannerFixture,
  change: Partial<ControllerStatusInput> = {},
): ControllerStatusInput {
  const view = fixture.view();
  const { now, record, workers } = view;
  return {
    now,
    topology: shape,
    record,
    isAbsent: false,
    view,
    workers,
    life: '',
    branch: 0,
    halted: '',
    waitingFor: '',
    loss: null,
    ringStore: () => ({ isFailing: false, unrecordedPartitions: 0, reservedEpochs: 16 }),
    batches: [],
    ...change,
  };
}

function seen(change?: (fixture: PlannerFixture) => void): ControllerStatusSnapshot {
  return buildStatusSnapshot(healthOf(new PlannerFixture(change)));
}

function stateOf(snapshot: ControllerStatusSnapshot): string {
  return decodePartitionSnapshot(snapshot.partitions[0] ?? '').state;
}

it('the status page shows a cluster with a full disk as degraded', () => {
  const { head } = seen((fixture) => (fixture.worker('b').diskFull = true));
  expect(head).toMatchObject({ condition: 'degraded', message: 'disk full on b' });
});

it('the status omits the last disk report of an unreachable worker', () => {
  const fixture = new PlannerFixture((one) =>
    Object.assign(one.worker('b'), { diskFull: true, liveness: 'dead' }),
  );
  expect(buildClusterStatus(healthOf(fixture)).workers[1]).toMatchObject({
    state: 'unreachable',
    diskFull: false,
  });
});

describe('the reported status of a partition', () => {
  it('is fully replicated in a healthy cluster', () => {
    const snapshot = seen();
    expect(decodePartitionSnapshot(snapshot.partitions[0] ?? '')).toEqual({
      ...{ state: 'full', moving: false, epoch: 5, primary: 0, voters: [0, 1, 2], learners: [] },
    });
    expect(snapshot.head).toMatchObject({
      condition: 'healthy',
      message: expect.stringMatching(
        /^fully replicated, but the partition count \(1\) is too low for 4 workers/,
      ),
      waitingFor: null,
    });
    expect(snapshot.works).toEqual([]);
    expect(snapshot.ages).toEqual([0, 0, 0, 0]);
  });

  it('is leaderless from the loss of its primary to the end of the failover', () => {
    const snapshot = seen((fixture) => fixture.dead('a', 1_000));
    expect(stateOf(snapshot)).toBe('leaderless');
    expect(snapshot.head).toMatchObject({ condition: 'unavailable', message: 'failing over 1 partition' });
    expect(snapshot.workers.map(({ state }) => state)).toEqual(['unreachable', 'ready', 'ready', 'ready']);
  });

  it('stays healthy during the grace period in which a new primary starts serving', () => {
    const quiet = (aboutToServe: boolean, isLost = false) =>
      seen((fixture) => {
        fixture.worker('a').replicas.set(0, report(false));
        fixture.aboutToServe = aboutToServe;
        if (isLost) fixture.dead('a', 1);
      });
    expect([quiet(true), quiet(false), quiet(true, true)].map(stateOf)).toEqual([
      ...['full', 'leaderless', 'leaderless'],
    ]);
  });

  it('is under-replicated while a follower is down, and shows the time until replacement', () => {
    const snapshot = seen((fixture) => fixture.dead('b', 10_000));
    expect(stateOf(snapshot)).toBe('under');
    expect(snapshot.head.condition).toBe('repairing');
    const remainingMs = defaultLimits.replacementDelayMs - 10_000;
    expect(snapshot.works).toMatchObject([
      { kind: 'absence', worker: 'b', partitions: 1, elapsedMs: 10_000, remainingMs },
    ]);
  });

  it('shows no replacement time when no worker can replace a dead one', () => {
    const snapshot = seen((fixture) => {
      fixture.dead('b', 10_000);
      fixture.dead('d', 10_000);
    });
    expect(snapshot.works).toMatchObject([{ kind: 'absence', worker: 'b', remainingMs: null }]);
  });

  it('is without quorum when a majority of its voters is down', () => {
    const snapshot = seen((fixture) => {
      fixture.dead('a', 1);
      fixture.dead('b', 1);
    });
    expect(stateOf(snapshot)).toBe('noQuorum');
    expect(snapshot.head).toMatchObject({ condition: 'unavailable', message: '1 partition without quorum' });
  });

  it('is reported as having no quorum if a majority of replicas is up but none is eligible to lead', () => {
    const snapshot = seen((fixture) => {
      fixture.dead('a', 20_000);
      fixture.unserved = 'their disks lost what they had acknowledged';
    });
    expect(stateOf(snapshot)).toBe('noQuorum');
    expect(snapshot.head).toMatchObject({
      ...{ condition: 'unavailable', message: '1 partition without quorum' },
      waitingFor: 'a primary for partition 0: their disks lost what they had acknowledged',
    });
  });

  it('warns of a low replication factor below three replicas, even if that number is configured', () => {
    const snapshot = seen((fixture) => {
      fixture.replicationFactor = 2;
      fixture.partition.voters.pop();
    });
    expect(stateOf(snapshot)).toBe('few');
    expect(snapshot.head).toMatchObject({
      ...{
        condition: 'lowReplicationFactor',
        message: 'only 2 replicas of each partition',
        waitingFor: null,
      },
    });
  });

  it('is `unreported`, not unavailable, until the workers have reported to a new controller', () => {
    const snapshot = seen((fixture) => {
      for (const input of fixture.workers.all()) Object.assign(input, { liveness: 'unknown', storeId: '' });
    });
    expect(stateOf(snapshot)).toBe('unreported');
    expect(snapshot.head).toMatchObject({ condition: 'starting', message: 'initializing' });
    expect(snapshot.ages).toEqual([null, null, null, null]);
    const partly = seen((fixture) => {
      Object.assign(fixture.worker('a'), { complete: false, replicas: new Map() });
    });
    expect(stateOf(partly)).toBe('unreported');
  });

  it('shows snapshot transfer progress and replication lag', () => {
    const snapshot = seen((fixture) => {
      fixture.learner('d', 'sd', false);
      const followers = fixture.worker('a').replicas.get(0)?.followers ?? [];
      for (const entry of followers) entry.lag = entry.id === 'd' ? 400 : 2;
    });
    expect(decodePartitionSnapshot(snapshot.partitions[0] ?? '')).toMatchObject({
      moving: true,
      learners: [3],
    });
    expect(snapshot.works).toMatchObject([
      { kind: 'copy', worker: 'd', partitions: 1, done: 0, lagEntries: 400 },
    ]);
    expect(snapshot.workers).toMatchObject([
      { id: 'a', primaries: 1, replicas: 1, lagEntries: 0 },
      { id: 'b', behind: 0, lagEntries: 2 },
      { id: 'c', behind: 0, lagEntries: 2 },
      { id: 'd', behind: 1, lagEntries: 400, replicas: 0, learners: 1 },
    ]);
  });
});

describe('the status snapshot without a ring configuration', () => {
  it('reports what the controller is waiting for, or why it has halted', () => {
    const fixture = new PlannerFixture();
    const bare = { record: null, view: null };
    const waiting = buildStatusSnapshot(
      healthOf(fixture, { ...bare, waitingFor: 'a majority of the workers' }),
    );
    expect(waiting.head).toMatchObject({ condition: 'starting', waitingFor: 'a majority of the workers' });
    expect(waiting.partitions).toEqual([]);
    expect(waiting.workers).toHaveLength(4);
    const stopped = buildStatusSnapshot(
      healthOf(fixture, { ...bare, halted: 'the document is older than the workers' }),
    );
    expect(stopped.head).toMatchObject({ condition: 'stopped', message: 'halted' });
    expect(stopped.head.waitingFor).toBe('the document is older than the workers');
  });
});

describe.each([
  { id: 'c', underReplicated: 1 },
  { id: 'd', underReplicated: 0 },
])('a degraded worker with $underReplicated replicas', ({ id, underReplicated }) => {
  const degrade = (fixture: PlannerFixture) => {
    fixture.worker(id).degraded = { suspect: 'disk', severity: 4 };
  };
  const message = expect.stringContaining(`${id} is degraded (suspect: disk)`);
  const workers = expect.arrayContaining([
    expect.objectContaining({ id, state: 'degraded', suspect: 'disk' }),
  ]);
  const expected = { phase: 'degraded', workers, partitions: { underReplicated, withoutQuorum: 0 } };

  it('is named by the controller and the status page', () => {
    expect(buildClusterStatus(healthOf(new PlannerFixture(degrade)))).toMatchObject({ ...expected, message });
    expect(seen(degrade)).toMatchObject({ head: { condition: 'degraded', message }, workers });
  });

  it('is reported as unreachable once it is dead', () => {
    const snapshot = seen((fixture) => {
      degrade(fixture);
      fixture.dead(id, 1_000);
    });
    expect(snapshot.workers.find((worker) => worker.id === id)).toMatchObject({
      state: 'unreachable',
      suspect: undefined,
    });
  });

  it.each([true, false])('is named by a peer and the CLI (connected: %s)', (isConnected) => {
    const member = { host: 'h', peerPort: 1, clientPort: 2, zone: 'z', node: '', state: 'active' } as const;
    const ring = { ...new PlannerFixture().view().record, members: { a: member, [id]: member } };
    const status = buildStatusResponse(ring, {
      id: 'a',
      pid: 1,
      isConnected: (peer) => peer !== id || isConnected,
      hasStore: () => true,
      isDiskStalled: () => false,
      isDiskFull: () => false,
      suspectOf: (worker) => (worker === id ? 'disk' : undefined),
      isPrimaryBlocked: () => false,
      lag: () => null,
      quarantine: { count: 0, bytes: 0, retainedCount: 0, retainedBytes: 0 },
    });
    expect(status).toMatchObject(expected);
    expect(diagnoseStatus(status).at(-1)).toMatchObject({ problem: message });
  });
});

it.each<[Partial<Record<'emptied' | 'stalled' | 'down', string>>, string]>([
  [{}, 'ready'],
  [{ emptied: 'c' }, 'degraded'],
  [{ emptied: 'bc' }, 'unavailable'],
  [{ emptied: 'a' }, 'unavailable'],
  [{ stalled: 'c' }, 'degraded'],
  [{ stalled: 'bc' }, 'unavailable'],
  [{ stalled: 'a' }, 'unavailable'],
  [{ down: 'c' }, 'degraded'],
  [{ down: 'a' }, 'unavailable'],
])('with primary a and the faults %j, a worker reports %s', (faults, phase) => {
  const { emptied = '', stalled = '', down = '' } = faults;
  const ring = new PlannerFixture().view().record;
  const localState: LocalWorkerState = {
    id: 'b',
    pid: 1,
    isConnected: (id) => !down.includes(id),
    hasStore: ({ id }) => !emptied.includes(id),
    isDiskStalled: (id) => stalled.includes(id),
    isDiskFull: () => false,
    suspectOf: () => undefined,
    isPrimaryBlocked: () => false,
    lag: () => null,
    quarantine: { count: 0, bytes: 0, retainedCount: 0, retainedBytes: 0 },
  };
  expect(buildStatusResponse(ring, localState).phase).toBe(phase);
  expect(explainKey(ring, Buffer.from('key'), localState)).toMatchObject({
    available: phase !== 'unavailable',
    toleratesReplicaLoss: phase === 'ready',
  });
});
