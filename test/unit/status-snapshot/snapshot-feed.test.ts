/** Tests `StatusSnapshotFeed` with manual timers: on-demand snapshots, resumable deltas and limits. */
import { describe, expect, it } from '@jest/globals';
import type { ControllerStatusInput } from '../../../core/control/status/controller-status-input.js';
import {
  latencyBucketIndex,
  latencySlotIndexAt,
  latencySlotMs,
} from '../../../core/status-snapshot/latency-history.js';
import type { ClusterSnapshot } from '../../../core/status-snapshot/cluster-snapshot.js';
import { applySnapshotDelta, type SnapshotDelta } from '../../../core/status-snapshot/snapshot-delta.js';
import { EventLog } from '../../../operator/events/event-log.js';
import { StatusSnapshotFeed } from '../../../operator/status-page/status-snapshot-feed.js';
import { parseWorkerActivity, ActivityPoller } from '../../../operator/status-page/activity-poller.js';
import { PlannerFixture } from '../control/planner-fixture.js';
import { ManualTimers } from '../../support/manual-timers.js';

function setUp() {
  const timers = new ManualTimers();
  const fixture = new PlannerFixture();
  const log = new EventLog(
    () => timers.wall(),
    () => feed.sendSoon(),
  );
  const polls = { count: 0, blind: false, active: 'me' };
  const controllerView = (): ControllerStatusInput | null => {
    polls.count += 1;
    if (polls.blind) return null;
    const view = fixture.view();
    const shape = { clusterId: 'cluster', partitionCount: 1, replicationFactor: 3 };
    const { now, record, workers } = view;
    return {
      now,
      topology: shape,
      record,
      isAbsent: false,
      view,
      workers,
      life: '',
      branch: 0,
      halted: '',
      waitingFor: '',
      loss: null,
      ringStore: () => ({ isFailing: false, unrecordedPartitions: 0, reservedEpochs: 16 }),
      batches: [],
    };
  };
  const source = {
    controller: 'me',
    heartbeatTimeoutMs: 1_500,
    controllerView,
    active: () => polls.active,
    events: () => log.all(),
  };
  const activities = new ActivityPoller(() => Promise.reject(new Error('nobody')), timers);
  const feed: StatusSnapshotFeed = new StatusSnapshotFeed({ streamId: 'stream', source, activities, timers });
  const snapshot = () => JSON.parse(feed.state()) as ClusterSnapshot;
  return { timers, fixture, log, polls, feed, snapshot };
}

describe('the feed of status snapshots for the status page', () => {
  it('takes snapshots only while it has subscribers', () => {
    const { timers, polls, feed } = setUp();
    timers.advance(60_000);
    expect(polls.count).toBe(0);
    const end = feed.watch(() => undefined);
    timers.advance(2_000);
    expect(polls.count).toBeGreaterThan(4);
    end();
    timers.advance(20_000);
    const { count } = polls;
    expect(feed.isAwake).toBe(false);
    timers.advance(600_000);
    expect(polls.count).toBe(count);
    expect(timers.count).toBe(0);
  });

  it('provides the deltas from an earlier snapshot to the latest', () => {
    const { timers, fixture, log, feed, snapshot } = setUp();
    feed.watch(() => undefined);
    const first = feed.latestId;
    const before = snapshot();
    fixture.dead('a', 100);
    log.add('Warning', 'WorkerUnreachable', 'a is unreachable');
    timers.advance(50);
    expect(snapshot().head.condition).toBe('unavailable');
    expect(snapshot().events.map(({ text }) => text)).toEqual(['a is unreachable']);
    fixture.dead('b', 100);
    timers.advance(2_000);
    const changes = feed.changesAfter(first) ?? [];
    expect(changes.length).toBeGreaterThan(1);
    const rebuilt = changes.reduce(
      (known, { text }) => applySnapshotDelta(known, JSON.parse(text) as SnapshotDelta),
      before,
    );
    expect(rebuilt).toEqual({ ...snapshot(), at: rebuilt.at });
    expect(feed.changesAfter(feed.latestId)).toEqual([]);
  });

  it('emits a delta periodically even if nothing changes', () => {
    const { timers, polls, feed } = setUp();
    polls.blind = true;
    feed.watch(() => undefined);
    const first = feed.latestId;
    timers.advance(21_000);
    const changes = feed.changesAfter(first) ?? [];
    expect(changes.length).toBeGreaterThanOrEqual(4);
    expect(changes.length).toBeLessThanOrEqual(6);
  });

  it('cannot resume from a snapshot ID that is too old or unknown', () => {
    const { timers, feed, log } = setUp();
    const end = feed.watch(() => undefined);
    const first = feed.latestId;
    for (let index = 0; index < 300; index += 1) {
      log.add('Normal', 'R', `event ${index}`);
      timers.advance(300);
    }
    expect(feed.changesAfter(first)).toBeNull();
    const recent = feed.latestId;
    for (const id of ['', 'other-3', 'stream-', 'stream-x', 'stream-999999', 'stream--1']) {
      expect(feed.changesAfter(id)).toBeNull();
    }
    end();
    timers.advance(20_000);
    feed.watch(() => undefined);
    expect(feed.changesAfter(recent)).toBeNull();
  });

  it('reports which operator instance is active while this instance is on standby', () => {
    const { timers, polls, feed, snapshot } = setUp();
    polls.blind = true;
    polls.active = 'the other';
    feed.watch(() => undefined);
    expect(snapshot().head).toMatchObject({ condition: 'standby', active: 'the other', controller: 'me' });
    polls.active = 'me';
    timers.advance(300);
    expect(snapshot().head).toMatchObject({ condition: 'starting', waitingFor: 'the KvorumCluster object' });
    polls.blind = false;
    timers.advance(300);
    expect(snapshot().head).toMatchObject({ condition: 'healthy', active: 'me' });
  });
});

describe('the write statistics that the status page polls from workers', () => {
  const response = (run: string, slot: number, writes: number) => ({
    worker: 'a',
    bootId: run,
    slotMs: latencySlotMs,
    slots: [{ slot, failed: 1, counts: [[latencyBucketIndex(2), writes]] }],
    disk: { usedBytes: 10, freeBytes: 90 },
  });

  it('are summed over all workers, including those that have since restarted or disappeared', async () => {
    const timers = new ManualTimers();
    const slot = latencySlotIndexAt(timers.wall());
    const responses = new Map<string, unknown>([
      ['http://a', response('run-1', slot, 40)],
      ['http://b', response('run-2', slot, 60)],
    ]);
    const requested: string[] = [];
    const activities = new ActivityPoller((url, since) => {
      requested.push(`${url} ${since}`);
      const response = responses.get(url);
      return response === undefined ? Promise.reject(new Error('gone')) : Promise.resolve(response);
    }, timers);
    const workers = [
      { id: 'a', url: 'http://a' },
      { id: 'b', url: 'http://b' },
      { id: 'c', url: 'http://c' },
      { id: 'd', url: '' },
    ];
    await activities.refresh(workers);
    expect(requested.sort()).toEqual(['http://a 0', 'http://b 0', 'http://c 0']);
    expect(activities.slots()).toMatchObject([{ slot, writes: 100, failed: 2 }]);
    expect(activities.disk('a')).toEqual({ used: 10, free: 90 });
    expect(activities.disk('c')).toBeNull();
    expect(activities.writesPerSecond('b')).toBeGreaterThan(0);
    responses.set('http://a', response('run-3', slot, 5));
    responses.delete('http://b');
    timers.advance(15_000);
    await activities.refresh(workers);
    expect(requested).toContain(`http://a ${slot - 1}`);
    expect(activities.slots()).toMatchObject([{ slot, writes: 105 }]);
    expect(activities.disk('b')).toBeNull();
    timers.advance(3_600_000);
    await activities.refresh([]);
    expect(activities.slots()).toEqual([]);
  });

  it('are rejected if they are malformed', () => {
    const good = response('run', 7, 1);
    expect(parseWorkerActivity(good)).toMatchObject({ run: 'run', disk: { used: 10, free: 90 } });
    expect(parseWorkerActivity({ ...good, disk: null })).toMatchObject({ disk: null });
    const slots = (change: object) => ({ ...good, slots: [{ ...good.slots[0], ...change }] });
    const wrong: unknown[] = [
      null,
      'text',
      [],
      {},
      { ...good, bootId: 5 },
      { ...good, slotMs: 1 },
      { ...good, slots: {} },
      { ...good, slots: Array.from({ length: 1_000 }, () => good.slots[0]) },
      slots({ slot: -1 }),
      slots({ failed: 'many' }),
      slots({ counts: [[1_000, 1]] }),
      slots({ counts: [[1, 0.5]] }),
      slots({ counts: [7] }),
    ];
    for (const value of wrong) expect(parseWorkerActivity(value)).toBeNull();
  });
});
