/** Requests with `wait=` end when their client loses its permissions. */
import { expect, it } from '@jest/globals';
import { PatientAsking } from '../../../node/api/watch/patient-request.js';
import type { Reply } from '../../../platform/http/reply.js';

it('does not start to wait after a revocation during the first read', () => {
  const reads: ((reply: Reply) => void)[] = [];
  const listeners: (() => void)[] = [];
  const statuses: number[] = [];
  const watch = { start: () => undefined, stop: () => undefined };
  const store = { ring: () => ({ partitionCount: 1 }), watch: () => watch };
  new PatientAsking(
    {
      key: Uint8Array.of(97),
      waitMs: 1,
      ask: (done) => reads.push(done),
      isWaitedOver: ({ status }) => status === 404,
      respond: ({ status }) => statuses.push(status),
    },
    { store, clock: { now: () => 0 } } as never,
    { isGone: false, whenBarred: (end) => listeners.push(end) },
  ).start();
  for (const revoke of listeners) revoke();
  reads[0]?.({ status: 404, headers: [], body: '' });
  expect(statuses).toEqual([404]);
});
