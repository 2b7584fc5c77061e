/**
 * Builds the status of a KvorumCluster: a phase, a message that describes what it is waiting for, and
 * conditions. Everything except the conditions' transition times is derived from the current observation.
 */
import { emptyPartitionCounts, type PartitionCounts } from '../../../core/control/status/cluster-status.js';
import type { Condition } from '../api/api-objects.js';
import type { KvorumCluster } from '../objects/cluster-spec.js';
import { summarizeStatus, type StatusSummary, type StatusSummaryInput } from './status-conditions.js';
import { reportedPartitionCounts } from '../objects/observed-state.js';
import { formatLabelSelector, workerSelector } from '../objects/object-names.js';
import { asObject, limitDepth } from '../objects/untrusted-fields.js';
import { formatTime } from '../../timestamps.js';

/**
 * The partition counts that the CRD defines for the status. The API server would drop any other field, and
 * the operator would then rewrite the status endlessly.
 */
type ReportedCounts = Omit<PartitionCounts, 'settling' | 'lowReplicationFactor'>;

export interface KvorumClusterStatus {
  observedGeneration: number;
  phase: string;
  message: string;
  ready: string;
  replicated: string;
  replicas: number;
  readyWorkers: number;
  selector: string;
  image: string;
  ringVersion: number;
  partitions: ReportedCounts;
  conditions: Required<Condition>[];
}

/**
 * Returns the new status of the KvorumCluster. Returns null, which keeps the existing status, while a newly
 * started controller is still waiting for the workers' first heartbeats.
 */
export function planStatus(input: StatusSummaryInput): KvorumClusterStatus | null {
  const { observation, view, scale } = input;
  const { cluster, controller } = observation;
  const isUnsettled =
    controller?.settled !== true && cluster.problems.length === 0 && observation.keyProblem === '';
  if (isUnsettled && cluster.status.phase !== undefined) return null;
  const summary = summarizeStatus(input);
  const readyWorkers = view.workers.filter(
    ({ podReady, ordinal }) => podReady && ordinal < scale.wanted,
  ).length;
  const partitions = partitionsOf(input);
  return {
    observedGeneration: cluster.generation,
    phase: summary.phase,
    message: summary.message,
    ready: `${readyWorkers}/${scale.wanted}`,
    replicated: `${partitions.fullyReplicated}/${partitions.total}`,
    replicas: view.workers.filter(({ pod, terminating }) => pod !== null && !terminating).length,
    readyWorkers,
    selector: formatLabelSelector(workerSelector(cluster.name)),
    image: cluster.spec.image,
    ringVersion: controller?.status.ringVersion ?? 0,
    partitions,
    conditions: conditionsOf(cluster, summary, observation.wallMs),
  };
}

function partitionsOf({ observation }: StatusSummaryInput): ReportedCounts {
  const { cluster, controller } = observation;
  const {
    settling: _settling,
    lowReplicationFactor: _lowReplicationFactor,
    ...counts
  } = reportedPartitionCounts(controller) ?? emptyPartitionCounts;
  return { ...counts, total: counts.total === 0 ? cluster.spec.partitions : counts.total };
}

function conditionsOf(cluster: KvorumCluster, summary: StatusSummary, wallMs: number): Required<Condition>[] {
  const before = cluster.status.conditions ?? [];
  const now = formatTime(wallMs);
  return summary.conditions.map(({ type, status, reason, message }) => {
    const known = before.find((condition) => condition.type === type);
    const since = known?.status === status ? known.lastTransitionTime : undefined;
    const { generation: observedGeneration } = cluster;
    return { type, status, reason, message, observedGeneration, lastTransitionTime: since ?? now };
  });
}

/** Whether two statuses are equal, ignoring the order of their fields. */
export function sameStatus(status: object, before: unknown): boolean {
  return canonical(status) === canonical(before);
}

/**
 * Returns only the fields of a KvorumCluster status that {@link planStatus} produces. Other fields, such as
 * `access`, are written separately.
 */
export function plannedStatusFields(status: unknown): unknown {
  const { access: _access, schema: _schema, ...others } = asObject(status);
  return others;
}

function canonical(value: unknown): string {
  return JSON.stringify(limitDepth(value), (_key, inner: unknown) => {
    if (typeof inner !== 'object' || inner === null || Array.isArray(inner)) return inner;
    return Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}
