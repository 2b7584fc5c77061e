import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { HealthMonitor } from '../../../core/replication/health/health-monitor.js';
import { ReplicaContext, type ResourceUsage } from '../../../core/replication/state/replica-context.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';

/** Runs a monitor for ten seconds of consecutive syncs, and returns its report after every tick. */
function measure(
  syncMs: (index: number) => number,
  usage: (now: number) => Partial<ResourceUsage> = () => ({}),
  members = {},
) {
  const self = { id: 'a', storeId: 'store', bootCount: 1, bootId: 'run', deploymentId: '' };
  const context = new ReplicaContext(self, 'cluster', defaultLimits, () => 0);
  context.resourceUsage = () => ({ cpuMs: 0, peerBytes: 0, lagMs: 0, ...usage(context.now) });
  context.ring = { members, partitions: [] } as unknown as RingRecord;
  const monitor = new HealthMonitor(context);
  const { logWrites } = monitor.disk;
  let syncs = 0;
  logWrites.begin(0);
  return Array.from({ length: 200 }, () => {
    context.now += 50;
    if (context.now - logWrites.since >= syncMs(syncs)) {
      syncs += 1;
      logWrites.end(context.now);
      logWrites.begin(context.now);
    }
    monitor.tick();
    return monitor.report();
  });
}

describe('the health signal', () => {
  it.each([20, 21, 22, 23, 24])('ignores a single pause of 750 ms in sync %i', (paused) => {
    const reports = measure((index) => (index === paused ? 750 : 50));
    expect(Math.max(...reports.map(({ disk }) => disk.medianMs))).toBe(50);
    expect(Math.max(...reports.map(({ disk }) => disk.maxMs))).toBe(750);
  });

  it('reports the full duration of slow syncs, which network traffic does not explain', () => {
    const reports = measure(
      () => 2_000,
      (now) => ({ peerBytes: 10_000 * now }),
    );
    expect(reports.at(-1)).toMatchObject({ disk: { medianMs: 2_000 }, busyMs: { disk: 0, network: 625 } });
  });

  it('does not let traffic explain a long delay while a peer is disconnected', () => {
    const busyMs = (members: object) =>
      measure(
        () => 50,
        (now) => ({ peerBytes: 64_000 * now }),
        members,
      ).at(-1)?.busyMs.network;
    expect([busyMs({ a: {} }), busyMs({ a: {}, b: {} })]).toEqual([4_000, 1_500]);
  });

  it.each([
    ['running', 1, 600],
    ['stopped', 0.02, 0],
  ])('judges the event loop lag of a process that is mostly %s', (_name, cpuShare, busyMs) => {
    const reports = measure(
      () => 50,
      (now) => ({ cpuMs: cpuShare * now, lagMs: 200 }),
    );
    expect(reports.at(-1)?.busyMs).toEqual({ disk: busyMs, network: busyMs });
  });
});
