/** Tests the encoding of the peer messages on the path of every read and write. */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { notAppliedReasons } from '../../../core/protocol/model/operation.js';
import {
  peerMessageCodec,
  peerMessageCodecs,
  type PeerMessage,
} from '../../../core/protocol/messages/peer-message.js';
import { decode, encode, WireError } from '../../../core/protocol/wire/wire.js';

const position = fc.maxSafeNat();
const partition = fc.nat(0xffff);
const u32 = fc.nat(0x7fffffff);
const time = fc.double({ noNaN: true, noDefaultInfinity: true });
const bytes = fc.uint8Array({ maxLength: 40 });
const text = fc.string({ maxLength: 20 });
const version = fc.record({ epoch: position, seq: position });
const optionalVersion = fc.option(version);
const boolean = fc.boolean();
const reason = fc.constantFrom(...notAppliedReasons);

function of<T extends object>(type: string, fields: { [K in keyof T]: fc.Arbitrary<T[K]> }) {
  return fc.record({ ...fields, type: fc.constant(type) }) as unknown as fc.Arbitrary<PeerMessage>;
}

const messages: Record<string, fc.Arbitrary<PeerMessage>> = {
  append: of('append', {
    partition,
    epoch: position,
    previousSeq: position,
    commitSeq: position,
    allSeq: position,
    round: position,
    sentAt: time,
    wantsLease: boolean,
    entries: fc.array(bytes, { maxLength: 5 }),
  }),
  ack: of('ack', {
    partition,
    epoch: position,
    round: position,
    sentAt: time,
    leaseMs: u32,
    durableSeq: position,
  }),
  forwardWrite: of('forwardWrite', {
    id: position,
    partition,
    epoch: position,
    kind: fc.constantFrom('put', 'delete'),
    headOnly: fc.boolean(),
    isCrossPartition: fc.boolean(),
    recordsNoOp: fc.boolean(),
    key: bytes,
    value: bytes,
    contentType: text,
    precondition: fc.record({
      type: fc.constantFrom('none', 'ifMatch', 'ifNoneMatch'),
      versions: fc.option(fc.array(version, { maxLength: 3 })),
    }),
    idempotencyKey: text,
    ttlMs: fc.maxSafeNat(),
    deadlineMs: u32,
  }),
  forwardRead: of('forwardRead', {
    isMultiplexed: fc.boolean(),
    id: position,
    partition,
    epoch: position,
    key: bytes,
    consistency: fc.constantFrom('linearizable', 'eventual'),
    minVersion: optionalVersion,
    headOnly: boolean,
    deadlineMs: u32,
  }),
  writeReply: of('writeReply', {
    id: position,
    result: fc.constantFrom('applied', 'preconditionFailed', 'absent', 'notApplied', 'unknown'),
    version: optionalVersion,
    created: boolean,
    replayed: boolean,
    acks: partition,
    ringVersion: position,
    reason,
    detail: text,
  }),
  readReply: of('readReply', {
    id: position,
    result: fc.constantFrom('found', 'missing', 'notApplied'),
    version: optionalVersion,
    contentType: text,
    value: bytes,
    valueBytes: partition,
    staleMs: fc.option(time),
    ringVersion: position,
    reason,
    detail: text,
  }),
};

describe.each(Object.entries(messages))('%s', (_type, message) => {
  it('is decoded unchanged', async () => {
    await fc.assert(
      fc.property(message, (sent) => {
        expect(reading(encode(peerMessageCodec, sent))).toEqual(sent);
      }),
    );
  });

  it('is rejected if truncated, and causes no other error if corrupt', async () => {
    await fc.assert(
      fc.property(message, fc.nat(), fc.nat(255), (sent, at, byte) => {
        const written = encode(peerMessageCodec, sent);
        // Leave the type byte intact: changing it would produce a different message type.
        const position = 1 + (at % (written.length - 1));
        expect(reading(written.slice(0, position))).toBe('refused');
        written[position] = byte;
        expect(() => reading(written)).not.toThrow();
      }),
    );
  });
});

it('the codec rejects a message type that the protocol does not define', () => {
  const firstUnusedKind = Object.keys(peerMessageCodecs).length;
  expect(() => decode(peerMessageCodec, Uint8Array.of(firstUnusedKind))).toThrow('unknown message kind');
});

/** Returns the decoded message, or `'refused'` if decoding throws a `WireError`. */
function reading(bytes: Uint8Array): unknown {
  try {
    return decode(peerMessageCodec, bytes);
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return 'refused';
  }
}
