/** Tests responses that reach a worker after it has restarted with the same clock reading. */
import { expect, it } from '@jest/globals';
import type { PeerMessage } from '../../../core/protocol/messages/peer-message.js';
import type { WriteOutcome } from '../../../core/protocol/model/operation.js';
import { PeerRpc } from '../../../node/cluster/coordinator/peer-rpc.js';
import { buildRing } from '../../support/ring-builder.js';
import { applied, CoordinatorHarness, put } from './coordinator-harness.js';
import { createBudget } from '../../support/memory-budget.js';

it('the response to a write from before a restart does not acknowledge a new write', () => {
  const forwardWrite = (bootId: string) => {
    const harness = new CoordinatorHarness({ bootId });
    const outcomes: WriteOutcome[] = [];
    harness.publish(buildRing(1, 4, 'b'));
    harness.a.coordinator.write(put(), (outcome) => outcomes.push(outcome));
    harness.deliver();
    return { harness, outcomes };
  };
  const [before, after] = [forwardWrite('before'), forwardWrite('after')];
  before.harness.b.replicas.takeWrite().done(applied);
  after.harness.wire.push(...before.harness.wire);
  for (const { harness } of [before, after]) harness.deliver();
  expect(before.outcomes).toMatchObject([{ type: 'applied' }]);
  expect(after.outcomes).toEqual([]);
});

it('the RPCs before and after a restart have different IDs', () => {
  const ids = new Set<number>();
  const clock = { now: () => 0, wall: () => 0 };
  const send = (_peer: string, message: PeerMessage) => {
    if (message.type === 'rpcRequest') ids.add(message.id);
  };
  for (const bootId of ['before', 'after']) {
    const rpc = new PeerRpc({ memory: createBudget(), bootId, clock, send, isConnected: () => true });
    rpc.call('b', 'kind', new Uint8Array(0), 1_000, () => undefined);
  }
  expect(ids.size).toBe(2);
});
