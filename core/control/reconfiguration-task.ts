/** Types shared by the planners and the reconfiguration code: the tasks to run and their outcomes. */
import type { ReplicaIdentity, WorkerId } from '../ring/ring-record.js';

/** Kind of reconfiguration: first configuration, failover, primary handover (`move`) or voter replacement. */
export type ReconfigurationKind = 'first' | 'failover' | 'move' | 'replace';

/** A request from the planner to change one partition's primary or voters. */
export interface ReconfigurationTask {
  partition: number;
  kind: ReconfigurationKind;
  reason: string;
  /** Preferred leaders among equally up-to-date replicas, most preferred first. */
  preferred: WorkerId[];
  /**
   * The voters to remove and add, or null if the voters stay the same. The joining voter has normally caught
   * up as a learner beforehand.
   */
  replacement: { leaving: ReplicaIdentity | null; joining: ReplicaIdentity | null } | null;
  /**
   * The replica that must catch up with the primary before the partition is reconfigured. The primary pauses
   * writes until that replica has caught up. Null if no pause is needed.
   */
  pauseFor: ReplicaIdentity | null;
  excluded: ReadonlySet<WorkerId>;
  /** Voters for the partition's first configuration, or null to use those in the ring. */
  initialMembers: ReplicaIdentity[] | null;
}

/** Result of the reconfiguration of one partition. */
export interface ReconfigurationOutcome {
  task: ReconfigurationTask;
  done: boolean;
  /**
   * Whether the reconfiguration produced the intended primary and voters. It can complete (`done`) with a
   * different primary than intended.
   */
  achieved: boolean;
  reason: string;
  /** Whether the reconfiguration failed because the voters' disks had lost acknowledged writes. */
  lostData: boolean;
  /**
   * The worker that was selected as leader but failed to bring its followers in sync, or null if there was no
   * such failure.
   */
  failedLeader: WorkerId | null;
  tookMs: number;
  /** The allocated epoch, or 0 if none was allocated. */
  epoch: number;
}

export interface LearnerChange {
  partition: number;
  learner: ReplicaIdentity;
  action: 'add' | 'drop';
  reason: string;
}
