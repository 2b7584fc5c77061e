/** Tests that options that are unsafe to ignore are rejected. JavaScript callers get no type error for them. */
import { expect, it } from '@jest/globals';
import { batch, count, importKeys, transaction, undo, type Collection } from '@kvorum/client';
import { memoryStore } from '@kvorum/client/testing';

type Call = (kv: Collection<string>, options: object) => Promise<unknown>;

it.each<[string, string, string, Call]>([
  ['put', 'with', 'ttl', (kv, options) => kv.put('{a}k', 'v', options)],
  ['update', 'with', 'ttl', (kv, options) => kv.update('{a}k', () => 'v', options)],
  ['undo', 'with', 'ttl', (kv, options) => undo(kv, '{a}k', options)],
  ['batch', 'with', 'ttl', (kv, options) => batch(kv, [{ op: 'put', key: '{a}k', value: 'v', ...options }])],
  ['transaction', 'with', 'ttl', (kv, options) => transaction(kv, (t) => t.put('{a}k', 'v', options))],
  ['get', 'atLeast', 'minVersion', (kv, options) => kv.get('{a}k', options)],
  [
    'importKeys',
    'existing',
    'onConflict',
    (kv, options) => importKeys(kv, ['{"key":"k","value":"v"}\n'], { partial: true, ...options }),
  ],
])(
  '%s rejects the option "%s", suggests "%s" and stores nothing',
  async (_name, option, alternative, call) => {
    const kv = memoryStore();
    await expect(call(kv, { [option]: 'x' })).rejects.toMatchObject({
      name: 'InvalidRequestError',
      applied: 'nothing',
      message: `Nothing was applied: the option "${option}" is not supported; use "${alternative}"`,
    });
    expect(await count(kv)).toBe(0);
  },
);
