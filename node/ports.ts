/**
 * The world as a worker needs it. Programs give real adapters, the simulator its own; nothing above these
 * ports reads a clock, a disk, a socket or a random number. Calls that answer later take a callback: it is
 * called exactly once, never before the call has returned.
 */
import type { RestoreOrder, RestoreState } from '../core/backup/restore-message.js';
import type { BackupOrder } from '../core/backup/backup-message.js';
import type { LogOrder } from '../core/backup/log-message.js';
import type { KeyRestoreOrder } from '../core/backup/key-restore-message.js';
import type { AccessCopy } from '../core/protocol/access-copy.js';
import type { ConfigurationKind } from '../core/protocol/configuration-kind.js';
import type { ControlRequest, WorkerReport } from '../core/protocol/control-message.js';
import type { Limits } from '../core/limits.js';
import type { Checksum, Entry } from '../core/protocol/entry.js';
import type { LogCommand, LogResult, PeerRun, RecoveredStore } from '../core/protocol/log-command.js';
import type {
  ReadOperation,
  ReadOutcome,
  Row,
  WriteOperation,
  WriteOutcome,
} from '../core/protocol/operation.js';
import type { PeerMessage } from '../core/protocol/peer-message.js';
import type { ChangesOutcome, ChangesRead } from '../core/protocol/changes.js';
import type { HistoryQuery, HistoryResult, PastOutcome, PastRead } from '../core/protocol/history.js';
import type { RangeQuery, RangeResult } from '../core/protocol/range-query.js';
import type { RangeOutcome, RangeRead, TableRange } from '../core/protocol/range-read.js';
import type { RememberedReply } from '../core/replication/primary/idempotency.js';
import type { ReadRight } from '../core/replication/primary/read-lease.js';
import type { Member, RingRecord, WorkerId } from '../core/ring/ring-record.js';
import type { Clock } from '../platform/time/clock.js';
import type { Change } from './watch/change.js';
import type { Positions } from './watch/cursor.js';
import type { Watched } from './watch/watch-index.js';

export type { Clock };

export interface Timers {
  /** Calls `run` once after `delayMs`. Returns a function that cancels the call. */
  after(delayMs: number, run: () => void): () => void;
}

/** The append-only log file. Everything passes its one writer in the order of the calls. */
export interface Log {
  /** Results come when all commands are durable, in order. An I/O error ends the process instead. */
  submit(commands: LogCommand[], done: (results: LogResult[]) => void): void;
  /**
   * Entries of a partition from `fromSeq` on, at most `bytesMax` bytes but at least one if it is there; empty
   * if `fromSeq` is not in the log on disk. Reads see everything durable.
   */
  read(partition: number, fromSeq: number, bytesMax: number, done: (entries: Entry[]) => void): void;
  /**
   * Grows with every durable transaction that adds entries or changes a promise, over all runs: an older
   * image of the same file has a lower one.
   */
  readonly position: number;
}

export type { RememberedReply };

export interface AppliedPosition {
  partition: number;
  seq: number;
}

/** The key-value table: committed entries only, applied behind. */
export interface Table {
  /** Synchronous, from a connection of its own. `corrupt`: the row's checksum differs. */
  get(partition: number, key: Uint8Array): Row | null | 'corrupt';
  /** Whether there is a row: from the index alone, which costs half of `get` and proves no checksum. */
  has(partition: number, key: Uint8Array): boolean | 'corrupt';
  /** Of the value, without reading it; 0 if there is no row, or none that can be read. */
  valueBytes(partition: number, key: Uint8Array): number;
  /** As one view of the table shows it. `corrupt`: the checksum of a row in it differs. */
  readRange(partition: number, read: RangeRead): TableRange | 'corrupt';
  /** Returns the newest idempotency record that has the same scope as `recordId`. */
  getReply(partition: number, recordId: string): RememberedReply | null;
  /**
   * Applies entries that follow what is applied; `done` when reads see them (not yet synced). `full`: no
   * room, nothing done. `dataFormat`: the newest that the ring allows in the file.
   */
  apply(
    batches: { partition: number; entries: readonly Entry[] }[],
    dataFormat: number,
    done: (outcome: 'applied' | 'full') => void,
  ): void;
  /** Makes the table durable; answers what a restart is certain to find applied. */
  checkpoint(done: (synced: AppliedPosition[]) => void): void;

  /** Opens a consistent view of one partition; at most a few at once. */
  openCopy(partition: number, done: (copy: { handle: number; atSeq: number }) => void): void;
  /** The next rows, packed, about `bytesMax`; in order, `last` with the last of them. */
  readCopy(
    handle: number,
    bytesMax: number,
    done: (chunk: { rows: Uint8Array; last: boolean }) => void,
  ): void;
  closeCopy(handle: number): void;

  /**
   * Stages rows beside the old table; chunk 0 starts anew. With `last` the stage is durable before `done`.
   */
  stage(
    partition: number,
    stage: { number: number; atSeq: number; chunk: number; rows: Uint8Array; last: boolean },
    done: (outcome: 'staged' | 'full' | 'malformed') => void,
  ): void;
  /**
   * After the log has switched to the copy: the stage becomes the partition's table, durably. Answers the log
   * time of its newest entry.
   */
  installCopy(partition: number, stageNumber: number, done: (logTime: number) => void): void;
  /** Removes everything that the table holds of a partition, stages too. */
  drop(partition: number, done: () => void): void;
}

/** Where the document of who may do what is kept, and who lets clients in by it. */
export interface AccessKeeper {
  /** What was there when the process started; null if nothing, or nothing that can be used. */
  readonly found: AccessCopy | null;
  /** Makes it durable, as far as the disk lets it. False: it is not what its hash says; nothing is done. */
  keep(copy: AccessCopy, done: (isGood: boolean) => void): void;
  adopt(copy: AccessCopy): void;
}

/** Streams to the other workers. */
export interface Peers {
  /**
   * Queued and sent together at the end of the tick; dropped if the peer is not connected or its queue is
   * full.
   */
  send(peer: WorkerId, message: PeerMessage): void;
  /** Whom to keep a stream to, and where. */
  connect(members: ReadonlyMap<WorkerId, Member>): void;
}

/** Streams from controllers. */
export interface Controllers {
  send(controller: string, report: WorkerReport): void;
}

/** What adapters tell the worker. */
export interface WorkerInbox {
  peerConnected(peer: PeerRun): void;
  peerDisconnected(peer: WorkerId): void;
  peerMessages(peer: WorkerId, messages: PeerMessage[]): void;
  controllerConnected(controller: string, runId: string): void;
  controllerDisconnected(controller: string): void;
  controllerRequest(controller: string, request: ControlRequest): void;
}

/**
 * What answers clients of this worker's own replicas; another worker's are reached through the coordinator.
 */
export interface LocalReplicas {
  /**
   * Writes as primary of `partition`, if this worker serves it in `epoch` or newer; `notApplied: moved` if it
   * does not. `done` is called exactly once, possibly much later; the caller keeps the deadline.
   */
  write(
    partition: number,
    epoch: number,
    operation: WriteOperation,
    done: (outcome: WriteOutcome) => void,
  ): void;
  /** Reads as primary, or as any replica where the operation allows it. */
  read(
    partition: number,
    epoch: number,
    operation: ReadOperation,
    done: (outcome: ReadOutcome) => void,
  ): void;
  /** Reads a part of a range of one partition, which is as it was at one moment. */
  readRange(partition: number, epoch: number, read: RangeRead, done: (outcome: RangeOutcome) => void): void;
  /** Reads what was committed in a partition since a position, as its primary. */
  readChanges(
    partition: number,
    epoch: number,
    read: ChangesRead,
    done: (outcome: ChangesOutcome) => void,
  ): void;
  /** Reads committed entries, as any replica that still has them. */
  readPast(partition: number, read: PastRead, done: (outcome: PastOutcome) => void): void;
  /** What the clock of the partition's log shows, in milliseconds; null if it has none here. */
  logTime(partition: number): number | null;
  /** Calls once when more is committed in the partition; perhaps never, if it is not led here. */
  awaitCommit(partition: number, run: () => void): void;
  /** The newest ring this worker knows; null before the first. */
  ring(): RingRecord | null;
}

export interface WatchRequest {
  watched: readonly Watched[];
  /** Where those keys lie. */
  partitions: readonly number[];
  /** Null: from now on. */
  since: Positions | null;
  /**
   * Reports `live` without waiting for the primaries to confirm their leadership, which saves a round trip.
   * The caller must then check {@link Watch.isConfirmed} before it reports that nothing has changed.
   */
  confirmsLazily?: boolean;
}

/** Who is told of what is committed. */
export interface WatchSink {
  /** Of one partition, in order. False: no more, until `resume` is called. */
  changes(changes: readonly Change[]): boolean;
  /**
   * All that was acknowledged before the watch began, or went on, was told. False as above: then its
   * positions stay where they are.
   */
  live(): boolean;
  /** What followed its position is gone: it is not watched any more. */
  gone(): void;
  /** This worker cannot watch any more; another may. */
  ended(): void;
}

export interface Watch {
  start(): void;
  /** The one who is told can take more. */
  resume(): void;
  /** Up to where it was told, in each partition. */
  positions(): Positions;
  /** Returns true if all primaries have confirmed their leadership since the watch started. */
  isConfirmed(): boolean;
  /** Nothing is told any more. */
  stop(): void;
}

/** Who answers clients, wherever their keys are: the coordinator, or a test's own. */
export interface Store {
  /** `done` is called exactly once; before the call returns only for a refusal. */
  write(operation: WriteOperation, done: (outcome: WriteOutcome) => void): void;
  read(operation: ReadOperation, done: (outcome: ReadOutcome) => void): void;
  list(query: RangeQuery, done: (result: RangeResult) => void): void;
  /** What a key had before. */
  history(query: HistoryQuery, done: (result: HistoryResult) => void): void;
  /** Whoever calls starts it. */
  watch(request: WatchRequest, sink: WatchSink): Watch;
  /** The newest ring that this worker knows; null before the first. */
  ring(): RingRecord | null;
}

/** Makes a store from a backup, beside the one in use. */
export interface Restorer {
  /** Goes on with what is asked for, and tells how far it is. `wanted`: a `WantedRestore` as JSON. */
  take(wanted: string, order: RestoreOrder | null): RestoreState;
}

/** Makes this worker's part of backups, and of the archived log. */
export interface Archives {
  order(controller: string, order: BackupOrder): void;
  /** Of its log. */
  orderLog(controller: string, order: LogOrder): void;
  controllerGone(controller: string): void;
}

/** Writes keys of a backup into this store. */
export interface KeyRestores {
  order(controller: string, order: KeyRestoreOrder): void;
  controllerGone(controller: string): void;
}

export interface WorkerOptions {
  id: WorkerId;
  clusterId: string;
  /** Random for each run of the process. */
  runId: string;
  limits: Limits;
  /** What the store held when it was opened. */
  recovered: RecoveredStore;
  clock: Clock;
  log: Log;
  table: Table;
  peers: Peers;
  /** Bytes that wait to be sent to a peer, without what has lower priority; none if it is not said. */
  queuedTo?: (peer: WorkerId) => number;
  controllers: Controllers;
  /** Without one nothing can be restored here. */
  restorer?: Restorer;
  /** Without them nothing can be backed up here. */
  archives?: Archives;
  keyRestores?: KeyRestores;
  checksum: Checksum;
  /** Left out where the cluster does not say who may do what. */
  access?: AccessKeeper;
  /** Returns the kinds of configuration that are currently rejected. They are reported to controllers. */
  rejectedConfiguration?: () => ConfigurationKind[];
  /** What gives the right to answer reads; leases if it is not said. */
  reads?: ReadRight;
  /** Whether writes are timed on their way; they are if it is not said. */
  timesWrites?: boolean;
  /**
   * Runs a function once at the end of this tick of the event loop: what piled up until then goes out
   * together.
   */
  defer: (run: () => void) => void;
  /** Told of what happened, for logs and metrics. */
  observe: (event: WorkerEventNote) => void;
  /** The files of the store that was put aside under this number are not needed any more. */
  deletePutAside: (number: number) => void;
  /**
   * The process must end; its store is put aside first and a new one begun. `isKept`: it may hold what no
   * other store has, and must never be deleted by a program.
   */
  stop: (reason: string, isKept: boolean) => void;
}

/** One line of what happened, with fields; the constant message first. */
export interface WorkerEventNote {
  message: string;
  fields: Record<string, string | number | boolean>;
}
