/**
 * Hand-written codecs for the messages on the path of every read and write. The generic codecs build objects
 * field by field, which is several times slower. `peer-message.ts` defines the formats, and a test checks
 * that these codecs match it.
 */
import {
  consistencyCodec,
  detailTextCodec,
  maxEntriesPerMessage,
  entryBytesCodec,
  keyCodec,
  notAppliedReasonCodec,
  operationKindCodec,
  optionalVersionCodec,
  preconditionCodec,
  readResultCodec,
  shortTextCodec,
  writeResultCodec,
} from '../wire/message-fields.js';
import type { PeerMessageOf } from './peer-message.js';
import {
  boolean,
  getBoolean,
  readSafeInteger,
  readTimestamp,
  safeIntegerCodec,
  writeUint32Count,
  writePartitionNumber,
  writeSafeInteger,
  writeTimestamp,
  timeCodec,
  u16,
  u32,
  WireError,
  type Codec,
  type Reader,
  type Writer,
} from '../wire/wire.js';

/** Size of the fixed fields that precede the entries of an `appendEntriesCodec`. */
const appendHeadBytes = 2 + 5 * 8 + 8 + 1;

export const appendEntriesCodec: Codec<PeerMessageOf<'append'>> = {
  write(writer, message) {
    const { entries } = message;
    const view = writer.reserve(appendHeadBytes);
    const { at } = writer;
    writePartitionNumber(view, at, message.partition);
    writeSafeInteger(view, at + 2, message.epoch);
    writeSafeInteger(view, at + 10, message.previousSeq);
    writeSafeInteger(view, at + 18, message.commitSeq);
    writeSafeInteger(view, at + 26, message.allSeq);
    writeSafeInteger(view, at + 34, message.round);
    writeTimestamp(view, at + 42, message.sentAt);
    view.setUint8(at + 50, message.wantsLease ? 1 : 0);
    writer.at = at + appendHeadBytes;
    if (entries.length > maxEntriesPerMessage)
      throw new WireError(`a message has ${entries.length} entries; the limit is ${maxEntriesPerMessage}`);
    u32.write(writer, entries.length);
    for (const entry of entries) entryBytesCodec.write(writer, entry);
  },
  read(reader) {
    const at = reader.skip(appendHeadBytes);
    const { view } = reader;
    return {
      type: 'append',
      partition: view.getUint16(at),
      epoch: readSafeInteger(view, at + 2),
      previousSeq: readSafeInteger(view, at + 10),
      commitSeq: readSafeInteger(view, at + 18),
      allSeq: readSafeInteger(view, at + 26),
      round: readSafeInteger(view, at + 34),
      sentAt: readTimestamp(view, at + 42),
      wantsLease: getBoolean(view, at + 50),
      entries: readEntries(reader),
    };
  },
};

function readEntries(reader: Reader): Uint8Array[] {
  const count = u32.read(reader);
  if (count > maxEntriesPerMessage || count > reader.left)
    throw new WireError(`log entry count ${count} exceeds the limit or the remaining input`);
  const entries: Uint8Array[] = [];
  for (let index = 0; index < count; index += 1) entries.push(entryBytesCodec.read(reader));
  return entries;
}

const ackBytes = 2 + 8 + 8 + 8 + 4 + 8;

export const appendAckCodec: Codec<PeerMessageOf<'ack'>> = {
  write(writer, message) {
    const view = writer.reserve(ackBytes);
    const { at } = writer;
    writePartitionNumber(view, at, message.partition);
    writeSafeInteger(view, at + 2, message.epoch);
    writeSafeInteger(view, at + 10, message.round);
    writeTimestamp(view, at + 18, message.sentAt);
    writeUint32Count(view, at + 26, message.leaseMs);
    writeSafeInteger(view, at + 30, message.durableSeq);
    writer.at = at + ackBytes;
  },
  read(reader) {
    const at = reader.skip(ackBytes);
    const { view } = reader;
    return {
      type: 'ack',
      partition: view.getUint16(at),
      epoch: readSafeInteger(view, at + 2),
      round: readSafeInteger(view, at + 10),
      sentAt: readTimestamp(view, at + 18),
      leaseMs: view.getUint32(at + 26),
      durableSeq: readSafeInteger(view, at + 30),
    };
  },
};

/** Size of the request ID, partition and epoch at the start of a forwarded read or write. */
const forwardHeadBytes = 8 + 2 + 8;

type ForwardHead = Pick<PeerMessageOf<'forwardRead'>, 'id' | 'partition' | 'epoch'>;

function writeForwardHead(writer: Writer, { id, partition, epoch }: ForwardHead): void {
  const view = writer.reserve(forwardHeadBytes);
  writeSafeInteger(view, writer.at, id);
  writePartitionNumber(view, writer.at + 8, partition);
  writeSafeInteger(view, writer.at + 10, epoch);
  writer.at += forwardHeadBytes;
}

export const forwardWriteCodec: Codec<PeerMessageOf<'forwardWrite'>> = {
  write(writer, message) {
    writeForwardHead(writer, message);
    operationKindCodec.write(writer, message.kind);
    boolean.write(writer, message.headOnly);
    boolean.write(writer, message.isCrossPartition);
    boolean.write(writer, message.recordsNoOp);
    keyCodec.write(writer, message.key);
    entryBytesCodec.write(writer, message.value);
    shortTextCodec.write(writer, message.contentType);
    writePrecondition(writer, message.precondition);
    shortTextCodec.write(writer, message.idempotencyKey);
    safeIntegerCodec.write(writer, message.ttlMs);
    u32.write(writer, message.deadlineMs);
  },
  read: (reader) => ({
    type: 'forwardWrite',
    id: safeIntegerCodec.read(reader),
    partition: u16.read(reader),
    epoch: safeIntegerCodec.read(reader),
    kind: operationKindCodec.read(reader),
    headOnly: boolean.read(reader),
    isCrossPartition: boolean.read(reader),
    recordsNoOp: boolean.read(reader),
    key: keyCodec.read(reader),
    value: entryBytesCodec.read(reader),
    contentType: shortTextCodec.read(reader),
    precondition: readPrecondition(reader),
    idempotencyKey: shortTextCodec.read(reader),
    ttlMs: safeIntegerCodec.read(reader),
    deadlineMs: u32.read(reader),
  }),
};

export const forwardReadCodec: Codec<PeerMessageOf<'forwardRead'>> = {
  write(writer, message) {
    writeForwardHead(writer, message);
    keyCodec.write(writer, message.key);
    consistencyCodec.write(writer, message.consistency);
    optionalVersionCodec.write(writer, message.minVersion);
    boolean.write(writer, message.headOnly);
    boolean.write(writer, message.isMultiplexed);
    u32.write(writer, message.deadlineMs);
  },
  read: (reader) => ({
    type: 'forwardRead',
    id: safeIntegerCodec.read(reader),
    partition: u16.read(reader),
    epoch: safeIntegerCodec.read(reader),
    key: keyCodec.read(reader),
    consistency: consistencyCodec.read(reader),
    minVersion: optionalVersionCodec.read(reader),
    headOnly: boolean.read(reader),
    isMultiplexed: boolean.read(reader),
    deadlineMs: u32.read(reader),
  }),
};

/** Size of the fixed fields between the version and the reason in a `writeReplyCodec`. */
const writeReplyFixedBytes = 1 + 1 + 2 + 8;

export const writeReplyCodec: Codec<PeerMessageOf<'writeReply'>> = {
  write(writer, message) {
    safeIntegerCodec.write(writer, message.id);
    writeResultCodec.write(writer, message.result);
    writeVersion(writer, message.version);
    const view = writer.reserve(writeReplyFixedBytes);
    const { at } = writer;
    view.setUint8(at, message.created ? 1 : 0);
    view.setUint8(at + 1, message.replayed ? 1 : 0);
    writePartitionNumber(view, at + 2, message.acks);
    writeSafeInteger(view, at + 4, message.ringVersion);
    writer.at = at + writeReplyFixedBytes;
    notAppliedReasonCodec.write(writer, message.reason);
    detailTextCodec.write(writer, message.detail);
  },
  read(reader) {
    const id = safeIntegerCodec.read(reader);
    const result = writeResultCodec.read(reader);
    const found = readVersion(reader);
    const at = reader.skip(writeReplyFixedBytes);
    const { view } = reader;
    return {
      type: 'writeReply',
      id,
      result,
      version: found,
      created: getBoolean(view, at),
      replayed: getBoolean(view, at + 1),
      acks: view.getUint16(at + 2),
      ringVersion: readSafeInteger(view, at + 4),
      reason: notAppliedReasonCodec.read(reader),
      detail: detailTextCodec.read(reader),
    };
  },
};

export const readReplyCodec: Codec<PeerMessageOf<'readReply'>> = {
  write(writer, message) {
    safeIntegerCodec.write(writer, message.id);
    readResultCodec.write(writer, message.result);
    writeVersion(writer, message.version);
    shortTextCodec.write(writer, message.contentType);
    entryBytesCodec.write(writer, message.value);
    u32.write(writer, message.valueBytes);
    boolean.write(writer, message.staleMs !== null);
    if (message.staleMs !== null) timeCodec.write(writer, message.staleMs);
    safeIntegerCodec.write(writer, message.ringVersion);
    notAppliedReasonCodec.write(writer, message.reason);
    detailTextCodec.write(writer, message.detail);
  },
  read: (reader) => ({
    type: 'readReply',
    id: safeIntegerCodec.read(reader),
    result: readResultCodec.read(reader),
    version: readVersion(reader),
    contentType: shortTextCodec.read(reader),
    value: entryBytesCodec.read(reader),
    valueBytes: u32.read(reader),
    staleMs: boolean.read(reader) ? timeCodec.read(reader) : null,
    ringVersion: safeIntegerCodec.read(reader),
    reason: notAppliedReasonCodec.read(reader),
    detail: detailTextCodec.read(reader),
  }),
};

type OptionalVersion = PeerMessageOf<'writeReply'>['version'];

const versionBytes = 8 + 8;

function writeVersion(writer: Writer, found: OptionalVersion): void {
  const view = writer.reserve(1 + versionBytes);
  const { at } = writer;
  view.setUint8(at, found === null ? 0 : 1);
  writer.at = at + 1;
  if (found === null) return;
  writeSafeInteger(view, at + 1, found.epoch);
  writeSafeInteger(view, at + 9, found.seq);
  writer.at = at + 1 + versionBytes;
}

function readVersion(reader: Reader): OptionalVersion {
  const { view } = reader;
  if (!getBoolean(view, reader.skip(1))) return null;
  const at = reader.skip(versionBytes);
  return { epoch: readSafeInteger(view, at), seq: readSafeInteger(view, at + 8) };
}

type Precondition = PeerMessageOf<'forwardWrite'>['precondition'];

/** Wire value that marks a forwarded write as unconditional, which is the common case. */
const noCondition = 0;
const unconditional: Precondition = { type: 'none', versions: null };

function writePrecondition(writer: Writer, value: Precondition): void {
  if (value.type !== 'none' || value.versions !== null) return preconditionCodec.write(writer, value);
  writer.reserve(2).setUint16(writer.at, noCondition);
  writer.at += 2;
}

function readPrecondition(reader: Reader): Precondition {
  if (reader.left < 2 || reader.view.getUint16(reader.at) !== noCondition)
    return preconditionCodec.read(reader);
  reader.at += 2;
  return unconditional;
}
