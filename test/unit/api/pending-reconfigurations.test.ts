/**
 * Tests how long a partition's reconfiguration is reported as pending, independently of other ring changes.
 */
import { expect, it } from '@jest/globals';
import { PendingReconfigurations } from '../../../node/telemetry/status/status-providers.js';
import { buildRing } from '../../support/ring-builder.js';

it('the reported age of an unfinished partition reconfiguration is not reset by a retry, only by its completion', () => {
  const attempts = new PendingReconfigurations();
  const ring = buildRing(7, 3, 'a');
  const show = (change: { epoch?: number; attempt?: number }, now: number) => {
    Object.assign(ring.partitions[0] ?? {}, change);
    attempts.ringChanged(ring, now);
  };
  show({}, 0);
  expect(attempts.ageMs(0, 50_000)).toBe(0);
  show({ attempt: 4 }, 60_000);
  show({ attempt: 5 }, 65_000);
  expect(attempts.ageMs(0, 72_000)).toBe(12_000);
  // One reconfiguration completed, and the next started before this worker received the ring.
  show({ epoch: 5, attempt: 6 }, 80_000);
  expect(attempts.ageMs(0, 81_000)).toBe(1_000);
  show({ epoch: 6 }, 82_000);
  expect(attempts.ageMs(0, 99_000)).toBe(0);
});
