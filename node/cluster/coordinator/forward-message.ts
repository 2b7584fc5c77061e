/** Converts operations and outcomes to peer messages and back. */
import { largeValueThresholdBytes } from '../../../core/limits.js';
import {
  notAppliedOutcome,
  type ReadOperation,
  type ReadOutcome,
  type WriteOperation,
  type WriteOutcome,
} from '../../../core/protocol/model/operation.js';
import type { PeerMessageOf } from '../../../core/protocol/messages/peer-message.js';

/** The routing fields of a forwarded request. */
export interface ForwardedRequestHeader {
  id: number;
  partition: number;
  /** The partition's replication epoch according to the sender's ring configuration. */
  epoch: number;
  deadlineMs: number;
}

type WriteReply = PeerMessageOf<'writeReply'>;
type TransactionReply = PeerMessageOf<'transactionReply'>;

const detailLengthMax = 512;
const noValue = new Uint8Array(0);

/** Sanitizes arbitrary text for the wire format, which allows only printable ASCII of limited length. */
function wireText(text: string): string {
  return text.slice(0, detailLengthMax).replace(/[^ -~]/g, '?');
}

/** Builds the message that forwards a write to another worker. */
export function toForwardWriteMessage(
  header: ForwardedRequestHeader,
  operation: WriteOperation,
): PeerMessageOf<'forwardWrite'> {
  return {
    type: 'forwardWrite',
    id: header.id,
    partition: header.partition,
    epoch: header.epoch,
    kind: operation.type,
    headOnly: operation.headOnly === true,
    isCrossPartition: operation.isCrossPartition === true,
    recordsNoOp: operation.recordsNoOp === true,
    key: operation.key,
    value: operation.value,
    contentType: operation.contentType,
    precondition: operation.precondition,
    idempotencyKey: operation.idempotencyKey,
    ttlMs: operation.ttlMs ?? 0,
    deadlineMs: header.deadlineMs,
  };
}

export function fromForwardWriteMessage(message: PeerMessageOf<'forwardWrite'>): WriteOperation {
  const { kind, key, value, contentType, precondition, idempotencyKey } = message;
  const ttlMs = message.ttlMs === 0 ? undefined : message.ttlMs;
  const { headOnly, isCrossPartition, recordsNoOp } = message;
  return {
    type: kind,
    headOnly,
    isCrossPartition,
    recordsNoOp,
    key,
    value,
    contentType,
    precondition,
    idempotencyKey,
    ttlMs,
  };
}

export function toForwardReadMessage(
  { id, partition, epoch, deadlineMs }: ForwardedRequestHeader,
  { key, consistency, minVersion, headOnly, isMultiplexed = false }: ReadOperation,
): PeerMessageOf<'forwardRead'> {
  return {
    type: 'forwardRead',
    id,
    partition,
    epoch,
    key,
    consistency,
    minVersion,
    headOnly,
    isMultiplexed,
    deadlineMs,
  };
}

export function fromForwardReadMessage(message: PeerMessageOf<'forwardRead'>): ReadOperation {
  const { key, consistency, minVersion, headOnly, isMultiplexed } = message;
  return { key, consistency, minVersion, headOnly, isMultiplexed };
}

export function toWriteReply(id: number, outcome: WriteOutcome, ringVersion: number): WriteReply {
  const isApplied = outcome.type === 'applied';
  const reply: WriteReply = {
    type: 'writeReply',
    id,
    result: outcome.type,
    version: isApplied ? outcome.version : null,
    created: isApplied && outcome.created,
    replayed: isApplied && outcome.replayed,
    acks: isApplied ? outcome.acks : 0,
    ringVersion,
    reason: 'unavailable',
    detail: '',
  };
  if (outcome.type === 'preconditionFailed') reply.version = outcome.current;
  else if (outcome.type === 'unknown') reply.detail = wireText(outcome.reason);
  else if (outcome.type === 'notApplied') {
    reply.reason = outcome.reason;
    reply.detail = wireText(outcome.detail);
  }
  return reply;
}

/** Converts a peer's response to a forwarded write or transaction to an outcome. */
export function replyToOutcome(message: WriteReply | TransactionReply, partition: number): WriteOutcome {
  const { version, replayed, acks, reason, detail } = message;
  switch (message.result) {
    case 'applied':
      if (version === null)
        return { type: 'unknown', reason: 'the primary acknowledged the write without a version' };
      if (message.type === 'writeReply')
        return { type: 'applied', version, partition, created: message.created, replayed, acks };
      // Copy the result, because the message shares memory with a network buffer.
      return {
        type: 'applied',
        version,
        partition,
        created: false,
        replayed,
        acks,
        result: message.body.slice(),
      };
    case 'preconditionFailed':
      return { type: 'preconditionFailed', current: version };
    case 'absent':
      return { type: 'absent' };
    case 'notApplied':
      return { type: 'notApplied', reason, detail };
    case 'unknown':
      return { type: 'unknown', reason: detail };
    case 'unchanged':
      if (message.type === 'transactionReply') return { type: 'unchanged', result: message.body.slice() };
      return { type: 'unknown', reason: 'the primary sent a transaction result for a plain write' };
  }
}

export function toTransactionReply(id: number, outcome: WriteOutcome, ringVersion: number): TransactionReply {
  const { result, version, replayed, acks, reason, detail } = toWriteReply(id, outcome, ringVersion);
  const body =
    (outcome.type === 'applied' || outcome.type === 'unchanged' ? outcome.result : undefined) ?? noValue;
  return { type: 'transactionReply', id, result, version, replayed, acks, ringVersion, reason, detail, body };
}

export function toReadReply(
  { id, headOnly }: Pick<PeerMessageOf<'forwardRead'>, 'id' | 'headOnly'>,
  outcome: ReadOutcome,
  ringVersion: number,
): PeerMessageOf<'readReply'> {
  const row = outcome.type === 'found' ? outcome.row : null;
  const isRejected = outcome.type === 'notApplied';
  return {
    type: 'readReply',
    id,
    result: outcome.type,
    version: row === null ? null : row.version,
    contentType: row === null ? '' : row.contentType,
    // A small value is cheaper to include than to fetch in a second round trip.
    value: row === null || (headOnly && row.value.length >= largeValueThresholdBytes) ? noValue : row.value,
    valueBytes: outcome.type === 'found' ? outcome.valueBytes : 0,
    staleMs: isRejected ? null : outcome.staleMs,
    ringVersion,
    reason: isRejected ? outcome.reason : 'unavailable',
    detail: isRejected ? wireText(outcome.detail) : '',
  };
}

export function toReadOutcome(message: PeerMessageOf<'readReply'>, partition: number): ReadOutcome {
  const { version, contentType, value, valueBytes, staleMs, reason, detail } = message;
  switch (message.result) {
    case 'found':
      if (version !== null)
        return { type: 'found', row: { version, contentType, value }, valueBytes, partition, staleMs };
      return notAppliedOutcome('unavailable', 'a replica returned a value without a version');
    case 'missing':
      return { type: 'missing', partition, staleMs };
    case 'notApplied':
      return { type: 'notApplied', reason, detail };
  }
}
