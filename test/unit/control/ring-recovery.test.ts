/** Ring recovery may rely only on promises that workers reported after their ring was requested. */
import { expect, it } from '@jest/globals';
import { RingRecovery } from '../../../core/control/ring/ring-recovery.js';
import { encodeRing } from '../../../core/protocol/wire/ring-codec.js';
import { PlannerFixture } from './planner-fixture.js';

it('the controller recovers the ring configuration only after every worker has sent a new full report', () => {
  const fixture = new PlannerFixture();
  const { record } = fixture.view();
  const topology = { clusterId: record.clusterId, partitionCount: 1, replicationFactor: 3 };
  const options = { topology, home: '', replacementDelayMs: 1_000, confirmedLossToken: () => '' };
  const recovery = new RingRecovery(options, fixture.workers, 1, () => undefined);
  const step = () => recovery.step(null, { version: 0, epoch: 0 }, 0).type;
  for (const { id, storeId } of fixture.workers.all()) {
    const reply = { requestId: 1, storeId, highestEpoch: 5, payload: encodeRing(record) };
    recovery.handleResponse(id, { type: 'ringReply', ...reply });
  }
  expect(step()).toBe('wait');
  for (const worker of fixture.workers.all()) worker.completeReports += 1;
  expect(step()).toBe('adopt');
});
