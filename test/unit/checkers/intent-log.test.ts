import { describe, expect, it } from '@jest/globals';
import {
  commitRecordKey,
  encodeCommitRecord,
  encodeIntent,
  intentKey,
} from '../../../core/protocol/model/transaction-records.js';
import {
  checkIntents,
  completeIntents,
  findIntents,
  type LoggedChange,
} from '../../simulation/checkers/intent-log.js';

const bytes = (text: string) => new TextEncoder().encode(text);
const at = (seq: number) => ({ epoch: 1, seq });
const attempt = '1-1-1';

function change(partition: number, seq: number, key: Uint8Array, value: Uint8Array | null): LoggedChange {
  const kind = value === null ? 'delete' : 'put';
  return {
    partition,
    version: at(seq),
    kind,
    key,
    value: value ?? bytes(''),
    contentType: '',
    created: false,
    isExpired: false,
  };
}

const write = (seq: number, key = 'written') => change(0, seq, bytes(key), bytes('value'));
const locks = { sharedKeys: [bytes('checked')], exclusiveKeys: [bytes('written')] };
const prepare = change(
  0,
  1,
  intentKey(attempt),
  encodeIntent({ token: at(1), preparedAt: 0, ...locks, changes: [write(1)] }),
);
const unlock = change(0, 3, intentKey(attempt), null);
const decide = (tokenSeq = 1) =>
  change(1, 1, commitRecordKey(attempt), encodeCommitRecord([{ partition: 0, token: at(tokenSeq) }]));
const check = (...log: LoggedChange[]) => checkIntents(log, findIntents(log));

describe('the checker of intents in committed logs', () => {
  it('accepts a commit, an abort, and writes outside of the locks', () => {
    expect(check(prepare, write(2, 'other'), unlock, write(3), write(4), decide())).toBeUndefined();
    expect(check(prepare, write(3), unlock, decide())).toBeUndefined();
    expect(check(prepare, unlock, decide(7))).toBeUndefined();
  });

  it.each(['checked', 'written'])('rejects a change of the locked key "%s"', (key) => {
    expect(check(prepare, write(2, key), unlock)).toMatch(/had locked/);
  });

  it('accepts a renewal under a shared lock, but not under an exclusive lock', () => {
    expect(check(prepare, { ...write(2, 'checked'), kind: 'renew' }, unlock)).toBeUndefined();
    expect(check(prepare, { ...write(2, 'written'), kind: 'renew' }, unlock)).toMatch(/had locked/);
  });

  it('rejects a resolve that contradicts the commit record', () => {
    expect(check(prepare, unlock, decide())).toMatch(/discarded despite/);
    expect(check(prepare, write(3), unlock)).toMatch(/applied without/);
    expect(check(prepare, write(3), unlock, decide(7))).toMatch(/applied without/);
  });

  it('rejects two decisions with one attempt ID', () => {
    expect(check(decide(), decide(7))).toMatch(/decided twice/);
  });

  it('completes an intent in a cut only while its commit record exists', () => {
    const forget = change(1, 2, commitRecordKey(attempt), null);
    expect(completeIntents([prepare, decide()])).toEqual([write(1)]);
    expect(completeIntents([prepare, decide(7)])).toEqual([]);
    expect(completeIntents([prepare, decide(), forget])).toEqual([]);
  });
});
