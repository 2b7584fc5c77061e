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
  getPosition,
  getTime,
  positionCodec,
  putCount,
  putPartition,
  putPosition,
  putTime,
  timeCodec,
  u16,
  u32,
  WireError,
  type Codec,
  type Reader,
  type Writer,
} from '../wire/wire.js';

/** Size of the fixed fields that precede the entries of an `appendCodec`. */
const appendHeadBytes = 2 + 5 * 8 + 8 + 1;

export const appendCodec: Codec<PeerMessageOf<'append'>> = {
  write(writer, message) {
    const { entries } = message;
    const view = writer.reserve(appendHeadBytes);
    const { at } = writer;
    putPartition(view, at, message.partition);
    putPosition(view, at + 2, message.epoch);
    putPosition(view, at + 10, message.previousSeq);
    putPosition(view, at + 18, message.commitSeq);
    putPosition(view, at + 26, message.allSeq);
    putPosition(view, at + 34, message.round);
    putTime(view, at + 42, message.sentAt);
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
      epoch: getPosition(view, at + 2),
      previousSeq: getPosition(view, at + 10),
      commitSeq: getPosition(view, at + 18),
      allSeq: getPosition(view, at + 26),
      round: getPosition(view, at + 34),
      sentAt: getTime(view, at + 42),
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

export const ackCodec: Codec<PeerMessageOf<'ack'>> = {
  write(writer, message) {
    const view = writer.reserve(ackBytes);
    const { at } = writer;
    putPartition(view, at, message.partition);
    putPosition(view, at + 2, message.epoch);
    putPosition(view, at + 10, message.round);
    putTime(view, at + 18, message.sentAt);
    putCount(view, at + 26, message.leaseMs);
    putPosition(view, at + 30, message.durableSeq);
    writer.at = at + ackBytes;
  },
  read(reader) {
    const at = reader.skip(ackBytes);
    const { view } = reader;
    return {
      type: 'ack',
      partition: view.getUint16(at),
      epoch: getPosition(view, at + 2),
      round: getPosition(view, at + 10),
      sentAt: getTime(view, at + 18),
      leaseMs: view.getUint32(at + 26),
      durableSeq: getPosition(view, at + 30),
    };
  },
};

/** Size of the request ID, partition and epoch at the start of a forwarded read or write. */
const forwardHeadBytes = 8 + 2 + 8;

function writeForwardHead(
  writer: Writer,
  { id, partition, epoch }: { id: number; partition: number; epoch: number },
): void {
  const view = writer.reserve(forwardHeadBytes);
  putPosition(view, writer.at, id);
  putPartition(view, writer.at + 8, partition);
  putPosition(view, writer.at + 10, epoch);
  writer.at += forwardHeadBytes;
}

export const forwardWriteCodec: Codec<PeerMessageOf<'forwardWrite'>> = {
  write(writer, message) {
    writeForwardHead(writer, message);
    operationKindCodec.write(writer, message.kind);
    keyCodec.write(writer, message.key);
    entryBytesCodec.write(writer, message.value);
    shortTextCodec.write(writer, message.contentType);
    writePrecondition(writer, message.precondition);
    shortTextCodec.write(writer, message.idempotencyKey);
    u32.write(writer, message.deadlineMs);
  },
  read: (reader) => ({
    type: 'forwardWrite',
    id: positionCodec.read(reader),
    partition: u16.read(reader),
    epoch: positionCodec.read(reader),
    kind: operationKindCodec.read(reader),
    key: keyCodec.read(reader),
    value: entryBytesCodec.read(reader),
    contentType: shortTextCodec.read(reader),
    precondition: readPrecondition(reader),
    idempotencyKey: shortTextCodec.read(reader),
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
    u32.write(writer, message.deadlineMs);
  },
  read: (reader) => ({
    type: 'forwardRead',
    id: positionCodec.read(reader),
    partition: u16.read(reader),
    epoch: positionCodec.read(reader),
    key: keyCodec.read(reader),
    consistency: consistencyCodec.read(reader),
    minVersion: optionalVersionCodec.read(reader),
    headOnly: boolean.read(reader),
    deadlineMs: u32.read(reader),
  }),
};

/** Size of the fixed fields between the version and the reason in a `writeReplyCodec`. */
const writeReplyFixedBytes = 1 + 1 + 2 + 8;

export const writeReplyCodec: Codec<PeerMessageOf<'writeReply'>> = {
  write(writer, message) {
    positionCodec.write(writer, message.id);
    writeResultCodec.write(writer, message.result);
    writeVersion(writer, message.version);
    const view = writer.reserve(writeReplyFixedBytes);
    const { at } = writer;
    view.setUint8(at, message.created ? 1 : 0);
    view.setUint8(at + 1, message.replayed ? 1 : 0);
    putPartition(view, at + 2, message.acks);
    putPosition(view, at + 4, message.ringVersion);
    writer.at = at + writeReplyFixedBytes;
    notAppliedReasonCodec.write(writer, message.reason);
    detailTextCodec.write(writer, message.detail);
  },
  read(reader) {
    const id = positionCodec.read(reader);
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
      ringVersion: getPosition(view, at + 4),
      reason: notAppliedReasonCodec.read(reader),
      detail: detailTextCodec.read(reader),
    };
  },
};

export const readReplyCodec: Codec<PeerMessageOf<'readReply'>> = {
  write(writer, message) {
    positionCodec.write(writer, message.id);
    readResultCodec.write(writer, message.result);
    writeVersion(writer, message.version);
    shortTextCodec.write(writer, message.contentType);
    entryBytesCodec.write(writer, message.value);
    u32.write(writer, message.valueBytes);
    boolean.write(writer, message.staleMs !== null);
    if (message.staleMs !== null) timeCodec.write(writer, message.staleMs);
    positionCodec.write(writer, message.ringVersion);
    notAppliedReasonCodec.write(writer, message.reason);
    detailTextCodec.write(writer, message.detail);
  },
  read: (reader) => ({
    type: 'readReply',
    id: positionCodec.read(reader),
    result: readResultCodec.read(reader),
    version: readVersion(reader),
    contentType: shortTextCodec.read(reader),
    value: entryBytesCodec.read(reader),
    valueBytes: u32.read(reader),
    staleMs: boolean.read(reader) ? timeCodec.read(reader) : null,
    ringVersion: positionCodec.read(reader),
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
  putPosition(view, at + 1, found.epoch);
  putPosition(view, at + 9, found.seq);
  writer.at = at + 1 + versionBytes;
}

function readVersion(reader: Reader): OptionalVersion {
  const { view } = reader;
  if (!getBoolean(view, reader.skip(1))) return null;
  const at = reader.skip(versionBytes);
  return { epoch: getPosition(view, at), seq: getPosition(view, at + 8) };
}

type Precondition = PeerMessageOf<'forwardWrite'>['precondition'];

/** Encoding of the common case: no precondition and no version list. */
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
