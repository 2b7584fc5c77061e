/**
 * Messages between the controller and a worker. They are sent over a connection that the controller opens to
 * the worker's peer port.
 */
import { logOrderCodec, logReportCodec } from '../backup/log-message.js';
import { longHoldRequest, markReport, markRequest } from '../backup/mark-message.js';
import { restoreReport, restoreRequest } from '../backup/restore-message.js';
import { backupOrderCodec, backupReportCodec } from '../backup/backup-message.js';
import { keyRestoreOrderCodec, keyRestoreReport } from '../backup/key-restore-message.js';
import { lossesMax } from '../ring/ring-notes.js';
import { accessCopy } from './access-copy.js';
import { configurationKinds } from './configuration-kind.js';
import { identifier, messageBytesMax, storeRuns } from './message-fields.js';
import {
  ascii,
  boolean,
  bytes,
  list,
  optional,
  position,
  struct,
  tagged,
  time,
  u16,
  u32,
  word,
} from './wire.js';
import type { Decoded } from './wire.js';

const partitionsMax = 65_536;
/** Maximum number of quarantined local stores that a worker reports. The oldest are reported. */
export const putAsideMax = 64;
const identity = struct({ id: identifier, storeId: identifier });

/** Codec for the ring configuration. */
export const ringRecordCodec = struct({
  formatVersion: u16,
  clusterId: identifier,
  version: position,
  epochCounter: position,
  partitionCount: u32,
  replicationFactor: u16,
  members: list(
    struct({
      id: identifier,
      host: ascii(255),
      peerPort: u16,
      clientPort: u16,
      zone: identifier,
      state: word(['active', 'draining']),
    }),
    1_024,
  ),
  partitions: list(
    struct({
      epoch: position,
      attempt: position,
      primary: struct({ id: identifier, storeId: identifier, bootCount: position }),
      voters: list(identity, 15),
      learners: list(identity, 15),
    }),
    partitionsMax,
  ),
});

/**
 * Requests a promise of `epoch` for these partitions. Rejected if the worker stores a ring newer than
 * `ringVersion`.
 */
const fence = struct({
  requestId: position,
  ringVersion: position,
  epoch: position,
  partitions: list(u16, partitionsMax),
});

/**
 * Commands the worker to lead these partitions in `epoch` and to sync a majority of `voters` with its log.
 * Each item specifies the log state for which the replica was selected, and a replica in a different state
 * rejects it. The leader serves nothing until the ring confirms it.
 */
const lead = struct({
  requestId: position,
  epoch: position,
  storeId: identifier,
  items: list(
    struct({ partition: u16, syncedEpoch: position, lastSeq: position, voters: list(identity, 15) }),
    partitionsMax,
  ),
});

/**
 * Starts a primary handover: pause writes, wait until `target` has the whole log, stop serving reads, and
 * release the read leases.
 */
const pauseWrites = struct({
  requestId: position,
  items: list(struct({ partition: u16, epoch: position, target: identity }), partitionsMax),
});
/** Aborts a primary handover and resumes writes. */
const resumeWrites = struct({ items: list(struct({ partition: u16, epoch: position }), partitionsMax) });

const ring = struct({ payload: bytes(messageBytesMax) });
const probe = struct({ nonce: position });
/** Requests the worker's latest ring, for ring recovery. */
const fetchRing = struct({ requestId: position });
/** Requests a full report in the next heartbeat. */
const reportAll = struct({});

/** The result of the controller's verification of this boot of the local store against its known history. */
const compared = struct({
  storeId: identifier,
  runId: identifier,
  /** Why the local store may not vote, or '' if it may. */
  doubt: ascii(256),
  /** True if the local store never belonged to this cluster. It may hold the only copy of its data. */
  isOfAnotherCluster: boolean,
  /** Partitions that were reset by an unsafe recovery, each with its last epoch before the reset. */
  losses: list(struct({ partition: u16, epoch: position }), lossesMax),
});
/**
 * Commands the worker to quarantine an untrusted local store and to create a new one. Sent only when every
 * partition has an in-sync quorum without it.
 */
const giveUp = struct({ storeId: identifier, runId: identifier, reason: ascii(256) });
/**
 * Commands the worker to delete these replicas. Sent only when the configuration of `epoch` excludes the
 * replica and a quorum of its voters is in sync. The worker does not act on an epoch that it has not seen
 * yet.
 */
const remove = struct({
  storeId: identifier,
  runId: identifier,
  items: list(struct({ partition: u16, epoch: position }), partitionsMax),
});

/**
 * Commands the worker to delete the quarantined files with this number. Sent only when the disk is low on
 * space and every partition has an in-sync quorum on other workers.
 */
const deletePutAside = struct({ storeId: identifier, runId: identifier, number: u32 });

/**
 * Marks these boots as the latest state of their local stores, overriding any recorded history. Sent after an
 * administrator has confirmed the loss of newer states.
 */
const believe = struct({
  stores: list(
    struct({ id: identifier, storeId: identifier, bootCount: position, runId: identifier, position }),
    1_024,
  ),
});

/** An encoded request to forward unchanged to a worker that the controller cannot reach directly. */
const relay = struct({ worker: identifier, payload: bytes(messageBytesMax) });

/** Codec for controller requests. Message kinds are numbered by position, so add new kinds at the end. */
export const controlRequestCodec = tagged({
  fence,
  lead,
  pauseWrites,
  resumeWrites,
  ring,
  probe,
  fetchRing,
  reportAll,
  relay,
  compared,
  giveUp,
  remove,
  deletePutAside,
  believe,
  mark: markRequest,
  restore: restoreRequest,
  backup: struct({ order: backupOrderCodec }),
  /** The access policy. */
  access: accessCopy,
  log: struct({ order: logOrderCodec }),
  keyRestore: struct({ order: keyRestoreOrderCodec }),
  longHold: longHoldRequest,
});
/** Codec for the payload of a frame from the controller. */
export const controlRequestFrameCodec = list(controlRequestCodec, 65_536);
export type ControlRequest = Decoded<typeof controlRequestCodec>;
export type ControlRequestOf<T extends ControlRequest['type']> = Extract<ControlRequest, { type: T }>;

/** Codec for the status of one replica in a worker's heartbeat. */
export const replicaReport = struct({
  partition: u16,
  promisedEpoch: position,
  syncedEpoch: position,
  lastSeq: position,
  commitSeq: position,
  appliedSeq: position,
  /** True if the replica serves as primary in the epoch of the worker's ring. */
  serving: boolean,
  /**
   * On a leader, the other voters and learners. `caughtUp` means that the replica is synced in the leader's
   * epoch and has only a small lag.
   */
  followers: list(struct({ id: identifier, storeId: identifier, caughtUp: boolean, lag: position }), 32),
  /** True if a table row or log entry is corrupt and the replica has not been rebuilt yet. */
  corrupt: boolean,
  /** True while the replica is receiving a snapshot. */
  copying: boolean,
});
export type ReplicaReport = Decoded<typeof replicaReport>;

const heartbeat = struct({
  storeId: identifier,
  bootCount: position,
  runId: identifier,
  ringVersion: position,
  /**
   * If true, `replicas` lists all replicas of the worker. Otherwise it lists those that changed since the
   * previous heartbeat on this connection.
   */
  full: boolean,
  replicas: list(replicaReport, partitionsMax),
  /** Partitions whose replicas were deleted since the previous heartbeat. */
  deleted: list(u16, partitionsMax),
  peers: list(struct({ id: identifier, connected: boolean, silentMs: time }), 1_024),
  /** True if the worker is shutting down and requests a handover of its primaries. */
  leaving: boolean,
  diskFull: boolean,
});

/**
 * Reports the identity and state of the worker's local store. Sent at the start of a connection, and with a
 * heartbeat when it has changed.
 */
const store = struct({
  storeId: identifier,
  bootCount: position,
  runId: identifier,
  /** The deployment ID under which a controller last confirmed the local store, or '' if none has. */
  home: identifier,
  /** The position of the local store. After a disk rollback, it is lower than previously reported. */
  position,
  /** The most recent boots, ending with the current one. */
  runs: storeRuns,
  /** True if a controller has verified the local store. */
  votes: boolean,
  /** Why the local store is distrusted or must be replaced, or '' if neither applies. */
  doubt: ascii(256),
  /** True if data could not be stored for lack of disk space. */
  hasDiskPressure: boolean,
  /** Quarantined local stores in the same data directory, oldest first. */
  putAside: list(struct({ number: u32, bytes: position, isKept: boolean }), putAsideMax),
});

/** The response to a fence: the promises made, and the log state needed for leader selection. */
const fenced = struct({
  requestId: position,
  epoch: position,
  storeId: identifier,
  bootCount: position,
  runId: identifier,
  /** Why the whole fence was rejected, or '' if it was not. */
  refused: ascii(128),
  /** The latest boot that this worker has recorded for each local store of each peer. */
  peerRuns: list(
    struct({ id: identifier, storeId: identifier, bootCount: position, runId: identifier }),
    4_096,
  ),
  items: list(
    struct({
      partition: u16,
      /**
       * Differs from `epoch` if a higher epoch was already promised. The fence then failed for this
       * partition.
       */
      promisedEpoch: position,
      syncedEpoch: position,
      lastSeq: position,
      commitSeq: position,
      /** The positions that peers have acknowledged as durable. */
      acks: list(struct({ id: identifier, storeId: identifier, epoch: position, seq: position }), 32),
    }),
    partitionsMax,
  ),
});

/**
 * Reports the progress of a `lead` command. Sent whenever `synced` grows, and whenever the command is repeated.
 */
const leading = struct({
  requestId: position,
  epoch: position,
  storeId: identifier,
  bootCount: position,
  items: list(
    struct({
      partition: u16,
      /**
       * Why this replica cannot lead, or '' if it can. After a rejection, the controller must select a leader
       * again.
       */
      refused: ascii(128),
      /** The voters that are synced with the leader, including the leader itself. */
      synced: list(identity, 32),
      /**
       * Increases with each log segment or snapshot chunk sent. The controller does not fence again while it
       * increases.
       */
      progress: position,
    }),
    partitionsMax,
  ),
});

/**
 * Confirms that writes are paused, the target is in sync and the read leases are released. On failure,
 * `refused` gives the reason.
 */
const writesPaused = struct({
  requestId: position,
  items: list(
    struct({ partition: u16, epoch: position, lastSeq: position, refused: ascii(128) }),
    partitionsMax,
  ),
});

const probed = struct({ nonce: position, storeId: identifier, bootCount: position });
const ringReply = struct({
  requestId: position,
  storeId: identifier,
  highestEpoch: position,
  payload: optional(bytes(messageBytesMax)),
});

/** Reports the version of the worker's access policy. */
const access = struct({ storeId: identifier, bootCount: position, version: position, hash: ascii(64) });

/**
 * The kinds of configuration that the worker rejects. Sent at the start of a stream and on every change, to
 * controllers with the `cfg` capability. It has no reasons, because the controller's status is public.
 */
const configuration = struct({
  storeId: identifier,
  bootCount: position,
  rejected: list(word(configurationKinds), configurationKinds.length),
});

/** An encoded report from another worker, forwarded unchanged. */
const relayed = struct({ worker: identifier, payload: bytes(messageBytesMax) });

/** Codec for worker reports. Message kinds are numbered by position, so add new kinds at the end. */
export const workerReportCodec = tagged({
  heartbeat,
  fenced,
  leading,
  writesPaused,
  probed,
  ringReply,
  relayed,
  store,
  mark: markReport,
  restore: restoreReport,
  backup: struct({ report: backupReportCodec }),
  access,
  log: struct({ report: logReportCodec }),
  keyRestore: struct({ report: keyRestoreReport }),
  configuration,
});
/** Codec for the payload of a frame from a worker to the controller. */
export const workerReportFrameCodec = list(workerReportCodec, 65_536);
export type WorkerReport = Decoded<typeof workerReportCodec>;
export type WorkerReportOf<T extends WorkerReport['type']> = Extract<WorkerReport, { type: T }>;
