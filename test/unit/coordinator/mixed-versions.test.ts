/** Writes that a current worker forwards to a primary of release 0.2.0, which lacks the `format3` capability. */
import { expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { WriteOperation, WriteOutcome } from '../../../core/protocol/model/operation.js';
import { transactionOpDefaults, encodeTransaction } from '../../../core/protocol/model/transaction.js';
import { idempotencyRecordIdOf } from '../../../node/replica/idempotency-lookup.js';
import { toStoreOperation } from '../../../node/service/store-operations.js';
import { noWriteCondition, type Condition } from '../../../node/service/write.js';
import { buildRing } from '../../support/ring-builder.js';
import { CoordinatorHarness } from './coordinator-harness.js';

const [key, value] = [Buffer.from('session'), Buffer.from('ada')];

function putWithTtl(condition: Condition): WriteOperation {
  const expiry = { type: 'ttl', ttlMs: 5_000 } as const;
  return toStoreOperation(
    { type: 'put', key, value, contentType: '', condition, expiry },
    'id',
    defaultLimits,
  );
}

function forward(operation: WriteOperation, isPrimaryCurrent: boolean) {
  const workers = new CoordinatorHarness({ hasCapability: () => isPrimaryCurrent });
  for (const { replicas } of [workers.a, workers.b]) replicas.record = buildRing(1, 1, 'b');
  const outcomes: WriteOutcome[] = [];
  workers.a.coordinator.write(operation, (outcome) => outcomes.push(outcome));
  workers.deliver();
  workers.now += defaultLimits.requestDeadlineMs;
  workers.a.coordinator.tick();
  return { received: workers.b.replicas.writes.map((write) => write.operation), outcomes };
}

it.each([true, false])(
  'a forwarded put with a TTL asks to omit the stored value only if the primary is upgraded (upgraded: %s)',
  (isCurrent) => {
    const { received } = forward(putWithTtl(noWriteCondition), isCurrent);
    expect(received.map(({ type, headOnly = false }) => [type, headOnly])).toEqual([
      ['transaction', isCurrent],
    ]);
  },
);

it('a retried put with a TTL is deduplicated even if a worker of release 0.2.0 forwarded the original request', () => {
  const operations = [
    { ...transactionOpDefaults, type: 'put', key, value } as const,
    { ...transactionOpDefaults, type: 'expire', key, by: 5_000 } as const,
  ];
  const encoded = encodeTransaction({ conditions: [], operations, reads: [key] });
  const fields = {
    key,
    value: encoded,
    contentType: '',
    precondition: noWriteCondition,
    idempotencyKey: 'id',
  };
  const { received } = forward(putWithTtl(noWriteCondition), true);
  expect(received.map(idempotencyRecordIdOf)).toEqual([
    idempotencyRecordIdOf({ type: 'transaction', ...fields }),
  ]);
});

it('a worker does not forward a conditional write to a primary whose older release (0.2.0) would misinterpret the condition', () => {
  const operation = () => putWithTtl({ type: 'ifNoneMatch', versions: [{ epoch: 1, seq: 1 }] });
  expect(forward(operation(), true).received).toHaveLength(1);
  expect(forward(operation(), false)).toMatchObject({
    received: [],
    outcomes: [{ type: 'notApplied', reason: 'unavailable' }],
  });
});
