/**
 * Conformance cases for the client, as plain functions. They run against a real cluster and the in-memory
 * store in every supported runtime, so they import only the client. Each case uses its own keys.
 */
import { equal, throws, type ClientCase } from './case-checks.js';
import { leaseCases } from './lease-cases.js';
import { multiKeyCases } from './multi-key-cases.js';
import { queueCases } from './queue-cases.js';
import { rangeCases } from './range-cases.js';
import { transactionWriteCases } from './transaction-write-cases.js';
import { transferCases } from './transfer-cases.js';
import {
  bytes,
  ConflictError,
  InvalidRequestError,
  InvalidValueError,
  json,
  KvorumError,
  text,
  type Collection,
  type StandardSchema,
} from '@kvorum/client';

interface User {
  name: string;
  visits: number;
}

/** A Standard Schema, as a validation library would create it. */
const userSchema: StandardSchema<unknown, User> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate(value) {
      const { name, visits } = value as Partial<User>;
      if (typeof visits !== 'number') return { issues: [{ message: 'not a number', path: ['visits'] }] };
      return { value: { name: String(name), visits } };
    },
  },
};

/** Distinct keys that a client, proxy or server could wrongly normalize to the same key. */
const keys = [
  ...['.', '..', 'a/../b', 'b', 'a//b', 'a/b', 'a/./b', '/', '//', '%2F', '%252F', '%', 'é', 'e\u0301', 'É'],
  ...[
    'a+b',
    'a b',
    'a%20b',
    'a&b',
    'a=b',
    'a?b',
    'a#b',
    'a\\b',
    '"',
    '\n',
    '{tag}',
    '𝒦',
    '\ufeff',
    'a;b',
    "'",
  ],
];

const values: ClientCase[] = [
  {
    name: 'stores text and reads it back, with its version',
    async run(kv) {
      equal(await kv.get('absent'), undefined);
      const first = await kv.put('key', 'first');
      const second = await kv.put('key', 'sécond 𝒦\ufeff');
      equal(first.version === second.version, false);
      equal(await kv.get('key'), { key: 'key', value: 'sécond 𝒦\ufeff', version: second.version });
    },
  },
  {
    name: 'treats keys that differ in any byte as distinct',
    async run(kv) {
      for (const key of keys) await kv.put(key, `value of ${key}`);
      for (const key of keys) equal((await kv.get(key))?.value, `value of ${key}`);
      for (const key of keys) equal((await kv.delete(key))?.key, key);
      for (const key of keys) equal(await kv.get(key), undefined);
    },
  },
  {
    name: 'round-trips empty and binary values',
    async run(kv) {
      await kv.put('empty', '');
      equal((await kv.get('empty'))?.value, '');
      const raw = kv.collection('raw/', bytes);
      await raw.put('empty', new Uint8Array());
      equal((await raw.get('empty'))?.value.length, 0);
      const all = Uint8Array.from({ length: 256 }, (_, byte) => byte);
      await raw.put('all', all);
      equal([...((await raw.get('all'))?.value ?? [])], [...all]);
      const error = await throws(InvalidValueError, () => kv.get('raw/all'));
      equal(error.code, 'invalid-value');
    },
  },
  {
    name: 'validates values against a schema on write and on read',
    async run(kv) {
      const users = kv.collection('users/', json(userSchema));
      await users.put('1', { name: 'Ada', visits: 1 });
      equal((await users.get('1'))?.value, { name: 'Ada', visits: 1 });
      equal((await kv.get('users/1'))?.value, '{"name":"Ada","visits":1}');
      const unfit = await throws(InvalidValueError, () => users.put('2', { name: 'Bob', visits: Infinity }));
      equal(unfit.message, 'visits: not a number');
      equal(await users.get('2'), undefined);
      await kv.put('users/3', 'no JSON');
      await throws(InvalidValueError, () => users.get('3'));
      const anything = kv.collection('any/', json());
      await anything.put('null', null);
      equal((await anything.get('null'))?.value, null);
      await throws(InvalidValueError, () => anything.put('nothing', undefined));
    },
  },
];

const conditions: ClientCase[] = [
  {
    name: 'writes only if the precondition is met, and otherwise reports the current version',
    async run(kv) {
      const { version } = await kv.put('lock', 'mine', { ifAbsent: true });
      const taken = await throws(ConflictError, () => kv.put('lock', 'too', { ifAbsent: true }));
      equal([taken.version, taken.applied, taken.code], [version, 'nothing', 'precondition-failed']);
      const next = await kv.put('lock', 'still mine', { ifMatch: version });
      const late = await throws(ConflictError, () => kv.delete('lock', { ifMatch: version }));
      equal(late.version, next.version);
      equal((await kv.get('lock'))?.value, 'still mine');
      equal((await kv.delete('lock', { ifMatch: next.version }))?.key, 'lock');
      const gone = await throws(ConflictError, () => kv.put('lock', 'x', { ifMatch: next.version }));
      equal(gone.version, undefined);
      equal(await kv.delete('lock'), undefined);
    },
  },
  {
    name: 'does not treat a missing version as an unconditional write',
    async run(kv) {
      const found = await kv.get('absent');
      const options = { ifMatch: found?.version } as { ifMatch: string };
      await throws(InvalidRequestError, () => kv.put('absent', 'overwritten', options));
      equal(await kv.get('absent'), undefined);
    },
  },
  {
    name: 'updates a value atomically despite concurrent writers',
    async run(kv) {
      const counters = kv.collection('counters/', json<number>());
      const add = () => counters.update('hits', (hits = 0) => hits + 1);
      const results = await Promise.all(Array.from({ length: 10 }, add));
      const sorted = results.map((entry) => entry?.value ?? 0).sort((a, b) => a - b);
      equal(sorted, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
      equal(
        await counters.get('hits'),
        results.find((entry) => entry?.value === 10),
      );
      equal(await counters.update('absent', (hits) => hits && hits + 1), undefined);
      equal(await counters.get('absent'), undefined);
    },
  },
];

const calls: ClientCase[] = [
  {
    name: 'rejects invalid keys and oversized values',
    async run(kv) {
      const wrong = ['a'.repeat(1_025), 'zero \0 byte', 'half \ud800'];
      for (const key of wrong) {
        const error = await throws(InvalidRequestError, () => kv.put(key, 'value'));
        equal([error.code, error.applied], ['malformed-key', 'nothing']);
      }
      await throws(InvalidRequestError, () => kv.put(undefined as unknown as string, 'value'));
      const large = await throws(KvorumError, () => kv.put('large', 'a'.repeat(2 ** 20 + 1)));
      equal([large.name, large.code], ['InvalidRequestError', 'value-too-large']);
      await throws(InvalidValueError, () => kv.put('half', '\udc00'));
      await throws(InvalidValueError, () => kv.put('number', 7 as unknown as string));
    },
  },
  {
    name: 'reads its own writes in a session',
    async run(kv) {
      const session = kv.session();
      equal(session === kv, false);
      const first = session.collection('cart/', text);
      for (let turn = 0; turn < 10; turn += 1) {
        const { version } = await first.put('1', `turn ${turn}`);
        equal((await session.get('cart/1'))?.value, `turn ${turn}`);
        equal((await kv.get('cart/1', { minVersion: version }))?.value, `turn ${turn}`);
        await first.delete('1');
        equal(await first.get('1'), undefined);
      }
    },
  },
  {
    name: 'rejects with the abort reason of its signal',
    async run(kv) {
      const reason = new Error('enough');
      const error = await throws(Error, () => kv.put('key', 'value', { signal: AbortSignal.abort(reason) }));
      equal(error === reason, true);
      equal(await kv.get('key'), undefined);
      const controller = new AbortController();
      const call = throws(Error, () => kv.get('key', { signal: controller.signal }));
      controller.abort(reason);
      equal((await call) === reason, true);
    },
  },
];

/** The cases that need only single-key requests. */
export const keyCases: readonly ClientCase[] = [...values, ...conditions, ...calls];
export const clientCases: readonly ClientCase[] = [
  ...keyCases,
  ...multiKeyCases,
  ...queueCases,
  ...transferCases,
  ...leaseCases,
  ...rangeCases,
  ...transactionWriteCases,
];

/** Runs a case under a unique prefix, so that cases can run concurrently and repeatedly on one cluster. */
export function runCase({ run }: ClientCase, kv: Collection<string>, number: number): Promise<void> {
  return run(kv.collection(`case ${number} ${Math.random()}/`));
}
