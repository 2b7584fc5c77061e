/**
 * Tests backpressure on apply lag: a replica bounds its memory by rejecting entries while too many bytes are
 * not yet applied to the table.
 */
import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { encodeEntry, type Entry } from '../../../core/protocol/wire/log-entry.js';
import { checksum } from '../../../platform/checksum.js';
import { entry, ScriptedWorker } from './harness.js';

const largeBytes = 8 * 1024 * 1024;
const count = defaultLimits.maxApplyLagBytes / largeBytes;

function large(seq: number): Entry {
  const content = { kind: 'put', version: { epoch: 1, seq }, logTime: 1, created: true } as const;
  const texts = { contentType: '', idempotencyKey: '' };
  const key = new Uint8Array([seq]);
  return encodeEntry({ ...content, ...texts, key, value: new Uint8Array(largeBytes) }, checksum);
}

function follow(a: ScriptedWorker, commitSeq: number, entries: Entry[]): void {
  const previousSeq = a.replica.log.lastSeq;
  a.from('b', a.appendMessage({ epoch: 1, previousSeq, commitSeq, entries }));
  a.settle();
}

describe('a follower that has reached its limit of log bytes not yet applied to the table', () => {
  it('rejects new entries until the backlog is applied, and then accepts them again', () => {
    const a = new ScriptedWorker();
    for (let round = 0; round < 3; round += 1) {
      const before = a.replica.log.lastSeq;
      for (let at = 1; at < count; at += 1) follow(a, before, [large(before + at)]);
      a.pass(defaultLimits.tickIntervalMs);
      follow(a, before, [large(before + count)]);
      expect(a.replica.log.lastSeq).toBe(before + count);
      expect(a.take('b', 'ack').at(-1)?.durableSeq).toBe(before + count);
      a.pass(defaultLimits.tickIntervalMs);
      follow(a, before, [entry(1, before + count + 1)]);
      expect(a.take('b', 'refusal')).toMatchObject([{ reason: 'busy' }]);
      expect(a.take('b', 'ack')).toMatchObject([{ durableSeq: before + count }]);
      expect(a.replica.log.lastSeq).toBe(before + count);
      follow(a, before + count, []);
      a.pass(defaultLimits.tickIntervalMs);
      a.settle();
      a.pass(defaultLimits.tickIntervalMs);
      expect(a.replica.log.appliedSeq).toBe(before + count);
    }
    follow(a, a.replica.log.lastSeq, [entry(1, a.replica.log.lastSeq + 1)]);
    expect(a.take('b', 'ack').at(-1)?.durableSeq).toBe(3 * count + 1);
  });

  it('accepts entries again after the snapshot transfer that pinned its backlog has timed out', () => {
    const a = new ScriptedWorker();
    follow(a, 1, [entry(1, 1)]);
    a.from('b', { type: 'snapshotOffer', partition: 0, epoch: 1, number: 7, atSeq: 1 });
    const lastSeq = count + 1;
    for (let seq = 2; seq <= lastSeq; seq += 1) follow(a, seq, [large(seq)]);
    const wait = (seconds: number) => {
      for (let second = 0; second < seconds; second += 1) {
        a.pass(1_000);
        a.settle();
      }
    };
    wait(3);
    expect(a.replica.log).toMatchObject({ appliedSeq: lastSeq, tailBase: 1 });
    wait(120);
    follow(a, lastSeq + 1, [entry(1, lastSeq + 1)]);
    expect(a.replica.log.lastSeq).toBe(lastSeq + 1);
  });
});

it('a primary with a large backlog of unapplied log entries rejects large writes but accepts small ones', () => {
  const a = new ScriptedWorker();
  for (let at = 1; at <= count / 2; at += 1) follow(a, 0, [large(at)]);
  a.serve(2);
  a.pass(defaultLimits.tickIntervalMs);
  const value = new Uint8Array(100_000);
  expect(a.write('large', value)).toMatchObject([{ type: 'notApplied', reason: 'overloaded' }]);
  const outcomes = a.write('small');
  a.settle();
  a.from('b', a.ackMessage(2, a.replica.log.lastSeq));
  expect(outcomes).toMatchObject([{ type: 'applied' }]);
});
