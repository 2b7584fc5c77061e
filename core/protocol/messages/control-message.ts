/**
 * Messages between the controller and a worker. They are sent over a connection that the controller opens to
 * the worker's peer port.
 */
import { logArchiveCommandCodec, logArchiveReportCodec } from '../../backup/log-archive-message.js';
import { consistentCutReportCodec, consistentCutRequestCodec } from '../../backup/consistent-cut-message.js';
import { restoreReportCodec, restoreRequestCodec } from '../../backup/restore-message.js';
import { backupCommandCodec, backupReportCodec } from '../../backup/backup-message.js';
import { keyRestoreCommandCodec, keyRestoreReportCodec } from '../../backup/key-restore-message.js';
import { serializedPolicyCodec } from './access-policy-message.js';
import { configurationKinds } from '../model/configuration-kind.js';
import { suspects } from '../model/degradation.js';
import {
  bootIdentityFields,
  bootHistoryCodec,
  identifierCodec,
  maxPartitionsPerMessage,
  messageBytesMax,
  partitionListCodec,
} from '../wire/message-fields.js';
import {
  ascii,
  boolean,
  bytes,
  list,
  optional,
  safeIntegerCodec,
  struct,
  taggedUnion,
  timeCodec,
  u16,
  u32,
  stringEnum,
  type CodecValue,
} from '../wire/wire.js';

/** Maximum number of quarantined local stores that a worker reports. The oldest are reported. */
export const maxReportedQuarantinedStores = 64;
const identityFields = { id: identifierCodec, storeId: identifierCodec };
const identity = struct(identityFields);
/**
 * Message fields that identify the worker process for which a controller command is intended: the ID of its
 * database files (`storeId`) and the ID of the process start (`bootId`).
 */
const addressedBoot = { storeId: identifierCodec, bootId: identifierCodec };
/**
 * Message fields that identify the worker process that sent a report: the ID of its database files
 * (`storeId`) and the number of times it has started with them (`bootCount`).
 */
const reportingBoot = { storeId: identifierCodec, bootCount: safeIntegerCodec };

/** Codec for the ring configuration. */
export const ringRecordCodec = struct({
  formatVersion: u16,
  clusterId: identifierCodec,
  version: safeIntegerCodec,
  epochCounter: safeIntegerCodec,
  partitionCount: u32,
  replicationFactor: u16,
  members: list(
    struct({
      id: identifierCodec,
      host: ascii(255),
      peerPort: u16,
      clientPort: u16,
      zone: identifierCodec,
      node: ascii(255),
      state: stringEnum(['active', 'draining']),
    }),
    1_024,
  ),
  partitions: list(
    struct({
      epoch: safeIntegerCodec,
      attempt: safeIntegerCodec,
      primary: struct({ ...identityFields, bootCount: safeIntegerCodec }),
      voters: list(identity, 15),
      learners: list(identity, 15),
    }),
    maxPartitionsPerMessage,
  ),
});

/**
 * Controller request that asks a worker to promise `epoch` for the listed partitions, and so to reject
 * leaders of lower epochs. The worker refuses if it has a newer ring configuration than `ringVersion`.
 */
const fence = struct({
  requestId: safeIntegerCodec,
  ringVersion: safeIntegerCodec,
  epoch: safeIntegerCodec,
  partitions: list(u16, maxPartitionsPerMessage),
});

/**
 * Controller command that makes a worker the leader of the listed partitions in `epoch`. The leader copies
 * its log to a majority of `voters`. It serves clients only after the ring configuration lists it as primary.
 *
 * The controller chose this worker based on its log, so each item repeats that log's state (`syncedEpoch` and
 * `lastSeq`). The worker rejects an item if its log has changed since.
 */
const lead = struct({
  requestId: safeIntegerCodec,
  epoch: safeIntegerCodec,
  storeId: identifierCodec,
  items: partitionListCodec({
    syncedEpoch: safeIntegerCodec,
    lastSeq: safeIntegerCodec,
    voters: list(identity, 15),
  }),
});

/**
 * Controller command that prepares a primary to transfer its role to the replica `target`. The primary pauses
 * writes and waits until `target` has the whole log. It then stops serving reads and releases its read
 * leases.
 */
const pauseWrites = struct({
  requestId: safeIntegerCodec,
  items: partitionListCodec({ epoch: safeIntegerCodec, target: identity }),
});
/** Aborts a primary handover and resumes writes. */
const resumeWrites = struct({ items: partitionListCodec({ epoch: safeIntegerCodec }) });

const ring = struct({ payload: bytes(messageBytesMax) });
const probe = struct({ nonce: safeIntegerCodec });
/** Requests the worker's latest ring, for ring recovery or to learn another controller's elections. */
const fetchRing = struct({ requestId: safeIntegerCodec });
/** Requests a full report in the next heartbeat. */
const reportAll = struct({});

/**
 * Controller message that tells a worker whether its local store may vote, after checking that its disk was
 * not rolled back or taken from another cluster.
 */
const compared = struct({
  ...addressedBoot,
  /** Why the local store may not vote, or '' if it may. */
  distrustReason: ascii(256),
});
/**
 * Controller command that makes a worker quarantine its untrusted database files (move them aside) and start
 * over with empty ones. Sent only when every partition has a quorum of in-sync replicas on other workers.
 */
const quarantine = struct({
  ...addressedBoot,
  reason: ascii(256),
  /** True if the files may have data that the cluster lacks. They are then retained for review. */
  mayBeOnlyCopy: boolean,
});
/**
 * Controller command to delete a worker's replicas of the listed partitions. Each item's `epoch` identifies
 * the partition configuration that removed the replica.
 *
 * The controller sends the command only after a quorum of the remaining replicas is in sync. The worker
 * ignores an item until it has received the configuration with that epoch.
 */
const remove = struct({ ...addressedBoot, items: partitionListCodec({ epoch: safeIntegerCodec }) });

/**
 * Controller command to delete one set of quarantined database files, identified by the `number` in their
 * file names. Sent only when the worker's disk is low on space and every partition has a quorum of in-sync
 * replicas on other workers.
 */
const deleteQuarantined = struct({ ...addressedBoot, number: u32 });

/**
 * Controller command that makes a worker trust the listed disks again, although they were rolled back to an
 * earlier state. Each item describes a disk's current state, which becomes the baseline for future rollback
 * checks. Sent after an administrator has confirmed the data loss.
 */
const trustBoots = struct({
  stores: list(struct({ id: identifierCodec, ...bootIdentityFields, position: safeIntegerCodec }), 1_024),
});

/** An encoded request to forward unchanged to a worker that the controller cannot reach directly. */
const relay = struct({ worker: identifierCodec, payload: bytes(messageBytesMax) });

/** A controller's claim to be the one that runs failovers. See `core/control/controller-role.ts`. */
const claim = struct({ id: identifierCodec, rank: u16 });
export type ControllerClaim = CodecValue<typeof claim>;
/** Maximum number of controllers whose claims a worker keeps. */
export const maxControllerClaims = 16;

/** Codec for controller requests. Message kinds are numbered by position, so add new kinds at the end. */
export const controlRequestCodec = taggedUnion({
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
  quarantine,
  remove,
  deleteQuarantined,
  trustBoots,
  consistentCut: consistentCutRequestCodec,
  restore: restoreRequestCodec,
  backup: struct({ order: backupCommandCodec }),
  /** The access policy. */
  access: serializedPolicyCodec,
  log: struct({ order: logArchiveCommandCodec }),
  keyRestore: struct({ order: keyRestoreCommandCodec }),
  /** The complete list of degraded workers. */
  degraded: struct({ workers: list(struct({ id: identifierCodec, suspect: stringEnum(suspects) }), 1_024) }),
  claim,
  /** The controller has lost the Lease, so the worker releases its backup sessions as if it had disconnected. */
  leaseLost: struct({}),
});
/** Codec for the payload of a frame from the controller. */
export const controlRequestFrameCodec = list(controlRequestCodec, 65_536);
export type ControlRequest = CodecValue<typeof controlRequestCodec>;
export type ControlRequestOf<T extends ControlRequest['type']> = Extract<ControlRequest, { type: T }>;

/** Maximum number of epochs whose start a replica reports. */
export const maxReportedEpochStarts = 16;

/** Codec for the status of one replica in a worker's heartbeat. */
export const replicaReportCodec = struct({
  partition: u16,
  promisedEpoch: safeIntegerCodec,
  syncedEpoch: safeIntegerCodec,
  /** The position at which each of the log's latest epochs starts. Empty unless the replica is serving. */
  epochStarts: list(struct({ epoch: safeIntegerCodec, firstSeq: safeIntegerCodec }), maxReportedEpochStarts),
  /** The position after which the log starts. A snapshot causes a new report, but compaction does not. */
  baseSeq: safeIntegerCodec,
  lastSeq: safeIntegerCodec,
  commitSeq: safeIntegerCodec,
  appliedSeq: safeIntegerCodec,
  /** True if the replica is the serving primary, according to the worker's copy of the ring configuration. */
  serving: boolean,
  /**
   * If this replica is the partition's leader, the replication progress of each follower and learner.
   * `caughtUp` is true if that replica's log matches the leader's and is only slightly behind.
   */
  followers: list(struct({ ...identityFields, caughtUp: boolean, lag: safeIntegerCodec }), 32),
  /** True if a table row or log entry is corrupt and the replica has not been rebuilt yet. */
  corrupt: boolean,
  /** True if the replica is receiving a snapshot. */
  copying: boolean,
});
export type ReplicaReport = CodecValue<typeof replicaReportCodec>;

const delayFields = { medianMs: timeCodec, maxMs: timeCodec };
/** See `HealthReport`. */
const health = struct({
  disk: struct(delayFields),
  isDiskStalled: boolean,
  network: list(struct({ id: identifierCodec, ...delayFields }), 1_024),
  busyMs: struct({ disk: timeCodec, network: timeCodec }),
});

const heartbeat = struct({
  ...bootIdentityFields,
  ringVersion: safeIntegerCodec,
  /** See `epochSum` in `core/ring/elections.ts`. */
  ringEpochSum: safeIntegerCodec,
  /** The claims that the worker has received within the heartbeat timeout. */
  claims: list(claim, maxControllerClaims),
  /**
   * If true, `replicas` lists all replicas of the worker. Otherwise it lists those that changed since the
   * previous heartbeat on this connection.
   */
  full: boolean,
  replicas: list(replicaReportCodec, maxPartitionsPerMessage),
  /** Partitions whose replicas were deleted since the previous heartbeat. */
  deleted: list(u16, maxPartitionsPerMessage),
  peers: list(struct({ id: identifierCodec, connected: boolean }), 1_024),
  health,
  /** True if the worker is shutting down and requests a handover of its primaries. */
  leaving: boolean,
  diskFull: boolean,
});

/**
 * Reports the identity and state of the worker's local store. Sent at the start of a connection, and with a
 * heartbeat when it has changed.
 */
const store = struct({
  ...bootIdentityFields,
  /**
   * ID of the deployment (installation) whose controller last verified this worker's data, or '' if none has.
   */
  home: identifierCodec,
  /**
   * A counter that increases as the worker writes to its log file. It never decreases, so a value lower than
   * an earlier report shows that the disk was rolled back.
   */
  position: safeIntegerCodec,
  /** The worker's most recent process starts, oldest first. The last item is the running process. */
  runs: bootHistoryCodec,
  /** True if a controller has verified the local store. */
  votes: boolean,
  /** Why the local store is distrusted, or '' if it is not. */
  distrustReason: ascii(256),
  /** Why the local store must be replaced although its replicas may vote until then, or '' if it need not be. */
  retirement: ascii(256),
  /** True if data could not be stored for lack of disk space. */
  hasDiskPressure: boolean,
  /** Quarantined local stores in the same data directory, oldest first. */
  quarantined: list(
    struct({ number: u32, bytes: safeIntegerCodec, isRetained: boolean }),
    maxReportedQuarantinedStores,
  ),
});

/**
 * A worker's response to a fence request: the epoch that it has promised for each partition, and the log
 * state needed for leader selection.
 */
const fenced = struct({
  requestId: safeIntegerCodec,
  epoch: safeIntegerCodec,
  ...bootIdentityFields,
  /** The sender's boot history. Through a relay, this response can arrive before the store report. */
  runs: bootHistoryCodec,
  /** Why the whole fence was rejected, or '' if it was not. */
  refused: ascii(128),
  /**
   * For each disk of another worker, the latest process start that the sender has seen. The controller uses
   * this list to detect disks that were rolled back.
   */
  peerBoots: list(struct({ id: identifierCodec, ...bootIdentityFields }), 4_096),
  items: partitionListCodec({
    /**
     * The highest epoch that the replica has promised. If it is above the requested epoch, the fence
     * request failed for this partition.
     */
    promisedEpoch: safeIntegerCodec,
    syncedEpoch: safeIntegerCodec,
    lastSeq: safeIntegerCodec,
    commitSeq: safeIntegerCodec,
    /**
     * For each other replica of the partition, the log position that it has acknowledged to the sender as
     * written to disk.
     */
    acks: list(struct({ ...identityFields, epoch: safeIntegerCodec, seq: safeIntegerCodec }), 32),
  }),
});

/**
 * A new leader's report on its progress in syncing the voters. Sent whenever another voter is synced, and
 * whenever the controller repeats the `lead` command.
 */
const leading = struct({
  requestId: safeIntegerCodec,
  epoch: safeIntegerCodec,
  ...reportingBoot,
  items: partitionListCodec({
    /**
     * Why this replica cannot lead, or '' if it can. After a rejection, the controller must select a leader
     * again.
     */
    refused: ascii(128),
    /** The voters that are synced with the leader, including the leader itself. */
    synced: list(identity, 32),
    /**
     * Progress counter that increases with each log segment or snapshot chunk that the leader sends. The
     * controller extends its timeout while the counter increases.
     */
    progress: safeIntegerCodec,
  }),
});

/**
 * A primary's response to `pauseWrites`, during a planned change of primary. It confirms that writes are
 * paused, that the successor has the whole log, and that the read leases are released. If a partition failed
 * to reach that state, its `refused` field gives the reason.
 */
const writesPaused = struct({
  requestId: safeIntegerCodec,
  items: partitionListCodec({ epoch: safeIntegerCodec, lastSeq: safeIntegerCodec, refused: ascii(128) }),
});

const probed = struct({ nonce: safeIntegerCodec, ...reportingBoot, health });
const ringReply = struct({
  requestId: safeIntegerCodec,
  storeId: identifierCodec,
  highestEpoch: safeIntegerCodec,
  payload: optional(bytes(messageBytesMax)),
});

/** Reports the version of the worker's access policy. */
const access = struct({ ...reportingBoot, version: safeIntegerCodec, hash: ascii(64) });

/**
 * Worker report that lists the kinds of configuration (such as the access policy) that it has rejected. Sent
 * on connecting and on every change. The reasons are omitted,
 * because the controller's status is public.
 */
const configuration = struct({
  ...reportingBoot,
  rejected: list(stringEnum(configurationKinds), configurationKinds.length),
});

/**
 * An encoded report that this worker forwards unchanged, for a worker that the controller cannot reach
 * directly.
 */
const relayed = struct({ worker: identifierCodec, payload: bytes(messageBytesMax) });

/** Codec for worker reports. Message kinds are numbered by position, so add new kinds at the end. */
export const workerReportCodec = taggedUnion({
  heartbeat,
  fenced,
  leading,
  writesPaused,
  probed,
  ringReply,
  relayed,
  store,
  consistentCut: consistentCutReportCodec,
  restore: restoreReportCodec,
  backup: struct({ report: backupReportCodec }),
  access,
  log: struct({ report: logArchiveReportCodec }),
  keyRestore: struct({ report: keyRestoreReportCodec }),
  configuration,
});
/** Codec for the payload of a frame from a worker to the controller. */
export const workerReportFrameCodec = list(workerReportCodec, 65_536);
export type WorkerReport = CodecValue<typeof workerReportCodec>;
export type WorkerReportOf<T extends WorkerReport['type']> = Extract<WorkerReport, { type: T }>;
