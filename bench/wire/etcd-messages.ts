/**
 * Minimal protobuf codec for etcd puts and gets, plus field helpers for other messages. Handwritten because a
 * generated codec would cost the load generator more than the request itself.
 * Field numbers: etcd 3.4, etcdserver/etcdserverpb/rpc.proto and mvcc/mvccpb/kv.proto.
 */
const lengthDelimited = 2;
const varint = 0;

/** PutRequest: key = 1, value = 2. */
export function encodePut(key: Buffer, value: Buffer): Buffer {
  const size = fieldSize(key) + fieldSize(value);
  const message = Buffer.allocUnsafe(size);
  writeField(message, writeField(message, 0, 1, key), 2, value);
  return message;
}

/** RangeRequest of one key: key = 1; `serializable` (7) stays false, which makes the read linearizable. */
export function encodeRange(key: Buffer): Buffer {
  const message = Buffer.allocUnsafe(fieldSize(key));
  writeField(message, 0, 1, key);
  return message;
}

/** PutResponse: header = 1, containing revision = 3. Throws if the response has no revision. */
export function decodePutRevision(message: Buffer): number {
  const header = findField(message, 1);
  const revision = header instanceof Buffer ? findField(header, 3) : null;
  if (typeof revision !== 'number' || revision === 0) throw new Error('a PutResponse without a revision');
  return revision;
}

/** RangeResponse: kvs = 2, containing value = 5. Returns null if no key was found. */
export function decodeRangeValue(message: Buffer): Buffer | null {
  const found = findField(message, 2);
  if (!(found instanceof Buffer)) return null;
  const value = findField(found, 5);
  return value instanceof Buffer ? value : Buffer.alloc(0);
}

function fieldSize(bytes: Buffer): number {
  return 1 + varintSize(bytes.length) + bytes.length;
}

/** Encodes a varint field. */
export function numberField(field: number, value: number): Buffer {
  const message = Buffer.allocUnsafe(1 + varintSize(value));
  writeVarint(message, message.writeUInt8((field << 3) | varint, 0), value);
  return message;
}

export function bytesField(field: number, bytes: Buffer): Buffer {
  const message = Buffer.allocUnsafe(fieldSize(bytes));
  writeField(message, 0, field, bytes);
  return message;
}

function varintSize(value: number): number {
  let size = 1;
  for (let rest = value; rest > 127; rest = Math.floor(rest / 128)) size += 1;
  return size;
}

function writeField(into: Buffer, at: number, field: number, bytes: Buffer): number {
  const offset = writeVarint(into, into.writeUInt8((field << 3) | lengthDelimited, at), bytes.length);
  bytes.copy(into, offset);
  return offset + bytes.length;
}

function writeVarint(into: Buffer, at: number, value: number): number {
  let [offset, rest] = [at, value];
  for (; rest > 127; rest = Math.floor(rest / 128)) offset = into.writeUInt8((rest % 128) | 128, offset);
  return into.writeUInt8(rest, offset);
}

/**
 * Returns the first field with number `wanted`, or null. Varints above 2^53 lose precision, but none of the
 * fields used here is that large.
 */
export function findField(message: Buffer, wanted: number): Buffer | number | null {
  for (const [field, value] of fieldsIn(message)) if (field === wanted) return value;
  return null;
}

export function countFields(message: Buffer, wanted: number): number {
  let count = 0;
  for (const [field] of fieldsIn(message)) if (field === wanted) count += 1;
  return count;
}

function* fieldsIn(message: Buffer): Generator<[field: number, value: Buffer | number]> {
  let offset = 0;
  const readVarint = (): number => {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = message.readUInt8(offset);
      offset += 1;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  };
  while (offset < message.length) {
    const tag = readVarint();
    const [field, kind] = [tag >> 3, tag & 7];
    if (kind !== varint && kind !== lengthDelimited) throw new Error(`a field of kind ${kind}`);
    const number = readVarint();
    if (kind === varint) {
      yield [field, number];
      continue;
    }
    offset += number;
    yield [field, message.subarray(offset - number, offset)];
  }
}
