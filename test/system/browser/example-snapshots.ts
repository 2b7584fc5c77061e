/** Example cluster snapshots for the states that the status page must make clear at a glance. */
import type {
  ClusterSnapshot,
  EventSnapshot,
  LatencyTimeSlot,
  PartitionSnapshot,
  PartitionState,
  WorkerSnapshot,
  WorkerState,
} from '../../../core/status-snapshot/cluster-snapshot.js';
import { latencySlotMs, maxLatencySlots } from '../../../core/status-snapshot/latency-history.js';
import { encodePartitionSnapshot } from '../../../core/status-snapshot/partition-encoding.js';

interface Cluster {
  workers: number;
  partitions: number;
  nameOf?: (index: number) => string;
  /** States of the workers that are not ready, by index. */
  states?: Partial<Record<number, WorkerState>>;
  /** Overrides for the snapshot's header fields. */
  head?: Partial<ClusterSnapshot['head']>;
}

const replicas = 3;

/** Deterministic hash that scatters adjacent numbers. */
function mixed(first: number, second: number): number {
  return Math.imul(first * 31 + second + 1, 0x9e37_79b1) >>> 8;
}

function partitionOf(number: number, { workers, states = {} }: Cluster): PartitionSnapshot {
  const indexes = Array.from({ length: workers }, (_, worker) => worker);
  const order = indexes.sort((a, b) => mixed(number, a) - mixed(number, b));
  const voters = order.slice(0, replicas);
  const present = voters.filter((worker) => states[worker] !== 'unreachable');
  const isFullyReplicated = present.length === voters.length;
  const copies: PartitionState = voters.length < replicas ? 'few' : 'full';
  const isCopied = !isFullyReplicated && present.length > 1 && number % 3 === 0;
  return {
    state: isFullyReplicated ? copies : present.length > 1 ? 'under' : 'noQuorum',
    moving: isCopied,
    epoch: 3 + (number % 4),
    primary: present[0] ?? voters[0] ?? -1,
    voters,
    learners: isCopied ? order.slice(replicas).slice(0, 1) : [],
  };
}

function workerOf(
  index: number,
  { nameOf = (number) => `worker-${number + 1}`, states = {} }: Cluster,
  partitions: readonly PartitionSnapshot[],
): WorkerSnapshot {
  const state = states[index] ?? 'ready';
  const isPresent = state !== 'unreachable';
  const othersAreHealthy = Object.values(states).length === 0;
  const reason = 'wait for all partitions to be fully replicated';
  return {
    ...{ id: nameOf(index), url: `http://10.0.0.${index}:7401`, zone: `zone-${index % 3}`, state },
    ...{ bootCount: 1, behind: 0, lagEntries: index % 3, diskFull: false },
    primaries: partitions.filter(({ primary }) => isPresent && primary === index).length,
    replicas: partitions.filter(({ voters }) => voters.includes(index)).length,
    learners: partitions.filter(({ learners }) => learners.includes(index)).length,
    disk: isPresent ? { used: 6.4e9 + index * 1e8, free: 58e9 } : null,
    writesPerSecond: isPresent ? 120 + index * 7 : null,
    restart:
      othersAreHealthy || !isPresent
        ? { safe: true, withoutQuorum: 0, reason: '' }
        : { safe: false, withoutQuorum: 12, reason },
  };
}

function slotsUntil(at: number): LatencyTimeSlot[] {
  const latest = Math.floor(at / latencySlotMs);
  return Array.from({ length: maxLatencySlots }, (_, index) => {
    const wave = 1 + Math.sin(index / 7) / 2;
    const failed = index === 80 ? 40 : 0;
    return {
      slot: latest - maxLatencySlots + 1 + index,
      writes: Math.round(900 * wave),
      failed,
      p50: 2 * wave,
      p99: 14 * wave,
    };
  });
}

function eventsUntil(at: number): EventSnapshot[] {
  const texts: [string, EventSnapshot['severity'], string][] = [
    ['ControllerStarted', 'info', 'controller-75f68cd4 started'],
    ['WorkerUnreachable', 'warning', 'worker-2 is unreachable: connection refused'],
    ['Failover', 'warning', '36 partitions failed over in 1,084 ms'],
    ['Replicated', 'info', 'All 64 partitions are fully replicated after 6.4 s'],
  ];
  return Array.from({ length: 40 }, (_, index) => {
    const [reason, severity, text] = texts[index % texts.length] ?? ['', 'info', ''];
    return { id: index + 1, at: at - (40 - index) * 61_000, severity, reason, text };
  });
}

export function buildSnapshot(cluster: Cluster, at = Date.now()): ClusterSnapshot {
  const partitions = Array.from({ length: cluster.partitions }, (_, number) => partitionOf(number, cluster));
  const workers = Array.from({ length: cluster.workers }, (_, index) => workerOf(index, cluster, partitions));
  const countOf = (state: PartitionState) => partitions.filter((one) => one.state === state).length;
  const counts = {
    total: cluster.partitions,
    fullyReplicated: countOf('full'),
    underReplicated: countOf('under'),
    withoutQuorum: countOf('noQuorum'),
    lowReplicationFactor: countOf('few'),
    moving: partitions.filter(({ moving }) => moving).length,
  };
  const away = workers.filter(({ state }) => state === 'unreachable');
  return {
    head: {
      condition: 'healthy',
      ...{ clusterId: 'cluster', controller: 'controller-75f68cd4', active: '' },
      ...{
        ringVersion: 26,
        epochCounter: 15,
        partitionCount: cluster.partitions,
        replicationFactor: replicas,
      },
      ...{
        message: 'fully replicated',
        waitingFor: null,
        counts,
        faultTolerance: {
          current: counts.fullyReplicated === counts.total ? 'zone' : 'none',
          expected: 'zone',
        },
        remainingMs: null,
        heartbeatTimeoutMs: 1_500,
      },
      ...cluster.head,
    },
    workers,
    ages: workers.map(({ state }, index) => (state === 'unreachable' ? 13_000 : 100 * (index % 9))),
    partitions: partitions.map(encodePartitionSnapshot),
    works: away.map(({ id: worker, replicas: many }) => ({
      kind: 'absence',
      ...{ worker, partitions: many, done: 0, lagEntries: 0, elapsedMs: 11_000, remainingMs: 49_000 },
    })),
    latency: {
      slotMs: latencySlotMs,
      slotsMax: maxLatencySlots,
      slots: cluster.partitions === 0 ? [] : slotsUntil(at),
    },
    events: eventsUntil(at),
    at,
  };
}

const longName = (index: number) => `production-eu-central-1-orders-and-payments-kvorum-worker-${index}`;
const hourMs = 3_600_000;
const ofBackup = { lastSuccessBytes: 1e9, recoveryWindow: null };

const worker2Lost = 'worker-2 to return or to be replaced';

/** Snapshot factories, keyed by a description of the state. */
export const exampleSnapshots: Record<string, () => ClusterSnapshot> = {
  healthy: () => {
    const text =
      'The latest successful backup is from 2026-12-24T03:00:00Z; any time from 2026-12-17T03:00:00Z onward can be restored';
    const backup = {
      state: 'good',
      message: text,
      lastSuccessAtMs: Date.now() - 3 * hourMs,
      ...ofBackup,
    } as const;
    return buildSnapshot({ workers: 4, partitions: 64, head: { backup } });
  },
  'a worker is down': () => {
    const text =
      'The last backup failed: the bucket is gone. The latest successful backup is from 2026-12-23T03:00:00Z';
    const backup = {
      state: 'failed',
      message: text,
      lastSuccessAtMs: Date.now() - 31 * hourMs,
      ...ofBackup,
    } as const;
    const status = {
      message: '48 partitions under-replicated',
      waitingFor: worker2Lost,
      remainingMs: 49_000,
    };
    const head = { condition: 'repairing' as const, ...status, backup };
    return buildSnapshot({ workers: 4, partitions: 64, states: { 1: 'unreachable' }, head });
  },
  'partitions are without a quorum': () => {
    const waitingFor = 'a majority of their replicas: worker-2, worker-3 unreachable';
    const head = { condition: 'unavailable' as const, message: '128 partitions without quorum', waitingFor };
    return buildSnapshot({
      workers: 4,
      partitions: 256,
      states: { 1: 'unreachable', 2: 'unreachable' },
      head,
    });
  },
  'a worker is drained': () => {
    const head = { message: 'draining worker-4', waitingFor: 'other workers with capacity for its replicas' };
    return buildSnapshot({ workers: 4, partitions: 64, states: { 3: 'draining' }, head });
  },
  'there are many workers': () => {
    const status = {
      message: '48 partitions under-replicated',
      waitingFor: 'worker-21 to return or to be replaced',
    };
    const states = { 20: 'unreachable', 22: 'suspected' } as const;
    return buildSnapshot({
      workers: 24,
      partitions: 1_024,
      states,
      head: { condition: 'repairing', ...status },
    });
  },
  'names are long': () => {
    const controller = 'production-eu-central-1-kvorum-operator-7d9f8c6b5-x2x4z';
    const waitingFor = `${longName(0)} to return or to be replaced`;
    const head = {
      condition: 'repairing' as const,
      message: '38 partitions under-replicated',
      waitingFor,
      controller,
    };
    return buildSnapshot({
      workers: 5,
      partitions: 64,
      nameOf: longName,
      states: { 0: 'unreachable' },
      head,
    });
  },
  'there is one copy of each key': () => {
    const head = {
      condition: 'lowReplicationFactor' as const,
      message: 'one copy of each key',
      replicationFactor: 1,
    };
    return buildSnapshot({ workers: 1, partitions: 64, head });
  },
  'there is no ring yet': () => {
    const status = { message: 'initializing', waitingFor: 'three workers' };
    return buildSnapshot({
      workers: 0,
      partitions: 0,
      head: { condition: 'starting', epochCounter: 0, ...status },
    });
  },
  'the controller has stopped': () => {
    const waitingFor = 'the ring document is damaged: line 1, a } is missing';
    const head = { condition: 'stopped' as const, message: 'stopped', waitingFor };
    return buildSnapshot({ workers: 4, partitions: 64, head });
  },
};
