import { expect, it } from '@jest/globals';
import type { WatchSink } from '../../../node/ports.js';
import { BlockedClaimRequests } from '../../../node/service/blocked-claim-requests.js';
import type { OperationContext } from '../../../node/service/operation.js';
import { ManualTimers } from '../../support/manual-timers.js';
import { buildRing } from '../../support/ring-builder.js';

it.each(['live', 'ended'] as const)(
  'thousands of waiting claims that are rejected at once are each attempted once, after the watch is %s',
  (event) => {
    const consumers = 8_000;
    const sinks: Record<typeof event, () => unknown>[] = [];
    const store = {
      ring: () => buildRing(1, 3, 'a'),
      watch(_request: unknown, sink: WatchSink & (typeof sinks)[number]) {
        sinks.push(sink);
        return { start: () => undefined, stop: () => undefined };
      },
    } as unknown as OperationContext['store'];
    const clock = { now: () => 0, wall: () => 0 };
    const requests = new BlockedClaimRequests({ store, clock, timers: new ManualTimers() });
    const counts = { rejected: 0, finished: 0 };
    let isRejecting = false;
    for (let index = 0; index < consumers; index += 1)
      requests.add({
        queue: Buffer.from('{jobs}/'),
        waitMs: 1_000,
        caller: { isGone: false, onRevoked: () => undefined },
        attempt(done) {
          if (isRejecting) counts.rejected += 1;
          done(!isRejecting);
        },
        finish: () => void (counts.finished += 1),
      });
    isRejecting = true;
    sinks[0]?.[event]();
    expect(counts).toEqual({ rejected: consumers, finished: consumers });
  },
);
