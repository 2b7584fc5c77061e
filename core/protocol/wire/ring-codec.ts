/**
 * Binary encoding of the ring, which controllers publish and workers store and propagate. Members are sorted
 * by ID, so that the encoding is canonical.
 */
import { ringRecordCodec } from '../messages/control-message.js';
import { getUint16 } from './big-endian.js';
import { decode, encode, WireError } from './wire.js';
import { latestDataFormat, obsoleteFormatMessage, oldestDataFormat } from '../../ring/data-format.js';
import type { RingMember, RingRecord, WorkerId } from '../../ring/ring-record.js';

export function encodeRing(record: RingRecord): Uint8Array {
  const ids = Object.keys(record.members).sort();
  const members = ids.flatMap((id) => {
    const member = record.members[id];
    return member === undefined ? [] : [{ id, ...member }];
  });
  return encode(ringRecordCodec, { ...record, members });
}

/**
 * Decodes a ring.
 *
 * @throws {@link WireError} if the payload is malformed or its format is not supported.
 */
export function decodeRing(payload: Uint8Array): RingRecord {
  const decoded = decode(ringRecordCodec, payload);
  const { formatVersion } = decoded;
  if (formatVersion < oldestDataFormat) throw new WireError(obsoleteFormatMessage('the ring'));
  if (formatVersion > latestDataFormat()) throw new WireError(`unknown ring format ${formatVersion}`);
  if (decoded.partitions.length !== decoded.partitionCount)
    throw new WireError('the partitions of the ring do not match its partition count');
  const members: Record<WorkerId, RingMember> = {};
  for (const { id, ...member } of decoded.members) members[id] = member;
  return { ...decoded, members };
}

/**
 * Returns the data format that an encoded ring allows workers to write. It is the first field of the payload.
 */
export function readRingDataFormat(payload: Uint8Array): number {
  return payload.length < 2 ? oldestDataFormat : getUint16(payload, 0);
}
