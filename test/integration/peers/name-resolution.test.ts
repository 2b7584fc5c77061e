/** Tests that connection attempts do not queue DNS lookups, which cannot be cancelled. */
import dns from 'node:dns';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { S3Target } from '../../../backup/targets/s3-target.js';
import type { LookupCallback } from '../../../client/src/runtime/node-modules.js';
import { StreamDialer } from '../../../platform/stream/stream-dialer.js';
import { until } from '../../support/until.js';
import { closeAll, closeLater, host, startWorker } from './peer-fixture.js';

const { lookup } = dns;
let lookups: LookupCallback[];

beforeEach(() => {
  lookups = [];
  Object.assign(dns, {
    lookup: (name: string, options: object, done: LookupCallback) =>
      name.endsWith('.test') ? lookups.push(done) : lookup(name, options, done),
  });
});

afterEach(() => {
  closeAll();
  Object.assign(dns, { lookup });
});

it('a peer connection opens after a lookup that outlasts several attempts', async () => {
  const [a, b] = [await startWorker('a', { silentMs: 60_000 }), await startWorker('b')];
  const options = { ...a.options, connectTimeoutMs: 1, helloTimeoutMs: 60_000 };
  let attempts = 0;
  const seen = () => {
    if (++attempts === 3) options.connectTimeoutMs = 60_000;
    return null;
  };
  const dialer = new StreamDialer({ host: 'b.test', port: b.port }, 'b', options, {
    seen,
    opened: () => undefined,
  });
  closeLater(() => dialer.stop());
  dialer.start();
  await until(() => attempts > 3);
  expect(lookups).toHaveLength(1);
  lookups[0]?.(null, [{ address: host, family: 4 }]);
  await until(() => b.inbox.connected.length > 0);
});

it.each(['http', 'https'])('concurrent S3 requests over %s share a lookup', async (scheme) => {
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' });
  let requests = 0;
  const count = () => (requests += 1);
  subscribe('http.client.request.start', count);
  closeLater(() => unsubscribe('http.client.request.start', count));
  const target = new S3Target({ bucket: 'b', prefix: '', region: '', endpoint: `${scheme}://s3.test` });
  const results = Promise.allSettled(['a', 'b', 'c'].map((name) => target.get(name)));
  await until(() => requests >= 3);
  for (const done of lookups) done(new Error('the resolver failed'), []);
  expect((await results).map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected']);
  expect(lookups).toHaveLength(1);
});
