/**
 * Messages between workers. A frame batches the pending messages of all partitions for one peer. A connection
 * is ordered and lossless while it lasts, but the state machines rely on neither property.
 */
import { accessCopy } from './access-copy.js';
import {
  consistency,
  detailText,
  entriesMax,
  entryBytes,
  identifier,
  key,
  messageBytesMax,
  notAppliedReason,
  operationKind,
  optionalVersion,
  partition,
  precondition,
  readResult,
  shortText,
  storeRuns,
  writeResult,
} from './message-fields.js';
import { boolean, bytes, list, optional, position, struct, tagged, time, u16, u32, word } from './wire.js';
import type { Decoded } from './wire.js';

export { messageBytesMax } from './message-fields.js';
export const epochStarts = list(struct({ epoch: position, firstSeq: position }), 4_096);

/**
 * Leader to follower or learner: new entries, the commit position and a read lease request. It may contain no
 * entries.
 */
const append = struct({
  partition,
  epoch: position,
  /** The position that precedes the first entry. */
  previousSeq: position,
  commitSeq: position,
  /** All voters and learners have the entries up to this position, so no replica will request them again. */
  allSeq: position,
  /**
   * Request counter of this leader for this partition. The acknowledgement echoes it together with `sentAt`.
   */
  round: position,
  sentAt: time,
  /**
   * True if the leader requests a read lease. Always false after it has released its leases in this epoch.
   */
  wantsLease: boolean,
  entries: list(entryBytes, entriesMax),
});

/**
 * Acknowledges that all entries up to `durableSeq` are durable, and that the sender had promised no epoch
 * above `epoch` when it responded.
 */
const ack = struct({
  partition,
  epoch: position,
  round: position,
  sentAt: time,
  /**
   * Duration of the granted read lease in milliseconds, or 0 for none. The grantor starts counting no earlier
   * than its receipt of the request.
   */
  leaseMs: u32,
  durableSeq: position,
});

/** Rejects an `append`. For `gap`, the leader resumes after `lastSeq`. For `busy`, it retries later. */
const refusal = struct({
  partition,
  epoch: position,
  round: position,
  reason: word(['promised', 'gap', 'busy']),
  promisedEpoch: position,
  lastSeq: position,
});

/**
 * Follower or learner to leader: describes the sender's log and requests a sync. The sender has promised
 * `epoch`.
 */
const report = struct({
  partition,
  epoch: position,
  syncedEpoch: position,
  epochStarts,
  /** The log starts after this position. Earlier entries are in the table. */
  baseSeq: position,
  lastSeq: position,
  appliedSeq: position,
  /** True if the replica is synced in this epoch but needs a snapshot to replace its corrupt table. */
  wantsCopy: boolean,
  /** A snapshot that is durably staged and is waiting for the entries that follow it. */
  staged: optional(struct({ number: position, atSeq: position })),
});

/**
 * Leader to receiver: one segment of the log after `cutTo`. The receiver buffers the segments. The last one
 * carries `epochStarts` and makes the receiver synced in `epoch`. `copyNumber` identifies the staged snapshot
 * that the entries follow, or is 0 if there is none.
 */
const sync = struct({
  partition,
  epoch: position,
  cutTo: position,
  previousSeq: position,
  entries: list(entryBytes, entriesMax),
  last: boolean,
  epochStarts,
  copyNumber: position,
});

const releaseLeases = struct({ partition, epoch: position });
/**
 * From a replica that the ring excludes, to the primary: requests a check that the primary has all of its
 * entries.
 */
const leftOut = struct({ partition, epoch: position, epochStarts, lastSeq: position });
/**
 * The leader's response to a replica whose log ends at `lastSeq`: both logs are identical up to `throughSeq`.
 */
const shared = struct({ partition, epoch: position, lastSeq: position, throughSeq: position });

/**
 * Leader to receiver: offers a snapshot of the table at `atSeq`, when the log alone cannot bring the receiver
 * in sync.
 */
const copyOffer = struct({ partition, epoch: position, number: position, atSeq: position });
const copyPull = struct({ partition, epoch: position, number: position, chunk: u32 });
const copyChunk = struct({
  partition,
  epoch: position,
  number: position,
  chunk: u32,
  last: boolean,
  rows: bytes(messageBytesMax),
});
/** Aborts a snapshot transfer. The receiver must request a new one. */
const copyEnd = struct({ partition, epoch: position, number: position });

/**
 * A client write forwarded to the primary. `epoch` identifies the configuration that the sender used for
 * routing.
 */
const forwardWrite = struct({
  id: position,
  partition,
  epoch: position,
  kind: operationKind,
  key,
  value: entryBytes,
  contentType: shortText,
  precondition,
  idempotencyKey: shortText,
  deadlineMs: u32,
});
const forwardRead = struct({
  id: position,
  partition,
  epoch: position,
  key,
  consistency,
  atLeast: optionalVersion,
  headOnly: boolean,
  deadlineMs: u32,
});

const notApplied = { reason: notAppliedReason, detail: detailText };
const writeReply = struct({
  id: position,
  result: writeResult,
  version: optionalVersion,
  created: boolean,
  replayed: boolean,
  acks: u16,
  /** The responder's ring version. A requester with an older ring waits for this version. */
  ringVersion: position,
  ...notApplied,
});
/** The response to a forwarded transaction. `body` is its encoded result. */
const transactionReply = struct({
  id: position,
  result: writeResult,
  version: optionalVersion,
  replayed: boolean,
  acks: u16,
  ringVersion: position,
  ...notApplied,
  body: entryBytes,
});
const readReply = struct({
  id: position,
  result: readResult,
  version: optionalVersion,
  contentType: shortText,
  value: entryBytes,
  /** Size of the value, which is omitted for a `headOnly` read. */
  valueBytes: u32,
  staleMs: optional(time),
  ringVersion: position,
  ...notApplied,
});

/**
 * The latest boot of the receiver's local store that the sender has recorded. If the receiver's own history
 * is older, its disk is stale.
 */
const remembered = struct({ storeId: identifier, bootCount: position, runId: identifier });
/** Notifies the receiver that its local store acknowledged `seq` in `epoch` but no longer has that entry. */
const lostEntries = struct({ partition, epoch: position, seq: position });

/** A message relayed to or from a worker that the controller cannot reach directly. */
const relay = struct({
  controller: identifier,
  towards: word(['worker', 'controller']),
  payload: entryBytes,
});

/**
 * Reports whether the sender's disk is too full for new values. It may still accept deletes. Sent on every
 * change, and at the start of a connection if the disk is full.
 */
const disk = struct({ full: boolean });

/**
 * The W3C `traceparent` of the subsequent `forwardWrite` with this ID. Sent only between workers that have
 * tracing enabled.
 */
const trace = struct({ id: position, traceparent: shortText });

/**
 * Reports the boots and position of the sender's local store. Sent at the start of a connection, and with a
 * heartbeat when the position has advanced. The receiver verifies it against its own records.
 */
const ownStore = struct({ storeId: identifier, runId: identifier, position, runs: storeRuns });
/**
 * The result of verifying the receiver's local store against the sender's records. `doubt` describes the
 * mismatch, or is '' if there is none.
 */
const compared = struct({ storeId: identifier, runId: identifier, doubt: shortText });

/**
 * A generic RPC for any request other than a single-key read or write. `kind` selects the handler, which
 * decodes `body`.
 */
const ask = struct({ id: position, kind: shortText, body: entryBytes, deadlineMs: u32 });
const answer = struct({
  id: position,
  result: word(['answered', 'unknownKind', 'overloaded']),
  body: entryBytes,
});

/**
 * The version of the sender's access policy, or 0 if it has none. A receiver with a newer policy responds
 * with it.
 */
const accessVersion = struct({ version: position });

/** Keepalive. Sent on an idle connection, so that the absence of messages indicates a failure. */
const alive = struct({});
/** The sender's ring version. A receiver with a newer ring responds with it. */
const ringVersion = struct({ version: position });
const ring = struct({ payload: entryBytes });

/** The codec of each peer message kind. Kinds are numbered by position, so add new ones at the end. */
export const described = {
  append,
  ack,
  refusal,
  report,
  sync,
  releaseLeases,
  copyOffer,
  copyPull,
  copyChunk,
  copyEnd,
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
  ask,
  answer,
  transactionReply,
  accessVersion,
  access: accessCopy,
};

/** The reference codec for all peer messages. The hand-written codecs are tested against it. */
export const describedMessageCodec = tagged(described);
export type PeerMessage = Decoded<typeof describedMessageCodec>;
export type PeerMessageOf<T extends PeerMessage['type']> = Extract<PeerMessage, { type: T }>;

/**
 * Codec for the handshake, the first frame in each direction of a connection. If the two sides are
 * incompatible, the connection is closed with a reason.
 */
export const helloCodec = struct({
  protocolVersion: u16,
  role: word(['worker', 'controller']),
  clusterId: identifier,
  id: identifier,
  storeId: identifier,
  bootCount: position,
  runId: identifier,
  /** Process ID, for diagnostics. 0 if it would be meaningless to other processes. */
  pid: u32,
  /** The latest boot of the other side that the sender has recorded, if any. */
  seen: optional(struct({ storeId: identifier, bootCount: position, runId: identifier })),
});
export type Hello = Decoded<typeof helloCodec>;
export const protocolVersion = 1;
