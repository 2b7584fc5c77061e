/** Types shared by the planners and the reconfiguration code: the tasks to run and their outcomes. */
import type { ReplicaIdentity, WorkerId } from '../ring/ring-record.js';

/** Kind of reconfiguration: first configuration, failover, primary handover (`move`) or voter replacement. */
export type ReconfigurationKind = 'first' | 'failover' | 'move' | 'replace';

/** A change of one partition's configuration. */
export interface ReconfigurationTask {
  partition: number;
  kind: ReconfigurationKind;
  reason: string;
  /** Preferred leaders among equally up-to-date replicas, most preferred first. */
  preferred: WorkerId[];
  /**
   * The voter change, or null if there is none. The joining voter has first caught up as a learner, unless
   * that was impossible.
   */
  replacement: { leaving: ReplicaIdentity | null; joining: ReplicaIdentity | null } | null;
  /** If not null, the live primary pauses writes until this replica has caught up with its log. */
  pauseFor: ReplicaIdentity | null;
  excluded: ReadonlySet<WorkerId>;
  /** Voters for the partition's first configuration, or null to use those in the ring. */
  initialMembers: ReplicaIdentity[] | null;
}

/** How a task ended. */
export interface ReconfigurationOutcome {
  task: ReconfigurationTask;
  done: boolean;
  /** Whether the result is as planned. A task can be `done` with a different leader than intended. */
  achieved: boolean;
  reason: string;
  /** Whether responding stores had lost acknowledged writes. */
  lostData: boolean;
  /** The chosen leader, if it failed to sync its peers. */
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
