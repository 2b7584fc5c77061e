/** The limits that keep writes and internal records from using the space that deletes need. */
import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { WriteOperation, WriteOutcome } from '../../../core/protocol/model/operation.js';
import type { OperationType } from '../../../core/protocol/model/transaction-operations.js';
import { encodeTransaction } from '../../../core/protocol/model/transaction.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import { buildReplicaReport } from '../../../core/replication/heartbeat.js';
import { retainLogAfterCursor } from '../../../core/replication/state/archive-cursors.js';
import { op } from '../../support/operations.js';
import { entry, ScriptedWorker } from './harness.js';
import { put } from './sample-entries.js';

const reserve = defaultLimits.diskReserveBytes;
const totalBytes = 1e10;

function serving(...options: ConstructorParameters<typeof ScriptedWorker>): ScriptedWorker {
  const a = new ScriptedWorker(...options);
  a.serve(2);
  return a;
}

function transaction(type: OperationType, reads: Uint8Array[] = []): WriteOperation {
  const value = encodeTransaction({ conditions: [], operations: [op(type, '{q}/')], reads });
  return { ...put('{q}/'), type: 'transaction', value };
}

/** Submits a write, commits it with follower `c`, and returns its outcome. */
function submit(a: ScriptedWorker, operation: WriteOperation): WriteOutcome | undefined {
  const outcomes: WriteOutcome[] = [];
  a.worker.write(0, 2, { ...operation }, (outcome) => outcomes.push(outcome));
  a.settle();
  a.from('c', a.ackMessage(2, a.replica.log.lastSeq, a.replica.leader?.round));
  return outcomes[0];
}

function admitted(a: ScriptedWorker, writes: Record<string, WriteOperation>): string[] {
  return Object.entries(writes).flatMap(([name, write]) =>
    submit(a, write)?.type === 'notApplied' ? [] : [name],
  );
}

function compact(a: ScriptedWorker): number {
  for (let step = 0; step < 3; step += 1) {
    a.pass(1_000);
    a.settle();
    for (const done of a.checkpoints.splice(0)) done([{ partition: 0, seq: a.replica.log.appliedSeq }]);
  }
  return a.replica.log.durable.baseSeq;
}

describe('a disk that fills up', () => {
  const lock: WriteOperation = {
    ...put('lock'),
    ttlMs: 1_000,
    precondition: { type: 'ifNoneMatch', versions: null },
  };
  const deletes = ['delete', 'deleteExpired', 'releaseExpired'] as const;
  const updates = ['claim', 'release', 'redrive', 'renew', 'checkpointClock', ...deletes] as const;
  const writes = {
    put: put('key'),
    largeLock: { ...lock, value: new Uint8Array(2_000) },
    lock,
    ...Object.fromEntries(
      (['enqueue', 'increment', ...updates] as const).map((type) => [type, transaction(type)]),
    ),
  };

  it.each([
    [0.9, 'lock', ['lock', ...updates]],
    [0.4, 'update', updates],
    [0.3, 'delete', deletes],
    [0.2, 'none', []],
  ] as const)(
    'with %d of the reserve has the level %s, on the primary or the followers',
    (share, level, names) => {
      const [full, withFullFollowers] = [serving(), serving()];
      full.diskMeasured({ freeBytes: 0 });
      full.diskMeasured({ freeBytes: share * reserve });
      expect(full.take('b', 'disk').at(-1)).toEqual({ type: 'disk', level });
      expect(admitted(full, writes)).toEqual(names);
      for (const peer of ['b', 'c']) withFullFollowers.from(peer, { type: 'disk', level });
      expect(admitted(withFullFollowers, writes)).toEqual(names);
    },
  );

  it.each([
    ['accepts new', 0, 1],
    ['rejects missed', 1, 0],
  ])('%s entries on a follower with less than half of the reserve', (_name, commitSeq, lastSeq) => {
    const a = new ScriptedWorker();
    a.diskMeasured({ freeBytes: 0.4 * reserve, emptyInLogBytes: reserve });
    a.from('b', a.appendMessage({ epoch: 1, previousSeq: 0, commitSeq, entries: [entry(1, 1)] }));
    expect(a.replica.log.lastSeq).toBe(lastSeq);
  });

  it('stops retaining entries for a connected follower, which no longer counts as caught up', () => {
    const a = serving();
    submit(a, put('key'));
    a.diskMeasured({ freeBytes: 0.9 * reserve });
    expect(compact(a)).toBe(0);
    a.diskMeasured({ freeBytes: 0.3 * reserve });
    expect(compact(a)).toBe(1);
    a.pass(5_000);
    expect(buildReplicaReport(a.replica).followers).toMatchObject([{ caughtUp: false }, { caughtUp: true }]);
  });

  it.each([
    ['space runs out', { freeBytes: 0.3 * reserve }],
    [
      'the log reaches its limit',
      { freeBytes: totalBytes / 2, totalBytes, keptInLogBytes: 0.3 * totalBytes },
    ],
  ])('aborts an outgoing snapshot when %s, and offers another later', (_name, space) => {
    const a = serving({ lastSeq: 8, commitSeq: 8, appliedSeq: 8, baseSeq: 8 });
    a.from('b', a.reportMessage(2, {}));
    submit(a, put('key'));
    expect(compact(a)).toBe(8);
    a.diskMeasured(space);
    a.pass(500);
    a.from('b', a.reportMessage(2, {}));
    expect(a.worker.snapshotsBeingSent).toBe(0);
    a.diskMeasured(space);
    expect(compact(a)).toBe(9);
    a.from('b', a.reportMessage(2, {}));
    expect(a.worker.snapshotsBeingSent).toBe(1);
  });
});

it.each([
  [2, false],
  [1, true],
])('a primary opens %i snapshots at once if isWalOversized is %s', (count, isWalOversized) => {
  const a = serving({ lastSeq: 8, commitSeq: 8, appliedSeq: 8, baseSeq: 8 });
  a.diskMeasured({ freeBytes: totalBytes, isWalOversized });
  for (const peer of ['b', 'c']) a.from(peer, a.reportMessage(2, {}));
  expect(a.worker.snapshotsBeingSent).toBe(count);
});

describe('a follower that has missed many entries', () => {
  const mebibyte = 1024 * 1024;
  const large = (count: number, afterSeq = 0) =>
    Array.from({ length: count }, (_, index) =>
      entry(1, afterSeq + index + 1, 'key', new Uint8Array(mebibyte)),
    );

  /** Lets the leader of a new epoch send a sync, and returns whether the follower stored it. */
  function syncs(a: ScriptedWorker, entries: Entry[]): boolean {
    a.from('b', a.appendMessage({ epoch: 2, previousSeq: entries.length, commitSeq: entries.length }));
    a.settle();
    const positions = { partition: 0, epoch: 2, cutTo: 0, previousSeq: 0, snapshotNumber: 0 };
    const epochStarts = [
      { epoch: 1, firstSeq: 1 },
      { epoch: 2, firstSeq: entries.length + 1 },
    ];
    if (a.take('b', 'report').length > 0)
      a.from('b', {
        type: 'sync',
        ...positions,
        entries: entries.map(({ bytes }) => bytes),
        last: true,
        epochStarts,
      });
    a.settle();
    return a.replica.log.syncedEpoch === 2;
  }

  it.each([
    ['stores a sync that fits twice', 40, 0, large(8), true],
    ['rejects a sync that fits only into the WAL', 12, 0, large(8), false],
    ['rejects a sync that would use the end of the reserve', 30, 0, large(8), false],
    ['counts the free blocks of the log', 30, 10, large(8), true],
    ['uses the end of the reserve for a short sync', 8, 0, large(1), true],
    ['leaves the space that the log needs for its metadata', 3, 0, [entry(1, 1)], false],
    ['attempts a sync without entries on a completely full disk', 0, 0, [], true],
  ])('%s', (_name, free, emptyInLog, entries, isStored) => {
    const a = new ScriptedWorker();
    a.diskMeasured({ freeBytes: free * mebibyte, emptyInLogBytes: emptyInLog * mebibyte });
    expect(syncs(a, entries)).toBe(isStored);
  });

  it('retries a rejected sync after a backoff', () => {
    const a = new ScriptedWorker();
    a.diskMeasured({ freeBytes: 12 * mebibyte });
    expect(syncs(a, large(8))).toBe(false);
    a.diskMeasured({ freeBytes: 10 * reserve });
    a.pass(1_000);
    expect(syncs(a, large(8))).toBe(false);
    a.pass(5_000);
    expect(syncs(a, large(8))).toBe(true);
  });

  it('counts the entries that a disk measurement may have missed', () => {
    const a = new ScriptedWorker();
    const space = { freeBytes: 37 * mebibyte, emptyInTableBytes: 10 * reserve };
    const append = () => {
      a.from('b', a.appendMessage({ epoch: 2, previousSeq: 8, commitSeq: 10, entries: large(2, 8) }));
      return a.replica.log.lastSeq;
    };
    a.diskMeasured(space);
    expect(syncs(a, large(8))).toBe(true);
    a.diskMeasured(space);
    expect(append()).toBe(8);
    a.diskMeasured(space);
    expect(append()).toBe(10);
  });
});

describe('idempotency records', () => {
  const reading = transaction('increment', [Buffer.from('{q}value')]);
  const writes = {
    withoutKey: reading,
    put: { ...put('key'), idempotencyKey: 'a' },
    reading: { ...reading, idempotencyKey: 'b' },
  };

  function fill(a: ScriptedWorker, share: number): void {
    a.diskMeasured({ freeBytes: totalBytes / 2, totalBytes });
    a.idempotencyBytes = share * totalBytes;
    a.pass(1_000);
  }

  it.each([
    [0.12, ['withoutKey', 'put', 'reading']],
    [0.13, ['withoutKey', 'put']],
    [0.26, ['withoutKey']],
  ])('that use %d of the disk admit %j', (share, names) => {
    const a = serving();
    fill(a, share);
    expect(admitted(a, writes)).toEqual(names);
  });

  it('answer a retry at their limit and on a full disk', () => {
    const a = serving();
    submit(a, writes.put);
    fill(a, 0.3);
    expect(submit(a, writes.reading)).toMatchObject({ reason: 'overloaded' });
    a.diskMeasured({ freeBytes: 0 });
    expect(submit(a, writes.put)).toMatchObject({ type: 'applied', replayed: true });
  });

  it('age without log entries', () => {
    const a = serving();
    const logTimeAfter = (ms: number) => {
      a.pass(ms);
      return a.cleanup?.replicas[0]?.logTime ?? NaN;
    };
    const before = logTimeAfter(1_000);
    expect(logTimeAfter(5_000)).toBe(before + 5_000);
  });
});

describe('log compaction on a disk that is short of space', () => {
  const smallReserve = 1_600_000;

  /** Returns a primary with ten entries that all replicas have stored. */
  function withEntries(valueBytes: number): ScriptedWorker {
    const a = serving({}, { diskReserveBytes: smallReserve });
    for (let index = 0; index < 10; index += 1)
      submit(a, { ...put(`key${index}`), value: new Uint8Array(valueBytes) });
    a.from('b', a.ackMessage(2, 10));
    a.pass(100);
    a.settle();
    return a;
  }

  it.each([
    { freeBytes: 1.9 * smallReserve },
    { freeBytes: 0.9 * smallReserve },
    { freeBytes: 0 },
    { freeBytes: totalBytes / 2, totalBytes, keptInLogBytes: 0.2 * totalBytes },
  ])('waits only for a backup with a small backlog: %j', (space) => {
    const [small, large] = [100, 200_000].map((valueBytes) => {
      const a = withEntries(valueBytes);
      retainLogAfterCursor(a.replica, { readSeq: 4 });
      a.diskMeasured(space);
      return compact(a);
    });
    expect(small).toBeLessThanOrEqual(4);
    expect(large).toBeGreaterThan(4);
  });

  it.each([
    { reader: 'history', freeBytes: 1.9 * smallReserve, readSeq: Infinity, compactedSeq: 8 },
    { reader: 'a stalled backup', freeBytes: 0.9 * smallReserve, readSeq: 4, compactedSeq: 10 },
  ])(
    'counts the disk space of small entries that $reader retains',
    ({ freeBytes, readSeq, compactedSeq }) => {
      const a = withEntries(100);
      retainLogAfterCursor(a.replica, { readSeq });
      const bytesAfter = Array.from({ length: 11 }, (_, seq) => (10 - seq) * 200_000);
      a.diskMeasured({ freeBytes, logSpace: new Map([[0, { baseSeq: 0, step: 1, bytesAfter }]]) });
      expect(compact(a)).toBe(compactedSeq);
    },
  );

  it.each([
    { freeShare: 1.9, compactedSeq: 7 },
    { freeShare: 1.1, compactedSeq: 10 },
  ])(
    'keeps a backlog only if it fits above the reserve ($freeShare reserves free)',
    ({ freeShare, compactedSeq }) => {
      const a = withEntries(100);
      retainLogAfterCursor(a.replica, { readSeq: 7 });
      const bytesAfter = Array.from({ length: 11 }, (_, seq) => ((10 - seq) * smallReserve) / 8);
      const logSpace = new Map([[0, { baseSeq: 0, step: 1, bytesAfter }]]);
      a.diskMeasured({ freeBytes: freeShare * smallReserve, logSpace });
      expect(compact(a)).toBe(compactedSeq);
    },
  );

  it('retains the latest history until the disk is full', () => {
    const a = withEntries(90_000);
    a.diskMeasured({ freeBytes: 1.9 * smallReserve });
    expect(compact(a)).toBe(6);
    a.diskMeasured({ freeBytes: 0.9 * smallReserve });
    expect(compact(a)).toBe(10);
  });
});

it('a worker whose table cannot grow reports a full disk until it has applied its log, and accepts deletes', () => {
  const a = serving();
  a.tableCapacity = 0;
  submit(a, put('key'));
  for (let step = 0; step < 30; step += 1) {
    a.pass(100);
    a.settle();
  }
  expect(new Set(a.take('b', 'disk').map(({ level }) => level))).toEqual(new Set(['lock']));
  expect(admitted(a, { put: put('other'), delete: transaction('delete') })).toEqual(['delete']);
  a.tableCapacity = Infinity;
  compact(a);
  expect(admitted(a, { put: put('other') })).toEqual(['put']);
});

it.each([
  { lastSeq: 10, bytesPerEntry: 100, ageMs: 100_000, compactedSeq: 0 },
  { lastSeq: 2, bytesPerEntry: 4_000, ageMs: 100_000, compactedSeq: 0 },
  { lastSeq: 10, bytesPerEntry: 4_000, ageMs: 100_000, compactedSeq: 7 },
  { lastSeq: 10, bytesPerEntry: 4_000, ageMs: 60_000, compactedSeq: 0 },
])(
  'the history budget counts the measured disk space of entries, except recent ones: %j',
  ({ lastSeq, bytesPerEntry, ageMs, compactedSeq }) => {
    const bytesAfter = Array.from({ length: lastSeq + 1 }, (_, seq) => (lastSeq - seq) * bytesPerEntry);
    const estimate = { baseSeq: 0, step: 1, bytesAfter };
    const a = serving({}, { historyBytes: 12_000 });
    for (let index = 0; index < 10; index += 1) submit(a, put(`key${index}`));
    a.from('b', a.ackMessage(2, 10));
    a.pass(100);
    a.settle();
    a.diskMeasured({ freeBytes: totalBytes, logSpace: new Map([[0, estimate]]) });
    compact(a);
    a.pass(ageMs);
    // Logs are compacted at checkpoints, which only follow writes.
    submit(a, put('later'));
    expect(compact(a)).toBe(compactedSeq);
  },
);
