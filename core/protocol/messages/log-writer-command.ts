/**
 * Commands from the replica state machine to the log. A single writer executes them in order, several per
 * transaction, and checks promise, epoch and contiguity inside the transaction. A successful result means
 * that the command and all earlier ones are durable.
 */
import type { LocalStoreId, ReplicaIdentity } from '../../ring/ring-record.js';
import type { Entry } from '../wire/log-entry.js';

/**
 * The log position (`firstSeq`) at which an epoch begins in a partition's log. In a list of these records,
 * epochs are in ascending order and `firstSeq` never decreases.
 */
export interface EpochStart {
  epoch: number;
  firstSeq: number;
}

/**
 * The latest process start of another worker that this worker has seen, for one of that worker's disks. It is
 * used to detect a rollback of that disk.
 */
export interface PeerBootRecord extends ReplicaIdentity {
  bootCount: number;
  /**
   * Random ID of the process start. A disk that was rolled back repeats an earlier `bootCount` with a
   * different `bootId`, which reveals the rollback.
   */
  bootId: string;
}

/** One boot of a worker, as recorded in its local store. */
export interface BootRecord {
  bootCount: number;
  bootId: string;
  /** Value of the log file's write counter (`ReplicationLogStore.position`) when the process started. */
  startPosition: number;
}

/** The log position that a peer's local store has acknowledged as durable. */
export interface AcknowledgedPosition extends ReplicaIdentity {
  epoch: number;
  seq: number;
}

export type LogWriterCommand =
  /**
   * Persists the replica's promise to reject leaders with an epoch lower than `epoch`. Creates the replica if
   * it does not exist. The command fails if the replica has already promised a higher epoch.
   */
  | { type: 'promise'; partition: number; epoch: number }
  /**
   * Appends entries to a partition's log. The first entry must directly follow the last stored one. `epoch`
   * must be the epoch in which the log was last synced, and no higher epoch may have been promised.
   */
  | { type: 'append'; partition: number; epoch: number; entries: Entry[] }
  /**
   * Atomically makes a replica's log match the leader's. It deletes the entries after `cutTo`, appends
   * `entries`, and stores `epoch` and `epochStarts`. The command fails if the replica has promised a higher
   * epoch.
   *
   * If `snapshot` is set, the whole log is replaced. The new log starts after `snapshot.atSeq`, which equals
   * `cutTo`.
   *
   * If `snapshot` is null, the log must not have been synced in `epoch` before, because a leader's entries
   * are never truncated during its own epoch.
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
   * Persists, for each listed partition, the commit position (`seq`) and the log positions that other
   * replicas have acknowledged (`acks`). This data is not urgent, so it is written along with the next
   * transaction.
   */
  | { type: 'recordCommits'; commits: { partition: number; seq: number; acks: AcknowledgedPosition[] }[] }
  /** Compacts the log up to and including `throughSeq`. */
  | { type: 'trim'; partition: number; throughSeq: number }
  /**
   * Deletes the log of a replica that was removed from its partition. `recordEpoch` is the epoch of the
   * configuration that removed the replica. The command fails if the replica has since promised a higher
   * epoch. The promised epoch itself stays on disk.
   */
  | { type: 'delete'; partition: number; recordEpoch: number }
  /**
   * Discards a partition's log because an entry that may have been acknowledged is corrupt. The replica
   * counts as having lost its data until the next `sync` command.
   */
  | { type: 'loseLog'; partition: number }
  /** Stores the latest ring configuration in its binary encoding. */
  | { type: 'ring'; version: number; bytes: Uint8Array }
  | { type: 'peerBoot'; run: PeerBootRecord }
  /**
   * Persists the longest read lease duration that this worker has used, in milliseconds. After a restart, the
   * worker uses it to wait until the leases that it granted earlier have expired.
   */
  | { type: 'lease'; leaseMs: number }
  /**
   * Persists that a controller has verified this worker's database files. `home` is the ID of the deployment
   * (Kvorum installation) in which the worker runs.
   */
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
  /**
   * Timestamp of the last log entry that was applied to the key-value table, in milliseconds on the
   * partition's clock. 0 if it is unknown.
   */
  appliedLogTime: number;
  /** The entries after `appliedSeq`. */
  tail: Entry[];
  /**
   * True if the replica's log was discarded because it was corrupt. Until the replica has been rebuilt, it
   * takes no part in leader selection: it does not respond to the controller's fence requests.
   */
  lostLog: boolean;
  /**
   * If the log was discarded as corrupt (`lostLog`), the position of the last entry that had been applied to
   * the table. All entries up to that position are known to be committed. 0 if the log is intact.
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
  /**
   * ID of the deployment (Kvorum installation) whose controller last verified these database files, or '' if
   * no controller has verified them.
   */
  home: string;
  /** The most recent boots, ending with the current one. */
  runs: BootRecord[];
  peerBoots: PeerBootRecord[];
  replicas: RecoveredReplica[];
}
