/**
 * What the controller and a worker say to each other, over a stream that the controller opens to the worker's
 * peer port.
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
/** Of the stores put aside on one disk, the oldest are told. */
export const putAsideMax = 64;
const identity = struct({ id: identifier, storeId: identifier });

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

/** Promise `epoch` for these partitions. Refused if this worker stores a ring newer than `ringVersion`. */
const fence = struct({
  requestId: position,
  ringVersion: position,
  epoch: position,
  partitions: list(u16, partitionsMax),
});

/**
 * Lead these partitions in `epoch`: make the logs of a majority of `voters` equal to your own. Each names
 * what this replica was chosen for; one that differs refuses. Nothing is served before the ring record says
 * so.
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
 * Planned move: pause writes until `target`'s log is as long as yours, stop reading, release the leases.
 */
const pauseWrites = struct({
  requestId: position,
  items: list(struct({ partition: u16, epoch: position, target: identity }), partitionsMax),
});
/** The planned move is given up: go on as before. */
const resumeWrites = struct({ items: list(struct({ partition: u16, epoch: position }), partitionsMax) });

const ring = struct({ payload: bytes(messageBytesMax) });
const probe = struct({ nonce: position });
/** For a ring that was lost: send the newest ring that you hold. */
const fetchRing = struct({ requestId: position });
/** Send everything in the next heartbeat, not what changed alone. */
const reportAll = struct({});

/** This run of the store was compared with all that is known of the store. */
const compared = struct({
  storeId: identifier,
  runId: identifier,
  /** Why it may not vote; '' if it may. */
  doubt: ascii(256),
  /** It never belonged to this cluster: what it holds may be nowhere else. */
  isOfAnotherCluster: boolean,
  /** Partitions that began anew after a loss was accepted, and the last epoch before. */
  losses: list(struct({ partition: u16, epoch: position }), lossesMax),
});
/**
 * Every partition has a quorum that is in sync without this store, which cannot be believed: put it aside and
 * begin a new one.
 */
const giveUp = struct({ storeId: identifier, runId: identifier, reason: ascii(256) });
/**
 * Delete these replicas: the record of this epoch leaves them out, and a quorum of its voters is in sync. An
 * epoch that this worker has not heard of yet is no reason.
 */
const remove = struct({
  storeId: identifier,
  runId: identifier,
  items: list(struct({ partition: u16, epoch: position }), partitionsMax),
});

/**
 * Delete the files that were put aside under this number: the disk lacks room, and a quorum of every
 * partition is in sync on other workers.
 */
const deletePutAside = struct({ storeId: identifier, runId: identifier, number: u32 });

/**
 * A person accepted that newer states of these stores are lost: whatever was remembered of them, these runs
 * are the newest.
 */
const believe = struct({
  stores: list(
    struct({ id: identifier, storeId: identifier, bootCount: position, runId: identifier, position }),
    1_024,
  ),
});

/** For another worker, which the controller cannot reach itself: an encoded request, passed on as it is. */
const relay = struct({ worker: identifier, payload: bytes(messageBytesMax) });

/** Kinds are numbered by their order: new ones come last. */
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
  /** Who may do what; only to workers that take it. */
  access: accessCopy,
  log: struct({ order: logOrderCodec }),
  keyRestore: struct({ order: keyRestoreOrderCodec }),
  longHold: longHoldRequest,
});
/** A frame's content. */
export const controlRequestFrameCodec = list(controlRequestCodec, 65_536);
export type ControlRequest = Decoded<typeof controlRequestCodec>;
export type ControlRequestOf<T extends ControlRequest['type']> = Extract<ControlRequest, { type: T }>;

/** One replica in a worker's heartbeat. */
export const replicaReport = struct({
  partition: u16,
  promisedEpoch: position,
  syncedEpoch: position,
  lastSeq: position,
  commitSeq: position,
  appliedSeq: position,
  /** Serves as primary in the epoch of the ring that it holds. */
  serving: boolean,
  /**
   * Serving: voters and learners, other than itself, that are in sync (synced in its epoch and no more than a
   * little behind).
   */
  followers: list(struct({ id: identifier, storeId: identifier, caughtUp: boolean, lag: position }), 32),
  /** A row of its table or an entry of its log is corrupt, and a copy has not replaced it yet. */
  corrupt: boolean,
  /** A full copy is under way into this replica. */
  copying: boolean,
});
export type ReplicaReport = Decoded<typeof replicaReport>;

const heartbeat = struct({
  storeId: identifier,
  bootCount: position,
  runId: identifier,
  ringVersion: position,
  /**
   * Every replica this worker has if `full`; else those that changed since the heartbeat before on this
   * stream.
   */
  full: boolean,
  replicas: list(replicaReport, partitionsMax),
  /** Deleted since the heartbeat before. */
  deleted: list(u16, partitionsMax),
  peers: list(struct({ id: identifier, connected: boolean, silentMs: time }), 1_024),
  /** The process was told to stop and asks for its primaries to be handed over. */
  leaving: boolean,
  diskFull: boolean,
});

/**
 * What the worker's store says of itself. Told at the beginning of a stream, and with a heartbeat when it has
 * changed; only to controllers that give orders.
 */
const store = struct({
  storeId: identifier,
  bootCount: position,
  runId: identifier,
  /** Where its controller confirmed it last; '' if none ever did. */
  home: identifier,
  /** Of its log: an older image of the same store has a lower one. */
  position,
  /** The newest ones, this one last. */
  runs: storeRuns,
  /** A controller has compared it. */
  votes: boolean,
  /** Not '': why it has no vote and will not get one. */
  doubt: ascii(256),
  /** Something could not be stored for want of room. */
  hasDiskPressure: boolean,
  /** Stores that lie beside it, the oldest first. */
  putAside: list(struct({ number: u32, bytes: position, isKept: boolean }), putAsideMax),
});

/** A promise kept on behalf of a fence, with everything a choice needs. */
const fenced = struct({
  requestId: position,
  epoch: position,
  storeId: identifier,
  bootCount: position,
  runId: identifier,
  /** Not '': the whole fence was refused. */
  refused: ascii(128),
  /** The newest run of each store of each peer that this worker remembers. */
  peerRuns: list(
    struct({ id: identifier, storeId: identifier, bootCount: position, runId: identifier }),
    4_096,
  ),
  items: list(
    struct({
      partition: u16,
      /** Not `epoch` if a higher one was promised before: the fence failed for this partition. */
      promisedEpoch: position,
      syncedEpoch: position,
      lastSeq: position,
      commitSeq: position,
      /** What peers were seen to hold durably. */
      acks: list(struct({ id: identifier, storeId: identifier, epoch: position, seq: position }), 32),
    }),
    partitionsMax,
  ),
});

/** How far a lead has come. Sent whenever `synced` grows, and once a second while it is under way. */
const leading = struct({
  requestId: position,
  epoch: position,
  storeId: identifier,
  bootCount: position,
  items: list(
    struct({
      partition: u16,
      /** Not '': this replica will not lead; choose anew. */
      refused: ascii(128),
      /** Voters whose logs are equal, this one included. */
      synced: list(identity, 32),
      /** Grows with each part sent or pulled: a sync that progresses is not fenced again. */
      progress: position,
    }),
    partitionsMax,
  ),
});

/** The writes are paused, the target is in sync, the leases are released; or `refused` says why not. */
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

/** The document of who may do what that the worker holds; only to controllers that send it. */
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

/** An encoded report of another worker, passed on as it is. */
const relayed = struct({ worker: identifier, payload: bytes(messageBytesMax) });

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
export const workerReportFrameCodec = list(workerReportCodec, 65_536);
export type WorkerReport = Decoded<typeof workerReportCodec>;
export type WorkerReportOf<T extends WorkerReport['type']> = Extract<WorkerReport, { type: T }>;
