/**
 * Effects: the I/O that the replica state machine requests. The worker executes them in order and makes no
 * decisions of its own. An asynchronous effect has a `done` callback, which the worker calls through
 * `ReplicaStateMachine.resume` with the completion time.
 */
import type { LogFields } from '../../log-event.js';
import type { SerializedPolicy } from '../../protocol/messages/access-policy-message.js';
import type { WorkerReport } from '../../protocol/messages/control-message.js';
import type { Entry } from '../../protocol/wire/log-entry.js';
import type { LogWriterCommand, LogWriterResult } from '../../protocol/messages/log-writer-command.js';
import type { PeerMessage } from '../../protocol/messages/peer-message.js';
import type { TableSettings, RingMember, WorkerId } from '../../ring/ring-record.js';

/** One chunk of a received snapshot, to be staged in the table file. */
export interface ReceivedSnapshotChunk {
  number: number;
  atSeq: number;
  chunk: number;
  rows: Uint8Array;
  last: boolean;
}

/** The state from which the table determines its obsolete internal records. */
export interface TableCleanup {
  /** `logTime` is the current log time. `keepsStage` preserves a snapshot that is being received. */
  replicas: { partition: number; logTime: number; keepsStage: boolean }[];
  partitionCount: number;
}

export type ReplicaEffect =
  /** Submits a command to the single log writer. Results arrive in submission order. */
  | { type: 'log'; command: LogWriterCommand; done: (result: LogWriterResult) => void }
  | {
      type: 'readLog';
      partition: number;
      fromSeq: number;
      bytesMax: number;
      done: (entries: Entry[]) => void;
    }
  | {
      type: 'apply';
      batches: { partition: number; entries: readonly Entry[] }[];
      settings: TableSettings;
      done: (outcome: 'applied' | 'full') => void;
    }
  | { type: 'openSnapshot'; partition: number; done: (snapshot: { handle: number; atSeq: number }) => void }
  | {
      type: 'readSnapshot';
      handle: number;
      bytesMax: number;
      done: (chunk: { rows: Uint8Array; last: boolean } | 'corrupt') => void;
    }
  | { type: 'closeSnapshot'; handle: number }
  | {
      type: 'stage';
      partition: number;
      stage: ReceivedSnapshotChunk;
      done: (outcome: 'staged' | 'full' | 'malformed') => void;
    }
  /**
   * Replaces a partition's table rows with a snapshot that has been fully received. `done` receives the
   * timestamp of the last log entry that the snapshot includes, or 0 if it is unknown.
   */
  | { type: 'installSnapshot'; partition: number; number: number; done: (logTime: number) => void }
  | { type: 'cleanUp'; cleanup: TableCleanup; done: (idempotencyBytes: number) => void }
  | { type: 'drop'; partition: number; done: () => void }
  | { type: 'send'; peer: WorkerId; message: PeerMessage }
  | { type: 'report'; controller: string; report: WorkerReport }
  | { type: 'connect'; members: ReadonlyMap<WorkerId, RingMember> }
  | { type: 'respond'; done: () => void }
  /** Requests a call to `flush` at the end of this event loop iteration. */
  | { type: 'flush' }
  | { type: 'logEvent'; message: string; fields: LogFields }
  /**
   * Saves an access control policy to disk. Policies are saved in the order in which they were requested. A
   * policy whose content does not match its hash is not saved.
   */
  | { type: 'persistPolicy'; policy: SerializedPolicy; done: (isValid: boolean) => void }
  /** Starts enforcing an access policy. */
  | { type: 'enforcePolicy'; policy: SerializedPolicy }
  /** Deletes the files of the quarantined local store with this number. */
  | { type: 'deleteQuarantined'; number: number }
  /**
   * Quarantines the local store and exits the process. If `isRetained` is set, it may hold the only copy of some
   * data, and is never deleted automatically.
   */
  | { type: 'stop'; reason: string; isRetained: boolean };
