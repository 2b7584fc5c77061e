/**
 * Decides when a primary may serve a linearizable read: while it holds read leases from a quorum, or after a
 * quorum has acknowledged a request that was sent after the read arrived.
 *
 * Leases require a clock that never stops. A hypervisor that pauses a VM stops both of its clocks, which
 * cannot be detected locally. In such environments, use the `quorum` read mode.
 */
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import { hasQuorumMatching, type LeaderState } from '../state/leader.js';
import type { Replica } from '../state/replica.js';

/**
 * The read modes: `lease` serves reads under a read lease, and `quorum` requires a quorum round for every
 * read.
 */
export const readModes = ['lease', 'quorum'] as const;
export type ReadMode = (typeof readModes)[number];

/**
 * Returns whether a replica is the active primary of its partition and may serve clients. The ring
 * configuration must list it as primary, its log must be up to date for that epoch, and it must not have been
 * fenced by a higher epoch.
 */
export function isServingPrimary(replica: Replica): boolean {
  const leader = replica.leader;
  if (leader?.active !== true || replica.stalled || replica.deleting) return false;
  if (replica.promisedEpoch > leader.epoch && isRuleEnabled('fenced-primary-stops')) return false;
  return replica.log.syncedEpoch === leader.epoch;
}

/** Returns whether the primary may serve a read now without a quorum round. */
export function hasReadLease(context: ReplicaContext, replica: Replica, leader: LeaderState): boolean {
  if (!isRuleEnabled('lease-for-reads')) return true;
  if (context.reads === 'quorum' && isRuleEnabled('quorum-reads-ignore-leases'))
    return leader.voters.length === 1;
  if (replica.releasedEpoch >= leader.epoch && isRuleEnabled('no-lease-after-release')) {
    return leader.voters.length === 1;
  }
  const now = isRuleEnabled('lease-checked-after-read') ? context.now : context.previousStepAt;
  return hasQuorumMatching(leader, (progress) => progress.leaseUntil > now);
}

/**
 * Returns the time since this replica was last known to be the current primary, in milliseconds, or null if
 * that is unknown.
 */
export function primaryStalenessMs(
  context: ReplicaContext,
  replica: Replica,
  leader: LeaderState,
): number | null {
  if (hasReadLease(context, replica, leader)) return 0;
  const times = [...leader.peers.values()].map(({ ackedSentAt }) => ackedSentAt).sort((a, b) => b - a);
  const since =
    times.find((at) => hasQuorumMatching(leader, ({ ackedSentAt }) => ackedSentAt >= at)) ?? -Infinity;
  return since > context.leasesFrom ? Math.max(0, context.now - since) : null;
}

/**
 * Drops all read leases and staleness bounds after a clock anomaly, because the host may have been suspended.
 */
export function dropReadLeases(context: ReplicaContext): void {
  context.leasesFrom = context.now;
  for (const replica of context.replicas.values()) {
    replica.freshAt = null;
    replica.awaitedSeq = 0;
    for (const progress of replica.leader?.peers.values() ?? []) progress.leaseUntil = -Infinity;
  }
}

/**
 * Returns the sequence number (round) of the next `append` message that the leader will send. A read that
 * arrives now must wait until a quorum acknowledges this round. Acknowledgements of earlier rounds do not
 * prove that the leader was still in charge when the read arrived.
 */
export function nextLeadershipCheckRound(leader: LeaderState): number {
  return isRuleEnabled('fresh-confirmation') ? leader.round + 1 : Math.min(leader.round, 1);
}

/**
 * Returns whether a quorum has confirmed this leader by acknowledging replication round `round` or a later
 * one.
 */
export function isRoundAckedByQuorum(leader: LeaderState, round: number): boolean {
  return hasQuorumMatching(leader, (progress) => progress.synced && progress.ackedRound >= round);
}
