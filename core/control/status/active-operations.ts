/**
 * Summarizes work in progress for display: reconfigurations, replicas being built, and dead workers whose
 * replicas will be rebuilt elsewhere, each with its progress.
 */
import type { ActiveOperationSnapshot } from '../../status-snapshot/cluster-snapshot.js';
import type { WorkerId } from '../../ring/ring-record.js';
import { servingPrimaryReport, type PlannerInput } from '../planning/planner-input.js';
import type { Reconfiguration } from '../reconfiguration/reconfiguration.js';
import { canAcceptReplicaRole } from '../workers/worker-directory.js';

export function listActiveOperations(
  view: PlannerInput,
  batches: readonly Reconfiguration[],
): ActiveOperationSnapshot[] {
  return [...listReconfigurations(view, batches), ...listRebuilds(view), ...listDeadWorkers(view)];
}

const noProgress = { done: 0, elapsedMs: null, remainingMs: null, lagEntries: 0 };

/**
 * Lists the running reconfigurations for display. Batches of the same kind are merged, so that the user sees
 * a single failover instead of one per batch.
 */
function listReconfigurations(
  view: PlannerInput,
  batches: readonly Reconfiguration[],
): ActiveOperationSnapshot[] {
  const operations = new Map<string, ActiveOperationSnapshot>();
  for (const batch of batches) {
    if (batch.kind === null) continue;
    const items = [...batch.items.values()];
    const known = operations.get(batch.kind);
    const elapsedMs = Math.round(view.now - batch.startedAt);
    operations.set(batch.kind, {
      ...noProgress,
      kind: batch.kind,
      worker: '',
      partitions: (known?.partitions ?? 0) + items.length,
      done: (known?.done ?? 0) + items.filter((item) => item.isFinished).length,
      elapsedMs: Math.max(known?.elapsedMs ?? 0, elapsedMs),
    });
  }
  return [...operations.values()];
}

function listRebuilds(view: PlannerInput): ActiveOperationSnapshot[] {
  const operations = new Map<WorkerId, ActiveOperationSnapshot>();
  view.record.partitions.forEach(({ learners }, partition) => {
    const followers = servingPrimaryReport(view, partition)?.followers ?? [];
    for (const { id, storeId } of learners) {
      const follower = followers.find((entry) => entry.id === id && entry.storeId === storeId);
      const known = operations.get(id) ?? { ...noProgress, kind: 'copy', worker: id, partitions: 0 };
      operations.set(id, {
        ...known,
        partitions: known.partitions + 1,
        done: known.done + (follower?.caughtUp === true ? 1 : 0),
        lagEntries: Math.max(known.lagEntries, follower?.lag ?? 0),
      });
    }
  });
  return [...operations.values()];
}

function listDeadWorkers(view: PlannerInput): ActiveOperationSnapshot[] {
  const { replacementDelayMs } = view.limits;
  const fit = view.workers.all().filter(canAcceptReplicaRole).length;
  const operations: ActiveOperationSnapshot[] = [];
  for (const { id, deadAt, liveness } of view.workers.all()) {
    if (liveness !== 'dead' || deadAt === null) continue;
    const partitions = view.record.partitions.filter(({ voters }) => voters.some((voter) => voter.id === id));
    if (partitions.length === 0) continue;
    // Round down to seconds, which is precise enough and makes the snapshot change less often.
    const elapsedMs = Math.floor((view.now - deadAt) / 1_000) * 1_000;
    const remainingMs = Math.max(0, replacementDelayMs - elapsedMs);
    operations.push({
      ...noProgress,
      ...{ kind: 'absence', worker: id, partitions: partitions.length, elapsedMs },
      remainingMs: fit >= view.record.replicationFactor ? remainingMs : null,
    });
  }
  return operations;
}
