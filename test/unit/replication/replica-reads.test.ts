/**
 * Checks that reads served by any replica see committed entries, whether or not they are applied to the
 * table.
 */
import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { entry, ScriptedWorker } from './harness.js';

const longApplyDelay = { applyDelayMs: 60_000 };
const key = 'counter';

/** Creates a follower with `writes` entries, all but the last of which it knows to be committed. */
function backup(writes: number): ScriptedWorker {
  const a = new ScriptedWorker({}, longApplyDelay);
  follow(a, 0, writes);
  return a;
}

function follow(a: ScriptedWorker, previousSeq: number, count: number): void {
  for (let seq = previousSeq + 1; seq <= previousSeq + count; seq += 1) {
    a.from(
      'b',
      a.appendMessage({ epoch: 1, previousSeq: seq - 1, commitSeq: seq - 1, entries: [entry(1, seq, key)] }),
    );
    a.settle();
  }
}

function found(seq: number, epoch = 1): object[] {
  return [{ type: 'found', row: { version: { epoch, seq } } }];
}

describe('a follower with unapplied entries', () => {
  it('returns the latest committed value and nothing newer', () => {
    const a = backup(3);
    expect(a.replica.log).toMatchObject({ appliedSeq: 0, commitSeq: 2, lastSeq: 3 });
    expect(a.readHere(key)).toMatchObject(found(2));
    follow(a, 3, 2);
    expect(a.readHere(key)).toMatchObject(found(4));
    expect(a.readHere('another')).toMatchObject([{ type: 'missing' }]);
  });

  it('serves a minVersion read only if that version is committed locally', () => {
    const a = backup(3);
    expect(a.readHere(key, { epoch: 1, seq: 2 })).toMatchObject(found(2));
    expect(a.readHere(key, { epoch: 1, seq: 3 })).toMatchObject([{ type: 'notApplied' }]);
  });

  it('returns the same value while and after the entries are applied', () => {
    const a = backup(3);
    expect(a.readHere(key)).toMatchObject(found(2));
    a.pass(longApplyDelay.applyDelayMs);
    expect(a.applied).toHaveLength(2);
    expect(a.readHere(key)).toMatchObject(found(2));
    a.settle();
    expect(a.replica.log.appliedSeq).toBe(2);
    expect(a.readHere(key)).toMatchObject(found(2));
    follow(a, 3, 1);
    expect(a.readHere(key)).toMatchObject(found(3));
  });

  it('reports the staleness of a read as the time since it was last caught up with the primary', () => {
    const a = backup(3);
    for (let seq = 3; seq < 30; seq += 1) {
      a.pass(defaultLimits.tickIntervalMs);
      follow(a, seq, 1);
    }
    expect(a.readHere(key)).toMatchObject([{ staleMs: 0 }]);
    a.pass(200);
    expect(a.readHere(key)).toMatchObject([{ staleMs: 200 }]);
    // The commit position is ahead of the local disk. Once the entry is durable, staleness is measured from
    // that message.
    a.from('b', a.appendMessage({ epoch: 1, previousSeq: 30, commitSeq: 31, entries: [entry(1, 31, key)] }));
    a.pass(100);
    expect(a.readHere(key)).toMatchObject([{ staleMs: 300, row: { version: { seq: 30 } } }]);
    a.completeLogCommands();
    expect(a.readHere(key)).toMatchObject([{ staleMs: 100, row: { version: { seq: 31 } } }]);
  });
});

describe('a follower of a newly elected leader that is not yet confirmed as primary', () => {
  it('reports its reads as increasingly stale, even though that leader keeps sending it messages', () => {
    const a = backup(3);
    for (let passed = 0; passed < 1_000; passed += 100) {
      a.pass(100);
      a.from('b', { ...a.appendMessage({ epoch: 1, previousSeq: 3, commitSeq: 2 }), wantsLease: false });
    }
    expect(a.readHere(key)).toMatchObject([{ staleMs: 1_000 }]);
  });
});

describe('a primary with unapplied entries', () => {
  it('returns committed values to an eventual read', () => {
    const a = new ScriptedWorker({}, longApplyDelay);
    a.serve(2);
    a.write(key);
    a.settle();
    expect(a.readHere(key)).toMatchObject([{ type: 'missing' }]);
    a.from('b', a.ackMessage(2, 1));
    expect(a.readHere(key)).toMatchObject(found(1, 2));
  });

  it('reports an eventually consistent read as stale once its read lease has expired', () => {
    const a = new ScriptedWorker({}, longApplyDelay);
    a.serve(2);
    a.from('b', { ...a.ackMessage(2, 0), leaseMs: defaultLimits.readLeaseDurationMs });
    expect(a.readHere(key)).toMatchObject([{ staleMs: 0 }]);
    a.pass(defaultLimits.readLeaseDurationMs);
    expect(a.readHere(key)).toMatchObject([{ staleMs: defaultLimits.readLeaseDurationMs }]);
    a.pass(3_000);
    expect(a.readHere(key)).toMatchObject([{ staleMs: defaultLimits.readLeaseDurationMs + 3_000 }]);
  });
});
