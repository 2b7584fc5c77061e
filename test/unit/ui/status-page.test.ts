/** Tests the client-side logic of the status page: chart geometry, key lookup and formatting. */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import type { PartitionSnapshot } from '../../../core/status-snapshot/cluster-snapshot.js';
import { partitionOf } from '../../../core/ring/hash.js';
import { locateKey } from '../../../ui/status/key-location.js';
import {
  latencyToY,
  latencyScale,
  splitAtLatencyGaps,
  formatLatencyTick,
} from '../../../ui/status/latency-scale.js';
import {
  ringCenterCoordinate,
  partitionAfterKeyPress,
  pointOnCircle,
  findMatchingIndexRanges,
  segmentIndexAtPoint,
  maxRingSegments,
  groupIntoSegments,
  segmentStartAngle,
} from '../../../ui/status/ring-geometry.js';
import {
  formatBackupStatus,
  describePartition,
  operationProgress,
  abbreviateWorkerId,
  operationDescription,
  operationTitle,
} from '../../../ui/status/state-labels.js';
import {
  formatBytes,
  formatDuration,
  formatLatency,
  formatList,
  formatTime,
} from '../../../ui/components/format.js';

const powerOfTwo = fc.integer({ min: 0, max: 16 }).map((power) => 2 ** power);

describe('the ring diagram', () => {
  it('finds the segment that is drawn at a point', async () => {
    await fc.assert(
      fc.property(powerOfTwo, fc.double({ min: 0, max: 0.999, noNaN: true }), (partitionCount, share) => {
        const partitions = Array.from({ length: partitionCount }, (_, partition) => partition);
        const segments = groupIntoSegments(partitions);
        const count = segments.length;
        expect(count).toBeLessThanOrEqual(maxRingSegments);
        expect(segments.flat()).toEqual(partitions);
        const index = Math.floor(share * count);
        const [x, y] = pointOnCircle(segmentStartAngle(index + 0.5, count), 150);
        expect(segmentIndexAtPoint(x, y, count)).toBe(index);
      }),
    );
    expect(segmentIndexAtPoint(ringCenterCoordinate, 10, 256)).toBeNull();
    expect(segmentIndexAtPoint(ringCenterCoordinate + 100, ringCenterCoordinate, 0)).toBeNull();
  });

  it('merges adjacent segments', () => {
    const row = [true, true, false, true];
    expect(findMatchingIndexRanges(row.length, (index) => row[index] === true)).toEqual([
      { from: 0, to: 2 },
      { from: 3, to: 4 },
    ]);
    expect(findMatchingIndexRanges(0, () => true)).toEqual([]);
  });

  it('supports keyboard navigation with wraparound', () => {
    expect(partitionAfterKeyPress('ArrowRight', -1, 255)).toBe(0);
    expect(partitionAfterKeyPress('ArrowRight', 255, 255)).toBe(0);
    expect(partitionAfterKeyPress('ArrowLeft', 0, 255)).toBe(255);
    expect(partitionAfterKeyPress('PageUp', 3, 255)).toBe(19);
    expect(partitionAfterKeyPress('End', 3, 255)).toBe(255);
    expect(partitionAfterKeyPress('a', 3, 255)).toBeNull();
  });
});

describe('the key lookup', () => {
  it('computes the same partition as the workers', async () => {
    await fc.assert(
      fc.property(
        fc.string({ unit: 'grapheme', minLength: 1, maxLength: 80 }),
        powerOfTwo,
        (key, partitionCount) => {
          fc.pre(!key.includes('\0'));
          const partition = partitionOf(new TextEncoder().encode(key), partitionCount);
          expect(locateKey(key, partitionCount)).toMatchObject({ type: 'found', partition });
        },
      ),
    );
  });

  it('reports the hash tag, and rejects invalid keys', () => {
    expect(locateKey('user-{42}/cart', 256)).toMatchObject({ tag: '42' });
    expect(locateKey('user-{42}/cart', 256)).toMatchObject({ ...locateKey('{42}', 256) });
    expect(locateKey('a{}b', 256)).toMatchObject({ tag: null });
    expect(locateKey('', 256)).toEqual({ type: 'none' });
    expect(locateKey('é'.repeat(513), 256)).toMatchObject({ type: 'refused' });
    expect(locateKey('é'.repeat(512), 256)).toMatchObject({ type: 'found' });
    expect(locateKey('key', 0)).toEqual({ type: 'refused', reason: 'The ring is not initialized yet.' });
  });
});

describe('the latency chart', () => {
  const slot = (number: number, p50: number | null, p99: number | null) => ({
    ...{ slot: number, writes: 1, failed: 0, p50, p99 },
  });

  it('has a scale that covers all values and at least one power of ten', () => {
    expect(latencyScale([])).toEqual({ low: -1, high: 2 });
    expect(latencyScale([slot(1, 2, 3)])).toEqual({ low: 0, high: 1 });
    expect(latencyScale([slot(1, 0.3, 1_400)])).toEqual({ low: -1, high: 4 });
    expect(latencyScale([slot(1, 1, 1)])).toEqual({ low: 0, high: 1 });
    expect(latencyToY(10, { low: 0, high: 2 })).toBeCloseTo(0.5);
    expect([latencyToY(0, { low: 0, high: 2 }), latencyToY(1e9, { low: 0, high: 2 })]).toEqual([0, 1]);
    expect([formatLatencyTick(-1), formatLatencyTick(2), formatLatencyTick(4)]).toEqual([
      '0.1 ms',
      '100 ms',
      '10 s',
    ]);
  });

  it('draws no line across a period without writes', () => {
    const found = splitAtLatencyGaps([
      slot(1, 1, 1),
      slot(2, 1, 1),
      slot(4, 1, 1),
      slot(5, null, null),
      slot(6, 1, 1),
    ]);
    expect(found.map((range) => range.map(({ slot: number }) => number))).toEqual([[1, 2], [4], [6]]);
  });
});

describe('text formatting on the status page', () => {
  it('abbreviates latencies, durations, sizes and names', () => {
    expect([
      formatLatency(null),
      formatLatency(0.347),
      formatLatency(4.26),
      formatLatency(213.4),
      formatLatency(1_234),
    ]).toEqual([...['–', '0.35 ms', '4.3 ms', '213 ms', '1.2 s']]);
    expect([
      formatDuration(430),
      formatDuration(61_000),
      formatDuration(600_000),
      formatDuration(3e7),
      formatDuration(3e8),
    ]).toEqual([...['0.4 s', '61 s', '10 min', '8 h', '3 d']]);
    expect([
      formatBytes(0),
      formatBytes(999),
      formatBytes(999_600),
      formatBytes(7.34e8),
      formatBytes(1.25e12),
    ]).toEqual([...['0 B', '999 B', '1.0 MB', '734 MB', '1.3 TB']]);
    expect([abbreviateWorkerId('kv-worker-12'), abbreviateWorkerId('alpha')]).toEqual(['12', 'alp']);
    expect([formatList([]), formatList(['a']), formatList(['a', 'b', 'c'])]).toEqual(['', 'a', 'a, b and c']);
  });

  it('describes the progress of ongoing cluster operations', () => {
    const work = { kind: 'absence', worker: 'b', partitions: 64, done: 0, lagEntries: 0 } as const;
    expect(operationTitle({ ...work, elapsedMs: 1_000, remainingMs: 59_000 })).toBe('b is unavailable');
    expect(operationDescription({ ...work, elapsedMs: 12_000, remainingMs: 48_000 })).toBe(
      'for 12 s; 64 replicas will be rebuilt on other workers in 48 s',
    );
    expect(operationDescription({ ...work, elapsedMs: 12_000, remainingMs: null })).toContain(
      'no other worker can host',
    );
    expect(operationProgress({ ...work, elapsedMs: 15_000, remainingMs: 45_000 })).toBe(0.25);
    const copy = {
      ...work,
      kind: 'copy',
      worker: 'd',
      elapsedMs: null,
      remainingMs: null,
      done: 16,
    } as const;
    expect([operationTitle(copy), operationDescription(copy), operationProgress(copy)]).toEqual([
      ...['Copying 64 partitions to d', '16 of 64 in sync', 0.25],
    ]);
  });

  it('describes the state of a partition', () => {
    const workers = ['a', 'b', 'c', 'd'].map((id) => ({ id }));
    const found: PartitionSnapshot = {
      ...{ state: 'under', moving: true, epoch: 7, primary: 1, voters: [0, 1, 2], learners: [3] },
    };
    expect(describePartition(0, found, workers)).toBe(
      'Partition 0: under-replicated, moving. Primary b, followers a and c; learners d. Epoch 7.',
    );
    expect(describePartition(9, undefined, workers)).toBe('Partition 9 does not exist');
  });

  it('shows the age of the latest backup and formats timestamps', () => {
    const now = new Date(2026, 11, 18, 3, 0, 40).getTime();
    const backup = {
      state: 'good',
      message: 'Backups are healthy',
      lastSuccessBytes: 1,
      recoveryWindow: null,
    } as const;
    expect(formatBackupStatus({ ...backup, lastSuccessAtMs: now - 7_200_000 }, now)).toBe(
      'Last success 2 h ago. Backups are healthy.',
    );
    expect(formatBackupStatus({ ...backup, lastSuccessAtMs: 0 }, now)).toBe('Backups are healthy.');
    expect(formatTime(now - 60_000, now)).toBe('02:59:40');
    expect(formatTime(new Date(2026, 11, 3).getTime(), now)).toBe('Dec 3 00:00:00');
  });
});
