/** What a transaction asks for, checked and understood before anything of it is performed. */
import { Buffer } from 'node:buffer';
import { KvorumError } from '../../../core/errors.js';
import { keyBytesMost } from '../../../core/limits.js';
import type { Limits } from '../../../core/limits.js';
import { keyText } from '../../../core/protocol/entry.js';
import { transactionItemsMax } from '../../../core/protocol/transaction.js';
import type { Transaction, TransactionOperation } from '../../../core/protocol/transaction.js';
import { queueBytesMax } from '../../../core/protocol/queue.js';
import { hasTag, tagOf } from '../../../core/ring/hash.js';
import { parseVersion } from '../../service/versions.js';
import { keyIn, malformedBody, typeIn, valueIn } from '../../service/row-form.js';

type Fields = Readonly<Record<string, unknown>>;

const partNames = ['if', 'do', 'read'];
const fieldsOf: Record<string, readonly string[]> = {
  put: ['op', 'key', 'value', 'base64', 'type'],
  delete: ['op', 'key'],
  increment: ['op', 'key', 'by', 'min', 'max'],
  append: ['op', 'key', 'value', 'base64', 'type'],
};
const plain = { contentType: '', value: new Uint8Array(0), by: 0, min: null, max: null };

/** Throws {@link KvorumError}. */
export function parseTransaction(body: Uint8Array, limits: Limits): Transaction {
  const parts = objectIn(parseJson(body), 'the body');
  const unknown = Object.keys(parts).find((name) => !partNames.includes(name));
  if (unknown !== undefined)
    throw malformedBody('the body', `${JSON.stringify(unknown)} is not if, do or read`);
  const transaction = {
    conditions: listIn(parts, 'if').map((row, at) => conditionIn(objectIn(row, `if ${at}`), `if ${at}`)),
    operations: listIn(parts, 'do').map((row, at) =>
      operationIn(objectIn(row, `do ${at}`), `do ${at}`, limits),
    ),
    reads: listIn(parts, 'read').map((key, at) => keyIn({ key }, `read ${at}`, keyBytesMost)),
  };
  checkKeys(transaction);
  checkResultRows(transaction);
  return transaction;
}

function parseJson(body: Uint8Array): unknown {
  try {
    return JSON.parse(Buffer.from(body.buffer, body.byteOffset, body.length).toString('utf8'));
  } catch (error) {
    throw malformedBody('the body', `it is not JSON (${(error as Error).message})`);
  }
}

function objectIn(value: unknown, where: string): Fields {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Fields;
  throw malformedBody(where, 'it is a JSON object');
}

function listIn(parts: Fields, name: string): unknown[] {
  const list = parts[name] ?? [];
  if (!Array.isArray(list)) throw malformedBody(name, 'it is a list');
  if (list.length <= transactionItemsMax) return list as unknown[];
  throw malformedBody(name, `it has ${list.length} items, ${transactionItemsMax} are allowed`);
}

function conditionIn(row: Fields, where: string): Transaction['conditions'][number] {
  const { version, absent, exists, ...rest } = row;
  const key = keyIn(rest, where, keyBytesMost);
  const given = [version, absent, exists].filter((condition) => condition !== undefined);
  if (given.length !== 1 || Object.keys(rest).length > 1)
    throw malformedBody(where, 'it is a key with one of version, absent and exists');
  if (version === undefined) {
    if (absent !== true && exists !== true) throw malformedBody(where, 'absent and exists can only be true');
    return { key, version: null, exists: exists === true };
  }
  const parsed = typeof version === 'string' ? parseVersion(version) : null;
  if (parsed === null) throw malformedBody(where, 'version is like 486597520-17');
  return { key, version: parsed, exists: true };
}

function operationIn(row: Fields, where: string, limits: Limits): TransactionOperation {
  const { op } = row;
  const known = typeof op === 'string' && Object.hasOwn(fieldsOf, op) ? fieldsOf[op] : undefined;
  if (known === undefined) throw malformedBody(where, 'op is put, delete, increment or append');
  const unknown = Object.keys(row).find((name) => !known.includes(name));
  if (unknown !== undefined) throw malformedBody(where, `${JSON.stringify(unknown)} is no field of it`);
  if (op === 'delete') return { ...plain, type: 'delete', key: keyIn(row, where, keyBytesMost) };
  const key = keyIn(row, where, limits.keyBytesMax);
  if (op === 'append' && (!hasTag(key) || key.length > queueBytesMax))
    throw malformedBody(where, 'key names a queue, which has a {tag}, such as {jobs}/');
  if (op === 'put' || op === 'append')
    return {
      ...plain,
      type: op,
      key,
      contentType: typeIn(row, where),
      value: valueIn(row, where, limits),
    };
  const [by, min, max] = [row.by, row.min ?? null, row.max ?? null];
  for (const number of [by, min ?? 0, max ?? 0])
    if (!Number.isSafeInteger(number)) throw malformedBody(where, 'by, min and max are whole numbers');
  return { ...plain, type: 'increment', key, by: Number(by), min: numberOr(min), max: numberOr(max) };
}

function numberOr(value: unknown): number | null {
  return value === null ? null : Number(value);
}

/** Keys that share a partition by chance are refused too: with more partitions they would not. */
function checkKeys({ conditions, operations, reads }: Transaction): void {
  const keys = [...conditions, ...operations].map(({ key }) => key).concat(reads);
  const [first] = keys;
  if (first === undefined) throw malformedBody('the body', 'it names no key');
  const names = new Set(keys.map(keyText));
  const tag = tagOf(first);
  if (names.size > 1 && (tag === null || !keys.every((key) => tagOf(key) === tag)))
    throw new KvorumError(
      'different-tags',
      'Nothing was applied: all keys need the same {tag}, such as {order-7}:state and {order-7}:cart.',
    );
  if (new Set(operations.map(({ key }) => keyText(key))).size < operations.length)
    throw malformedBody('do', 'it names a key twice');
}

/** Checks that the result, which has one row per append and per read, can be encoded. */
function checkResultRows({ operations, reads }: Transaction): void {
  const rows = operations.filter(({ type }) => type === 'append').length + reads.length;
  if (rows > transactionItemsMax)
    throw malformedBody('the body', `it has ${rows} appends and reads, the limit is ${transactionItemsMax}`);
}
