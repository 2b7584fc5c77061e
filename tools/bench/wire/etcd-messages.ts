/**
 * Minimal protobuf codec for the etcd messages that the benchmarks use. Handwritten because a
 * generated codec would cost the load generator more than the request itself.
 * Field numbers are those of etcd's rpc.proto and kv.proto.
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
  if (typeof revision !== 'number' || revision === 0) throw new Error('PutResponse has no revision');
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
function numberField(field: number, value: number): Buffer {
  const message = Buffer.allocUnsafe(1 + varintSize(value));
  writeVarint(message, message.writeUInt8((field << 3) | varint, 0), value);
  return message;
}

function bytesField(field: number, bytes: Buffer): Buffer {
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
 * Returns the first field with number `fieldNumber`, or null. Varints above 2^53 lose precision, but none of the
 * fields used here is that large.
 */
function findField(message: Buffer, fieldNumber: number): Buffer | number | null {
  for (const [field, value] of decodeFields(message)) if (field === fieldNumber) return value;
  return null;
}

function countFields(message: Buffer, fieldNumber: number): number {
  let count = 0;
  for (const [field] of decodeFields(message)) if (field === fieldNumber) count += 1;
  return count;
}

function* decodeFields(message: Buffer): Generator<[field: number, value: Buffer | number]> {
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
    const [field, wireType] = [tag >> 3, tag & 7];
    if (wireType !== varint && wireType !== lengthDelimited)
      throw new Error(`unsupported protobuf wire type ${wireType}`);
    const number = readVarint();
    if (wireType === varint) {
      yield [field, number];
      continue;
    }
    offset += number;
    yield [field, message.subarray(offset - number, offset)];
  }
}

/** Encodes a TxnRequest of puts: success = 2, containing request_put = 2. */
export function encodePuts(keys: readonly string[], value: Buffer): Buffer {
  return Buffer.concat(keys.map((key) => bytesField(2, bytesField(2, encodePut(Buffer.from(key), value)))));
}

/** TxnResponse: succeeded = 2. */
export function hasSucceeded(message: Buffer): boolean {
  return findField(message, 2) === 1;
}

/** RangeRequest: key = 1, range_end = 2 (not included), limit = 3, keys_only = 8. Linearizable. */
export function encodeList(start: string, end: string, limit: number, keysOnly = true): Buffer {
  return Buffer.concat([
    bytesField(1, Buffer.from(start)),
    bytesField(2, Buffer.from(end)),
    numberField(3, limit),
    numberField(8, Number(keysOnly)),
  ]);
}

/** Returns the exclusive upper bound of the keys with `prefix`, which must end in an ASCII character. */
export function prefixRangeEnd(prefix: string): string {
  return prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
}

/** RangeResponse: kvs = 2. */
export function countRows(message: Buffer): number {
  return countFields(message, 2);
}

/** LeaseGrantRequest: TTL = 1, ID = 2. */
export function encodeGrant(lease: number, seconds: number): Buffer {
  return Buffer.concat([numberField(1, seconds), numberField(2, lease)]);
}

/** PutRequest: lease = 3. */
export function encodeLeasedPut(key: string, value: Buffer, lease: number): Buffer {
  return Buffer.concat([encodePut(Buffer.from(key), value), numberField(3, lease)]);
}

/** LeaseKeepAliveRequest: ID = 1. */
export function encodeKeepAlive(lease: number): Buffer {
  return numberField(1, lease);
}

/** LeaseKeepAliveResponse: TTL = 3, omitted if the lease has expired. */
export function isKeptAlive(message: Buffer): boolean {
  return findField(message, 3) !== null;
}

/** WatchRequest: create_request = 1, containing key = 1, range_end = 2. An empty `end` watches one key. */
export function encodeWatch(start: string, end: string): Buffer {
  const range = end === '' ? [] : [bytesField(2, Buffer.from(end))];
  return bytesField(1, Buffer.concat([bytesField(1, Buffer.from(start)), ...range]));
}

/** WatchResponse: created = 3, events = 11. */
export function decodeWatchResponse(message: Buffer): { isCreated: boolean; events: number } {
  return { isCreated: findField(message, 3) === 1, events: countFields(message, 11) };
}
