/** Fixtures: minimal log entries and write operations. */
import { encodeEntry, type Entry } from '../../../core/protocol/wire/log-entry.js';
import type { WriteOperation } from '../../../core/protocol/model/operation.js';
import { checksum } from '../../../platform/checksum.js';

const text = new TextEncoder();

export function entry(epoch: number, seq: number, key = `key${seq}`, value = text.encode('value')): Entry {
  const content = { kind: 'put', version: { epoch, seq }, logTime: 1, created: true } as const;
  const texts = { contentType: '', idempotencyKey: '' };
  return encodeEntry({ ...content, ...texts, key: text.encode(key), value }, checksum);
}

export function put(key: string): WriteOperation {
  const precondition = { type: 'none', versions: null } as const;
  const texts = { contentType: '', idempotencyKey: '' };
  return { type: 'put', key: text.encode(key), value: text.encode('value'), precondition, ...texts };
}
