/**
 * Finds the point at which two logs diverge (Kafka KIP-101 and KIP-279): take the latest epoch that both logs
 * contain, and use the lower of its two end positions.
 */
import type { EpochStart } from '../../protocol/messages/log-writer-command.js';
import { isRuleEnabled } from '../../safety-rules.js';

/** The epoch boundaries and length of a log. */
export interface LogEpochSummary {
  epochStarts: readonly EpochStart[];
  lastSeq: number;
}

function endOf(log: LogEpochSummary, index: number): number {
  const next = log.epochStarts[index + 1];
  return next === undefined ? log.lastSeq : next.firstSeq - 1;
}

/** Returns the last position that both logs share, or null if they have no epoch in common. */
export function findLastCommonPosition(leader: LogEpochSummary, receiver: LogEpochSummary): number | null {
  for (let mine = leader.epochStarts.length - 1; mine >= 0; mine -= 1) {
    const epoch = leader.epochStarts[mine]?.epoch;
    const theirs = receiver.epochStarts.findIndex((start) => start.epoch === epoch);
    if (theirs < 0) continue;
    const theirEnd = isRuleEnabled('divergence-two-sided') ? endOf(receiver, theirs) : receiver.lastSeq;
    return Math.min(endOf(leader, mine), theirEnd);
  }
  return null;
}

/**
 * Returns the position up to which the leader's data can replace the receiver's.
 *
 * Logs without a common epoch differ at every position whose epoch the leader still records. A receiver that has
 * discarded its log records no epochs, so only the lengths can be compared.
 */
export function findLastCoveredPosition(leader: LogEpochSummary, receiver: LogEpochSummary): number {
  if (receiver.epochStarts.length === 0) return leader.lastSeq;
  return findLastCommonPosition(leader, receiver) ?? (leader.epochStarts[0]?.firstSeq ?? 1) - 1;
}
