/** Tests that the option names of release 0.2.0 are rejected. JavaScript callers get no type error for them. */
import { expect, it } from '@jest/globals';
import { batch, count, importKeys, transaction, undo, type Collection } from '@kvorum/client';
import { memoryStore } from '@kvorum/client/testing';

type Call = (kv: Collection<string>, options: object) => Promise<unknown>;

it.each<[string, string, string, Call]>([
  ['put', 'with', 'owner', (kv, options) => kv.put('{a}k', 'v', options)],
  ['update', 'with', 'owner', (kv, options) => kv.update('{a}k', () => 'v', options)],
  ['undo', 'with', 'owner', (kv, options) => undo(kv, '{a}k', options)],
  [
    'batch',
    'with',
    'owner',
    (kv, options) => batch(kv, [{ op: 'put', key: '{a}k', value: 'v', ...options }]),
  ],
  ['transaction', 'with', 'owner', (kv, options) => transaction(kv, (t) => t.put('{a}k', 'v', options))],
  ['get', 'atLeast', 'minVersion', (kv, options) => kv.get('{a}k', options)],
  [
    'importKeys',
    'existing',
    'onConflict',
    (kv, options) => importKeys(kv, ['{"key":"k","value":"v"}\n'], { partial: true, ...options }),
  ],
])(
  '%s rejects the renamed option "%s", suggests "%s" and stores nothing',
  async (_name, former, current, call) => {
    const kv = memoryStore();
    await expect(call(kv, { [former]: '{a}owner' })).rejects.toMatchObject({
      name: 'InvalidRequestError',
      applied: 'nothing',
      message: `The option "${former}" was renamed to "${current}"`,
    });
    expect(await count(kv)).toBe(0);
  },
);
