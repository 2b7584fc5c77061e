/**
 * Messages between the controller and a worker. They are sent over a connection that the controller opens to
 * the worker's peer port.
 */
import { logArchiveCommandCodec, logArchiveReportCodec } from '../../backup/log-archive-message.js';
import {
  longWritePauseRequestCodec,
  consistentCutReportCodec,
  consistentCutRequestCodec,
} from '../../backup/consistent-cut-message.js';
import { restoreReportCodec, restoreRequestCodec } from '../../backup/restore-message.js';
import { backupCommandCodec, backupReportCodec } from '../../backup/backup-message.js';
import { keyRestoreCommandCodec, keyRestoreReportCodec } from '../../backup/key-restore-message.js';
import { maxRecordedDataLosses } from '../../ring/ring-metadata.js';
import { serializedPolicyCodec } from './access-policy-message.js';
import { configurationKinds } from '../model/configuration-kind.js';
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
/** Fields that address a request to one boot (process start) of a local store. */
const addressedBoot = { storeId: identifierCodec, runId: identifierCodec };
/** Fields that identify the local store and the boot from which a report comes. */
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
 * Controller command that makes a worker the leader of the listed partitions in `epoch`. The leader syncs a
 * majority of `voters` with its log, and serves clients only once the ring lists it as primary.
 *
 * Each item contains the log position for which the controller chose this leader. The worker rejects the item
 * if its log has changed since.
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
 * Starts a primary handover: pause writes, wait until `target` has the whole log, stop serving reads, and
 * release the read leases.
 */
const pauseWrites = struct({
  requestId: safeIntegerCodec,
  items: partitionListCodec({ epoch: safeIntegerCodec, target: identity }),
});
/** Aborts a primary handover and resumes writes. */
const resumeWrites = struct({ items: partitionListCodec({ epoch: safeIntegerCodec }) });

const ring = struct({ payload: bytes(messageBytesMax) });
const probe = struct({ nonce: safeIntegerCodec });
/** Requests the worker's latest ring, for ring recovery. */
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
  /** True if the local store never belonged to this cluster. It may hold the only copy of its data. */
  isOfAnotherCluster: boolean,
  /** Partitions that were reset by an unsafe recovery, each with its last epoch before the reset. */
  losses: list(struct({ partition: u16, epoch: safeIntegerCodec }), maxRecordedDataLosses),
});
/**
 * Commands the worker to quarantine an untrusted local store and to create a new one. Sent only when every
 * partition has an in-sync quorum without it.
 */
const quarantine = struct({ ...addressedBoot, reason: ascii(256) });
/**
 * Controller command to delete a worker's replicas of the listed partitions. It is sent only after the
 * configuration of `epoch` has removed the replica and has an in-sync quorum. The worker ignores an item
 * until it has received that configuration.
 */
const remove = struct({ ...addressedBoot, items: partitionListCodec({ epoch: safeIntegerCodec }) });

/**
 * Commands the worker to delete the quarantined files with this number. Sent only when the disk is low on
 * space and every partition has an in-sync quorum on other workers.
 */
const deleteQuarantined = struct({ ...addressedBoot, number: u32 });

/**
 * Controller command that makes workers trust the listed disks again although they were rolled back. Each
 * item gives the boot (process start) and write position to accept as the disk's latest state. Sent after an
 * administrator has confirmed the data loss.
 */
const trustBoots = struct({
  stores: list(struct({ id: identifierCodec, ...bootIdentityFields, position: safeIntegerCodec }), 1_024),
});

/** An encoded request to forward unchanged to a worker that the controller cannot reach directly. */
const relay = struct({ worker: identifierCodec, payload: bytes(messageBytesMax) });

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
  mark: consistentCutRequestCodec,
  restore: restoreRequestCodec,
  backup: struct({ order: backupCommandCodec }),
  /** The access policy. */
  access: serializedPolicyCodec,
  log: struct({ order: logArchiveCommandCodec }),
  keyRestore: struct({ order: keyRestoreCommandCodec }),
  longHold: longWritePauseRequestCodec,
});
/** Codec for the payload of a frame from the controller. */
export const controlRequestFrameCodec = list(controlRequestCodec, 65_536);
export type ControlRequest = CodecValue<typeof controlRequestCodec>;
export type ControlRequestOf<T extends ControlRequest['type']> = Extract<ControlRequest, { type: T }>;

/** Codec for the status of one replica in a worker's heartbeat. */
export const replicaReportCodec = struct({
  partition: u16,
  promisedEpoch: safeIntegerCodec,
  syncedEpoch: safeIntegerCodec,
  lastSeq: safeIntegerCodec,
  commitSeq: safeIntegerCodec,
  appliedSeq: safeIntegerCodec,
  /** True if the replica is the serving primary, according to the worker's copy of the ring configuration. */
  serving: boolean,
  /**
   * If the replica is a leader, the state of its followers and learners. `caughtUp` means that a follower is
   * synced in the leader's epoch and has only a small lag.
   */
  followers: list(struct({ ...identityFields, caughtUp: boolean, lag: safeIntegerCodec }), 32),
  /** True if a table row or log entry is corrupt and the replica has not been rebuilt yet. */
  corrupt: boolean,
  /** True if the replica is receiving a snapshot. */
  copying: boolean,
});
export type ReplicaReport = CodecValue<typeof replicaReportCodec>;

const heartbeat = struct({
  ...bootIdentityFields,
  ringVersion: safeIntegerCodec,
  /**
   * If true, `replicas` lists all replicas of the worker. Otherwise it lists those that changed since the
   * previous heartbeat on this connection.
   */
  full: boolean,
  replicas: list(replicaReportCodec, maxPartitionsPerMessage),
  /** Partitions whose replicas were deleted since the previous heartbeat. */
  deleted: list(u16, maxPartitionsPerMessage),
  peers: list(struct({ id: identifierCodec, connected: boolean, silentMs: timeCodec }), 1_024),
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
   * The write position of the local store. It only increases, so a lower value than previously reported
   * reveals a disk rollback.
   */
  position: safeIntegerCodec,
  /** The most recent boots, ending with the current one. */
  runs: bootHistoryCodec,
  /** True if a controller has verified the local store. */
  votes: boolean,
  /** Why the local store is distrusted or must be replaced, or '' if neither applies. */
  distrustReason: ascii(256),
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
  /** Why the whole fence was rejected, or '' if it was not. */
  refused: ascii(128),
  /** The latest boot that this worker has recorded for each local store of each peer. */
  peerRuns: list(struct({ id: identifierCodec, ...bootIdentityFields }), 4_096),
  items: partitionListCodec({
    /**
     * The highest epoch that the replica has promised. If it is above the requested epoch, the fence
     * request failed for this partition.
     */
    promisedEpoch: safeIntegerCodec,
    syncedEpoch: safeIntegerCodec,
    lastSeq: safeIntegerCodec,
    commitSeq: safeIntegerCodec,
    /** The positions that peers have acknowledged as durable. */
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
 * Confirms that writes are paused, the target is in sync and the read leases are released. On failure,
 * `refused` gives the reason.
 */
const writesPaused = struct({
  requestId: safeIntegerCodec,
  items: partitionListCodec({ epoch: safeIntegerCodec, lastSeq: safeIntegerCodec, refused: ascii(128) }),
});

const probed = struct({ nonce: safeIntegerCodec, ...reportingBoot });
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
 * on connecting and on every change, to controllers with the `cfg` capability. The reasons are omitted,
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
  mark: consistentCutReportCodec,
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
