import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { DiskSpace } from '../../../core/replication/state/disk-pressure.js';
import { entry, ScriptedWorker } from './harness.js';

const gibibyte = 1024 ** 3;
const reserve = defaultLimits.diskReserveBytes;

function serving(): ScriptedWorker {
  const a = new ScriptedWorker();
  a.serve(2);
  return a;
}

/** Creates a primary with one key that is committed but not yet applied to the table. */
function holdingOld(): ScriptedWorker {
  const a = new ScriptedWorker({}, { applyDelayMs: 60_000 });
  a.serve(2);
  a.write('old');
  a.settle();
  for (const peer of ['b', 'c']) a.from(peer, a.ackMessage(2, 1));
  return a;
}

function measure(a: ScriptedWorker, freeBytes: number, rest: Partial<DiskSpace> = {}): void {
  a.diskMeasured({ freeBytes, totalBytes: 100 * gibibyte, ...rest });
}

function outcomeOf(a: ScriptedWorker, key: string): string | undefined {
  const outcomes = a.write(key);
  a.settle();
  const [outcome] = outcomes;
  return outcome?.type === 'notApplied' ? outcome.reason : outcome?.type;
}

describe('a primary that is low on disk space', () => {
  it('rejects client writes but can still persist a new epoch for a failover', () => {
    const a = serving();
    measure(a, reserve);
    expect(outcomeOf(a, 'before')).toBeUndefined();
    measure(a, reserve - 1);
    expect(outcomeOf(a, 'meanwhile')).toBe('full');
    expect(a.worker.isDiskFull()).toBe(true);
    a.fence(3);
    expect(a.replica.durablePromise).toBe(3);
  });

  it('accepts writes again only when free space is well above the reserve', () => {
    const a = serving();
    measure(a, reserve - 1);
    measure(a, reserve + 1);
    expect(outcomeOf(a, 'too early')).toBe('full');
    measure(a, 2 * reserve);
    expect(outcomeOf(a, 'after')).toBeUndefined();
  });

  it('rejects writes when less than 5% of a small disk is free', () => {
    const a = serving();
    const total = gibibyte / 16;
    measure(a, total / 10, { totalBytes: total });
    expect(outcomeOf(a, 'some')).toBeUndefined();
    measure(a, total / 21, { totalBytes: total });
    expect(outcomeOf(a, 'none')).toBe('full');
  });
});

describe('a primary that accepts only deletes because its disk is nearly full', () => {
  const little = 0.75 * reserve;

  it('keeps accepting deletes until free space falls further', () => {
    const a = holdingOld();
    measure(a, little);
    expect(outcomeOf(a, 'new')).toBe('full');
    expect(a.remove('old')).toEqual([]);
    a.settle();
    a.from('b', a.ackMessage(2, 2));
    expect(a.replica.log.commitSeq).toBe(2);
    measure(a, reserve / 5);
    expect(a.remove('another')).toMatchObject([{ type: 'notApplied', reason: 'full' }]);
  });

  it('accepts new keys again when deletes have freed enough table pages', () => {
    const a = serving();
    measure(a, little);
    measure(a, little, { emptyInTableBytes: reserve / 2, emptyInLogBytes: reserve });
    expect(outcomeOf(a, 'too early')).toBe('full');
    measure(a, little, { emptyInTableBytes: reserve, emptyInLogBytes: reserve });
    expect(outcomeOf(a, 'after')).toBeUndefined();
  });

  it('accepts new keys only if both the log file and the table file have free pages', () => {
    const a = holdingOld();
    const freeBytes = 0.4 * reserve;
    measure(a, freeBytes, { emptyInTableBytes: 2 * reserve });
    expect(outcomeOf(a, 'new')).toBe('full');
    measure(a, freeBytes, { emptyInLogBytes: 2 * reserve });
    expect(outcomeOf(a, 'new')).toBe('full');
    expect(a.remove('old')).toEqual([]);
    a.settle();
    measure(a, freeBytes, { emptyInLogBytes: 2 * reserve, emptyInTableBytes: 2 * reserve });
    expect(outcomeOf(a, 'new')).toBeUndefined();
  });

  it('accepts new keys again once the table file has enough reusable free pages', () => {
    const a = holdingOld();
    measure(a, reserve - 1);
    expect(outcomeOf(a, 'new')).toBe('full');
    measure(a, 0.95 * reserve, { emptyInTableBytes: reserve });
    expect(outcomeOf(a, 'new')).toBeUndefined();
  });

  it('rejects even deletes when almost no disk space is left, regardless of free pages inside the database files', () => {
    const a = holdingOld();
    measure(a, 0.2 * reserve, { emptyInLogBytes: 9 * reserve, emptyInTableBytes: 9 * reserve });
    expect(a.remove('old')).toMatchObject([{ type: 'notApplied', reason: 'full' }]);
  });

  it('counts log entries that are not yet applied to the table as used space', () => {
    const a = new ScriptedWorker({}, { applyDelayMs: 60_000 });
    a.serve(2);
    for (let index = 0; index < 100; index += 1) a.write(`key ${index}`);
    measure(a, reserve + 1_000);
    expect(outcomeOf(a, 'one more')).toBe('full');
  });
});

describe('deletes while the followers are low on disk space', () => {
  const deletionOf = (a: ScriptedWorker) => {
    const outcomes = a.remove('old');
    a.settle();
    return outcomes;
  };

  it('are sent to those followers, along with the earlier writes that the followers lack', () => {
    const a = holdingOld();
    a.sent.length = 0;
    a.from('b', { type: 'disk', level: 'lock' });
    a.write('new');
    a.settle();
    const entriesTo = (peer: string) => a.take(peer, 'append').flatMap(({ entries }) => entries).length;
    expect([entriesTo('b'), entriesTo('c')]).toEqual([0, 1]);
    a.from('c', { type: 'disk', level: 'lock' });
    expect(deletionOf(a)).toEqual([]);
    expect([entriesTo('b'), entriesTo('c')]).toEqual([2, 1]);
  });

  it('are replicated to a follower with a full disk if the other follower is down', () => {
    const a = holdingOld();
    a.from('b', { type: 'disk', level: 'lock' });
    a.worker.peerDisconnected('c');
    a.sent.length = 0;
    expect(outcomeOf(a, 'new')).toBe('full');
    expect(deletionOf(a)).toEqual([]);
    expect(a.take('b', 'append').flatMap(({ entries }) => entries)).toHaveLength(1);
  });

  it('are rejected if the followers refused the previous delete, until a quorum has stored it', () => {
    const a = holdingOld();
    for (const peer of ['b', 'c']) a.from(peer, { type: 'disk', level: 'lock' });
    expect(deletionOf(a)).toEqual([]);
    const rejection = { type: 'refusal', partition: 0, epoch: 2, promisedEpoch: 2, round: 0 } as const;
    for (const peer of ['b', 'c']) a.from(peer, { ...rejection, reason: 'busy', lastSeq: 1 });
    expect(deletionOf(a)).toMatchObject([{ type: 'notApplied', reason: 'full' }]);
    a.from('b', a.ackMessage(2, 2));
    expect(deletionOf(a)).toEqual([]);
  });

  it('are accepted if the followers are caught up, even if they recently responded that they were busy', () => {
    const a = holdingOld();
    const rejection = { type: 'refusal', partition: 0, epoch: 2, promisedEpoch: 2, round: 0 } as const;
    for (const peer of ['b', 'c']) {
      a.from(peer, { type: 'disk', level: 'lock' }, { ...rejection, reason: 'busy', lastSeq: 1 });
    }
    expect(deletionOf(a)).toEqual([]);
  });
});

describe('log compaction', () => {
  /** Returns whether the log is compacted while one follower is down. */
  function isCut(space: Partial<DiskSpace> & { freeBytes: number }): boolean {
    const a = new ScriptedWorker();
    a.serve(2);
    a.worker.peerDisconnected('c');
    a.write('key');
    a.settle();
    a.from('b', a.ackMessage(2, 1));
    a.pass(100);
    a.settle();
    a.diskMeasured(space);
    a.pass(3_000);
    a.checkpoints[0]?.([{ partition: 0, seq: 1 }]);
    return a.waiting().includes('trim');
  }

  it('retains entries for a follower that is down, unless the log is large or the disk is full', () => {
    const freeBytes = gibibyte;
    const totalBytes = 8 * gibibyte;
    expect(isCut({ freeBytes, totalBytes, keptInLogBytes: 0.9 * gibibyte })).toBe(false);
    expect(isCut({ freeBytes, totalBytes, keptInLogBytes: 1.1 * gibibyte })).toBe(true);
    expect(isCut({ freeBytes: reserve / 2, totalBytes })).toBe(true);
  });
});

describe('a burst of writes', () => {
  it('cannot exhaust the disk space reserve between two measurements of free space', () => {
    const a = serving();
    measure(a, reserve + 300);
    const outcomes = ['one', 'two', 'three', 'four'].map((key) => outcomeOf(a, key));
    expect(outcomes[0]).toBeUndefined();
    expect(outcomes.at(-1)).toBe('full');
    measure(a, 2 * reserve);
    expect(outcomeOf(a, 'measured again')).toBeUndefined();
  });
});

describe('a primary whose followers have full disks', () => {
  it('rejects writes that no quorum could store', () => {
    const a = serving();
    a.from('b', { type: 'disk', level: 'lock' });
    expect(outcomeOf(a, 'b is full')).toBeUndefined();
    a.from('c', { type: 'disk', level: 'lock' });
    expect(outcomeOf(a, 'both are full')).toBe('full');
    a.from('b', { type: 'disk', level: 'put' });
    expect(outcomeOf(a, 'b has space')).toBeUndefined();
  });

  it('assumes that a reconnected peer has free space until it reports otherwise', () => {
    const a = serving();
    for (const peer of ['b', 'c']) a.from(peer, { type: 'disk', level: 'lock' });
    a.worker.peerConnected({ id: 'b', storeId: 'store-b', bootCount: 2, bootId: 'second' });
    expect(outcomeOf(a, 'key')).toBeUndefined();
  });
});

describe('a disk-full message', () => {
  it('expires after five seconds, because the message that clears it may be lost', () => {
    const a = serving();
    for (const peer of ['b', 'c']) a.from(peer, { type: 'disk', level: 'lock' });
    expect(outcomeOf(a, 'at once')).toBe('full');
    a.pass(4_900);
    expect(outcomeOf(a, 'nearly over')).toBe('full');
    a.pass(200);
    expect(outcomeOf(a, 'over')).toBeUndefined();
  });

  it('is resent every second while the disk is full', () => {
    const a = new ScriptedWorker();
    measure(a, 0);
    a.take('b', 'disk');
    a.pass(3_050);
    expect(a.take('b', 'disk')).toEqual(Array(3).fill({ type: 'disk', level: 'none' }));
    measure(a, 100 * gibibyte);
    a.take('b', 'disk');
    a.pass(3_000);
    expect(a.take('b', 'disk')).toEqual([]);
  });
});

describe('a primary with a follower that rejects entries', () => {
  const rejection = { type: 'refusal', partition: 0, epoch: 2, promisedEpoch: 2 } as const;
  const busy = (lastSeq: number) => ({ ...rejection, round: 0, reason: 'busy' as const, lastSeq });
  const entriesTo = (a: ScriptedWorker, peer: string) =>
    a.take(peer, 'append').filter(({ entries }) => entries.length > 0);

  function write(a: ScriptedWorker, count: number): void {
    for (let key = 0; key < count; key += 1) a.write(`key${key}`);
    a.settle();
  }

  it('pauses replication to that follower, and resends the missing entries with the next heartbeat', () => {
    const a = serving();
    write(a, 1);
    const [{ previousSeq, round } = { previousSeq: NaN, round: NaN }] = entriesTo(a, 'b');
    a.from('b', busy(previousSeq), a.ackMessage(2, previousSeq, round));
    for (let again = 0; again < 2; again += 1) {
      write(a, 1);
      const gap = { ...rejection, round, reason: 'gap' as const, lastSeq: previousSeq };
      a.from('b', gap, a.ackMessage(2, previousSeq, round));
    }
    expect(a.take('b', 'append')).toEqual([]);
    a.pass(2 * defaultLimits.readLeaseRenewIntervalMs);
    const [sent, ...more] = entriesTo(a, 'b');
    expect(sent).toMatchObject({ previousSeq });
    expect(sent?.entries).toHaveLength(3);
    expect(more).toEqual([]);
  });

  it('sends the follower a small probe batch, and the remaining entries once that is acknowledged', () => {
    const a = serving();
    write(a, 1_000);
    const [{ previousSeq, round } = { previousSeq: NaN, round: NaN }] = entriesTo(a, 'b');
    a.from('b', busy(previousSeq), a.ackMessage(2, previousSeq, round));
    a.pass(2 * defaultLimits.readLeaseRenewIntervalMs);
    const trials = entriesTo(a, 'b');
    const tried = trials.flatMap(({ entries }) => entries).length;
    expect(trials[0]).toMatchObject({ previousSeq });
    expect(tried).toBeGreaterThan(0);
    expect(tried).toBeLessThan(1_000);
    a.from('b', a.ackMessage(2, previousSeq + tried, trials.at(-1)?.round));
    expect(entriesTo(a, 'b').flatMap(({ entries }) => entries)).toHaveLength(1_000 - tried);
  });

  it('sends no entries while the follower reports a full disk, and all of them afterwards', () => {
    const a = serving();
    a.from('b', { type: 'disk', level: 'lock' });
    write(a, 3);
    expect(entriesTo(a, 'c').length).toBeGreaterThan(0);
    a.from('c', a.ackMessage(2, 3));
    a.pass(1_000);
    expect(entriesTo(a, 'b')).toEqual([]);
    a.from('b', { type: 'disk', level: 'put' });
    a.pass(2 * defaultLimits.readLeaseRenewIntervalMs);
    expect(entriesTo(a, 'b')[0]?.entries).toHaveLength(3);
  });
});

describe('a follower that is the only replica with a full disk', () => {
  function offersTo(a: ScriptedWorker, passMs: number): number {
    let offers = 0;
    for (let passed = 0; passed < passMs; passed += 1_000) {
      a.from('b', { type: 'disk', level: 'lock' }, a.ackMessage(2, 0));
      a.from('c', a.ackMessage(2, a.replica.log.lastSeq));
      a.pass(1_000);
      a.settle();
      offers += a.take('b', 'snapshotOffer').length;
    }
    return offers;
  }

  it('is offered a snapshot after it has lagged behind the primary for a long time', () => {
    const a = serving();
    a.from('b', { type: 'disk', level: 'lock' });
    a.write('key');
    a.settle();
    expect(offersTo(a, 9_000)).toBe(0);
    expect(offersTo(a, 3_000)).toBe(1);
    expect(a.replica.leader?.peers.get('b')?.state).toBe('inSync');
    expect(offersTo(a, 25_000)).toBe(0);
    expect(offersTo(a, 10_000)).toBe(1);
  });
});

describe('a snapshot offer to a follower with a full disk', () => {
  const offer = { type: 'snapshotOffer', partition: 0, epoch: 1, number: 7, atSeq: 5 } as const;

  it('is declined immediately, and accepted once space is freed', () => {
    const a = new ScriptedWorker();
    measure(a, 0);
    a.from('b', offer);
    expect(a.take('b', 'snapshotPull')).toMatchObject([{ number: 7, chunk: 2 }]);
    measure(a, 100 * gibibyte);
    a.from('b', { ...offer, number: 8 });
    expect(a.take('b', 'snapshotPull')).toMatchObject([{ number: 8, chunk: 0 }]);
  });

  it('is closed by the leader when declined, and repeated only after a delay', () => {
    const a = serving();
    const requestSnapshot = () => {
      const log = { syncedEpoch: 2, epochStarts: [], baseSeq: 0, lastSeq: 0, appliedSeq: 0 };
      a.from('b', { type: 'report', partition: 0, epoch: 2, ...log, wantsSnapshot: true, staged: null });
      a.settle();
      return a.take('b', 'snapshotOffer');
    };
    const [first] = requestSnapshot();
    expect(first).toBeDefined();
    a.from('b', { type: 'snapshotPull', partition: 0, epoch: 2, number: first?.number ?? 0, chunk: 2 });
    expect(a.replica.leader?.peers.get('b')?.snapshot).toBeNull();
    expect(requestSnapshot()).toEqual([]);
    a.pass(2_100);
    expect(requestSnapshot()).toHaveLength(1);
  });
});

describe('a write that is still waiting for a quorum', () => {
  it('is sent after a short delay to the followers that reported a full disk', () => {
    const a = serving();
    a.from('b', { type: 'disk', level: 'lock' });
    expect(outcomeOf(a, 'key')).toBeUndefined();
    a.pass(200);
    expect(a.take('b', 'append').flatMap(({ entries }) => entries)).toEqual([]);
    a.pass(200);
    expect(a.take('b', 'append').flatMap(({ entries }) => entries)).toHaveLength(1);
  });
});

describe('a follower with a full disk', () => {
  it('rejects entries, still grants read leases, and notifies its peers', () => {
    const a = new ScriptedWorker();
    measure(a, 0);
    for (const peer of ['b', 'c']) expect(a.take(peer, 'disk')).toEqual([{ type: 'disk', level: 'none' }]);
    const offered = a.appendMessage({ epoch: 1, previousSeq: 0, commitSeq: 0, entries: [entry(1, 1)] });
    a.from('b', { ...offered, wantsLease: true });
    a.settle();
    expect(a.take('b', 'refusal')).toMatchObject([{ reason: 'busy', lastSeq: 0 }]);
    expect(a.take('b', 'ack')).toMatchObject([{ durableSeq: 0, leaseMs: defaultLimits.readLeaseDurationMs }]);
    expect(a.replica.log.lastSeq).toBe(0);
    measure(a, 100 * gibibyte);
    expect(a.take('b', 'disk')).toEqual([{ type: 'disk', level: 'put' }]);
    a.from('b', a.appendMessage({ epoch: 1, previousSeq: 0, commitSeq: 0, entries: [entry(1, 1)] }));
    a.settle();
    expect(a.take('b', 'ack')).toMatchObject([{ durableSeq: 1 }]);
  });

  it('reports its full disk to a peer that connects later', () => {
    const a = new ScriptedWorker();
    measure(a, 0);
    a.sent.length = 0;
    a.worker.peerConnected({ id: 'b', storeId: 'store-b', bootCount: 2, bootId: 'second' });
    expect(a.take('b', 'disk')).toEqual([{ type: 'disk', level: 'none' }]);
  });

  it('accepts entries while part of the disk space reserve is still free', () => {
    const a = new ScriptedWorker();
    measure(a, 0.75 * reserve);
    expect(a.take('b', 'disk')).toEqual([{ type: 'disk', level: 'lock' }]);
    a.from('b', a.appendMessage({ epoch: 1, previousSeq: 0, commitSeq: 0, entries: [entry(1, 1)] }));
    a.settle();
    expect(a.take('b', 'ack')).toMatchObject([{ durableSeq: 1 }]);
  });
});
