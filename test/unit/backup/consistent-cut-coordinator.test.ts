import { describe, expect, it } from '@jest/globals';
import {
  writePauseExpiredReason,
  maxWritePauseMs,
  writePauseMs,
  type ConsistentCutPosition,
} from '../../../core/backup/consistent-cut.js';
import { ConsistentCutCoordinator } from '../../../core/backup/consistent-cut-coordinator.js';
import type { ConsistentCutRequest } from '../../../core/backup/consistent-cut-message.js';
import type { ControlRequest } from '../../../core/protocol/messages/control-message.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';

/** Builds a ring of two partitions with different primaries. */
function ringOfTwo(): RingRecord {
  const partitions = ['a', 'b'].map((id) => {
    const primary = { id, storeId: `store-${id}`, bootCount: 1 };
    return { epoch: 3, attempt: 3, primary, voters: [{ id, storeId: `store-${id}` }], learners: [] };
  });
  const counters = { version: 9, epochCounter: 3, partitionCount: 2, replicationFactor: 1 };
  return { formatVersion: oldestDataFormat, clusterId: 'test', ...counters, members: {}, partitions };
}

class PlannerFixture {
  readonly sent: (ConsistentCutRequest & { to: string })[] = [];
  hasSentHeartbeat = true;
  readonly restorePoints = new ConsistentCutCoordinator({
    record: ringOfTwo,
    hasSentHeartbeat: () => this.hasSentHeartbeat,
    send: (to, request) => {
      if (request.type === 'consistentCut')
        this.sent.push({ to, requestId: request.requestId, step: request.step, holdMs: request.holdMs });
    },
  });

  constructor() {
    this.restorePoints.setWallClock(1_000);
    this.restorePoints.begin(0);
    this.restorePoints.tick(0);
  }

  answer(
    from: string,
    step: 'held' | 'confirmed',
    positions: ConsistentCutPosition[],
    rejected = '',
    now = 1,
  ): void {
    const requestId = this.sent.at(-1)?.requestId ?? 0;
    this.restorePoints.handleReport(from, { requestId, step, refused: rejected, positions }, now);
  }

  steps(): string[] {
    return this.sent.splice(0).map(({ to, step }) => `${to} ${step}`);
  }
}

const ofA = [{ partition: 0, epoch: 3, seq: 7 }];
const ofB = [{ partition: 1, epoch: 3, seq: 5 }];

describe('taking a consistent cut (one log position per partition, recorded while writes are briefly paused)', () => {
  it('resumes writes once all primaries have paused, and completes once all have confirmed their positions', () => {
    const fixture = new PlannerFixture();
    expect(fixture.steps()).toEqual(['a hold', 'b hold']);
    fixture.restorePoints.setWallClock(2_000);
    const requestId = 1;
    fixture.restorePoints.handleReport('b', { requestId, step: 'held', refused: '', positions: ofB }, 1);
    expect(fixture.steps()).toEqual([]);
    fixture.restorePoints.handleReport('a', { requestId, step: 'held', refused: '', positions: ofA }, 2);
    expect(fixture.sent).toHaveLength(2);
    fixture.answer('a', 'confirmed', ofA);
    expect(fixture.restorePoints.tick(3)).toBe('waiting');
    fixture.answer('b', 'confirmed', ofB);
    expect(fixture.restorePoints.tick(4)).toEqual({ wallMs: 2_000, positions: [...ofA, ...ofB] });
  });

  it('is retried with a new request ID if a primary does not confirm its position', () => {
    const fixture = new PlannerFixture();
    fixture.answer('a', 'held', ofA);
    fixture.answer('b', 'held', ofB);
    fixture.answer('a', 'confirmed', ofA, 'an append failed in this epoch');
    expect(fixture.restorePoints.tick(5)).toBe('waiting');
    const before = fixture.sent.length;
    fixture.restorePoints.tick(500);
    expect(fixture.sent.slice(before)).toMatchObject([{ requestId: 2, step: 'hold' }, { requestId: 2 }]);
  });

  it('does not complete if a primary confirms a different log position than it first reported', () => {
    const fixture = new PlannerFixture();
    fixture.answer('a', 'held', ofA);
    fixture.answer('b', 'held', ofB);
    fixture.answer('a', 'confirmed', [{ partition: 0, epoch: 3, seq: 8 }]);
    fixture.answer('b', 'confirmed', ofB);
    expect(fixture.restorePoints.tick(5)).toBe('waiting');
  });

  it('resumes writes on all primaries when one does not respond', () => {
    const fixture = new PlannerFixture();
    fixture.answer('a', 'held', ofA);
    fixture.steps();
    fixture.restorePoints.tick(maxWritePauseMs);
    expect(fixture.steps()).toEqual(['a resume', 'b resume']);
  });

  it('fails with a reason if it repeatedly cannot be completed', () => {
    const fixture = new PlannerFixture();
    fixture.hasSentHeartbeat = false;
    fixture.restorePoints.begin(0);
    let outcome = fixture.restorePoints.tick(0);
    for (let now = 0; outcome === 'waiting' && now < 120_000; now += 100)
      outcome = fixture.restorePoints.tick(now);
    expect(outcome).toEqual({ refused: 'a has not sent a heartbeat' });
  });
});

/** Takes a consistent cut over slow links. Returns the outcome and the pause limit of each attempt. */
function takeOverSlowLinks(roundTripMs: number, silent = '') {
  const inFlight: { at: number; to: string; request: ControlRequest }[] = [];
  const pauses = new Map<number, { from: number; limitMs: number }>();
  let now = 0;
  const coordinator = new ConsistentCutCoordinator({
    record: ringOfTwo,
    hasSentHeartbeat: () => true,
    send: (to, request) => inFlight.push({ at: now + roundTripMs, to, request }),
  });
  coordinator.begin(now);
  for (; coordinator.tick(now) === 'waiting'; now += 10) {
    for (const { to, request } of inFlight.splice(0, inFlight.filter(({ at }) => at <= now).length)) {
      if (to === silent || request.type !== 'consistentCut') continue;
      const { requestId } = request;
      const isHold = request.step === 'hold';
      if (isHold) pauses.set(requestId, { from: now, limitMs: request.holdMs });
      const { from = 0, limitMs = 0 } = pauses.get(requestId) ?? {};
      const rejected = now - from > limitMs ? writePauseExpiredReason : '';
      const positions = to === 'a' ? ofA : ofB;
      coordinator.handleReport(
        to,
        { requestId, step: isHold ? 'held' : 'confirmed', refused: rejected, positions },
        now,
      );
    }
  }
  return { outcome: coordinator.tick(now), limits: [...pauses.values()].map(({ limitMs }) => limitMs) };
}

describe('the time limit for pausing writes while a backup takes a consistent cut', () => {
  it.each([60, 300, 1_500])('grows to fit a round trip of %i ms', (roundTripMs) => {
    const { outcome, limits } = takeOverSlowLinks(roundTripMs);
    expect(outcome).toMatchObject({ positions: [...ofA, ...ofB] });
    expect(limits).toHaveLength(2);
  });

  it('is not extended while a worker is unresponsive', () => {
    expect(new Set(takeOverSlowLinks(10, 'b').limits)).toEqual(new Set([writePauseMs]));
  });
});
