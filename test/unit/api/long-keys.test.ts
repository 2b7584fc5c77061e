import { expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { parseRequestHead } from '../../../node/rest/server/parse-request-head.js';
import { splitRequestTarget } from '../../../node/rest/key-path.js';
import { parseKeyCommand } from '../../../node/rest/routes/kv-request.js';

it('stored keys that exceed the current length limit can be read and deleted, but not written', () => {
  const limits = { ...defaultLimits, maxKeyBytes: 100 };
  const call = (method: string) => {
    const lines = [`${method} /v1/kv/${'k'.repeat(900)} HTTP/1.1`, 'Host: x', 'Content-Length: 0'];
    const { head } = parseRequestHead(lines.join('\r\n'), 64);
    return parseKeyCommand(head, splitRequestTarget(head.target), limits);
  };
  for (const method of ['GET', 'HEAD', 'DELETE']) expect(() => call(method)).not.toThrow();
  expect(() => call('PUT')).toThrow('longer than 100 bytes');
});

it('a key that is longer than the current length limit can still be renewed and released, but not incremented', () => {
  const limits = { ...defaultLimits, maxKeyBytes: 100 };
  const post = (query: string) => {
    const lines = [`POST /v1/kv/${'k'.repeat(200)}?${query} HTTP/1.1`, 'Host: x', 'If-Match: "1-1"'];
    const { head } = parseRequestHead(lines.join('\r\n'), 64);
    return parseKeyCommand(head, splitRequestTarget(head.target), limits);
  };
  for (const query of ['renew=30', 'release']) expect(() => post(query)).not.toThrow();
  expect(() => post('increment=1')).toThrow('--max-key-bytes');
});
