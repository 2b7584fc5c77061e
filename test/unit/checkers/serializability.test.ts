import { describe, expect, it } from '@jest/globals';
import { Random } from '../../simulation/random.js';
import { checkStrictSerializability } from '../../support/workloads/checkers/serializability.js';
import type { KeyRead, KeyWrite, TransactionRecord } from '../../support/workloads/transaction-history.js';

/**
 * Parses `START-END OUTCOME? OPERATION...`. `r:x=a@1` reads the value a at version 1, `r:x` reads an absent key,
 * `w:x=a@1` puts, `t:x=a@1` puts with a TTL, `d:x` deletes, and `i:x=5@1` adds 1 with the result 5.
 */
function parse(line: string, index: number): TransactionRecord {
  const [interval = '', ...words] = line.split(' ');
  const [start = 0, end = 0] = interval.split('-').map(Number);
  const record: TransactionRecord = {
    id: `T${index + 1}`,
    start,
    end,
    outcome: 'committed',
    reads: [],
    writes: [],
  };
  for (const word of words) {
    const [, kind, key = '', value, seq] = /^(\w):(\w+)(?:=(\w+))?(?:@(\d+))?$/.exec(word) ?? [];
    const version = seq === undefined ? undefined : { epoch: 1, seq: Number(seq) };
    if (word === 'aborted' || word === 'unknown') record.outcome = word;
    else if (kind === 'r') record.reads.push({ key, row: version === undefined ? null : { version, value } });
    else if (kind === 'd') record.writes.push({ key, value: null });
    else record.writes.push({ key, value, version, expires: kind === 't', by: kind === 'i' ? 1 : undefined });
  }
  return record;
}

const check = (...lines: string[]) => checkStrictSerializability(lines.map(parse));
const initial = '0-1 w:x=a@1 w:y=a@1';
const cycle = /dependency cycle/;
const realTime = /had returned before/;

/** Executes random transactions one at a time, and records them with overlapping intervals and lost responses. */
function serialHistory(random: Random, length: number, keyCount: number): TransactionRecord[] {
  const keys = Array.from({ length: keyCount }, (_, index) => `k${index}`);
  const state = new Map<string, NonNullable<KeyRead['row']> & { expires: boolean }>();
  return Array.from({ length }, (_, now): TransactionRecord => {
    const expired = random.pick(keys);
    if (state.get(expired)?.expires === true) state.delete(expired);
    const someKeys = () => new Set(Array.from({ length: random.integer(0, 3) }, () => random.pick(keys)));
    const outcome = random.chance(0.9) ? 'committed' : random.pick(['aborted', 'unknown'] as const);
    const isApplied = outcome === 'committed' || (outcome === 'unknown' && random.chance(0.5));
    const reads = [...someKeys()].map((key) => {
      const row = state.get(key);
      return { key, row: row ? { ...row, value: outcome === 'committed' ? row.value : undefined } : null };
    });
    const version = { epoch: 1, seq: now };
    const hasVersions = outcome === 'committed' && random.chance(0.95);
    const writes = [...someKeys()].map((key): KeyWrite => {
      const known = { key, version: hasVersions ? version : undefined };
      if (key === 'k0' || (key === 'k1' && random.chance(0.5))) {
        const by = random.integer(-2, 3);
        const { value: before = 0, expires = false } = state.get(key) ?? {};
        const value = String(Number(before) + by);
        if (isApplied) state.set(key, { version, value, expires });
        return { ...known, by, value: outcome === 'committed' ? value : undefined };
      }
      if (random.chance(0.25)) {
        if (isApplied) state.delete(key);
        return { key, value: null };
      }
      const row = { value: String(key === 'k2' ? now % 3 : now), expires: random.chance(0.2) };
      if (isApplied) state.set(key, { version, ...row });
      return { ...known, ...row };
    });
    const end = outcome === 'unknown' ? now - 1 : now + random.integer(0, 8);
    return { id: `T${now}`, start: now - random.integer(1, 8), end, outcome, reads, writes };
  });
}

describe('strict serializability checker', () => {
  it.each<[string, RegExp, ...string[]]>([
    ['a write cycle (G0)', cycle, '0-9 w:x=a@1 w:y=a@2', '0-9 w:x=b@2 w:y=b@1'],
    ['an aborted read (G1a)', /T1 was aborted/, '0-9 aborted w:x=a', '0-9 r:x=a@1'],
    ['an intermediate read (G1b)', /has the value final/, '0-9 w:x=final@1', '0-9 r:x=draft@1'],
    ['circular information flow (G1c)', cycle, '0-9 w:x=a@1 r:y=b@1', '0-9 w:y=b@1 r:x=a@1'],
    ['a value that was never written', /no call wrote/, '0-9 r:x=a@1'],
    ['two writes with one version', /both wrote/, '0-9 w:x=a@1', '0-9 w:x=b@1'],
    ['a lost update', cycle, initial, '2-9 r:x@1 w:x=b@2', '2-9 r:x@1 w:x=c@3'],
    ['two conditional deletes of one version', cycle, initial, '2-9 r:x@1 d:x', '2-9 r:x@1 d:x'],
    ['two creations of one key', cycle, '0-9 r:x w:x=a@1', '0-9 r:x w:x=b@2'],
    ['a lost increment', /increment was lost/, '0-9 i:x=1@1', '0-9 i:x=1@2'],
    ['read skew', cycle, initial, '2-9 w:x=b@2 w:y=b@2', '2-9 r:x=a@1 r:y=b@2'],
    ['write skew', cycle, initial, '2-9 r:x=a@1 w:y=b@2', '2-9 r:y=a@1 w:x=b@2'],
    ['write skew on absent keys', cycle, '0-9 r:x w:y=a@1', '0-9 r:y w:x=b@1'],
    ['write skew with deletes', cycle, initial, '2-9 r:x=a@1 d:y', '2-9 r:y=a@1 d:x'],
    ['a long fork', cycle, '0-9 w:x=a@1', '0-9 w:y=b@1', '0-9 r:x=a@1 r:y', '0-9 r:x r:y=b@1'],
    ['a fractured read', cycle, '0-9 w:x=a@1 w:y=a@1', '0-9 r:x=a@1 r:y'],
    ['a fractured read of deletes', cycle, initial, '2-9 d:x d:y', '2-9 r:x r:y=a@1'],
    [
      'a fractured read by plain reads',
      realTime,
      initial,
      '2-9 w:x=b@2 w:y=b@2',
      '3-4 r:x=b@2',
      '5-6 r:y=a@1',
    ],
    [
      'half of an unknown transaction',
      cycle,
      initial,
      '2-3 unknown w:x=b w:y=b',
      '4-5 r:x=b@2',
      '6-7 r:y=a@1',
    ],
    ['an unknown transaction with a false condition', cycle, initial, '2-3 unknown r:y w:x=b', '4-5 r:x=b@2'],
    ['a stale read', realTime, initial, '2-3 w:x=b@2', '4-5 r:x=a@1'],
    ['a stale read of an absent key', cycle, '0-1 d:x', '2-3 w:x=a@1', '4-5 r:x'],
    ['a read of a deleted key', cycle, initial, '2-3 d:x', '4-5 r:x=a@1'],
    ['a read of an expired key', cycle, '0-1 t:x=a@1', '2-3 r:x', '4-5 r:x=a@1'],
    ['a read from the future', realTime, '0-1 r:x=a@1', '2-3 unknown w:x=a'],
    ['a causal reverse', realTime, '1-2 w:x=a@1', '3-4 w:y=b@1', '0-9 r:x r:y=b@1'],
    ['a put that is applied twice', /T1 was applied twice/, '0-1 w:x=a@1', '2-3 r:x=a@2'],
    [
      'an unknown put that is applied twice',
      /applied twice/,
      '0-1 unknown w:x=a',
      '2-3 r:x=a@1',
      '4-5 r:x=a@2',
    ],
    ['an increment that is applied twice', /applied twice/, '0-1 i:x=1@1', '2-3 unknown i:x', '4-5 i:x=4@4'],
    ['a read of its own write', /its own write/, '0-1 r:x=a@1 w:x=a@1'],
  ])('rejects %s', (_name, finding, ...lines) => {
    expect(check(...lines)).toMatch(finding);
  });

  it.each<[string, ...string[]]>([
    [
      'concurrent calls in the reverse order of their starts',
      initial,
      '2-9 r:x=b@2',
      '3-8 w:x=b@2',
      '4-7 r:x=a@1',
    ],
    ['an unknown write that is never applied', initial, '2-3 unknown r:y w:x=b', '4-5 r:x=a@1'],
    ['an unknown write that is applied late', initial, '2-3 unknown w:x=b', '4-5 r:x=a@1', '6-7 r:x=b@2'],
    ['an unknown delete that is applied late', initial, '2-3 unknown d:x', '4-5 r:x=a@1', '6-7 r:x'],
    ['an unknown increment', '0-1 unknown i:x', '0-1 unknown i:x', '2-3 r:x=1@1', '4-5 i:x=3@3'],
    ['an expiry between two creations', '0-1 r:x t:x=a@1', '2-3 r:x w:x=b@3'],
    ['a value that is written twice', '0-1 w:x=a@1', '2-3 unknown w:x=a', '4-5 r:x=a@2'],
  ])('accepts %s', (_name, ...lines) => {
    expect(check(...lines)).toBeUndefined();
  });

  it('accepts random serial executions with overlapping calls and lost responses', () => {
    for (let seed = 1; seed <= 300; seed += 1) {
      const history = serialHistory(new Random(seed, 'history'), 60, 3 + (seed % 4));
      expect([seed, checkStrictSerializability(history)]).toEqual([seed, undefined]);
    }
  });

  it('finds one stale read among 100,000 operations', () => {
    const history = serialHistory(new Random(1, 'history'), 34_000, 20);
    expect(checkStrictSerializability(history)).toBeUndefined();
    const old = history.find(({ outcome, reads }) => outcome === 'committed' && reads.some(({ row }) => row));
    const stale = { id: 'stale', start: 20_000, end: 20_001, reads: old?.reads ?? [], writes: [] };
    expect(checkStrictSerializability([...history, { ...stale, outcome: 'committed' }])).toMatch(realTime);
  });
});
