/** Checks that heartbeats keep a fixed schedule despite late ticks and unscheduled reports. */
import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { ScriptedWorker } from './harness.js';

const { heartbeatIntervalMs } = defaultLimits;
/** Tick interval of an idle worker, in milliseconds. */
const restMs = 250;

/**
 * Ticks an idle worker, delaying each tick by `latenessOf`, and returns the intervals between the heartbeats
 * of the last ten seconds.
 */
function pauses(
  latenessOf: (tick: number) => number,
  between: (a: ScriptedWorker, tick: number) => void,
): number[] {
  const a = new ScriptedWorker();
  a.worker.controllerConnected('controller');
  const startedAt = a.now;
  for (let tick = 1; tick <= 60; tick += 1) {
    a.now = startedAt + tick * restMs + latenessOf(tick);
    a.worker.tick();
    between(a, tick);
  }
  const last = a.heartbeats.map(({ at }) => at).filter((at) => at > a.now - 10_000);
  return last.slice(1).map((at, index) => at - (last[index] ?? 0));
}

describe('heartbeats of an idle worker', () => {
  it('are not skipped when the previous one was late', () => {
    const found = pauses(
      (tick) => [0, 60, -1, 30][tick % 4] ?? 0,
      () => undefined,
    );
    expect(Math.max(...found)).toBeLessThanOrEqual(heartbeatIntervalMs + 61);
    expect(found.length).toBeGreaterThanOrEqual(18);
    expect(found.length).toBeLessThanOrEqual(20);
  });

  it('keep their regular interval when the controller requests extra heartbeats', () => {
    const found = pauses(
      () => 0,
      (a, tick) => {
        if (tick % 7 !== 0) return;
        a.now += 130;
        a.worker.controllerRequest('controller', { type: 'reportAll' });
        a.worker.tick();
      },
    );
    expect(Math.max(...found)).toBeLessThanOrEqual(heartbeatIntervalMs);
  });

  it('omit the worker’s unchanged storage status unless the controller requests a full report', () => {
    const a = new ScriptedWorker();
    a.worker.controllerConnected('controller');
    a.pass(4 * heartbeatIntervalMs);
    const reported = () => a.storeReports.length;
    const before = reported();
    a.pass(4 * heartbeatIntervalMs);
    expect(reported()).toBe(before);
    a.worker.controllerRequest('controller', { type: 'reportAll' });
    a.pass(heartbeatIntervalMs);
    expect(reported()).toBe(before + 1);
  });

  it('are sent on the next tick when peer connectivity or the disk-full state changes', () => {
    const a = new ScriptedWorker();
    a.worker.controllerConnected('controller');
    a.pass(4 * heartbeatIntervalMs);
    for (const change of [
      () => a.worker.peerDisconnected('b'),
      () => a.worker.peerConnected({ id: 'b', storeId: 'store-b', bootCount: 1, bootId: 'run' }),
      () => a.diskMeasured({ freeBytes: 0 }),
      () => a.diskMeasured({ freeBytes: 1e12 }),
    ]) {
      // Wait for a scheduled heartbeat, so that the next one cannot be a scheduled one.
      for (a.heartbeats.length = 0; a.heartbeats.length === 0;) a.pass(defaultLimits.tickIntervalMs);
      a.heartbeats.length = 0;
      change();
      a.pass(defaultLimits.tickIntervalMs);
      expect(a.heartbeats.map(({ at }) => at)).toEqual([a.now]);
    }
  });
});

it('a worker reports an invalid certificate to the controller on each change', () => {
  const a = new ScriptedWorker();
  a.worker.controllerConnected('controller');
  a.rejectedConfiguration.push('certificate');
  a.pass(4 * heartbeatIntervalMs);
  a.rejectedConfiguration.pop();
  a.pass(4 * heartbeatIntervalMs);
  expect(a.configurationReports).toEqual([[], ['certificate'], []]);
});
