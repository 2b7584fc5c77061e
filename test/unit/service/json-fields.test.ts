/** Tests the conversion of stored bytes to JSON fields. */
import { expect, it } from '@jest/globals';
import { decodeKey } from '../../../node/service/json-fields.js';

it.each(['plain', 'é/€/\u{10ffff}', '\ufeffbyte order mark'])('decoding preserves the key %j', (key) => {
  expect(decodeKey(new TextEncoder().encode(`x${key}`).subarray(1))).toBe(key);
});
