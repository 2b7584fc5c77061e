/**
 * Commands from the replica state machine to the log. A single writer executes them in order, several per
 * transaction, and checks promise, epoch and contiguity inside the transaction. A successful result means
 * that the command and all earlier ones are durable.
 */
import type { LocalStoreId, ReplicaIdentity } from '../../ring/ring-record.js';
import type { Entry } from '../wire/log-entry.js';

/** The first log position of an epoch. Lists are ordered by epoch, and `firstSeq` never decreases. */
export interface EpochStart {
  epoch: number;
  firstSeq: number;
}

/** The latest boot that this worker has seen for one local store of a peer. */
export interface PeerBootRecord extends ReplicaIdentity {
  bootCount: number;
  /** Random ID of the boot. A stale disk shows up as a known boot count with a different ID. */
  runId: string;
}

/** One boot of a worker, as recorded in its local store. */
export interface BootRecord {
  bootCount: number;
  runId: string;
  /** The write position of the local store when the process started. See `ReplicationLogStore.position`. */
  startPosition: number;
}

/** The log position that a peer's local store has acknowledged as durable. */
export interface AcknowledgedPosition extends ReplicaIdentity {
  epoch: number;
  seq: number;
}

export type LogWriterCommand =
  /** Promises an epoch, and creates the replica if it does not exist. Rejected below the current promise. */
  | { type: 'promise'; partition: number; epoch: number }
  /**
   * Appends entries to a partition's log. The first entry must directly follow the last stored one. `epoch`
   * must be the epoch in which the log was last synced, and no higher epoch may have been promised.
   */
  | { type: 'append'; partition: number; epoch: number; entries: Entry[] }
  /**
   * Atomically makes a log match the leader's: truncates it after `cutTo`, appends `entries`, and stores
   * `epoch` and `epochStarts`. Rejected if a higher epoch was promised.
   *
   * With `snapshot`, the whole log is replaced, and starts after `snapshot.atSeq` (which equals `cutTo`).
   * Without it, `epoch` must be new to this log, because a log is never truncated within an epoch.
   */
  | {
      type: 'sync';
      partition: number;
      epoch: number;
      cutTo: number;
      epochStarts: EpochStart[];
      entries: Entry[];
      snapshot: { number: number; atSeq: number } | null;
    }
  /**
   * Records commit positions and peer acknowledgements. They are not urgent and are written with the next
   * transaction.
   */
  | { type: 'note'; commits: { partition: number; seq: number; acks: AcknowledgedPosition[] }[] }
  /** Compacts the log up to and including `throughSeq`. */
  | { type: 'trim'; partition: number; throughSeq: number }
  /**
   * Deletes a replica's log, but keeps its promised epoch. Rejected if that epoch is above `recordEpoch`, the
   * epoch of the configuration that removed the replica.
   */
  | { type: 'delete'; partition: number; recordEpoch: number }
  /**
   * Discards a partition's log because an entry that may have been acknowledged is corrupt. The replica
   * counts as having lost its data until the next `sync` command.
   */
  | { type: 'loseLog'; partition: number }
  /** Stores the latest ring configuration in its binary encoding. */
  | { type: 'ring'; version: number; bytes: Uint8Array }
  | { type: 'peerRun'; run: PeerBootRecord }
  /** Records the longest read lease duration ever used. */
  | { type: 'lease'; leaseMs: number }
  /** Records that a controller has verified the local store. `home` is the ID of the current deployment. */
  | { type: 'home'; home: string };

/** The result of a log command. `refused` means that a check inside the transaction failed. */
export type LogWriterResult =
  | { status: 'done' }
  | { status: 'refused'; reason: string }
  /** Nothing was written, because the disk is full or another process has locked the file. */
  | { status: 'full' | 'locked' };

/** The state of one replica as read from disk at startup, after the log and the table were made durable. */
export interface RecoveredReplica {
  partition: number;
  promisedEpoch: number;
  syncedEpoch: number;
  epochStarts: EpochStart[];
  /** The log on disk starts after this position. */
  baseSeq: number;
  lastSeq: number;
  commitSeq: number;
  /** Position of the last entry applied to the table. */
  appliedSeq: number;
  /** Log time of the last entry applied to the table, or 0 if it is unknown. */
  appliedLogTime: number;
  /** The entries after `appliedSeq`. */
  tail: Entry[];
  /**
   * True if the log was discarded because of corruption. The replica responds to no fence until it has been
   * rebuilt.
   */
  lostLog: boolean;
  /**
   * If `lostLog` is set, the position of the last log entry that was applied to the table, and thus
   * committed. Otherwise 0.
   */
  leftSeq: number;
  /** Total size of the entries in the log on disk when it was opened. */
  logBytes: number;
  acks: AcknowledgedPosition[];
}

/** The state of a local store as read from disk at startup. */
export interface RecoveredLocalStore {
  storeId: LocalStoreId;
  /** Boot count of the current boot. It has already been durably incremented. */
  bootCount: number;
  /**
   * The longest read lease that this local store has ever granted, in milliseconds. 0 for a new local store.
   */
  leaseMs: number;
  ring: Uint8Array | null;
  /** The deployment ID under which a controller last confirmed the local store, or '' if none has. */
  home: string;
  /** The most recent boots, ending with the current one. */
  runs: BootRecord[];
  peerRuns: PeerBootRecord[];
  replicas: RecoveredReplica[];
}
