import { describe, expect, it } from '@jest/globals';
import {
  selectRecoveryPoint,
  selectCandidateTimelines,
  type StoredBackup,
  type RecoveryTarget,
} from '../../../core/backup/select-recovery-point.js';
import type { RestorePoint } from '../../../core/backup/restore-point.js';
import type { Manifest } from '../../../core/backup/manifest.js';
import { groupByTimeline } from '../../../core/backup/timelines.js';
import { formatRestoreSpec, parseRestoreSpec } from '../../../core/backup/restore-spec.js';
import { latestDataFormat } from '../../../core/ring/data-format.js';

/** The contents of one timeline directory, by time in seconds. */
interface StateDescription {
  backups?: number[];
  partial?: number[];
  unreadable?: number[];
  marks?: number[];
  dataFormat?: number;
}

function backupOf(timeline: string, second: number, changes: Partial<Manifest>): StoredBackup {
  const [clusterId, life] = timeline.split('/');
  const manifest = {
    ...{ id: String(second), clusterId, life, release: '9', startedAtMs: second * 1_000, highestEpoch: 1 },
    ...{ mark: { wallMs: second * 1_000 }, partitionCount: 0, partitions: [], ...changes },
  } as Manifest;
  return { directory: `${timeline}/backups/${second}`, manifest };
}

/** Returns the selected backup directory and time, or the reason for rejection. `desired.at` is in seconds. */
function chosen(target: Record<string, StateDescription>, desired: Partial<RecoveryTarget> = {}): string {
  const summaries = Object.entries(target);
  const backups = summaries.flatMap(
    ([directory, { backups: good = [], partial = [], dataFormat = latestDataFormat() }]) => [
      ...good.map((second) => backupOf(directory, second, { outcome: 'good', dataFormat })),
      ...partial.map((second) => backupOf(directory, second, { outcome: 'partial', dataFormat })),
    ],
  );
  const unreadable = summaries.flatMap(([directory, { unreadable: seconds = [] }]) =>
    seconds.map((second) => ({
      directory: `${directory}/backups/${second}`,
      startedAtMs: second * 1_000,
      reason: `${second} is corrupt`,
    })),
  );
  const ranges = summaries.flatMap(([directory, { marks: seconds }]) => {
    if (seconds === undefined) return [];
    const restorePoints = seconds.map((second, index) => ({
      name: `${directory}/${second}`,
      number: index + 1,
      wallMs: second * 1_000,
    }));
    const last = {
      first: 1,
      fromEpoch: 1,
      wallMs: restorePoints.at(-1)?.wallMs,
      partitions: [],
    } as unknown as RestorePoint;
    return { directory, restorePoints, last };
  });
  const restorePoints = new Map(ranges.map((range) => [range.directory, range.restorePoints]));
  const request = {
    store: '',
    backup: '',
    ...desired,
    ...(desired.at === undefined ? {} : { at: desired.at * 1_000 }),
  };
  const time = (wallMs: number) => `${wallMs / 1_000}s`;
  const scope = selectCandidateTimelines(
    groupByTimeline({ backups, unreadable, restorePoints }),
    request,
    time,
  );
  if ('refused' in scope) return scope.refused;
  const point = selectRecoveryPoint(
    scope,
    request.isPrefixRestore === true && desired.at === undefined ? [] : ranges,
    request,
    time,
  );
  return 'refused' in point ? point.refused : `${point.backup.directory} at ${time(point.wallMs)}`;
}

describe('selecting a backup within one timeline', () => {
  const target = { 'shop/a': { backups: [10, 20], partial: [30], marks: [5, 15, 25] } };

  it.each([
    [{}, 'shop/a/backups/20 at 25s'],
    [{ at: 17 }, 'shop/a/backups/10 at 15s'],
    [{ at: 27 }, '27s cannot be restored'],
    [{ backup: '20' }, 'shop/a/backups/20 at 20s'],
    [{ backup: '30' }, 'shop/a/backups/30 at 30s'],
    [{ backup: '10', at: 25 }, 'shop/a/backups/10 at 25s'],
    [{ backup: '1' }, 'the newest is 30'],
    [{ isPrefixRestore: true }, 'shop/a/backups/20 at 20s'],
    [{ isPrefixRestore: true, at: 27 }, 'shop/a/backups/20 at 25s'],
    [{ isPrefixRestore: true, at: 7 }, 'no backup is as old as 7s'],
  ])('%j: %s', (desired, expected) => {
    expect(chosen(target, desired)).toContain(expected);
  });

  it('rejects a backup in the data format of a newer release', () => {
    for (const desired of [{}, { backup: '10' }])
      expect(chosen({ 'shop/a': { backups: [10], dataFormat: latestDataFormat() + 1 } }, desired)).toContain(
        'release 9',
      );
  });

  it.each([
    [{}, '30 is corrupt'],
    [{ isPrefixRestore: true, at: 35 }, '30 is corrupt'],
    [{ backup: '30' }, '30 is corrupt'],
    [{ backup: '20' }, 'at 20s'],
    [{ isPrefixRestore: true, at: 25 }, 'at 20s'],
  ])('does not skip an unreadable backup: %j', (desired, expected) => {
    expect(chosen({ 'shop/a': { backups: [20], unreadable: [10, 30] } }, desired)).toContain(expected);
  });
});

describe('selecting a backup when several clusters share a backup target', () => {
  const target = { 'shop/a': { backups: [30] }, 'bank/b': { backups: [20, 30], unreadable: [40] } };

  it.each([
    [{}, 'bank (last written 40s), shop (last written 30s)'],
    [{ store: 'shop' }, 'shop/a/backups/30'],
    [{ store: 'other' }, 'There is no finished backup of other. The target has backups of bank, shop.'],
    [{ defaultStore: 'shop' }, 'shop/a/backups/30'],
    [{ defaultStore: 'other' }, '2 clusters'],
    [{ defaultStore: 'shop', store: 'bank' }, '40 is corrupt'],
    [{ defaultStore: 'shop', backup: '20' }, 'bank/b/backups/20'],
    [{ backup: '30' }, '--backup: shop/a/backups/30, bank/b/backups/30'],
    [{ backup: 'bank/b/backups/30' }, 'bank/b/backups/30 at 30s'],
  ])('%j: %s', (desired, expected) => {
    expect(chosen(target, desired)).toContain(expected);
  });

  it('reports an ambiguous choice even if all manifests of one of the clusters are unreadable', () => {
    expect(chosen({ 'shop/a': { backups: [10] }, 'bank/b': { unreadable: [5] } })).toContain('2 clusters');
  });

  it('selects the only cluster that has backups if the default cluster has none yet', () => {
    expect(chosen({ 'shop/a': { backups: [10] } }, { defaultStore: 'new' })).toBe('shop/a/backups/10 at 10s');
  });
});

describe('selecting the latest backup when restores have created several timelines', () => {
  const production = { backups: [10], marks: [9, 15, 25, 40] };

  it.each([
    ['has the newest backup', { backups: [20], marks: [19, 21] }],
    ['outlives production', { backups: [20], marks: [19, 50] }],
    ['has no log', { backups: [20] }],
    ['has only a corrupt manifest', { unreadable: [20] }],
  ])('refuses to choose if a clone %s', (_name, clone) => {
    const target = { 'shop/production': production, 'shop/clone': clone };
    for (const desired of [
      {},
      { at: 25 },
      { isPrefixRestore: true },
      { store: 'shop' },
      { defaultStore: 'shop' },
    ])
      expect(chosen(target, desired)).toMatch(/^(?=.*production \(9s to 40s\))(?=.*clone \()/);
    expect(chosen(target, { store: 'production' })).toBe('shop/production/backups/10 at 40s');
    expect(chosen(target, { at: 15 })).toBe('shop/production/backups/10 at 15s');
  });

  it('uses the timeline of the most recently restored cluster, not that of an earlier clone', () => {
    const target = {
      'shop/a': production,
      'shop/clone': { backups: [20] },
      'shop/b': { backups: [50], marks: [49, 60] },
    };
    expect(chosen(target)).toBe('shop/b/backups/50 at 60s');
  });

  it('fails instead of using an older timeline if the newest has no usable backup', () => {
    expect(chosen({ 'shop/a': production, 'shop/b': { marks: [50] } })).toContain('has no base backup');
    expect(chosen({ 'shop/a': production, 'shop/b': { unreadable: [50] } })).toBe('50 is corrupt');
  });
});

describe('a serialized restore request', () => {
  it('contains only ASCII and round-trips a non-ASCII directory name', () => {
    const desired = { target: { folder: '/Sicherung \u00fcber Nacht' }, store: 'shop', backup: '' };
    const text = formatRestoreSpec(desired);
    expect(text).toMatch(/^[ -~]+$/);
    expect(parseRestoreSpec(text)).toEqual(desired);
  });

  it.each(['', '{}', '[]', '{"target":{},"store":"","backup":""}'])(
    'is rejected if it is malformed: %j',
    (text) => {
      expect(parseRestoreSpec(text)).toBeNull();
    },
  );
});
