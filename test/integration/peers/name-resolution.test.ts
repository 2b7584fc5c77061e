/** Tests that connection attempts do not queue DNS lookups, which cannot be cancelled. */
import dns from 'node:dns';
import { connect } from 'node:net';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { S3Target } from '../../../backup/targets/s3-target.js';
import type { LookupCallback } from '../../../client/src/runtime/node-modules.js';
import { sharedLookup } from '../../../platform/dns-lookup.js';
import { requestWithClusterKey } from '../../../platform/http/internal-client.js';
import { StreamDialer } from '../../../platform/stream/stream-dialer.js';
import { testKeys } from '../../support/cluster-keys.js';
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

it('the idle timeout of an internal request also applies before it has connected', async () => {
  const response = requestWithClusterKey(testKeys, { host: 'files.test', port: 1 }, { idleTimeoutMs: 1 });
  await expect(response).rejects.toThrow('the request timed out');
});

it.each(['http', 'https'])('a small S3 upload over %s shares its lookup', async (scheme) => {
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' });
  const target = new S3Target({ bucket: 'b', prefix: '', region: '', endpoint: `${scheme}://s3.test` });
  const upload = target.put('a', new Uint8Array(1));
  await until(() => lookups.length > 0);
  connect({ host: 's3.test', port: 1, lookup: sharedLookup }).destroy();
  for (const done of lookups) done(new Error('the resolver failed'), []);
  await expect(upload).rejects.toThrow('the resolver failed');
  expect(lookups).toHaveLength(1);
});
