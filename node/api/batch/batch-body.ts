/**
 * The operations of a batch, checked and understood before any is performed: one that is wrong refuses the
 * whole.
 */
import { Buffer } from 'node:buffer';
import { KvorumError } from '../../../core/errors.js';
import { keyBytesMost } from '../../../core/limits.js';
import type { Limits } from '../../../core/limits.js';
import type { Operation, Precondition } from '../../../core/protocol/operation.js';
import { parseVersion } from '../../service/versions.js';
import { keyIn, malformedBody, typeIn, valueIn } from '../../service/row-form.js';
import { renewalOf } from './renewal.js';

export const operationsMax = 1_000;

type Fields = Readonly<Record<string, unknown>>;

const conditionFields = ['ifMatch', 'ifNoneMatch', 'ifAbsent'];
const fieldsOf: Record<string, ReadonlySet<string>> = {
  get: new Set(['op', 'key']),
  put: new Set(['op', 'key', 'value', 'base64', 'type', ...conditionFields]),
  delete: new Set(['op', 'key', ...conditionFields.slice(0, 1)]),
  renew: new Set(['op', 'key', 'ttl', ...conditionFields.slice(0, 1)]),
};
const noValue = new Uint8Array(0);

/** `idempotencyKey`: of the whole batch; '' if it has none. Throws {@link KvorumError}. */
export function parseBatch(body: Uint8Array, idempotencyKey: string, limits: Limits): Operation[] {
  const rows = parseJson(body);
  if (!Array.isArray(rows)) throw malformedBody('the body', 'it is a JSON array of operations');
  if (rows.length > operationsMax)
    throw malformedBody('the body', `it has ${rows.length} operations, ${operationsMax} are allowed`);
  return rows.map((row: unknown, index) => parseOperation(row, index, idempotencyKey, limits));
}

function parseJson(body: Uint8Array): unknown {
  try {
    return JSON.parse(Buffer.from(body.buffer, body.byteOffset, body.length).toString('utf8'));
  } catch (error) {
    throw malformedBody('the body', `it is not JSON (${(error as Error).message})`);
  }
}

function parseOperation(row: unknown, index: number, idempotencyKey: string, limits: Limits): Operation {
  const where = `operation ${index}`;
  if (typeof row !== 'object' || row === null || Array.isArray(row))
    throw malformedBody(where, 'it is an object such as {"op":"get","key":"a"}');
  const fields = row as Fields;
  const { op } = fields;
  const known = typeof op === 'string' && Object.hasOwn(fieldsOf, op) ? fieldsOf[op] : undefined;
  if (known === undefined) throw malformedBody(where, 'op is get, put, delete or renew');
  const unknown = Object.keys(fields).find((name) => !known.has(name));
  if (unknown !== undefined)
    throw malformedBody(where, `${JSON.stringify(unknown)} is no field of a ${String(op)}`);
  if (op === 'get') {
    const key = keyIn(fields, where, keyBytesMost);
    return { key, consistency: 'linearizable', atLeast: null, headOnly: false };
  }
  const isPut = op === 'put';
  const name = idempotencyKey === '' ? '' : `${idempotencyKey}#${index}`;
  if (op === 'renew') {
    if (fields.ifMatch === undefined) throw malformedBody(where, 'a renewal needs ifMatch: a version, or *');
    const [version = null] = versionsIn(fields.ifMatch, 'ifMatch', where) ?? [];
    const key = keyIn(fields, where, keyBytesMost);
    return renewalOf({ key, version, seconds: fields.ttl, idempotencyKey: name }, where, limits);
  }
  return {
    type: isPut ? 'put' : 'delete',
    key: keyIn(fields, where, isPut ? limits.keyBytesMax : keyBytesMost),
    value: isPut ? valueIn(fields, where, limits) : noValue,
    contentType: isPut ? typeIn(fields, where) : '',
    precondition: conditionIn(fields, where),
    idempotencyKey: name,
  };
}

const unconditional: Precondition = { type: 'none', versions: null };

function conditionIn({ ifMatch, ifNoneMatch, ifAbsent }: Fields, where: string): Precondition {
  const given = [ifMatch, ifNoneMatch, ifAbsent].filter((condition) => condition !== undefined);
  if (given.length > 1) throw malformedBody(where, 'one condition is the most that a write can have');
  if (ifAbsent !== undefined && typeof ifAbsent !== 'boolean')
    throw malformedBody(where, 'ifAbsent is true or false');
  if (ifMatch !== undefined) return { type: 'ifMatch', versions: versionsIn(ifMatch, 'ifMatch', where) };
  if (ifNoneMatch !== undefined)
    return { type: 'ifNoneMatch', versions: versionsIn(ifNoneMatch, 'ifNoneMatch', where) };
  return ifAbsent === true ? { type: 'ifNoneMatch', versions: null } : unconditional;
}

function versionsIn(text: unknown, name: string, where: string): Precondition['versions'] {
  if (text === '*') return null;
  const version = typeof text === 'string' ? parseVersion(text) : null;
  if (version !== null) return [version];
  throw malformedBody(where, `${name} is a version like 486597520-17, or *`);
}

/** Of the whole batch. Those of its writes are longer. */
export const batchKeyLengthMax = 255 - `#${operationsMax}`.length;

export function checkBatchKey(idempotencyKey: string | null): string {
  if (idempotencyKey === null) return '';
  if (/^[\x20-\x7e]+$/.test(idempotencyKey) && idempotencyKey.length <= batchKeyLengthMax)
    return idempotencyKey;
  throw new KvorumError(
    'malformed-header',
    `Idempotency-Key: 1 to ${batchKeyLengthMax} printable ASCII characters for a batch`,
  );
}
