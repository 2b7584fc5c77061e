import { expect, it } from '@jest/globals';
import { buildPutOperation } from '../../../node/service/store-operations.js';
import type { Put } from '../../../node/service/write.js';

const put: Put = {
  ...{ type: 'put', key: Buffer.from('k'), value: Buffer.from('v'), contentType: '' },
  condition: { type: 'none', versions: null },
  expiry: { type: 'ttl', ttlMs: 1_000 },
};

it('a put is delayed only if it has a `notBefore` time, even when the system clock is set before 1970', () => {
  expect(buildPutOperation(put, -5_000).delayMs).toBe(0);
  expect(buildPutOperation({ ...put, notBeforeMs: 0 }, -5_000).delayMs).toBe(5_000);
});
