import { describe, expect, it } from '@jest/globals';
import { encodeEntry, type Entry } from '../../../core/protocol/wire/log-entry.js';
import type { PartitionRecord, RingRecord } from '../../../core/ring/ring-record.js';
import { checksum } from '../../../platform/checksum.js';
import { keyBytes } from '../../simulation/client.js';
import {
  ProtocolInvariants,
  type ReplicaMemoryState,
} from '../../simulation/checkers/protocol-invariants.js';
import type { LogView } from '../../simulation/storage/storage-engine.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';

const voters = ['w1', 'w2', 'w3'].map((id) => ({ id, storeId: `store-${id}` }));

function record(epoch: number, attempt: number, primary = 'w1'): PartitionRecord {
  return {
    epoch,
    attempt,
    primary: { id: primary, storeId: `store-${primary}`, bootCount: 1 },
    voters,
    learners: [],
  };
}

function ring(version: number, ...partitions: PartitionRecord[]): RingRecord {
  const epochCounter = Math.max(...partitions.map(({ attempt }) => attempt));
  const shape = {
    formatVersion: oldestDataFormat,
    clusterId: 'c',
    partitionCount: 1,
    replicationFactor: 3,
    members: {},
  };
  return { ...shape, version, epochCounter, partitions };
}

function entry(epoch: number, seq: number, value = 'v', idempotencyKey = ''): Entry {
  const content = { kind: 'put' as const, version: { epoch, seq }, logTime: 1, created: true };
  const texts = { contentType: '', idempotencyKey };
  return encodeEntry({ ...content, ...texts, key: keyBytes('k'), value: keyBytes(value) }, checksum);
}

function view(syncedEpoch: number, lastSeq: number, changes: Partial<LogView> = {}): LogView {
  const epochStarts = [{ epoch: 1, firstSeq: 1 }];
  if (syncedEpoch > 1) epochStarts.push({ epoch: syncedEpoch, firstSeq: 3 });
  return {
    partition: 0,
    promisedEpoch: syncedEpoch,
    syncedEpoch,
    epochStarts,
    baseSeq: 0,
    lastSeq,
    lostLog: false,
    ...changes,
  };
}

/**
 * Returns a checker in which the ring has confirmed epoch 1, and two of three voters have entries 1 and 2.
 */
function committedTwo(mayRepeat?: (idempotencyKey: string) => boolean): ProtocolInvariants {
  const checker = new ProtocolInvariants(mayRepeat);
  checker.ringSwapped(null, ring(1, record(0, 1)));
  for (const { storeId } of voters) checker.logWritten(storeId, 0, view(1, 0), []);
  checker.ringSwapped(ring(1, record(0, 1)), ring(2, record(1, 1)));
  for (const id of ['w1', 'w2']) checker.logWritten(`store-${id}`, 0, view(1, 2), [entry(1, 1), entry(1, 2)]);
  return checker;
}

const run = { id: 'w1', storeId: 'store-w1', bootCount: 1, bootId: 'run-1' };
const state: ReplicaMemoryState = {
  partition: 0,
  servingEpoch: 1,
  promisedEpoch: 1,
  syncedEpoch: 1,
  lastSeq: 2,
  commitSeq: 2,
  appliedSeq: 2,
};

describe('the protocol invariant checker', () => {
  it('accepts a normal sequence of writes, commits and reconfigurations of a partition', () => {
    const checker = committedTwo();
    expect(checker.committedSeq(0)).toBe(2);
    expect(checker.isCommitted(0, { epoch: 1, seq: 2 })).toBe(true);
    expect(checker.isCommitted(0, { epoch: 1, seq: 3 })).toBe(false);
    checker.applied('store-w1', 0, [entry(1, 1), entry(1, 2)]);
    checker.observeMemoryState(run, state);
    checker.ringSwapped(ring(2, record(1, 1)), ring(3, record(1, 2)));
    for (const id of ['w2', 'w3']) checker.logWritten(`store-${id}`, 0, view(2, 2), []);
    checker.ringSwapped(ring(3, record(1, 2)), ring(4, record(2, 2, 'w2')));
  });

  it('finds a request that is committed twice, unless its idempotency record had expired', () => {
    const again = [entry(1, 3, 'v', 'i'), entry(1, 4, 'v', 'i')];
    const commit = (checker: ProtocolInvariants) => {
      for (const id of ['w1', 'w2']) checker.logWritten(`store-${id}`, 0, view(1, 4), again);
    };
    expect(() => commit(committedTwo())).toThrow('i is committed at 3 and at 4');
    commit(committedTwo((idempotencyKey) => idempotencyKey === 'i'));
  });

  const findings: [string, RegExp, (checker: ProtocolInvariants) => void][] = [
    [
      'a commit position that no majority holds',
      /commit position is 3/,
      (checker) => checker.observeMemoryState(run, { ...state, commitSeq: 3 }),
    ],
    [
      'more applied than committed',
      /applied 2 beyond the commit position 1/,
      (checker) => checker.observeMemoryState(run, { ...state, commitSeq: 1 }),
    ],
    [
      'an entry applied that is not committed',
      /not committed/,
      (checker) => checker.applied('store-w1', 0, [entry(1, 3)]),
    ],
    [
      'an applied entry that differs from the committed one',
      /not committed/,
      (checker) => checker.applied('store-w1', 0, [entry(2, 2)]),
    ],
    [
      'two different entries with one position',
      /two different entries/,
      (checker) => checker.logWritten('store-w3', 0, view(1, 2), [entry(1, 2, 'x')]),
    ],
    [
      'a promise that decreases',
      /promise decreased/,
      (checker) => checker.logWritten('store-w1', 0, view(1, 2, { promisedEpoch: 0 }), []),
    ],
    ['a promise that is lost', /promise was lost/, (checker) => checker.logWritten('store-w1', 0, null, [])],
    [
      'a synced epoch that decreases',
      /synced epoch decreased/,
      (checker) => {
        checker.logWritten('store-w3', 0, view(2, 2), []);
        checker.logWritten('store-w3', 0, view(1, 2, { promisedEpoch: 2 }), []);
      },
    ],
    [
      'a truncation within the synced epoch',
      /truncated from 2 to 1/,
      (checker) => checker.logWritten('store-w1', 0, view(1, 1), []),
    ],
    [
      'two start positions for one epoch',
      /two start positions/,
      (checker) => {
        checker.logWritten('store-w2', 0, view(2, 2), []);
        checker.logWritten('store-w3', 0, view(2, 2, { epochStarts: [{ epoch: 2, firstSeq: 1 }] }), []);
      },
    ],
    [
      'a primary that serves below its promise',
      /below its promise/,
      (checker) => checker.observeMemoryState(run, { ...state, promisedEpoch: 2 }),
    ],
    [
      'serving in an epoch that is not in the ring',
      /not in the ring/,
      (checker) => checker.observeMemoryState(run, { ...state, servingEpoch: 2, promisedEpoch: 2 }),
    ],
    [
      'serving under another boot count',
      /has a different primary/,
      (checker) => checker.observeMemoryState({ ...run, bootCount: 2 }, state),
    ],
    [
      'two primaries in one epoch',
      /two primaries/,
      (checker) => {
        checker.observeMemoryState(run, state);
        checker.observeMemoryState({ ...run, bootId: 'run-2' }, state);
      },
    ],
    [
      'a configuration whose voters lack committed entries',
      /only 1 of 3 voters hold/,
      (checker) => {
        checker.ringSwapped(ring(2, record(1, 1)), ring(3, record(1, 2)));
        checker.logWritten('store-w1', 0, view(2, 2), []);
        checker.logWritten('store-w3', 0, view(2, 1), []);
        checker.ringSwapped(ring(3, record(1, 2)), ring(4, record(2, 2)));
      },
    ],
    [
      'a configuration that overwrites a committed entry',
      /a different entry/,
      (checker) => {
        checker.ringSwapped(ring(2, record(1, 1)), ring(3, record(1, 2)));
        const epochStarts = [
          { epoch: 1, firstSeq: 1 },
          { epoch: 2, firstSeq: 2 },
        ];
        for (const id of ['w2', 'w3'])
          checker.logWritten(`store-${id}`, 0, view(2, 2, { epochStarts }), [entry(2, 2)]);
        checker.ringSwapped(ring(3, record(1, 2)), ring(4, record(2, 2, 'w2')));
      },
    ],
    [
      'a ring version that is skipped',
      /version went from/,
      (checker) => checker.ringSwapped(ring(2, record(1, 1)), ring(4, record(1, 1))),
    ],
    [
      'an epoch that decreases',
      /epoch decreased/,
      (checker) => checker.ringSwapped(ring(2, record(2, 2)), ring(3, record(1, 2))),
    ],
    [
      'an epoch confirmed despite a newer pending reconfiguration',
      /committed while epoch \d+ was pending/,
      (checker) => checker.ringSwapped(ring(2, record(1, 3)), ring(3, record(2, 3))),
    ],
    [
      'a reconfiguration that reuses an epoch',
      /was allocated before/,
      (checker) =>
        checker.ringSwapped(
          { ...ring(2, record(1, 1)), epochCounter: 5 },
          { ...ring(3, record(1, 2)), epochCounter: 5 },
        ),
    ],
    [
      'an epoch counter that decreases',
      /counter decreased/,
      (checker) => checker.ringSwapped({ ...ring(2, record(1, 1)), epochCounter: 5 }, ring(3, record(1, 1))),
    ],
    [
      'an identity that changes within its epoch',
      /changed within epoch/,
      (checker) => checker.ringSwapped(ring(2, record(1, 1)), ring(3, record(1, 1, 'w2'))),
    ],
    [
      'a primary that is not a voter',
      /not a voter/,
      (checker) => checker.ringSwapped(ring(2, record(1, 2)), ring(3, record(2, 2, 'w9'))),
    ],
  ];

  it.each(findings)('finds %s', (_name, message, violate) => {
    const checker = committedTwo();
    expect(() => violate(checker)).toThrow(message);
  });
});
