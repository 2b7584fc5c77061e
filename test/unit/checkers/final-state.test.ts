import { describe, expect, it } from '@jest/globals';
import {
  checkAcknowledgedWrites,
  checkEqualReplicas,
  type FinalReplica,
} from '../../simulation/checkers/final-state.js';
import { checkRelaxedReads } from '../../simulation/checkers/relaxed-reads.js';
import { at, history, lost, put, read, relaxed, remove } from './calls.js';

function replica(worker: string, changes: Partial<FinalReplica> = {}): FinalReplica {
  const row = { epoch: 1, seq: 3, value: 'a', corrupt: false };
  return {
    worker,
    log: {
      partition: 0,
      promisedEpoch: 1,
      syncedEpoch: 1,
      epochStarts: [],
      baseSeq: 1,
      lastSeq: 3,
      lostLog: false,
    },
    table: { appliedSeq: 3, rows: new Map([['k', row]]) },
    entryAt: (seq) => `entry ${seq}`,
    ...changes,
  };
}

function check(...replicas: FinalReplica[]) {
  return checkEqualReplicas([{ partition: 0, replicas }]);
}

describe('the replica equality checker', () => {
  it('accepts equal replicas, even if one retains more of the log', () => {
    const longer = replica('w2');
    longer.log.baseSeq = 0;
    expect(check(replica('w1'), longer, replica('w3'))).toBeUndefined();
  });

  it('finds a partition without replicas', () => {
    expect(check()).toMatch(/no replicas/);
  });

  it('finds logs that end at different positions', () => {
    const shorter = replica('w2');
    shorter.log.lastSeq = 2;
    expect(check(replica('w1'), shorter)).toMatch(/end at 3 and 2/);
  });

  it('finds a different entry', () => {
    expect(check(replica('w1'), replica('w2', { entryAt: (seq) => `other ${seq}` }))).toMatch(/differ at 2/);
  });

  it('detects replicas that have applied the log up to different positions', () => {
    const behind = replica('w2', { table: { appliedSeq: 2, rows: replica('w2').table.rows } });
    expect(check(replica('w1'), behind)).toMatch(/tables of w1 and w2 are at 3 and 2/);
  });

  it('finds a row that is missing, different or corrupt', () => {
    const rows = (value: string, corrupt: boolean) => new Map([['k', { epoch: 1, seq: 3, value, corrupt }]]);
    for (const wrong of [new Map<never, never>(), rows('b', false), rows('a', true)]) {
      const other = replica('w2', { table: { appliedSeq: 3, rows: wrong } });
      expect(check(replica('w1'), other)).toMatch(/differ in k/);
    }
  });
});

describe('the acknowledged write checker', () => {
  const calls = history(put(0, 1, 'a', at(1)), put(2, 3, 'b', at(2)), lost(4, 'c'));
  const row = (seq: number, value: string) => () => ({ version: at(seq), value });

  it('accepts the latest acknowledged write, or a later write with an unknown outcome', () => {
    expect(checkAcknowledgedWrites(calls, row(2, 'b'))).toBeUndefined();
    expect(checkAcknowledgedWrites(calls, row(3, 'c'))).toBeUndefined();
  });

  it('finds a row that is missing, outdated, changed, or was never written', () => {
    expect(checkAcknowledgedWrites(calls, () => null)).toMatch(/was lost/);
    expect(checkAcknowledgedWrites(calls, row(1, 'a'))).toMatch(/older than the acknowledged/);
    expect(checkAcknowledgedWrites(calls, row(2, 'x'))).toMatch(/holds x/);
    expect(checkAcknowledgedWrites(calls, row(9, 'x'))).toMatch(/never written/);
  });

  it('accepts an absent row only after a delete', () => {
    const deleted = history(...calls, remove(5, 6, at(4)));
    expect(checkAcknowledgedWrites(deleted, () => null)).toBeUndefined();
    expect(checkAcknowledgedWrites(deleted, row(2, 'b'))).toMatch(/older than the acknowledged/);
  });
});

describe('the checker for eventually consistent and minVersion reads', () => {
  const writes = [put(0, 1, 'a', at(1)), put(2, 3, 'b', at(2)), put(4, 5, 'c', at(3))];
  const all = () => true;

  it('accepts stale but committed values', () => {
    expect(
      checkRelaxedReads(history(...writes, relaxed(read(6, 7, ['a', at(1)]), null)), all),
    ).toBeUndefined();
    expect(
      checkRelaxedReads(history(...writes, relaxed(read(6, 7, ['b', at(2)]), at(2))), all),
    ).toBeUndefined();
    expect(
      checkRelaxedReads(history(...writes, relaxed(read(6, 7, ['c', at(3)]), at(2))), all),
    ).toBeUndefined();
  });

  it('detects a read that returns an uncommitted value, whichever consistency level the read requested', () => {
    const seen = read(6, 7, ['c', at(3)]);
    const onlyTwo = (_partition: number, { seq }: { seq: number }) => seq <= 2;
    expect(checkRelaxedReads(history(...writes, relaxed(seen, null)), onlyTwo)).toMatch(/not committed/);
    expect(checkRelaxedReads(history(...writes, seen), onlyTwo)).toMatch(/not committed/);
  });

  it('detects a read that returns a version older than its minVersion, or no value at all', () => {
    expect(checkRelaxedReads(history(...writes, relaxed(read(6, 7, ['a', at(1)]), at(2))), all)).toMatch(
      /older than/,
    );
    expect(checkRelaxedReads(history(...writes, relaxed(read(6, 7, null), at(2))), all)).toMatch(/missed/);
  });

  it('finds values that were never written or not yet written', () => {
    expect(checkRelaxedReads(history(relaxed(read(0, 1, ['z', at(1)]), null)), all)).toMatch(/never written/);
    const early = relaxed(read(0, 1, ['a', at(1)]), null);
    expect(checkRelaxedReads(history(early, put(2, 3, 'a', at(1))), all)).toMatch(/before it was written/);
  });
});
