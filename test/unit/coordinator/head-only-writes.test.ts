/** Forwarding of writes whose results need no values. */
import { expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { idempotencyRecordIdOf } from '../../../node/replica/idempotency-record-id.js';
import { toStoreOperation } from '../../../node/service/store-operations.js';
import { noWriteCondition } from '../../../node/service/write.js';
import { buildRing } from '../../support/ring-builder.js';
import { CoordinatorHarness } from './coordinator-harness.js';

it.each([
  [
    { type: 'ttl', ttlMs: 5_000 },
    { type: 'put', ttlMs: 5_000 },
  ],
  [{ type: 'keep' }, { type: 'transaction', headOnly: true }],
] as const)(
  'a put with the expiry %j is forwarded as %j and keeps its idempotency record ID',
  (expiry, expected) => {
    const put = {
      type: 'put',
      key: Buffer.from('session'),
      value: Buffer.from('ada'),
      contentType: '',
    } as const;
    const operation = toStoreOperation({ ...put, condition: noWriteCondition, expiry }, 'id', defaultLimits);
    const workers = new CoordinatorHarness();
    for (const { replicas } of [workers.a, workers.b]) replicas.record = buildRing(1, 1, 'b');
    workers.a.coordinator.write(operation, () => undefined);
    workers.deliver();
    const received = workers.b.replicas.writes.map((write) => write.operation);
    expect(received).toMatchObject([expected]);
    expect(received.map(idempotencyRecordIdOf)).toEqual([idempotencyRecordIdOf(operation)]);
  },
);
