import { describe, expect, it } from '@jest/globals';
import { checkTimeline } from '../../../core/backup/archive-continuity.js';
import type { ConsistentCutPosition } from '../../../core/backup/consistent-cut.js';
import { present } from '../../simulation/present.js';
import { buildRingAcross, buildSelectionInput } from './fake-backup-workers.js';

const ids = ['a', 'b', 'c'];
const partitions = [{ epoch: 5, seq: 10, sinceSeq: 0 }];
const point = { first: 1, sinceMs: 1, fromEpoch: 1, branch: 0, wallMs: 1, partitions, backupPositions: [] };

type Start = [epoch: number, firstSeq: number];

/** Returns a cluster whose only primary serves in the last of the given epochs. */
function clusterWith(starts: Start[], lastSeq: number) {
  const cluster = buildSelectionInput(buildRingAcross(ids, 1), ids);
  const [epoch] = present(starts.at(-1));
  const record = Object.assign(present(cluster.record.partitions[0]), { epoch, attempt: epoch });
  const primary = present(cluster.workers.get(record.primary.id));
  const epochStarts = starts.map(([epoch, firstSeq]) => ({ epoch, firstSeq }));
  const replica = Object.assign(present(primary.replicas.get(0)), {
    syncedEpoch: epoch,
    epochStarts,
    lastSeq,
  });
  const check = (...backupPositions: ConsistentCutPosition[]) =>
    checkTimeline({ ...point, backupPositions }, cluster, 0);
  return { primary, replica, check };
}

const laterEpochs = (count: number) =>
  Array.from({ length: count }, (_, index): Start => [6 + index, 11 + index]);

describe('the comparison of a restore point with the logs', () => {
  it.each<[string, Start[], number]>([
    ['the report is older than the point', [[5, 1]], 3],
    [
      'a later epoch starts after the point',
      [
        [5, 1],
        [6, 21],
      ],
      20,
    ],
    ['the report shows that all later epochs start after the point', [[5, 1], ...laterEpochs(15)], 99],
  ])('continues the archive if %s', (_title, starts, lastSeq) => {
    expect(clusterWith(starts, lastSeq).check()).toBe('continues');
  });

  it.each<[string, Start[], number]>([
    ['a later epoch has begun with a shorter log', [[6, 4]], 3],
    ['new entries have replaced the last entry of the point', [[6, 10]], 99],
    ['another failover has followed the rollback', [[6, 4], ...laterEpochs(2).slice(1)], 99],
    [
      'a longer log never had the epoch of the point',
      [
        [2, 1],
        [6, 21],
      ],
      99,
    ],
    [
      'a log of the same length never had the epoch of the point',
      [
        [2, 1],
        [6, 11],
      ],
      10,
    ],
    ['the primary serves in an earlier epoch', [[4, 1]], 99],
    ['the report may omit a later epoch', laterEpochs(16), 99],
  ])('starts a new archive if %s', (_title, starts, lastSeq) => {
    expect(clusterWith(starts, lastSeq).check()).toBe('diverged');
  });

  it.each([
    ['continues', 'the log has', { epoch: 5, seq: 20 }],
    ['continues', 'an empty log ended before', { epoch: 0, seq: 0 }],
    ['diverged', 'another history has written', { epoch: 7, seq: 8 }],
    ['diverged', 'a rollback has undone', { epoch: 5, seq: 21 }],
  ])('returns %s if %s the last entry of a later backup', (result, _title, position) => {
    const { check } = clusterWith(
      [
        [5, 1],
        [6, 21],
      ],
      99,
    );
    expect(check({ partition: 0, ...position })).toBe(result);
  });

  it('waits while the primary is dead', () => {
    const { primary, check } = clusterWith([[5, 1]], 10);
    primary.liveness = 'dead';
    expect(check()).toBe('unknown');
  });

  it('waits until the primary serves', () => {
    const { replica, check } = clusterWith([[5, 1]], 10);
    replica.serving = false;
    expect(check()).toBe('unknown');
  });
});
