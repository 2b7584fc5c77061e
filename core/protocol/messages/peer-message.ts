/**
 * Messages between workers. A frame batches the pending messages of all partitions for one peer. A connection
 * is ordered and lossless while it lasts, but the state machines rely on neither property.
 */
import { diskLevels } from '../model/write-class.js';
import { serializedPolicyCodec } from './access-policy-message.js';
import {
  consistencyCodec,
  detailTextCodec,
  maxEntriesPerMessage,
  maxPartitionsPerMessage,
  entryBytesCodec,
  identifierCodec,
  keyCodec,
  notAppliedReasonCodec,
  operationKindCodec,
  optionalVersionCodec,
  partitionNumberCodec,
  preconditionCodec,
  readResultCodec,
  shortTextCodec,
  bootIdentityFields,
  bootHistoryCodec,
  writeResultCodec,
} from '../wire/message-fields.js';
import {
  boolean,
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
import { transactionMessageCodecs } from './transaction-message.js';

/** The partition that a message concerns, and the epoch in which it is sent. */
const partitionEpoch = { partition: partitionNumberCodec, epoch: safeIntegerCodec };
/** The fields that identify one snapshot transfer. */
const snapshotId = { ...partitionEpoch, number: safeIntegerCodec };
export const epochStartsCodec = list(struct({ epoch: safeIntegerCodec, firstSeq: safeIntegerCodec }), 4_096);

/**
 * Leader to follower or learner: new entries, the commit position and a read lease request. It may contain no
 * entries.
 */
const append = struct({
  ...partitionEpoch,
  /** Sequence number of the log entry that directly precedes the entries in this message. */
  previousSeq: safeIntegerCodec,
  commitSeq: safeIntegerCodec,
  /**
   * The log position that all voters and learners have reached. No replica will request earlier entries
   * again.
   */
  allSeq: safeIntegerCodec,
  /**
   * The replication round: the number of `append` messages that this leader has sent for this partition. The
   * acknowledgement echoes it together with `sentAt`.
   */
  round: safeIntegerCodec,
  sentAt: timeCodec,
  /**
   * True if the leader requests a read lease. Always false after it has released its leases in this epoch.
   */
  wantsLease: boolean,
  entries: list(entryBytesCodec, maxEntriesPerMessage),
});

/**
 * A follower's acknowledgement that it has durably stored all entries up to `durableSeq`. It also confirms
 * that the follower has promised no epoch above `epoch`.
 */
const ack = struct({
  ...partitionEpoch,
  round: safeIntegerCodec,
  sentAt: timeCodec,
  /**
   * Duration of the read lease that the follower grants to the leader, in milliseconds, or 0 for no lease. On
   * the follower's clock, the lease starts when the leader's request arrives, or later.
   */
  leaseMs: u32,
  durableSeq: safeIntegerCodec,
});

/**
 * A follower's rejection of an `append` message. The reasons are:
 * - `promised`: the follower has promised a higher epoch.
 * - `gap`: earlier entries are missing, so the leader resends from after `lastSeq`.
 * - `busy`: the follower cannot accept entries now, so the leader retries later.
 */
const refusal = struct({
  ...partitionEpoch,
  round: safeIntegerCodec,
  reason: stringEnum(['promised', 'gap', 'busy']),
  promisedEpoch: safeIntegerCodec,
  lastSeq: safeIntegerCodec,
});

/**
 * Message in which a follower or learner describes its log to the leader, and asks to be brought in sync. The
 * sender has already promised `epoch`.
 */
const report = struct({
  ...partitionEpoch,
  syncedEpoch: safeIntegerCodec,
  epochStarts: epochStartsCodec,
  /** The log starts after this position. Earlier entries are in the table. */
  baseSeq: safeIntegerCodec,
  lastSeq: safeIntegerCodec,
  appliedSeq: safeIntegerCodec,
  /** True if the replica is synced in this epoch but needs a snapshot to replace its corrupt table. */
  wantsSnapshot: boolean,
  /**
   * A snapshot that the sender has already downloaded and stored on disk, if any. The sender cannot install
   * it until the leader sends the log entries after `atSeq`.
   */
  staged: optional(struct({ number: safeIntegerCodec, atSeq: safeIntegerCodec })),
});

/**
 * One segment of the leader's log, sent to a replica that is being brought in sync. The replica buffers the
 * segments until the last one arrives, and then replaces its own entries after `cutTo` with them.
 *
 * Only the last segment has `epochStarts`. `snapshotNumber` identifies the snapshot that precedes the
 * entries, or is 0 if there is none.
 */
const sync = struct({
  ...partitionEpoch,
  cutTo: safeIntegerCodec,
  previousSeq: safeIntegerCodec,
  entries: list(entryBytesCodec, maxEntriesPerMessage),
  last: boolean,
  epochStarts: epochStartsCodec,
  snapshotNumber: safeIntegerCodec,
});

const releaseLeases = struct(partitionEpoch);
/**
 * Request that a replica sends to the primary before the replica is deleted. It asks for the last position at
 * which their two logs match. The replica uses the response to check that it has no committed entry that the
 * primary lacks.
 */
const leftOut = struct({ ...partitionEpoch, epochStarts: epochStartsCodec, lastSeq: safeIntegerCodec });
/**
 * Message in which the leader tells a replica that their logs are identical up to and including `throughSeq`.
 * `lastSeq` repeats the end of the log that the replica reported.
 */
const shared = struct({ ...partitionEpoch, lastSeq: safeIntegerCodec, throughSeq: safeIntegerCodec });

/**
 * Message in which the leader offers a replica a snapshot of the partition's data as of log position `atSeq`.
 * Sent when the replica cannot catch up from log entries alone.
 */
const snapshotOffer = struct({ ...snapshotId, atSeq: safeIntegerCodec });
const snapshotPull = struct({ ...snapshotId, chunk: u32 });
const snapshotChunk = struct({ ...snapshotId, chunk: u32, last: boolean, rows: entryBytesCodec });
/** Aborts a snapshot transfer. The receiver must request a new one. */
const snapshotEnd = struct(snapshotId);

/**
 * A client write forwarded to the primary. `epoch` identifies the configuration that the sender used for
 * routing.
 */
const forwardWrite = struct({
  id: safeIntegerCodec,
  ...partitionEpoch,
  kind: operationKindCodec,
  headOnly: boolean,
  isCrossPartition: boolean,
  recordsNoOp: boolean,
  key: keyCodec,
  value: entryBytesCodec,
  contentType: shortTextCodec,
  precondition: preconditionCodec,
  idempotencyKey: shortTextCodec,
  /** The TTL of a put, or 0 if it has none. */
  ttlMs: safeIntegerCodec,
  deadlineMs: u32,
});
const forwardRead = struct({
  id: safeIntegerCodec,
  ...partitionEpoch,
  key: keyCodec,
  consistency: consistencyCodec,
  minVersion: optionalVersionCodec,
  headOnly: boolean,
  isMultiplexed: boolean,
  deadlineMs: u32,
});

const notApplied = { reason: notAppliedReasonCodec, detail: detailTextCodec };
const writeReplyHead = { id: safeIntegerCodec, result: writeResultCodec, version: optionalVersionCodec };
const writeReplyTail = {
  replayed: boolean,
  acks: u16,
  /** The responder's ring version. A requester with an older ring waits for this version. */
  ringVersion: safeIntegerCodec,
  ...notApplied,
};
const writeReply = struct({ ...writeReplyHead, created: boolean, ...writeReplyTail });
/** The response to a forwarded transaction. `body` is its encoded result. */
const transactionReply = struct({ ...writeReplyHead, ...writeReplyTail, body: entryBytesCodec });
const readReply = struct({
  id: safeIntegerCodec,
  result: readResultCodec,
  version: optionalVersionCodec,
  contentType: shortTextCodec,
  value: entryBytesCodec,
  /** Size of the value. A large one is omitted for a `headOnly` read. */
  valueBytes: u32,
  staleMs: optional(timeCodec),
  ringVersion: safeIntegerCodec,
  ...notApplied,
});

/**
 * Message that lets the receiver check its own disk for a rollback. It identifies the receiver's latest
 * process start that the sender has seen. If that start is missing from the history on the receiver's disk,
 * the disk was rolled back.
 */
const remembered = struct(bootIdentityFields);
/**
 * Message in which a leader tells a follower that the follower's disk has lost data. The follower
 * acknowledged log entry `seq` in `epoch`, but its log no longer contains that entry.
 */
const lostEntries = struct({ ...partitionEpoch, seq: safeIntegerCodec });

/** A message relayed to or from a worker that the controller cannot reach directly. */
const relay = struct({
  controller: identifierCodec,
  towards: stringEnum(['worker', 'controller']),
  payload: entryBytesCodec,
});

/** Reports which writes the sender's disk accepts. Sent on every change, and repeated while space is low. */
const disk = struct({ level: stringEnum(diskLevels) });

/**
 * The W3C `traceparent` of the subsequent `forwardWrite` with this ID. Sent only between workers that have
 * tracing enabled.
 */
const trace = struct({ id: safeIntegerCodec, traceparent: shortTextCodec });

/**
 * Reports the sender's recent boots (process starts) and disk write position, so that the receiver can detect
 * a rollback of the sender's disk. Sent on connecting, and with a heartbeat when the report has changed.
 */
const ownStore = struct({
  storeId: identifierCodec,
  bootId: identifierCodec,
  position: safeIntegerCodec,
  runs: bootHistoryCodec,
  /** Whether this boot has passed the rollback check for all of the sender's partitions. */
  votes: boolean,
});
/**
 * Message that tells a peer the result of checking its disk for a rollback. `distrustReason` describes the
 * evidence of a rollback, or is '' if there is none.
 */
const compared = struct({
  storeId: identifierCodec,
  bootId: identifierCodec,
  distrustReason: shortTextCodec,
  /** The sender's promised epochs, indexed by partition. */
  promisedEpochs: list(safeIntegerCodec, maxPartitionsPerMessage),
});

/**
 * A generic RPC for any request other than a single-key read or write. `kind` selects the handler, which
 * decodes `body`.
 */
const rpcRequest = struct({
  id: safeIntegerCodec,
  kind: shortTextCodec,
  body: entryBytesCodec,
  deadlineMs: u32,
});
const rpcResponse = struct({
  id: safeIntegerCodec,
  result: stringEnum(['answered', 'unknownKind', 'overloaded']),
  body: entryBytesCodec,
});

/**
 * The version of the sender's access policy, or 0 if it has none. A receiver with a newer policy responds
 * with it.
 */
const accessVersion = struct({ version: safeIntegerCodec });

/** Keepalive. Sent on an idle connection, so that the absence of messages indicates a failure. */
const alive = struct({});
/**
 * Message that announces the version of the sender's ring configuration. If the receiver has a newer
 * configuration, it sends that configuration back.
 */
const ringVersion = struct({ version: safeIntegerCodec, epochSum: safeIntegerCodec });
const ring = struct({ payload: entryBytesCodec });

/**
 * Measures the round-trip time. `sentAt` is the sender's monotonic time, which the `pong` repeats. A `disk` that is
 * not normal asks the receiver to measure its own disk for comparison.
 */
const ping = struct({
  sentAt: timeCodec,
  disk: stringEnum(['normal', 'slow', 'stalled']),
  /** The partitions of which the sender is the primary in the ring, but for which it cannot commit. */
  unavailable: list(u16, 65_536),
  padding: entryBytesCodec,
});
const pong = struct({ sentAt: timeCodec });

/** The codec of each peer message kind. Kinds are numbered by position, so add new ones at the end. */
export const peerMessageCodecs = {
  append,
  ack,
  refusal,
  report,
  sync,
  releaseLeases,
  snapshotOffer,
  snapshotPull,
  snapshotChunk,
  snapshotEnd,
  forwardWrite,
  writeReply,
  forwardRead,
  readReply,
  relay,
  alive,
  ringVersion,
  ring,
  remembered,
  lostEntries,
  disk,
  trace,
  ownStore,
  compared,
  leftOut,
  shared,
  rpcRequest,
  rpcResponse,
  transactionReply,
  accessVersion,
  access: serializedPolicyCodec,
  ...transactionMessageCodecs,
  ping,
  pong,
};

export const peerMessageCodec = taggedUnion(peerMessageCodecs);
/** Codec for the payload of a frame between workers. */
export const peerFrameCodec = list(peerMessageCodec, 65_536);
export type PeerMessage = CodecValue<typeof peerMessageCodec>;
export type PeerMessageOf<T extends PeerMessage['type']> = Extract<PeerMessage, { type: T }>;

/** Codec for the start of a handshake, which is the same in every protocol version. */
export const protocolVersionsCodec = struct({ max: u16, min: u16 });

/**
 * Codec for the handshake, the first frame in each direction of a peer connection. If the two sides are
 * incompatible, the connection is closed with a reason. A later protocol version may only append fields.
 */
export const helloCodec = struct({
  protocolVersions: protocolVersionsCodec,
  capabilities: list(identifierCodec, 256),
  /** The sender's deployment ID, or '' if it has none. */
  deploymentId: identifierCodec,
  role: stringEnum(['worker', 'controller']),
  clusterId: identifierCodec,
  id: identifierCodec,
  ...bootIdentityFields,
  /** Process ID, for diagnostics. 0 if it would be meaningless to other processes. */
  pid: u32,
  /**
   * The receiver's latest process start that the sender has seen, if any. The receiver uses it to check
   * whether its own disk was rolled back.
   */
  seen: optional(struct(bootIdentityFields)),
});
/** A received handshake, with the protocol version that was negotiated for its connection. */
export type HandshakeHello = CodecValue<typeof helloCodec> & { protocolVersion: number };
