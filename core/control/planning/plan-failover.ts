/** Plans failovers: finds the partitions that have no serving primary and need a new one immediately. */
import {
  commitQuorumSize,
  isDataLossConfirmed,
  type PartitionRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import {
  hasQuorum,
  isReplicaCorrupt,
  rankLeaderCandidates,
  countPrimariesPerWorker,
  type PlannerInput,
} from './planner-input.js';
import { countPrimaryReachability, hasHealthierQuorum, isPrimaryPartitioned } from './reachability.js';
import { planEmergencyReplacement } from './plan-voter-replacement.js';
import type { ReconfigurationTask } from '../reconfiguration-task.js';
import { severityOf, type WorkerRecord } from '../workers/worker-directory.js';

export interface FailoverPlan {
  tasks: ReconfigurationTask[];
  /** Partitions that need a failover but have too few live voters, with the reason for the failover. */
  withoutQuorum: Map<number, string>;
}

export interface FailoverState {
  /**
   * Returns whether this controller started the partition's unfinished reconfiguration, or inherited it at
   * startup. If so, it may retry immediately. Otherwise it must give the other controller time to finish.
   *
   * @param attempt - The epoch that was allocated for the reconfiguration.
   */
  isOwnAttempt(partition: number, attempt: number): boolean;
  /** Returns whether the partition is in backoff after a recent failure. */
  isInBackoff(partition: number): boolean;
  excluded(partition: number): ReadonlySet<WorkerId>;
  /**
   * Grace period in milliseconds for a reconfiguration that another controller has started. After it, this
   * controller takes over the reconfiguration.
   */
  graceMs: number;
  /** Returns the epoch of the partition's latest reconfiguration. If it exceeds the current epoch, that is unfinished. */
  latestAttempt(partition: number): number;
  /** Returns whether the worker has the latest ring that was sent to the workers. */
  hasPublishedRing(worker: WorkerRecord): boolean;
}

const partitionedMs = 1_000;
/** Maximum time to wait for a primary that its followers can reach but the controller cannot. */
const primaryWaitMs = 5_000;

export function planFailovers(view: PlannerInput, state: FailoverState): FailoverPlan {
  const plan: FailoverPlan = { tasks: [], withoutQuorum: new Map() };
  const loads = countPrimariesPerWorker(view);
  view.record.partitions.forEach((record, partition) => {
    if (view.isBusy(partition)) return;
    const cause = failoverCause(view, partition, record, state);
    if (cause === null) return;
    const replacement = hasQuorum(view, record) ? null : planEmergencyReplacement(view, partition, record);
    if (replacement === null && !hasQuorum(view, record) && record.epoch > 0) {
      plan.withoutQuorum.set(partition, cause.reason);
      return;
    }
    if (state.isInBackoff(partition) || isForeignAttemptPending(view, partition, record, state)) return;
    if (state.latestAttempt(partition) === record.epoch && shouldWaitForPrimary(view, record)) return;
    const task = failoverTask(view, partition, record, { ...cause, replacement }, state, loads);
    if (task === null) return;
    plan.tasks.push(task);
    const leader = task.preferred[0];
    if (leader !== undefined) loads.set(leader, (loads.get(leader) ?? 0) + 1);
  });
  return plan;
}

interface Cause {
  reason: string;
  /** Whether to avoid choosing the current primary again if another replica can lead. */
  avoidPrimary?: boolean;
  /** Whether to prefer the current primary among equally up-to-date replicas. */
  keepPrimary?: boolean;
}

function failoverCause(
  view: PlannerInput,
  partition: number,
  record: PartitionRecord,
  state: FailoverState,
): Cause | null {
  if (record.epoch === 0) return { reason: 'it has no configuration yet' };
  const { id, storeId, bootCount } = record.primary;
  const primary = view.workers.get(id);
  if (primary === undefined || primary.liveness === 'dead')
    return { reason: `its primary ${id} is unreachable` };
  if (primary.storeId !== '' && primary.storeId !== storeId)
    return { reason: `its primary ${id} has a different local store` };
  if (primary.storeId !== '' && primary.bootCount !== bootCount)
    return { reason: `its primary ${id} restarted`, keepPrimary: true };
  if (state.latestAttempt(partition) > record.epoch)
    return { reason: 'an earlier reconfiguration did not complete', keepPrimary: true };
  if (isPrimaryPartitioned(view, partition) && view.lastsMs(`cutOff ${partition}`) >= partitionedMs)
    return { reason: `its primary ${id} cannot reach a quorum`, avoidPrimary: true };
  if (primary.degraded !== null && isRuleEnabled('degraded-primary-replaced')) {
    if (hasHealthierQuorum(view, partition, record) || !isRuleEnabled('eviction-needs-quorum'))
      return { reason: `its primary ${id} is degraded`, avoidPrimary: true };
  }

  // Detect a primary that is up and has the current ring, but can no longer lead in its epoch.
  if (primary.liveness !== 'alive' || !primary.complete) return null;
  if (!state.hasPublishedRing(primary) || primary.replicas.get(partition)?.serving === true) return null;
  if (view.lastsMs(`idle ${partition}`) < 3 * view.limits.heartbeatIntervalMs) return null;
  return { reason: `its primary ${id} is not serving`, keepPrimary: !primary.diskFull };
}

/**
 * Returns whether another controller has started to reconfigure the partition, and is still within its grace
 * period for finishing.
 */
function isForeignAttemptPending(
  view: PlannerInput,
  partition: number,
  record: PartitionRecord,
  state: FailoverState,
): boolean {
  const attempt = state.latestAttempt(partition);
  if (attempt === record.epoch || state.isOwnAttempt(partition, attempt)) return false;
  return view.lastsMs(`attempt ${partition} ${attempt}`) < state.graceMs;
}

/**
 * Returns whether to delay the failover of a primary that has missed heartbeats. The primary may still be
 * serving clients, in which case a failover would cause a needless outage.
 *
 * The failover is delayed for a limited time in two cases:
 * - Enough followers for a quorum report that they are still connected to the primary.
 * - The controller recently lost contact with all workers, so the fault may be its own. This case ends early
 *   if so many followers report the primary as disconnected that it cannot have a quorum.
 *
 * There is no delay if the primary is degraded.
 */
function shouldWaitForPrimary(view: PlannerInput, record: PartitionRecord): boolean {
  const worker = view.workers.get(record.primary.id);
  if (worker?.lostBy !== 'silence' || worker.liveness !== 'dead') return false;
  if (worker.degraded !== null) return false;
  const quorum = commitQuorumSize(record.voters.length);
  const { connected, disconnected } = countPrimaryReachability(view, record);
  if (view.now < worker.graceUntil) return record.voters.length - disconnected >= quorum;
  return view.now - (worker.deadAt ?? -Infinity) < primaryWaitMs && 1 + connected >= quorum;
}

function failoverTask(
  view: PlannerInput,
  partition: number,
  record: PartitionRecord,
  cause: Cause & Pick<ReconfigurationTask, 'replacement'>,
  state: FailoverState,
  loads: ReadonlyMap<WorkerId, number>,
): ReconfigurationTask | null {
  let initialMembers = null;
  if (record.epoch === 0 && !hasQuorum(view, record)) {
    initialMembers = initialMembersOf(view, partition, record);
    if (initialMembers === null) return null;
  }
  const excluded = new Set(state.excluded(partition));
  if (cause.avoidPrimary === true) excluded.add(record.primary.id);
  const worst = Math.max(...record.voters.map(({ id }) => severityOf(view.workers.get(id))));
  for (const { id } of record.voters)
    if (view.workers.get(id)?.degraded?.severity === worst) excluded.add(id);
  const ordered = rankLeaderCandidates(view, partition, initialMembers ?? record.voters, loads);
  const keep = cause.keepPrimary === true && !isReplicaCorrupt(view, partition, record.primary.id);
  const preferred = keep ? [record.primary.id, ...ordered] : ordered;
  const kind = record.epoch === 0 ? 'first' : 'failover';
  const { reason, replacement } = cause;
  return { partition, kind, reason, preferred, replacement, pauseFor: null, excluded, initialMembers };
}

/**
 * Selects new initial voters for a partition that has never had a primary, or returns null if too few workers
 * are up. Such a partition has no data, so it can start on any workers.
 */
function initialMembersOf(view: PlannerInput, partition: number, record: PartitionRecord) {
  if (isDataLossConfirmed(record)) return null;
  const initialMembers = (view.desired?.[partition]?.voters ?? []).flatMap((id) => {
    const worker = view.workers.get(id);
    if (worker?.liveness !== 'alive' || worker.storeId === '') return [];
    return [{ id, storeId: worker.storeId }];
  });
  return initialMembers.length >= view.record.replicationFactor ? initialMembers : null;
}
