/** Parses the JSON form of writes, which batches and transactions share. */
import { keyBytesMost } from '../../core/limits.js';
import type { Limits } from '../../core/limits.js';
import { keyIn, malformedBody, typeIn, valueIn } from './row-form.js';
import { parseVersion } from './versions.js';
import { checkPut, ifAbsent, ttlMsOf, unconditional } from './write.js';
import type { Condition, Delete, Expiry, Put } from './write.js';

type Fields = Readonly<Record<string, unknown>>;

export const conditionFields = ['ifMatch', 'ifNoneMatch', 'ifAbsent'];
export const putFields = ['key', 'value', 'valueBase64', 'contentType', 'ttl', 'owner', ...conditionFields];
export const deleteFields = ['key', 'ifMatch', 'ifNoneMatch'];

/**
 * Parses and validates a put.
 *
 * @param where - The position of the row in its request, such as `operation 3`.
 * @throws KvorumError `malformed-body` or `value-too-large`.
 */
export function parsePut(row: Fields, where: string, limits: Limits): Put {
  const put: Put = {
    type: 'put',
    key: keyIn(row, where, limits.maxKeyBytes),
    value: valueIn(row, where, limits),
    contentType: typeIn(row, where),
    condition: parseCondition(row, where),
    expiry: parseExpiry(row, where),
  };
  checkPut(put, where);
  return put;
}

/** Parses a delete. Its key may exceed the configured limit, because stored keys can. */
export function parseDelete(row: Fields, where: string): Delete {
  return { type: 'delete', key: keyIn(row, where, keyBytesMost), condition: parseCondition(row, where) };
}

function parseExpiry({ ttl, owner }: Fields, where: string): Expiry | null {
  if (ttl !== undefined && owner !== undefined)
    throw malformedBody(where, 'ttl and owner exclude each other');
  if (owner !== undefined)
    return { type: 'owner', owner: keyIn({ key: owner }, `${where}, owner`, keyBytesMost) };
  if (ttl === undefined) return null;
  return ttl === 'keep' ? { type: 'keep' } : { type: 'ttl', ttlMs: ttlMsOf(ttl, 'ttl', where) };
}

/** Parses the fields `ifMatch`, `ifNoneMatch` and `ifAbsent`, of which a row may have one. */
export function parseCondition(row: Fields, where: string): Condition {
  const [field, other] = conditionFields.filter((name) => row[name] !== undefined);
  if (other !== undefined)
    throw malformedBody(where, `the conditions ${field} and ${other} exclude each other`);
  if (field === undefined) return unconditional;
  const text = row[field];
  if (field !== 'ifMatch' && field !== 'ifNoneMatch') {
    if (typeof text !== 'boolean') throw malformedBody(where, 'ifAbsent must be true or false');
    return text ? ifAbsent : unconditional;
  }
  if (text === '*') return { type: field, versions: null };
  const version = typeof text === 'string' ? parseVersion(text) : null;
  if (version !== null) return { type: field, versions: [version] };
  throw malformedBody(where, `${field} must be a version such as 486597520-17, or *`);
}
