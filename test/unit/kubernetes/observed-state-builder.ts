/** Builds planner input (`ObservedState`) from a compact description. */
import {
  emptyPartitionCounts,
  type ClusterStatus,
  type WorkerStatus,
} from '../../../core/control/status/cluster-status.js';
import type { BackupSnapshot } from '../../../core/status-snapshot/cluster-snapshot.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import type {
  Condition,
  Pod,
  StatefulSet,
  VolumeClaim,
} from '../../../operator/kubernetes/api/api-objects.js';
import {
  markedNotReadyReason,
  type ObservedState,
} from '../../../operator/kubernetes/objects/observed-state.js';
import { buildCluster } from '../../support/cluster-builder.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';

export const wallMs = Date.parse('2026-01-01T01:00:00Z');

export interface WorkerDescription {
  state?: WorkerStatus['state'];
  primaries?: number;
  diskFull?: boolean;
  /** Whether the ring assigns replicas to this worker. */
  holds?: boolean;
  pod?: 'ready' | 'unready' | 'withdrawn' | 'onSilentNode' | 'terminating' | 'none' | 'broken';
  outdated?: boolean;
  node?: string;
  ip?: string;
}

export interface StateDescription {
  spec?: object;
  workers: WorkerDescription[];
  /** Replica count of the StatefulSet, or null if there is no StatefulSet. */
  replicas?: number | null;
  mark?: string;
  underReplicated?: number;
  withoutQuorum?: number;
  moving?: number;
  haltReason?: string;
  faultTolerance?: ClusterStatus['faultTolerance'];
  /** Replication factor, if it is below three. */
  copies?: number;
  /** How many of the under-replicated partitions are settling after a planned change. */
  settling?: number;
  settled?: boolean;
  isSafeToRestart?: boolean;
  noRing?: boolean;
  restoreFailure?: ClusterStatus['restoreFailure'];
  rejectedConfiguration?: ClusterStatus['rejectedConfiguration'];
  zones?: Record<string, string>;
  claims?: VolumeClaim[];
  claimServers?: StatefulSet[];
  backup?: BackupSnapshot;
}

const noBackup: BackupSnapshot = {
  state: 'none',
  message: 'Backups are disabled',
  lastSuccessAtMs: 0,
  lastSuccessBytes: 0,
  recoveryWindow: null,
};

export function buildObservedState(overrides: StateDescription): ObservedState {
  const { workers, underReplicated = 0, settling = 0, settled = true, noRing = false } = overrides;
  const replicas = overrides.replicas === undefined ? workers.length : overrides.replicas;
  const { withoutQuorum = 0, moving = 0, haltReason = '' } = overrides;
  const total = 8;
  const ring = noRing ? null : ringOfHolders(workers, overrides.copies);
  const inSync = workers.map(statusOf).flatMap(({ id, state }) => (state === 'ready' ? [id] : []));
  return {
    cluster: buildCluster(overrides.spec ?? { workers: workers.length }),
    isSuspended: false,
    statefulSet: replicas === null ? null : statefulSet(replicas, overrides.mark),
    pods: workers.flatMap((worker, ordinal) => podOf(worker, ordinal)),
    claims: overrides.claims ?? [],
    pvcServers: overrides.claimServers ?? [],
    ...{ operatorPods: [], identity: 'operator-1' },
    ...{ pvcServerPods: [], services: null, budgets: null, findings: new Map() },
    backup: overrides.backup ?? noBackup,
    certificateProblem: '',
    nodes: overrides.zones === undefined ? null : nodesOf(overrides.zones),
    volumes: new Map(),
    controller: {
      ring,
      inSyncVoters: (partition) =>
        inSync.filter((id) => ring?.partitions[partition]?.voters.some((voter) => voter.id === id)),
      hasAllReplicas: !noRing && underReplicated + withoutQuorum <= settling,
      isRingAbsent: noRing,
      settled,
      haltReason,
      isSafeToRestart: () => overrides.isSafeToRestart ?? true,
      status: {
        ringVersion: 7,
        epochCounter: 7,
        partitionCount: total,
        replicationFactor: 3,
        phase: 'ready',
        message: '',
        restoreFailure: overrides.restoreFailure,
        rejectedConfiguration: overrides.rejectedConfiguration,
        waitingFor: 'something',
        workers: workers.map((worker, ordinal) => statusOf(worker, ordinal)),
        partitions: noRing
          ? emptyPartitionCounts
          : {
              ...emptyPartitionCounts,
              total,
              fullyReplicated: total - underReplicated - withoutQuorum,
              withoutQuorum,
              moving,
              lowReplicationFactor: overrides.copies === undefined ? 0 : total,
              underReplicated,
              settling,
            },
        faultTolerance: overrides.faultTolerance ?? { current: 'node', expected: 'node' },
        unconfirmedDataLoss: null,
        minRollbackVersion: null,
      },
    },
    keyProblem: '',
    wallMs,
  };
}

function nodesOf(zones: Record<string, string>): ObservedState['nodes'] {
  return new Map(
    Object.entries(zones).map(([name, zone]) => {
      const labels = { 'topology.kubernetes.io/zone': zone, 'kubernetes.io/hostname': `host-${name}` };
      return [name, { metadata: { name, labels } }];
    }),
  );
}

function statefulSet(replicas: number, mark: string | undefined): StatefulSet {
  return {
    metadata: {
      name: 'kv-worker',
      uid: 'set',
      resourceVersion: '50',
      generation: 3,
      ...(mark === undefined ? {} : { annotations: { 'kvorum.dev/restarting': mark } }),
    },
    spec: { replicas },
    status: { observedGeneration: 3, updateRevision: 'new' },
  };
}

function podOf({ pod = 'ready', outdated = false, node, ip }: WorkerDescription, ordinal: number): Pod[] {
  if (pod === 'none') return [];
  const waiting = { reason: 'CrashLoopBackOff', message: 'back-off' };
  return [
    {
      metadata: {
        name: `kv-worker-${ordinal}`,
        uid: `pod-${ordinal}`,
        resourceVersion: `${100 + ordinal}`,
        creationTimestamp: '2026-01-01T00:59:00Z',
        labels: { 'controller-revision-hash': outdated ? 'old' : 'new' },
        ...(pod === 'terminating' ? { deletionTimestamp: '2026-01-01T00:00:30Z' } : {}),
      },
      spec: node === undefined ? {} : { nodeName: node },
      status: {
        ...(ip === undefined ? {} : { podIP: ip }),
        conditions: [
          { type: 'PodScheduled', status: 'True' },
          ...(pod === 'onSilentNode' ? [{ type: 'ContainersReady', status: 'True' }] : []),
          readiness(pod),
        ],
        ...(pod === 'broken' ? { containerStatuses: [{ name: 'worker', state: { waiting } }] } : {}),
      },
    },
  ];
}

function readiness(pod: WorkerDescription['pod']): Condition {
  if (pod === 'withdrawn') return { type: 'Ready', status: 'False', reason: markedNotReadyReason };
  return { type: 'Ready', status: pod === 'ready' ? 'True' : 'False' };
}

function statusOf(description: WorkerDescription, ordinal: number): WorkerStatus {
  const { state = 'ready', primaries = 1, diskFull = false } = description;
  return {
    id: `kv-worker-${ordinal}`,
    url: '',
    state,
    suspect: state === 'degraded' ? 'disk' : undefined,
    zone: '',
    storeId: '',
    bootCount: 1,
    ringVersion: 7,
    primaries,
    replicas: 3,
    learners: 0,
    diskFull,
    quarantine: { count: 0, bytes: 0, retainedCount: 0, retainedBytes: 0 },
    needsReview: false,
  };
}

/** Builds a ring with one partition for each worker that has replicas. */
function ringOfHolders(workers: readonly WorkerDescription[], replicationFactor = 3): RingRecord {
  const ids = workers.flatMap(({ holds = true }, ordinal) => (holds ? [`kv-worker-${ordinal}`] : []));
  return {
    formatVersion: oldestDataFormat,
    clusterId: 'default/kv',
    version: 7,
    epochCounter: 7,
    partitionCount: ids.length,
    replicationFactor,
    members: {
      'kv-worker-0': {
        host: '10.0.0.9',
        peerPort: 7_400,
        clientPort: 8_080,
        zone: 'known',
        node: 'last',
        state: 'active',
      },
    },
    partitions: ids.map((id) => ({
      epoch: 1,
      attempt: 1,
      primary: { id, storeId: 's', bootCount: 1 },
      voters: [id, ...ids.filter((other) => other !== id)]
        .slice(0, replicationFactor)
        .map((voter) => ({ id: voter, storeId: 's' })),
      learners: [],
    })),
  };
}
