import { expect, it } from '@jest/globals';
import { buildRing } from '../../support/ring-builder.js';
import { CoordinatorHarness, put } from './coordinator-harness.js';

it.each([
  { isDegraded: true, idempotencyKey: 'once', retries: 1 },
  { isDegraded: true, idempotencyKey: '', retries: 0 },
  { isDegraded: false, idempotencyKey: 'once', retries: 0 },
])(
  'retries a write that a replaced primary has not answered: %j',
  ({ isDegraded, idempotencyKey, retries }) => {
    const workers = new CoordinatorHarness({ isDegraded: () => isDegraded });
    workers.publish(buildRing(1, 4, 'b'));
    workers.a.coordinator.write({ ...put(), idempotencyKey }, () => undefined);
    workers.deliver();
    expect(workers.b.replicas.writes).toHaveLength(1);
    workers.publish(buildRing(2, 5, 'a'));
    expect(workers.a.replicas.writes).toHaveLength(retries);
  },
);
