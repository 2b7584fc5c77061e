/**
 * Protobuf codecs for etcd transactions, range listings, leases and watches.
 * Field numbers: etcd 3.4, etcdserver/etcdserverpb/rpc.proto.
 */
import { bytesField, countFields, encodePut, findField, numberField } from './etcd-messages.js';

/** Encodes a TxnRequest of puts: success = 2, containing request_put = 2. */
export function encodePuts(keys: readonly string[], value: Buffer): Buffer {
  return Buffer.concat(keys.map((key) => bytesField(2, bytesField(2, encodePut(Buffer.from(key), value)))));
}

/** TxnResponse: succeeded = 2. */
export function hasSucceeded(message: Buffer): boolean {
  return findField(message, 2) === 1;
}

/** RangeRequest: key = 1, range_end = 2 (not included), limit = 3, keys_only = 8. Linearizable. */
export function encodePage(start: string, end: string, limit: number): Buffer {
  return Buffer.concat([
    bytesField(1, Buffer.from(start)),
    bytesField(2, Buffer.from(end)),
    numberField(3, limit),
    numberField(8, 1),
  ]);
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
export function watchNews(message: Buffer): { isCreated: boolean; events: number } {
  return { isCreated: findField(message, 3) === 1, events: countFields(message, 11) };
}
