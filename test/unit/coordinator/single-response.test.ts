/** Property test: every request gets exactly one response under any sequence of faults and responses. */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { applied, found, get, CoordinatorHarness, put } from './coordinator-harness.js';
import type { WriteOutcome } from '../../../core/protocol/model/operation.js';
import { buildRing } from '../../support/ring-builder.js';

const moved: WriteOutcome = { type: 'notApplied', reason: 'moved', detail: '' };

describe('the coordinator', () => {
  it('responds to every request exactly once under arbitrary faults', async () => {
    const step = fc.constantFrom(
      'write',
      'read',
      'keyed',
      'deliver',
      'answer',
      'lose',
      'cut',
      'join',
      'ring',
      'time',
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const workers = new CoordinatorHarness();
        const responses: number[] = [];
        let version = 1;
        workers.publish(buildRing(version, version, 'b'));
        const request = (kind: string) => {
          const index = responses.push(0) - 1;
          const done = () => {
            responses[index] = (responses[index] ?? 0) + 1;
          };
          if (kind === 'read') workers.a.coordinator.read(get(), done);
          else workers.a.coordinator.write(put({ idempotencyKey: kind === 'keyed' ? 'k' : '' }), done);
        };
        const response = () => {
          for (const { replicas } of [workers.a, workers.b]) {
            for (const requested of replicas.writes.splice(0, 2))
              requested.done(version % 3 ? applied : moved);
            for (const requested of replicas.reads.splice(0, 2)) requested.done(found);
          }
        };
        const actions: Record<(typeof steps)[number], () => void> = {
          write: () => request('write'),
          read: () => request('read'),
          keyed: () => request('keyed'),
          deliver: () => workers.deliver(),
          answer: response,
          lose: () => void workers.wire.splice(0, 1),
          cut: () => workers.disconnect(),
          join: () => workers.reconnect(),
          ring: () => workers.publish(buildRing((version += 1), version, version % 2 ? 'b' : 'a')),
          time: () => workers.pass(150),
        };
        for (const name of steps) actions[name]();
        workers.pass(workers.limits.requestDeadlineMs);
        expect(responses).toEqual(responses.map(() => 1));
        expect(workers.a.coordinator.counts.inFlight).toBe(0);
      }),
    );
  });
});
