/**
 * Tests reads that are retried before a response arrives: the first successful response to any attempt is
 * used.
 */
import { beforeEach, describe, expect, it } from '@jest/globals';
import type { ReadOutcome } from '../../../core/protocol/model/operation.js';
import { found, get, CoordinatorHarness } from './coordinator-harness.js';
import { buildRing } from '../../support/ring-builder.js';

const overloaded: ReadOutcome = { type: 'notApplied', reason: 'overloaded', detail: '' };
let workers: CoordinatorHarness;
let readBack: ReadOutcome[];

/** Starts a read that is retried every second for `seconds`, and delivers every attempt to the primary. */
function startReadWithDeadline(seconds: number): void {
  workers.a.coordinator.read(get(), (outcome) => readBack.push(outcome));
  for (let second = 0; second < seconds; second += 1) {
    workers.deliver();
    workers.pass(1_000);
  }
  workers.deliver();
}

beforeEach(() => {
  workers = new CoordinatorHarness();
  readBack = [];
  workers.publish(buildRing(1, 4, 'b'));
});

describe('a read on a slow primary', () => {
  it('succeeds even if each attempt takes longer than the retry interval', () => {
    startReadWithDeadline(2);
    workers.b.replicas.takeRead().done(found);
    workers.deliver();
    expect(readBack).toEqual([found]);
    expect(workers.a.coordinator.counts.inFlight).toBe(0);
    for (const late of workers.b.replicas.reads.splice(0)) late.done(found);
    workers.deliver();
    expect(readBack).toEqual([found]);
  });

  it('ignores a late rejection of its first attempt and returns the result of the retry', () => {
    startReadWithDeadline(1);
    workers.b.replicas.takeRead().done(overloaded);
    workers.deliver();
    expect(readBack).toEqual([]);
    workers.b.replicas.takeRead().done(found);
    workers.deliver();
    expect(readBack).toEqual([found]);
  });
});
