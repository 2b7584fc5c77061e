/**
 * Measures the replication lag of followers, in log entries and in milliseconds. To measure time, the leader
 * notes its current commit position and counts how long the follower takes to reach it.
 */
import type { LeaderState, FollowerProgress } from './leader.js';
import type { Replica } from './replica.js';

/** Lag from which a follower is not caught up, however few entries it lacks, in milliseconds. */
export const leftBehindMs = 10_000;

/**
 * Updates the measurement of how long a follower has been behind the commit position. The leader calls this
 * on each tick.
 */
export function recordFollowerLag(replica: Replica, { lag, matchSeq }: FollowerProgress, now: number): void {
  if (matchSeq >= replica.log.commitSeq) {
    lag.seq = 0;
    lag.lagMs = 0;
  } else if (lag.seq === 0) {
    lag.seq = replica.log.commitSeq;
    lag.setAt = now;
  } else if (matchSeq >= lag.seq) {
    lag.lagMs = now - lag.setAt;
    lag.seq = replica.log.commitSeq;
    lag.setAt = now;
  } else {
    lag.lagMs = Math.max(lag.lagMs, now - lag.setAt);
  }
}

/**
 * Returns the largest replication lag among a partition's voters, in entries and in milliseconds. A voter
 * that has not synced with this leader yet is assumed to have all entries of earlier epochs.
 */
export function slowestVoterLag(replica: Replica, leader: LeaderState): { entries: number; lagMs: number } {
  const slowest = { entries: 0, lagMs: 0 };
  for (const { voter, synced, matchSeq, lag } of leader.peers.values()) {
    if (!voter) continue;
    const held = synced ? matchSeq : Math.max(matchSeq, leader.startSeq - 1);
    slowest.entries = Math.max(slowest.entries, replica.log.commitSeq - held);
    slowest.lagMs = Math.max(slowest.lagMs, lag.lagMs);
  }
  return slowest;
}
