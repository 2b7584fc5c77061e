import { afterEach, describe, expect, it } from '@jest/globals';
import type { StoredBackup } from '../../../core/backup/select-recovery-point.js';
import type { RestorePoint } from '../../../core/backup/restore-point.js';
import type { Manifest } from '../../../core/backup/manifest.js';
import {
  formatRecoveryPoint,
  findRecoveryPointAtTime,
  lastRecoveryPointBefore,
  parseRecoveryPoint,
  listRecoveryWindows,
  type ContiguousLogRange,
} from '../../../core/backup/recovery-window.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';

afterEach(() => enableAllRules());

/**
 * Builds a backup at time `at` of a cluster with two partitions, each of which gains one entry per time unit.
 */
function backup(at: number, change: Partial<Manifest> = {}, life = 'shop/life'): StoredBackup {
  const partitions = [0, 1].map((partition) => ({ partition, epoch: 5, seq: at }));
  const about = { outcome: 'good', partitionCount: 2, highestEpoch: 9, mark: { wallMs: at } };
  const manifest = { ...about, partitions, ...change } as Manifest;
  return { directory: `${life}/backups/${at}`, manifest };
}

/**
 * Builds a contiguous log range with restore points at `times`. Partition 0 lacks the entries up to
 * `sinceSeq`.
 */
function range(sinceSeq: number, ...times: number[]): ContiguousLogRange {
  const restorePoints = times.map((wallMs) => {
    return { name: `shop/life/log/marks/${wallMs}.json`, number: wallMs, wallMs };
  });
  const last = times.at(-1) ?? 0;
  const partitions = [0, 1].map((partition) => [5, last, partition === 0 ? sinceSeq : 0]);
  return {
    directory: 'shop/life',
    restorePoints,
    last: { wallMs: last, fromEpoch: 8, partitions } as RestorePoint,
  };
}

const newestAfter = (base: StoredBackup, log: ContiguousLogRange[]) =>
  lastRecoveryPointBefore([base], log, Infinity);

const ranges = [range(30, 35, 40, 50), range(5, 10, 15, 20)];
const backups = [backup(45), backup(33), backup(25), backup(12)];

describe('the window for point-in-time recovery', () => {
  it('extends from each backup to the last restore point before a gap in the log archive', () => {
    expect(listRecoveryWindows(backups, ranges)).toEqual([
      { fromMs: 12, toMs: 20 },
      { fromMs: 25, toMs: 25 },
      { fromMs: 33, toMs: 50 },
    ]);
  });

  it('offers the closest earlier time that can be restored when the requested time is outside the window', () => {
    const before = (wallMs: number) => lastRecoveryPointBefore(backups, ranges, wallMs)?.wallMs;
    expect([11, 17, 22, 30, 44, 99].map(before)).toEqual([undefined, 15, 20, 25, 40, 50]);
  });

  it('selects the latest backup and the latest restore point at or before the requested time', () => {
    const at = (wallMs: number) => {
      const found = findRecoveryPointAtTime(backups, ranges, wallMs);
      return found === null
        ? null
        : [found.backup.manifest.mark?.wallMs, found.restorePoint?.wallMs, found.wallMs];
    };
    expect(at(44)).toEqual([33, 40, 40]);
    expect(at(49)).toEqual([45, undefined, 45]);
    expect(at(50)).toEqual([45, 50, 50]);
    expect(at(34)).toEqual([33, undefined, 33]);
    expect(at(25)).toEqual([25, undefined, 25]);
    for (const outside of [11, 22, 30, 51]) expect(at(outside)).toBeNull();
  });

  it('uses the earlier range of archived log entries when two ranges overlap', () => {
    const overlapping = [range(5, 35, 40), range(5, 10, 15, 20)];
    const at = (wallMs: number) =>
      findRecoveryPointAtTime([backup(12)], overlapping, wallMs)?.restorePoint?.wallMs;
    expect([17, 20, 30, 35].map(at)).toEqual([15, 20, 20, 35]);
  });

  it('ends at the last restore point after the latest backup, or at the backup itself if there is none', () => {
    const latest = newestAfter(backup(45), ranges);
    expect(latest).toMatchObject({ wallMs: 50, restorePoint: { wallMs: 50 } });
    expect(newestAfter(backup(25), ranges)).toMatchObject({ wallMs: 25, restorePoint: null });
    expect(newestAfter(backup(60), ranges)).toMatchObject({ wallMs: 60, restorePoint: null });
  });

  it('shrinks to a single point in time for a backup whose subsequent log entries were pruned', () => {
    const { last, ...pruned } = range(0, 35, 40, 50);
    expect(
      listRecoveryWindows([backup(38), backup(12)], [{ ...pruned, last: { ...last, first: 1 } }]),
    ).toEqual([
      { fromMs: 12, toMs: 12 },
      { fromMs: 38, toMs: 50 },
    ]);
  });

  it('never extends across a gap in the log archive, a confirmed data loss or a re-creation of the cluster', () => {
    const others = [
      backup(25),
      backup(45, { highestEpoch: 7 }),
      backup(45, {}, 'shop/other'),
      backup(45, { outcome: 'partial' }),
    ];
    const restorePointsAfter = () =>
      others.map((other) => newestAfter(other, [range(30, 50)])?.restorePoint?.wallMs);
    expect(restorePointsAfter()).toEqual([undefined, undefined, undefined, undefined]);
    disableRule('replay-without-gaps');
    expect(restorePointsAfter()).toEqual([50, 50, undefined, undefined]);
  });
});

it('a recovery point (a backup plus an optional restore point) can be serialized and parsed back', () => {
  const { directory } = backup(12);
  const name = 'shop/life/log/marks/15.json';
  const restorePoint = { name, number: 15, wallMs: 15 };
  expect(parseRecoveryPoint(formatRecoveryPoint({ backup: backup(12), restorePoint }))).toEqual({
    directory,
    restorePoint: name,
  });
  expect(parseRecoveryPoint(formatRecoveryPoint({ backup: backup(12), restorePoint: null }))).toEqual({
    directory,
    restorePoint: null,
  });
});
