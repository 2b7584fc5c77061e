import { describe, expect, it } from '@jest/globals';
import type { Finding, HistoryCall } from '../../simulation/checkers/history.js';
import { checkBySearch, searchStepsMax } from '../../simulation/checkers/linearization-search.js';
import { checkVersions } from '../../simulation/checkers/version-witness.js';
import { at, history, lost, put, read, relaxed, remove } from './calls.js';

const first = () => put(0, 1, 'a', at(1), { created: true });

const right: [string, HistoryCall[]][] = [
  ['an empty history', []],
  ['a write, then reads of it', history(first(), read(2, 3, ['a', at(1)]), read(4, 5, ['a', at(1)]))],
  [
    'either value in a read concurrent with a write',
    history(first(), put(2, 9, 'b', at(2)), read(3, 4, ['a', at(1)]), read(5, 6, ['b', at(2)])),
  ],
  [
    'concurrent writes ordered by their versions',
    history(put(0, 9, 'b', at(2)), put(0, 9, 'a', at(1), { created: true }), read(10, 11, ['b', at(2)])),
  ],
  [
    'a write of unknown outcome that is seen later',
    history(first(), lost(2, 'b'), read(3, 4, ['a', at(1)]), read(5, 6, ['b', at(2)])),
  ],
  [
    'a write of unknown outcome that never happened',
    history(first(), lost(2, 'b'), read(8, 9, ['a', at(1)])),
  ],
  ['a delete, then a read that finds nothing', history(first(), remove(2, 3, at(2)), read(4, 5, null))],
  [
    'a delete that found nothing',
    history(remove(0, 1, { type: 'absent' }), put(2, 3, 'a', at(1), { created: true })),
  ],
  [
    'a conditional write on the current version',
    history(first(), put(2, 3, 'b', at(2), { precondition: { type: 'ifMatch', versions: [at(1)] } })),
  ],
  [
    'a conditional write that fails on another version',
    history(
      first(),
      put(2, 3, 'b', at(2)),
      put(
        4,
        5,
        'c',
        { type: 'preconditionFailed', current: at(2) },
        { precondition: { type: 'ifMatch', versions: [at(1)] } },
      ),
    ),
  ],
  [
    'a request retried with its idempotency key',
    history(
      put(0, Infinity, 'a', { type: 'unknown' }, { idempotencyKey: 'r' }),
      put(4, 5, 'a', at(1), { idempotencyKey: 'r', created: true }),
      read(6, 7, ['a', at(1)]),
    ),
  ],
  [
    'an overwrite of a write whose response was lost',
    history(lost(0, 'x'), put(2, 3, 'a', at(2), { created: false })),
  ],
  [
    'an eventual read of an old value',
    history(first(), put(2, 3, 'b', at(2)), relaxed(read(4, 5, ['a', at(1)]), null)),
  ],
];

/** Histories that both checkers must reject. */
const wrong: [string, HistoryCall[]][] = [
  ['a stale read', history(first(), put(2, 3, 'b', at(2)), read(4, 5, ['a', at(1)]))],
  [
    'a read that is older than an earlier read',
    history(first(), put(2, 9, 'b', at(2)), read(3, 4, ['b', at(2)]), read(5, 6, ['a', at(1)])),
  ],
  ['a lost acknowledged write', history(first(), read(2, 3, null))],
  ['a read of a value that was never written', history(first(), read(2, 3, ['z', at(1)]))],
  [
    'a read of a write that was not applied',
    history(first(), put(2, 3, 'b', { type: 'notApplied' }), read(4, 5, ['b', at(2)])),
  ],
  [
    'a read of a value before it was written',
    history(first(), read(2, 3, ['b', at(2)]), put(4, 5, 'b', at(2))),
  ],
  ['a deleted key that reappears', history(first(), remove(2, 3, at(2)), read(4, 5, ['a', at(1)]))],
  [
    'two conditional writes on one version',
    history(
      first(),
      put(2, 3, 'b', at(2), { precondition: { type: 'ifMatch', versions: [at(1)] } }),
      put(4, 5, 'c', at(3), { precondition: { type: 'ifMatch', versions: [at(1)] } }),
    ),
  ],
  ['two writes that both created the key', history(first(), put(2, 3, 'b', at(2), { created: true }))],
  [
    'a precondition that failed although it was met',
    history(
      first(),
      put(
        2,
        3,
        'b',
        { type: 'preconditionFailed', current: at(1) },
        { precondition: { type: 'ifMatch', versions: [at(1)] } },
      ),
    ),
  ],
  [
    'a precondition that failed on an older state',
    history(
      first(),
      put(2, 3, 'b', at(2)),
      put(
        4,
        5,
        'c',
        { type: 'preconditionFailed', current: at(1) },
        { precondition: { type: 'ifNoneMatch', versions: null } },
      ),
    ),
  ],
  [
    'a delete that missed an existing key',
    history(first(), remove(2, 3, { type: 'absent' }), read(4, 5, ['a', at(1)])),
  ],
  [
    'a write of unknown outcome that appears and then disappears',
    history(first(), lost(2, 'b'), read(3, 4, ['b', at(2)]), read(5, 6, ['a', at(1)])),
  ],
];

/** Histories that only the version checker can reject. */
const wrongInVersions: [string, HistoryCall[]][] = [
  ['one version given to two writes', history(first(), put(2, 3, 'b', at(1)))],
  [
    'a version below a previously acknowledged one',
    history(put(0, 1, 'a', at(5), { created: true }), put(2, 3, 'b', at(4))),
  ],
  ['a value read under another version', history(first(), read(2, 3, ['a', at(7)]))],
  [
    'a request applied twice',
    history(
      put(0, 1, 'a', at(1), { idempotencyKey: 'r', created: true }),
      put(2, 3, 'a', at(2), { idempotencyKey: 'r' }),
    ),
  ],
  [
    'a value of unknown outcome under two versions',
    history(lost(0, 'b'), read(2, 3, ['b', at(2)]), read(4, 5, ['b', at(3)])),
  ],
];

function verdicts(calls: HistoryCall[]): Finding[] {
  return [checkVersions(calls), checkBySearch(calls)];
}

describe('the linearizability checkers', () => {
  it.each(right)('accept %s', (_name, calls) => {
    expect(verdicts(calls)).toEqual([undefined, undefined]);
  });

  it.each(wrong)('reject %s', (_name, calls) => {
    expect(verdicts(calls)).toEqual([expect.any(String), expect.any(String)]);
  });

  it.each(wrongInVersions)('reject, by comparing versions, %s', (_name, calls) => {
    expect(checkVersions(calls)).toEqual(expect.any(String));
  });

  it('check each key independently', () => {
    const calls = history(
      first(),
      put(2, 3, 'b', at(2), { key: 'other', created: true }),
      read(4, 5, ['a', at(1)]),
    );
    expect(verdicts(calls)).toEqual([undefined, undefined]);
  });

  it('fail the check if no valid order of operations is found within the step limit', () => {
    const calls = history(first(), read(2, 3, ['a', at(1)]), read(4, 5, ['a', at(1)]));
    expect(checkBySearch(calls, 1)).toMatch(/found in 1 steps/);
  });
});

describe('the linearizability checker, given a write that was lost in a rollback and applied again by a retry', () => {
  const lostCalls = history(put(0, 1, 'a', at(9), { created: true }));
  const retry = () => put(2, 3, 'a', at(1), { created: true });
  const ifMatchLost = (result: Parameters<typeof put>[3]) =>
    put(4, 5, 'b', result, { precondition: { type: 'ifMatch', versions: [at(9)] } });

  it('accepts a conditional write that fails because it expects the lost version', () => {
    const calls = history(retry(), ifMatchLost({ type: 'preconditionFailed', current: at(1) }));
    expect(checkBySearch(calls, searchStepsMax, lostCalls)).toBeUndefined();
  });

  it('rejects a conditional write that succeeds although it expects the lost version', () => {
    const calls = history(retry(), ifMatchLost(at(2)));
    expect(checkBySearch(calls, searchStepsMax, lostCalls)).toMatch(/not linearizable/);
  });
});
