import { describe, expect, it } from '@jest/globals';
import type { PartitionCounts } from '../../../core/control/status/cluster-status.js';
import { ClusterEvents } from '../../../operator/events/cluster-events.js';
import { EventLog, parseStoredEvents } from '../../../operator/events/event-log.js';
import { ManualTimers } from '../../support/manual-timers.js';

function started() {
  const timers = new ManualTimers();
  const reported: string[] = [];
  const counts = {
    total: 64,
    fullyReplicated: 64,
    underReplicated: 0,
    withoutQuorum: 0,
    lowReplicationFactor: 0,
    moving: 0,
    settling: 0,
  };
  const known: { counts: PartitionCounts | null } = { counts };
  const events = new ClusterEvents(
    timers,
    { counts: () => known.counts, shouldReportLoss: () => known.counts !== null },
    (type, reason, text) => reported.push(`${timers.now()} ${type} ${reason}: ${text}`),
  );
  return { timers, reported, counts, known, events };
}

describe('human-readable cluster events', () => {
  it('name a degraded worker and its suspect', () => {
    const { reported, events } = started();
    events.handle({ message: '', fields: { event: 'worker_degraded', worker: 'w1', suspect: 'network' } });
    events.handle({ message: '', fields: { event: 'worker_restored', worker: 'w1' } });
    expect(reported).toEqual([
      '0 Warning WorkerDegraded: w1 is degraded (suspect: network)',
      '0 Normal WorkerRestored: w1 is no longer degraded',
    ]);
  });

  it('summarize a failover of many partitions in one event, and report the recovery', () => {
    const { timers, reported, counts, events } = started();
    counts.fullyReplicated = 32;
    events.handle({
      message: '',
      fields: { event: 'worker_unreachable', worker: 'worker-2', evidence: 'connection refused' },
    });
    timers.advance(100);
    for (const [count, elapsedMs] of [
      [30, 300],
      [2, 331],
    ] as const) {
      const fields = { kind: 'failover', count, partitions: '', tookMs: elapsedMs, epoch: 9 };
      events.handle({ message: '', fields: { event: 'partitions_reconfigured', ...fields } });
    }
    timers.advance(10_000);
    counts.fullyReplicated = 64;
    timers.advance(2_000);
    expect(reported).toEqual([
      '0 Warning WorkerUnreachable: worker-2 is unreachable: connection refused',
      '1100 Warning Failover: 32 partitions failed over in 331 ms',
      '12000 Normal FullyReplicated: All 64 partitions are fully replicated after 12.0 s',
    ]);
    timers.advance(100_000);
    expect(reported).toHaveLength(3);
    expect(timers.count).toBe(0);
  });

  it('combine the replica rebuilds of many partitions into one event', () => {
    const { timers, reported, counts, events } = started();
    counts.fullyReplicated = 32;
    for (let partition = 0; partition < 8; partition += 1) {
      const fields = { partition, worker: 'worker-4', reason: 'worker-2 is down' };
      events.handle({ message: '', fields: { event: 'learner_added', ...fields } });
      timers.advance(1_000);
    }
    timers.advance(10_000);
    expect(reported).toContain(
      '10000 Normal ReplicaRebuildStarted: Building replicas of 8 partitions on worker-4: worker-2 is down',
    );
  });

  it('report a worker failure, the replacement of its replicas and the recovery in that order', () => {
    const { timers, reported, events } = started();
    events.handle({
      message: '',
      fields: { event: 'worker_unreachable', worker: 'w', evidence: 'no answer' },
    });
    const fields = { kind: 'replace', count: 1, partitions: '1', tookMs: 5 };
    events.handle({ message: '', fields: { event: 'partitions_reconfigured', ...fields } });
    timers.advance(60_000);
    expect(reported.map((line) => line.split(' ')[2])).toEqual([
      'WorkerUnreachable:',
      'ReplicasReplaced:',
      'FullyReplicated:',
    ]);
  });

  it('do not report a worker as unreachable before the cluster is bootstrapped', () => {
    const { timers, reported, known, events } = started();
    known.counts = null;
    events.handle({
      message: '',
      fields: { event: 'worker_unreachable', worker: 'worker-1', evidence: 'no answer' },
    });
    events.handle({ message: '', fields: { event: 'ring_created' } });
    timers.advance(60_000);
    expect(reported).toEqual(['0 Normal RingCreated: The ring was created']);
    expect(timers.count).toBe(0);
  });
});

describe('EventLog', () => {
  it('keeps the latest events, with increasing IDs', () => {
    const timers = new ManualTimers();
    let changes = 0;
    const log = new EventLog(
      () => timers.wall(),
      () => (changes += 1),
    );
    for (let index = 1; index <= 500; index += 1) log.add('Normal', 'R', `event ${index}`);
    const all = log.all();
    expect(changes).toBe(500);
    expect(all).toHaveLength(200);
    expect(all[0]).toMatchObject({ id: 301, text: 'event 301', severity: 'info' });
    expect(all.at(-1)).toMatchObject({ id: 500 });
  });

  it('merges older events in chronological order, and assigns new IDs to all events', () => {
    const timers = new ManualTimers();
    const log = new EventLog(() => timers.wall());
    log.add('Normal', 'R', 'third');
    const known = log.all().at(-1)?.id ?? 0;
    const event = { severity: 'info', reason: 'R' } as const;
    log.merge([
      { ...event, at: timers.wall() - 1, text: 'second' },
      { ...event, at: timers.wall() - 2, text: 'first' },
    ]);
    log.add('Normal', 'R', 'fourth');
    expect(log.all().map(({ text }) => text)).toEqual(['first', 'second', 'third', 'fourth']);
    const ids = log.all().map(({ id }) => id);
    expect(ids).toEqual([...ids].sort((a, b) => a - b));
    expect(ids[0]).toBeGreaterThan(known);
  });

  it('loads only valid events from a file', () => {
    const event = { at: 5, severity: 'warning', reason: 'R', text: 'reported' };
    expect(parseStoredEvents([event, { ...event, at: 'now' }, { ...event, severity: 'loud' }, {}])).toEqual([
      event,
    ]);
    for (const wrong of [null, {}, 'text', 5]) expect(parseStoredEvents(wrong)).toEqual([]);
  });
});
