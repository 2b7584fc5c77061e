/**
 * The interfaces (ports) through which a worker performs I/O. The real process and the simulator supply
 * different implementations (adapters). Code that uses these ports never accesses a clock, disk, socket or
 * random source directly.
 *
 * An asynchronous method takes a callback, and calls it exactly once. Unless stated otherwise, it never calls
 * it synchronously.
 */
import type { LogFields } from '../core/log-event.js';
import type { RestoreCommand, RestoreState } from '../core/backup/restore-message.js';
import type { BackupCommand } from '../core/backup/backup-message.js';
import type { LogArchiveCommand } from '../core/backup/log-archive-message.js';
import type { KeyRestoreCommand } from '../core/backup/key-restore-message.js';
import type { SerializedPolicy } from '../core/protocol/messages/access-policy-message.js';
import type { ConfigurationKind } from '../core/protocol/model/configuration-kind.js';
import type { ControlRequest, WorkerReport } from '../core/protocol/messages/control-message.js';
import type { Limits } from '../core/limits.js';
import type { JobSummary, JobState } from '../core/protocol/model/job-records.js';
import type { ChecksumFunction, Entry } from '../core/protocol/wire/log-entry.js';
import type {
  LogWriterCommand,
  LogWriterResult,
  PeerBootRecord,
  RecoveredLocalStore,
} from '../core/protocol/messages/log-writer-command.js';
import type {
  ReadOperation,
  Row,
  WriteOperation,
  ReadCallback,
  WriteCallback,
} from '../core/protocol/model/operation.js';
import type { PeerMessage } from '../core/protocol/messages/peer-message.js';
import type {
  ChangeFeedReadRequest,
  ChangeFeedReadCallback,
} from '../core/protocol/messages/change-feed-message.js';
import type {
  HistoryQuery,
  LogRangeReadRequest,
  HistoryResult,
  LogRangeReadCallback,
} from '../core/protocol/messages/history-message.js';
import type { RangeQuery, RangeResult } from '../core/protocol/model/range-query.js';
import type {
  PartitionEpoch,
  PartitionRangeRead,
  TableRangeResult,
  RangeReadCallback,
} from '../core/protocol/messages/range-read.js';
import type { TableCleanup } from '../core/replication/state/replica-effect.js';
import type { IdempotencyRecord } from '../core/replication/primary/idempotency.js';
import type { ReadMode } from '../core/replication/primary/read-lease.js';
import type { TableSettings, RingMember, RingRecord, WorkerId } from '../core/ring/ring-record.js';
import type { Clock } from '../platform/time/clock.js';
import type { Change } from './cluster/watch/change.js';
import type { PartitionLogPositions } from './cluster/watch/cursor.js';
import type { WatchTarget } from './cluster/watch/watch-index.js';
import type { ResourceUsage } from '../core/replication/state/replica-context.js';
import type { KeyLockState } from '../core/replication/transactions/lock-table.js';
import type { Deadline, DeadlineRead, DeadlineScan } from '../core/replication/primary/deadline-scan.js';

export type { Clock };

export interface Timers {
  /** Calls `run` once after `delayMs`. Returns a function that cancels the call. */
  after(delayMs: number, run: () => void): () => void;
}

/** The replication log on disk. A single writer executes all commands in submission order. */
export interface ReplicationLogStore {
  /**
   * Executes commands, and calls `done` with their results in order once all are durable. An I/O error exits
   * the process instead.
   */
  submit(commands: LogWriterCommand[], done: (results: LogWriterResult[]) => void): void;
  /**
   * Reads a partition's entries starting at `fromSeq`, up to `bytesMax` bytes but at least one entry. The
   * result is empty if `fromSeq` is not in the log on disk. Reads see all durable entries, and may
   * also see the effect of commands that are submitted later.
   */
  read(partition: number, fromSeq: number, bytesMax: number, done: (entries: Entry[]) => void): void;
  /**
   * A counter that is stored in the replication log file and only ever increases. A lower value than before
   * reveals that the file was replaced by a stale copy.
   *
   * It increases with each disk transaction that appends log entries or records a replica's promise to follow
   * a new epoch.
   */
  readonly position: number;
}

export type { IdempotencyRecord };

export interface AppliedPosition {
  partition: number;
  seq: number;
}

/** The key-value table. It contains only committed entries, which are applied asynchronously. */
export interface KeyValueTable {
  /**
   * Reads the row of a key synchronously, on a database connection reserved for reads. Returns null if the
   * key does not exist, or `'corrupt'` if the row fails its checksum or the index may hide it.
   *
   * @param headOnly - Returns an empty value, at a cost that does not depend on the value's size.
   */
  get(partition: number, key: Uint8Array, headOnly?: boolean): Row | null | 'corrupt';
  /**
   * Returns whether a key exists in the table. It takes about half as long as `get`, because it reads only
   * the database index. Nothing is verified, so the result must not decide whether a write takes effect.
   */
  has(partition: number, key: Uint8Array): boolean | 'corrupt';
  /** Reads the index of deadlines. Checksums are not verified. */
  readDeadlines(partition: number, read: DeadlineRead): Deadline[] | 'corrupt';
  /** Runs `read` on one state of the partition's job index. */
  readJobs<T>(partition: number, read: (jobs: StoredJobs) => T): T | 'corrupt';
  /** Returns the size of a value without reading it, or 0 if the row is missing or unreadable. */
  valueBytes(partition: number, key: Uint8Array): number;
  /**
   * Reads the first rows of a range from `partitions` in one read transaction, merged in key order. Returns
   * `corrupt` if a row fails its checksum.
   */
  readRange(partitions: readonly number[], read: PartitionRangeRead): TableRangeResult | 'corrupt';
  /**
   * Looks up the stored result of an earlier write, so that a retry of that write is not applied twice.
   * `recordId` is derived from the write's idempotency key and the key that it wrote. Returns the latest
   * matching record, null if there is none, or `'corrupt'` if the partition's records fail verification.
   */
  getIdempotencyRecord(partition: number, recordId: string): IdempotencyRecord | null | 'corrupt';
  /**
   * Applies committed log entries to the key-value table. `done` receives `'applied'` once the changes are
   * visible to reads, which is before they are synced to disk. It receives `'full'` if nothing was applied
   * for lack of disk space.
   */
  apply(
    batches: { partition: number; entries: readonly Entry[] }[],
    settings: TableSettings,
    done: (outcome: 'applied' | 'full') => void,
  ): void;
  /**
   * Syncs the table to disk, and passes to `done` the last applied log position of each partition that is
   * guaranteed to survive a restart.
   */
  checkpoint(done: (synced: AppliedPosition[]) => void): void;

  /**
   * Opens a consistent snapshot of one partition, for copying it to another replica. `atSeq` is the sequence
   * number of the last log entry that it includes. Only a few snapshots may be open at a time.
   */
  openSnapshot(partition: number, done: (copy: { handle: number; atSeq: number }) => void): void;
  /**
   * Reads the next encoded rows of a snapshot, about `bytesMax` bytes. `last` is set on the final chunk. If the
   * result is `corrupt`, the table also reports the partition as corrupt.
   */
  readSnapshot(
    handle: number,
    bytesMax: number,
    done: (chunk: { rows: Uint8Array; last: boolean } | 'corrupt') => void,
  ): void;
  closeSnapshot(handle: number): void;

  /**
   * Stores one chunk of a partition snapshot received from another replica. Chunks go to a staging area, so
   * the partition's current rows do not change. Chunk number 0 first clears the staging area. For the chunk
   * marked `last`, the whole snapshot is synced to disk before `done` is called.
   */
  stage(
    partition: number,
    stage: { number: number; atSeq: number; chunk: number; rows: Uint8Array; last: boolean },
    done: (outcome: 'staged' | 'full' | 'malformed') => void,
  ): void;
  /**
   * Replaces a partition's rows with the snapshot that was received through {@link stage}, and syncs the
   * change to disk. Before calling this, reset the partition's replication log so that it continues after the
   * last entry that the snapshot includes.
   *
   * @param done - Receives the timestamp of the latest log entry that the snapshot includes.
   */
  installSnapshot(partition: number, stageNumber: number, done: (logTime: number) => void): void;
  /**
   * Evicts expired idempotency records and discards abandoned snapshots.
   *
   * @param done - Receives the total size of the remaining idempotency records.
   */
  cleanUp(cleanup: TableCleanup, done: (idempotencyBytes: number) => void): void;
  /** Deletes all data of a partition from the table, including staged snapshots. */
  drop(partition: number, done: () => void): void;
}

/** Persists the access policy and passes it to the authorizer. */
export interface PolicyStore {
  /** The policy found on disk at startup, or null if it is missing or unusable. */
  readonly stored: SerializedPolicy | null;
  /**
   * Saves an access policy to disk. If the policy's content does not match the hash sent with it, nothing is
   * saved and `done` receives false. Otherwise `done` receives true, even if the disk write failed.
   */
  save(copy: SerializedPolicy, done: (isValid: boolean) => void): void;
  adopt(copy: SerializedPolicy): void;
}

/** The connections to other workers. */
export interface WorkerPeerConnections {
  /**
   * Queues a message, to be sent in one batch at the end of the event loop iteration. It is dropped if the
   * peer is not connected or its queue is full.
   */
  send(peer: WorkerId, message: PeerMessage): void;
  /** Sets the workers to stay connected to, and their addresses. */
  connect(members: ReadonlyMap<WorkerId, RingMember>): void;
}

/** Sends reports over the connections that controllers have opened to this worker. */
export interface ControllerConnections {
  send(controller: string, report: WorkerReport): void;
}

/** The events that the network adapters deliver to the worker. */
export interface WorkerNetworkHandlers {
  peerConnected(peer: PeerBootRecord): void;
  peerDisconnected(peer: WorkerId): void;
  peerMessages(peer: WorkerId, messages: PeerMessage[]): void;
  controllerConnected(controller: string): void;
  controllerDisconnected(controller: string): void;
  controllerRequest(controller: string, request: ControlRequest): void;
}

/**
 * Serves requests from this worker's own replicas. Replicas on other workers are reached through the
 * coordinator. Callbacks may be called synchronously.
 */
export interface LocalReplicas {
  /**
   * Executes a write. This worker must be the primary of `partition`, in the replication epoch `epoch` or a
   * later one; otherwise the outcome is `notApplied` with reason `moved`.
   *
   * `done` is called exactly once, but possibly much later, so the caller must enforce the request deadline.
   *
   * @param arrivedAt - The time of the first submission, if the write has waited for locks.
   */
  write(
    partition: number,
    epoch: number,
    operation: WriteOperation,
    done: WriteCallback,
    arrivedAt?: number,
  ): void;
  /**
   * Reads one key from this worker's replica of `partition`. The replica must be the primary, unless the
   * read's consistency options allow any replica to serve it.
   */
  read(partition: number, epoch: number, operation: ReadOperation, done: ReadCallback): void;
  /**
   * Reads the first rows of a range from `partitions`, merged in key order. Each partition is read as of a
   * single point in time.
   */
  readRange(
    partitions: readonly PartitionEpoch[],
    read: PartitionRangeRead,
    done: RangeReadCallback,
    /** Monotonic time of the first submission, for a read that has waited for locks. */
    arrivedAt?: number,
  ): void;
  /**
   * Reads a partition's committed log entries after a given log position. This worker must be the partition's
   * primary.
   */
  readChanges(
    partition: number,
    epoch: number,
    read: ChangeFeedReadRequest,
    done: ChangeFeedReadCallback,
  ): void;
  /** Reads committed entries from any replica that still has them. */
  readHistory(partition: number, read: LogRangeReadRequest, done: LogRangeReadCallback): void;
  /**
   * Returns the time of the partition's replicated clock (the log time) in milliseconds, or null if this
   * worker is not the partition's primary.
   */
  logTime(partition: number): number | null;
  /**
   * Calls `run` once, when the partition's commit position next advances. It may never be called if this
   * worker is not the primary.
   */
  awaitCommit(partition: number, run: () => void): void;
  /** Returns whether a cross-partition transaction has locked a key in a partition that this worker leads. */
  lockState(partition: number, key: Uint8Array): KeyLockState;
  /** Sets the listener for the earliest deadline of each commit in the partitions that this worker leads. */
  onDeadlineCommitted(listener: (partition: number, at: number) => void): void;
  /** Starts a scan for the keys that are due between two log times. Returns null unless this is the primary. */
  scanDeadlines(partition: number, from: number, through: number): DeadlineScan | null;
  /** Returns the latest ring configuration that this worker has received, or null if it has none yet. */
  ring(): RingRecord | null;
}

export interface WatchRequest {
  watched: readonly WatchTarget[];
  /** The partitions that can contain the watched keys. */
  partitions: readonly number[];
  /**
   * Where the watch resumes: for each partition, the position of the last log entry that the client has
   * already seen. If `since` is null, the watch delivers only changes made after it starts.
   */
  since: PartitionLogPositions | null;
  /**
   * If true, the watch calls `WatchSink.live` (its "caught up" signal) one round trip sooner, without first
   * verifying that the primaries are still the leaders.
   *
   * A replaced primary may lack recent writes. The caller must therefore check {@link Watch.isConfirmed}
   * before telling a client that nothing has changed.
   */
  confirmsLazily?: boolean;
  /** The client whose memory is used to catch up. A watch that has no `since` and never pauses needs none. */
  client?: string;
}

/** The receiver of a watch's events. */
export interface WatchSink {
  /** If true when a change is due, the watch pauses before delivering it, until `resume` is called. */
  readonly isHeld?: boolean;
  /**
   * Receives changes of one partition, in order. Returning false pauses the watch until `resume` is called.
   */
  changes(changes: readonly Change[]): boolean;
  /**
   * Called when the watch has caught up: it has delivered every write that was acknowledged before the watch
   * started or resumed. Return false to pause the watch until its `resume` method is called.
   */
  live(): boolean;
  /**
   * Called when the changes that the watch needs next have been removed from the log by compaction. The watch
   * has ended.
   */
  gone(): void;
  /** Called when this worker can no longer serve the watch. Another worker may be able to. */
  ended(): void;
}

export interface Watch {
  start(): void;
  /** Resumes the delivery of changes after a `WatchSink` method has paused the watch by returning false. */
  resume(): void;
  /** Returns the position up to which changes have been delivered in each partition, also after `stop`. */
  positions(): PartitionLogPositions;
  /**
   * Returns true once the primary of every watched partition has confirmed, after this watch started, that it
   * is still the leader. Until then, the watch may have been reading from a replaced primary that lacks
   * recent writes.
   */
  isConfirmed(): boolean;
  /** Stops the watch. The sink receives no further events. */
  stop(): void;
}

/** Executes data requests for keys on any worker. It is implemented by the gateway and by test doubles. */
export interface KvBackend {
  /**
   * Executes a write. `done` is called exactly once. It is called synchronously only if the write is
   * rejected.
   */
  write(operation: WriteOperation, done: WriteCallback): void;
  read(operation: ReadOperation, done: ReadCallback): void;
  list(query: RangeQuery, done: (result: RangeResult) => void): void;
  /** Reads the version history of a key. */
  history(query: HistoryQuery, done: (result: HistoryResult) => void): void;
  /** Creates a watch. The caller must start it. */
  watch(request: WatchRequest, sink: WatchSink): Watch;
  /** Returns the latest ring configuration that this worker has received, or null if it has none yet. */
  ring(): RingRecord | null;
}

/** Restores a backup into new database files, while the worker keeps using its current ones. */
export interface BackupRestorer {
  /**
   * Starts or continues restoring this worker's database files from a backup, and returns the progress.
   *
   * @param wanted - Which backup to restore, as a JSON-encoded `RestoreSpec`.
   * @param order - The controller's command that lists the partitions for this worker to load, or null if
   *   none has arrived yet.
   */
  advance(wanted: string, order: RestoreCommand | null): RestoreState;
}

/** Handles the controller's commands to write this worker's share of a full backup or of the log archive. */
export interface BackupHandlers {
  handleCommand(controller: string, command: BackupCommand): void;
  /**
   * Handles a controller's command for the log archive, which is the continuous backup of committed writes.
   */
  handleLogCommand(controller: string, command: LogArchiveCommand): void;
  controllerDisconnected(controller: string): void;
}

/** Restores keys from a backup into the running cluster. */
export interface KeyRestoreHandler {
  handleCommand(controller: string, command: KeyRestoreCommand): void;
  controllerDisconnected(controller: string): void;
}

export interface WorkerOptions {
  id: WorkerId;
  clusterId: string;
  /** The deployment ID, which distinguishes the cluster from its clones, or '' if there is none. */
  deploymentId: string;
  /** Unique ID of this start (boot) of the worker process. */
  bootId: string;
  limits: Limits;
  /** The state of the local store when it was opened. */
  recovered: RecoveredLocalStore;
  clock: Clock;
  log: ReplicationLogStore;
  table: KeyValueTable;
  peers: WorkerPeerConnections;
  /** Returns the bytes queued for a peer, excluding low-priority messages. Defaults to 0. */
  queuedTo?: (peer: WorkerId) => number;
  /** Measures the load of the process. If omitted, the worker never counts as busy. */
  resourceUsage?: () => ResourceUsage;
  controllers: ControllerConnections;
  /** Restores this worker's database files from a backup. If omitted, the worker cannot do that. */
  restorer?: BackupRestorer;
  /** Handles the controller's backup commands. If omitted, this worker cannot write backups. */
  backups?: BackupHandlers;
  keyRestores?: KeyRestoreHandler;
  checksum: ChecksumFunction;
  /**
   * Persists the access policy received from the controller. Omitted if the cluster does not distribute one.
   */
  access?: PolicyStore;
  /**
   * Returns the kinds of configuration, such as the access policy or the TLS certificate, that this worker
   * could not load. They are reported to controllers.
   */
  rejectedConfiguration?: () => ConfigurationKind[];
  /**
   * How a primary keeps reads linearizable: with a read lease (`lease`, the default) or by confirming them
   * with a quorum.
   */
  reads?: ReadMode;
  /** Whether write latency is measured. Defaults to true. */
  timesWrites?: boolean;
  /** Runs a function once, at the end of the current event loop iteration, so that work can be batched. */
  defer: (run: () => void) => void;
  /** Receives events for logs and metrics. */
  observe: (event: WorkerLogEvent) => void;
  /**
   * Deletes a set of database files that this worker took out of use (quarantined) earlier. `number`
   * identifies the set.
   */
  deleteQuarantined: (number: number) => void;
  /**
   * Exits the process after setting its database files aside (quarantine). The next start creates new, empty
   * files.
   *
   * @param isKept - True if the old files may contain the only copy of some data. They are then never deleted
   *   automatically.
   */
  stop: (reason: string, isKept: boolean) => void;
}

/** A structured log event: a constant message and its fields. */
export interface WorkerLogEvent {
  message: string;
  fields: LogFields;
}

/** The job index of one partition in the table. Queue names and job IDs are `toKeyString` strings. */
export interface StoredJobs {
  /** Iterates in order over the IDs of the ready jobs that follow `after`. */
  readyIds(queue: string, after: string): Iterable<string>;
  /** Returns the last ID that starts with 0, or an empty string. */
  lastId(queue: string): string;
  stateOf(queue: string, id: string): JobState | undefined;
  /** Counts all jobs except `excludedIds`, in a time that depends only on the number of those. */
  summarize(queue: string, excludedIds: readonly string[]): JobSummary;
}
