/**
 * Builds the status of a KvorumCluster: a phase, a message that describes what it is waiting for, and
 * conditions. Everything except the conditions' transition times is derived from the current observation.
 */
import { defaultPartitionCount } from '../../../core/ring/partition-count.js';
import type { PartitionCounts } from '../../../core/control/status/cluster-status.js';
import { buildCondition, type Condition } from '../api/api-objects.js';
import { summarizeStatus, type StatusSummaryInput } from './status-conditions.js';
import { reportedPartitionCounts } from '../objects/observed-state.js';
import { formatLabelSelector, workerSelector } from '../objects/object-names.js';
import { asObject, truncateNesting } from '../objects/untrusted-fields.js';
import type { ClusterStatusFields } from '../schemas/cluster.js';

/**
 * The number of partitions in each health state, as written to `status.partitions` of a KvorumCluster. It
 * omits the counts that the CRD does not define. The API server would drop those, so the stored status would
 * never match the desired one and would be rewritten endlessly.
 */
type ReportedCounts = Omit<PartitionCounts, 'settling' | 'lowReplicationFactor'>;

/** The fields of a KvorumCluster status that {@link planStatus} produces. `schemas/cluster.ts` describes them. */
export interface KvorumClusterStatus extends Required<Omit<ClusterStatusFields, 'access' | 'schema'>> {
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
    controller === null
      ? cluster.problems.length === 0 && observation.keyProblem === ''
      : !controller.settled;
  if (isUnsettled && !input.isHibernating && cluster.status.phase !== undefined) return null;
  const summary = summarizeStatus(input);
  const ready = view.workers.filter(({ podReady, ordinal }) => podReady && ordinal < scale.wanted);
  const { total, fullyReplicated, underReplicated, withoutQuorum, moving } =
    reportedPartitionCounts(controller);
  const byState = { fullyReplicated, underReplicated, withoutQuorum, moving };
  // Without a ring, as during hibernation, the last known count remains.
  const known = cluster.status.partitions?.total ?? cluster.spec.partitions;
  const partitions = { total: total || (known ?? defaultPartitionCount(scale.wanted)), ...byState };
  const observedGeneration = cluster.generation;
  return {
    observedGeneration,
    phase: summary.phase,
    message: summary.message,
    ready: `${ready.length}/${scale.wanted}`,
    replicated: `${partitions.fullyReplicated}/${partitions.total}`,
    faultTolerance: controller?.status.faultTolerance.current ?? 'none',
    replicas: view.workers.filter(({ pod, terminating }) => pod !== null && !terminating).length,
    readyWorkers: ready.length,
    selector: formatLabelSelector(workerSelector(cluster.name)),
    image: cluster.spec.image,
    ringVersion: controller?.status.ringVersion ?? 0,
    partitions,
    conditions: summary.conditions.map((condition) =>
      buildCondition({ ...condition, observedGeneration }, cluster.status.conditions, observation.wallMs),
    ),
  };
}

/** Whether two statuses are equal, ignoring the order of their fields. */
export function isSameStatus(status: object, before: unknown): boolean {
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
  return JSON.stringify(truncateNesting(value), (_key, inner: unknown) => {
    if (typeof inner !== 'object' || inner === null || Array.isArray(inner)) return inner;
    return Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}
