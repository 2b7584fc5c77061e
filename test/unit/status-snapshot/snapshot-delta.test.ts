import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import type {
  ClusterSnapshot,
  EventSnapshot,
  LatencyTimeSlot,
} from '../../../core/status-snapshot/cluster-snapshot.js';
import { applySnapshotDelta, diffSnapshots } from '../../../core/status-snapshot/snapshot-delta.js';
import {
  encodePartitionSnapshot,
  decodePartitionSnapshot,
} from '../../../core/status-snapshot/partition-encoding.js';
import { emptySnapshot } from './snapshots.js';

const event = (id: number): EventSnapshot => ({
  id,
  at: id,
  severity: 'info',
  reason: 'R',
  text: `event ${id}`,
});
const slot = (number: number, writes: number): LatencyTimeSlot => ({
  slot: number,
  writes,
  failed: 0,
  p50: 1,
  p99: 2,
});

/** Pairs of successive snapshots whose histories grow at the end and are truncated at the front. */
const snapshots = fc
  .record({
    before: fc.array(fc.constantFrom('f1:0:0,1:', 'u2:1:0,1:2', 'F3:2:1,2:'), { maxLength: 12 }),
    after: fc.array(fc.constantFrom('f1:0:0,1:', 'u2:1:0,1:2', 'F3:2:1,2:'), { maxLength: 12 }),
    eventCounts: fc.tuple(fc.nat(6), fc.nat(6)),
    kept: fc.nat(8),
    slotCounts: fc.tuple(fc.nat(6), fc.nat(6)),
    newestWrites: fc.tuple(fc.nat(3), fc.nat(3)),
    ages: fc.tuple(fc.array(fc.nat(9), { maxLength: 3 }), fc.array(fc.nat(9), { maxLength: 3 })),
  })
  .map((drawn): [ClusterSnapshot, ClusterSnapshot] => {
    const eventsOf = (count: number) => Array.from({ length: count }, (_, index) => event(index + 1));
    const slotsOf = (count: number, writes: number) =>
      Array.from({ length: count }, (_, index) => slot(index, index === count - 1 ? writes : 1));
    const more = drawn.eventCounts[0] + drawn.eventCounts[1];
    const before = {
      ...emptySnapshot(),
      partitions: drawn.before,
      events: eventsOf(drawn.eventCounts[0]),
      ages: drawn.ages[0],
    };
    before.latency.slots = slotsOf(drawn.slotCounts[0], drawn.newestWrites[0]);
    const after = {
      ...emptySnapshot(),
      at: 1,
      partitions: drawn.after,
      events: eventsOf(more).slice(-drawn.kept || more),
      ages: drawn.ages[1],
    };
    const slots = slotsOf(drawn.slotCounts[0] + drawn.slotCounts[1], drawn.newestWrites[1]);
    after.latency.slots = slots.slice(-drawn.kept || slots.length);
    return [before, after];
  });

describe('a delta between two status snapshots', () => {
  it('transforms the first snapshot into the second', async () => {
    await fc.assert(
      fc.property(snapshots, ([before, after]) => {
        const change = diffSnapshots(before, after);
        if (change === null) expect({ ...before, at: 1 }).toEqual(after);
        else expect(applySnapshotDelta(before, structuredClone(change))).toEqual(after);
      }),
    );
  });

  it('omits unchanged fields', () => {
    const before = { ...emptySnapshot(), partitions: ['f1:0:0:', 'f1:1:1:'] };
    expect(diffSnapshots(before, { ...structuredClone(before), at: 99 })).toBeNull();
    const change = diffSnapshots(before, { ...before, at: 5, partitions: ['f1:0:0:', 'l1:1:1:'] });
    expect(change).toEqual({ at: 5, partitions: { count: 2, changed: { 1: 'l1:1:1:' } } });
  });
});

describe('the text form of a partition', () => {
  const index = fc.integer({ min: -1, max: 1_023 });
  const partition = fc.record({
    state: fc.constantFrom('unreported', 'full', 'under', 'leaderless', 'noQuorum', 'new'),
    moving: fc.boolean(),
    epoch: fc.nat(),
    primary: index,
    voters: fc.array(index, { maxLength: 7 }),
    learners: fc.array(index, { maxLength: 2 }),
  });

  it('round-trips', async () => {
    await fc.assert(
      fc.property(partition, (snapshot) =>
        expect(decodePartitionSnapshot(encodePartitionSnapshot(snapshot))).toEqual(snapshot),
      ),
    );
  });
});
