/** Counts the replicas that must still be created or moved to reach the desired placement, for display. */
import type { PlannerInput } from '../planning/planner-input.js';
import { voterLossReason } from '../planning/plan-voter-replacement.js';

export interface RepairBacklog {
  /** Replicas to be rebuilt, because their worker or store is gone or the partition has too few. */
  missing: number;
  /** Intact replicas that the desired placement puts on another worker. */
  misplaced: number;
  /** Number of new replicas (learners) that are still catching up. */
  joining: number;
  corrupt: number;
}

export function countRepairBacklog(view: PlannerInput): RepairBacklog {
  const repairs = { missing: 0, misplaced: 0, joining: 0, corrupt: 0 };
  view.record.partitions.forEach(({ voters, learners }, partition) => {
    const lost = voters.filter((voter) => voterLossReason(view, voter) !== '');
    const kept = voters.filter((voter) => !lost.includes(voter));
    const desired = view.desired?.[partition]?.voters ?? [];
    const absent = desired.filter((id) => !kept.some((voter) => voter.id === id)).length;
    const few = Math.max(0, view.record.replicationFactor - kept.length);
    const missing = Math.min(absent, few);
    repairs.missing += missing;
    repairs.misplaced += absent - missing;
    repairs.joining += learners.length;
  });
  for (const { replicas } of view.workers.all()) {
    for (const { corrupt } of replicas.values()) if (corrupt) repairs.corrupt += 1;
  }
  return repairs;
}
