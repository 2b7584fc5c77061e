import { expect, it } from '@jest/globals';
import { buildPutOperations } from '../../../node/service/store-operations.js';
import type { Put } from '../../../node/service/write.js';

const put: Put = {
  ...{ type: 'put', key: Buffer.from('k'), value: Buffer.from('v'), contentType: '' },
  condition: { type: 'none', versions: null },
  expiry: { type: 'ttl', ttlMs: 1_000 },
};

it('a put is delayed only if it has a `notBefore` time, even when the system clock is set before 1970', () => {
  const typesOf = (write: Put) => buildPutOperations(write, -5_000).map(({ type }) => type);
  expect(typesOf(put)).toEqual(['put', 'expire']);
  expect(typesOf({ ...put, notBeforeMs: 0 })).toEqual(['put', 'expire', 'defer']);
});
