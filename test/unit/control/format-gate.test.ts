import { afterAll, afterEach, describe, expect, it } from '@jest/globals';
import { latestDataFormat, minReleaseForFormat, requireDataFormat } from '../../../core/ring/data-format.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { expectFullyReplicated, expectIntact, countVoterRoles, settledCluster } from './expectations.js';
import { FakeCluster } from './fake-cluster.js';
import { setNextFormatSupported } from '../../support/next-format.js';

setNextFormatSupported(true);

const dayMs = 60_000;
const next = latestDataFormat();
const current = next - 1;
const [currentRelease, nextRelease] = [minReleaseForFormat(current), minReleaseForFormat(next)];
const limits = { rollbackWindowMs: dayMs };
const small = { workers: 4, partitionCount: 8, replicationFactor: 3, limits, readsFormat: current };

function formatOf(cluster: FakeCluster): number {
  return cluster.document?.formatVersion ?? 0;
}

function minRollbackVersion(cluster: FakeCluster): unknown {
  return cluster.controllers.get('c1')?.status().minRollbackVersion;
}

function upgrade(cluster: FakeCluster, ids: readonly string[]): void {
  for (const id of ids) {
    cluster.worker(id).kill();
    cluster.worker(id).start({ readsFormat: next });
    cluster.run(1_000);
    expectFullyReplicated(cluster);
  }
}

afterEach(enableAllRules);
afterAll(() => setNextFormatSupported(false));

describe('a new data format', () => {
  it('is enabled from the start in a new cluster', () => {
    const cluster = settledCluster({ ...small, readsFormat: next });
    expect([formatOf(cluster), minRollbackVersion(cluster)]).toEqual([next, nextRelease]);
  });

  it('is enabled from the start in a new cluster even if a worker starts late', () => {
    const cluster = new FakeCluster({ ...small, readsFormat: next });
    cluster.worker('w3').kill();
    cluster.startController();
    cluster.run(10_000);
    expect(formatOf(cluster)).toBe(next);
  });

  it('must be enabled before requests that depend on it are accepted', () => {
    expect(() => requireDataFormat({ formatVersion: current }, next)).toThrow(
      expect.objectContaining({ code: 'upgrade-not-finalized' }),
    );
    expect(() => requireDataFormat({ formatVersion: current }, next)).toThrow('--rollback-window 1s');
    expect(() => requireDataFormat({ formatVersion: next }, next)).not.toThrow();
  });

  it('is enabled after an upgrade only when the rollback window has ended', () => {
    const cluster = settledCluster(small);
    upgrade(cluster, ['w0', 'w1', 'w2']);
    cluster.run(2 * dayMs);
    upgrade(cluster, ['w3']);
    cluster.run(0.8 * dayMs);
    expect([formatOf(cluster), minRollbackVersion(cluster)]).toEqual([current, currentRelease]);
    cluster.run(0.4 * dayMs);
    expect([formatOf(cluster), minRollbackVersion(cluster)]).toEqual([next, nextRelease]);
    expectIntact(cluster);
  });

  it('is not enabled while a worker is down, because it may return with the earlier release', () => {
    const cluster = settledCluster({
      ...small,
      limits: { rollbackWindowMs: dayMs, replacementDelayMs: 5_000 },
    });
    upgrade(cluster, ['w0', 'w1', 'w2', 'w3']);
    cluster.worker('w3').kill();
    cluster.run(2 * dayMs);
    expect(formatOf(cluster)).toBe(current);
    cluster.worker('w3').start({ readsFormat: current });
    expectFullyReplicated(cluster);
    expectIntact(cluster);
    expect(formatOf(cluster)).toBe(current);
  });

  it('is enabled while a worker is down when the safety rule format-gate-needs-all-workers is disabled', () => {
    disableRule('format-gate-needs-all-workers');
    const cluster = settledCluster(small);
    upgrade(cluster, ['w0', 'w1', 'w2', 'w3']);
    cluster.worker('w3').kill();
    cluster.run(2 * dayMs);
    expect(formatOf(cluster)).toBe(next);
  });

  it('once enabled, prevents replicas from being assigned to a worker of an older release', () => {
    const cluster = settledCluster({ ...small, readsFormat: next });
    cluster.worker('w3').kill();
    cluster.worker('w3').start({ readsFormat: current, wiped: true });
    cluster.run(30_000);
    expect(countVoterRoles(cluster, 'w3')).toBe(0);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });

  it('wrongly allows replicas on a worker of an older release when the safety rule placement-needs-format-support is disabled', () => {
    disableRule('placement-needs-format-support');
    const cluster = settledCluster({ ...small, readsFormat: next });
    cluster.worker('w3').kill();
    cluster.worker('w3').start({ readsFormat: current, wiped: true });
    cluster.run(30_000);
    expect(cluster.document?.partitions.some((record) => names(record, 'w3'))).toBe(true);
  });
});

function names({ voters, learners }: { voters: { id: string }[]; learners: { id: string }[] }, id: string) {
  return [...voters, ...learners].some((identity) => identity.id === id);
}
