/**
 * Tests writes after a long process pause. They may be retries that waited during the pause and whose
 * idempotency records have since expired.
 */
import { expect, it } from '@jest/globals';
import type { WriteOutcome } from '../../../core/protocol/model/operation.js';
import { buildRing } from '../../support/ring-builder.js';
import { found, get, CoordinatorHarness, put } from './coordinator-harness.js';

it('a worker rejects writes but still serves reads right after its process was paused for a long time', () => {
  const workers = new CoordinatorHarness();
  workers.publish(buildRing(1, 4, 'a'));
  const { coordinator, replicas } = workers.a;
  const written: WriteOutcome[] = [];
  const write = () => coordinator.write(put(), (outcome) => written.push(outcome));
  workers.pass(1_000);
  workers.now += workers.limits.idempotencyMinTtlMs / 6 - 1_000;
  write();
  expect(replicas.writes.splice(0).length).toBe(1);
  workers.pass(100);

  workers.now += workers.limits.idempotencyMinTtlMs;
  write();
  coordinator.tick();
  write();
  workers.pass(500);
  write();
  expect(replicas.writes).toEqual([]);
  const rejection = { type: 'notApplied', reason: 'unavailable' };
  expect(written.filter(({ type }) => type === 'notApplied')).toMatchObject([
    rejection,
    rejection,
    rejection,
  ]);
  const responses: unknown[] = [];
  coordinator.read(get(), (outcome) => responses.push(outcome));
  replicas.takeRead().done(found);
  expect(responses).toEqual([found]);

  workers.pass(500);
  write();
  expect(replicas.writes.length).toBe(1);
});
