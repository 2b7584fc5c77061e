import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { ScriptedWorker } from './harness.js';

const { readLeaseDurationMs: leaseMs, readLeaseMarginMs } = defaultLimits;

/** Suspends the host of a primary that holds a read lease from `b`, and returns its state after resuming. */
function suspended(forMs: number): { hasLease: boolean; jumps: number } {
  const a = new ScriptedWorker();
  a.serve(2);
  a.from('b', { ...a.ackMessage(2, 0), leaseMs });
  expect(a.replica.leader?.peers.get('b')?.leaseUntil).toBeGreaterThan(a.now);
  a.suspendedMs = forMs;
  a.pass(defaultLimits.tickIntervalMs);
  const { leaseUntil = 0 } = a.replica.leader?.peers.get('b') ?? {};
  return { hasLease: leaseUntil > a.now, jumps: a.worker.stats.clockJumps };
}

describe('a primary whose host was suspended', () => {
  it('drops its read lease if the suspension lasted at least as long as the margin for clock drift', () => {
    for (const forMs of [readLeaseMarginMs, 100, 190, 5_000]) expect(suspended(forMs).hasLease).toBe(false);
    expect(suspended(readLeaseMarginMs / 4).hasLease).toBe(true);
  });

  it('counts a clock jump in its statistics only if the suspension was long', () => {
    expect(suspended(readLeaseMarginMs).jumps).toBe(0);
    expect(suspended(leaseMs).jumps).toBe(1);
  });
});

/**
 * Returns whether the read lease from `b` is still valid after two requests from `c`, which are `ownMs` apart
 * on the primary's clock and `theirMs` apart on the sender's.
 */
function hasLeaseAfter(ownMs: number, theirMs: number): boolean {
  const a = new ScriptedWorker();
  a.serve(2);
  const theirs = { ...a.appendMessage({ epoch: 1, previousSeq: 0, commitSeq: 0 }), sentAt: 500_000 };
  a.from('c', theirs);
  a.from('b', { ...a.ackMessage(2, 0), leaseMs });
  a.now += ownMs;
  a.from('c', { ...theirs, sentAt: theirs.sentAt + theirMs });
  return (a.replica.leader?.peers.get('b')?.leaseUntil ?? 0) > a.now;
}

describe('a primary whose monotonic and wall clocks both paused', () => {
  it('drops its read lease when the timestamp of a peer’s message reveals the pause', () => {
    expect(hasLeaseAfter(100, 100 + leaseMs)).toBe(false);
    expect(hasLeaseAfter(100, 100 + readLeaseMarginMs)).toBe(false);
  });

  it('keeps its read lease when a message is merely delayed or clocks differ slightly', () => {
    expect(hasLeaseAfter(400, 100)).toBe(true);
    expect(hasLeaseAfter(100, 100 + readLeaseMarginMs / 4)).toBe(true);
  });

  it('ignores a read lease that it had requested before the clocks paused', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    const theirs = a.appendMessage({ epoch: 1, previousSeq: 0, commitSeq: 0 });
    const grant = { ...a.ackMessage(2, 0), leaseMs };
    a.from('c', theirs);
    a.from('c', { ...theirs, sentAt: theirs.sentAt + leaseMs });
    a.from('b', grant);
    expect(a.replica.leader?.peers.get('b')?.leaseUntil).toBe(-Infinity);
  });

  it('discards the read lease granted by a follower as soon as that follower disconnects', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    a.from('b', { ...a.ackMessage(2, 0), leaseMs });
    a.worker.peerDisconnected('b');
    expect(a.replica.leader?.peers.get('b')?.leaseUntil).toBe(-Infinity);
  });
});
