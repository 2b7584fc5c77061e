/** Parses the body of a transaction request. */
import { keyBytesMost } from '../../../core/limits.js';
import type { Limits } from '../../../core/limits.js';
import { delaySecondsMax } from '../../../core/protocol/queue.js';
import { transactionItemsMax } from '../../../core/protocol/transaction.js';
import { withCurrentNames } from '../../service/legacy-names.js';
import type { Append } from '../../service/operations/append.js';
import type { Increment } from '../../service/operations/increment.js';
import type { TransactionCommand, TransactionWrite } from '../../service/operations/transaction.js';
import { delayMsOf } from '../../service/queue-fields.js';
import { keyIn, malformedBody, typeIn, valueIn } from '../../service/row-form.js';
import { parseVersion } from '../../service/versions.js';
import {
  conditionFields,
  deleteFields,
  parseCondition,
  parseDelete,
  parsePut,
  putFields,
} from '../../service/write-fields.js';
import { ttlMsOf } from '../../service/write.js';
import { checkFields, objectIn, opIn, parseJson } from '../json-body.js';
import type { Fields } from '../json-body.js';

/** The fields of each operation in `do`. */
export const transactionFields = {
  put: putFields,
  delete: deleteFields,
  increment: ['key', 'by', 'min', 'max', 'ttl', ...conditionFields],
  enqueue: ['key', 'value', 'valueBase64', 'contentType', 'delay'],
};

/** Returns the command that a body describes. Throws `KvorumError`. */
export function parseTransaction(
  body: Uint8Array,
  idempotencyKey: string,
  limits: Limits,
): TransactionCommand {
  const parts = objectIn(parseJson(body), 'the body');
  checkFields(parts, ['if', 'do', 'read'], 'the body');
  return {
    type: 'transaction',
    conditions: listIn(parts, 'if').map((row, at) => parseIf(objectIn(row, `if ${at}`), `if ${at}`)),
    writes: listIn(parts, 'do').map((row, at) => parseWrite(objectIn(row, `do ${at}`), `do ${at}`, limits)),
    reads: listIn(parts, 'read').map((key, at) => keyIn({ key }, `read ${at}`, keyBytesMost)),
    idempotencyKey,
  };
}

function listIn(parts: Fields, name: string): unknown[] {
  const list = parts[name] ?? [];
  if (!Array.isArray(list)) throw malformedBody(name, 'it must be an array');
  if (list.length <= transactionItemsMax) return list as unknown[];
  throw malformedBody(name, `it has ${list.length} items, ${transactionItemsMax} are allowed`);
}

function parseIf(row: Fields, where: string): TransactionCommand['conditions'][number] {
  checkFields(row, ['key', 'version', 'absent', 'exists'], where);
  const { version, absent, exists } = row;
  const key = keyIn(row, where, keyBytesMost);
  if ([version, absent, exists].filter((condition) => condition !== undefined).length !== 1)
    throw malformedBody(where, 'it needs exactly one of version, absent and exists');
  if (version === undefined) {
    if (absent !== true && exists !== true) throw malformedBody(where, 'absent and exists can only be true');
    return { key, version: null, exists: exists === true };
  }
  const parsed = typeof version === 'string' ? parseVersion(version) : null;
  if (parsed === null) throw malformedBody(where, 'version must be a version such as 486597520-17');
  return { key, version: parsed, exists: true };
}

function parseWrite(fields: Fields, where: string, limits: Limits): TransactionWrite {
  const row = withCurrentNames(fields, where);
  switch (opIn(row, transactionFields, where)) {
    case 'put':
      return parsePut(row, where, limits);
    case 'delete':
      return parseDelete(row, where);
    case 'increment':
      return parseIncrement(row, where, limits);
    case 'enqueue':
      return parseAppend(row, where, limits);
  }
}

function parseIncrement(row: Fields, where: string, limits: Limits): Increment {
  const integer = (name: string): number => {
    if (Number.isSafeInteger(row[name])) return row[name] as number;
    throw malformedBody(where, `${name} must be an integer`);
  };
  return {
    type: 'increment',
    key: keyIn(row, where, limits.maxKeyBytes),
    by: integer('by'),
    min: (row.min ?? null) === null ? null : integer('min'),
    max: (row.max ?? null) === null ? null : integer('max'),
    condition: parseCondition(row, where),
    ttlMs: row.ttl === undefined ? null : ttlMsOf(row.ttl, 'ttl', where),
  };
}

function parseAppend(row: Fields, where: string, limits: Limits): Append {
  const key = keyIn(row, where, limits.maxKeyBytes);
  const delayMs = row.delay === undefined ? 0 : delayMsOf(row.delay, delaySecondsMax, 'delay', where);
  return {
    type: 'append',
    key,
    delayMs,
    contentType: typeIn(row, where),
    value: valueIn(row, where, limits),
  };
}
