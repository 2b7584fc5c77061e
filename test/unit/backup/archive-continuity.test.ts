import { describe, expect, it } from '@jest/globals';
import { checkTimeline } from '../../../core/backup/archive-continuity.js';
import { present } from '../../simulation/present.js';
import { buildRingAcross, buildSelectionInput } from './fake-backup-workers.js';

const ids = ['a', 'b', 'c'];
const partitions = [{ epoch: 5, seq: 10, sinceSeq: 0 }];
const point = { first: 1, sinceMs: 1, fromEpoch: 1, branch: 0, wallMs: 1, partitions };

/** Returns a cluster whose only primary has reported the given position before the restore point was read. */
function clusterAt(syncedEpoch: number, lastSeq: number) {
  const cluster = buildSelectionInput(buildRingAcross(ids, 1), ids);
  const primary = present(cluster.workers.get(present(cluster.record.partitions[0]).primary.id));
  const replica = Object.assign(present(primary.replicas.get(0)), { syncedEpoch, lastSeq });
  const reportsBefore = new Map([[primary.id, primary.completeReports]]);
  return { primary, replica, check: () => checkTimeline(point, cluster, 0, reportsBefore) };
}

describe('the comparison of a restore point with the logs', () => {
  it('continues the archive at once if the reports have reached the point', () => {
    expect(clusterAt(5, 10).check()).toBe('continues');
  });

  it.each([
    [4, 10, 'continues'],
    [5, 10, 'continues'],
    [4, 9, 'diverged'],
    [5, 9, 'diverged'],
  ])('awaits a new report if one of epoch %i is behind, and at entry %i %s', (epoch, lastSeq, decision) => {
    const { primary, replica, check } = clusterAt(epoch, 3);
    expect(check()).toEqual(new Set([primary.id]));
    replica.lastSeq = lastSeq;
    primary.completeReports += 1;
    expect(check()).toBe(decision);
  });

  it('detects a rollback at once if a later epoch lacks entries of the point', () => {
    expect(clusterAt(6, 9).check()).toBe('diverged');
  });

  it('does not wait for a dead primary', () => {
    const { primary, check } = clusterAt(5, 3);
    primary.liveness = 'dead';
    expect(check()).toBe('continues');
  });
});
