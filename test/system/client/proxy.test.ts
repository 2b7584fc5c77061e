/**
 * Runs the long-running helpers behind a real nginx that is restarted with wrong configurations.
 *
 * @level full
 */
import { once } from 'node:events';
import { expect, it } from '@jest/globals';
import { connect, consume, enqueue, lease, mirror, watch, withLock, type Lock } from '@kvorum/client';
import { describeWith } from '../../support/conditional-tests.js';
import { Nginx } from '../../support/nginx.js';
import { until } from '../../support/until.js';
import { freePorts } from '../harness/free-ports.js';
import { sharedCluster, type SharedCluster } from '../harness/shared-cluster.js';

const faults = ['404', '412', '302 /login', '200 maintenance', `403 '{"code":"NoRoute"}'`];
/** Long enough for the test to restore the proxy after a failed renewal. */
const ttl = 45;

/** Starts every helper. Each has its own client, so that none waits for the retry budget of another. */
async function startHelpers(origin: string, prefix: string, signal: AbortSignal) {
  const kv = () => connect(origin, { autoBatch: false }).collection(prefix);
  const events: string[] = [];
  const record = (event: unknown) => void events.push(String(event));
  const options = { signal, onError: () => undefined };
  const changes = watch(kv(), { ...options, prefix: 'config/watched' });
  await changes.ready;
  changes.next().then(({ value }) => record(value.type), record);
  const mirrored = await mirror(kv().collection('config/'), options);
  consume(kv(), '{jobs}/', ({ value }) => record(value), options).catch(record);
  const registration = lease(kv(), { ttl });
  await registration.put('instance', '');
  const lock = await new Promise<Lock>((resolve) => {
    withLock(kv(), 'lock', (held) => (resolve(held), once(signal, 'abort')), { ttl }).catch(record);
  });
  withLock(kv(), 'taken', () => record('acquired'), { signal, waitMs: Infinity }).catch(record);
  return { events, mirrored, registration, lock };
}

let setup: Promise<SharedCluster & { port: number }> | undefined;
const shared = () =>
  (setup ??= sharedCluster().then(async (cluster) => ({ ...cluster, port: await freePorts(faults.length) })));

describeWith('nginx')('watches, mirrors, consumers, locks and leases', () => {
  it.concurrent.each(faults)(
    'continue after a proxy has returned %s',
    async (fault) => {
      const [cluster, nginx, stopping] = [await shared(), new Nginx(), new AbortController()];
      const [address, prefix] = [
        `127.0.0.1:${cluster.port + faults.indexOf(fault)}`,
        `${cluster.prefix}${faults.indexOf(fault)}/`,
      ];
      const serve = (directive: string) =>
        nginx.restart(`http://${address}`, `server { listen ${address}; location / { ${directive}; } }`);
      const forward = () => serve(`proxy_http_version 1.1; proxy_pass ${cluster.urls[0]}`);
      const logged = (...parts: string[]) =>
        until(parts.join(), () => parts.every((part) => nginx.accessLog().includes(part)));
      const direct = connect(cluster.urls).collection(prefix);
      let helpers;
      try {
        await direct.put('taken', '');
        await forward();
        const { events, mirrored, registration, lock } = (helpers = await startHelpers(
          `http://${address}`,
          prefix,
          stopping.signal,
        ));
        await serve(`return ${fault}`);
        await direct.put('config/watched', '1');
        await direct.delete('taken');
        await logged('watched', '/v1/claim', 'taken&ttl', '/v1/batch', 'renew=');
        await until(() => mirrored.failure);
        await forward();
        await enqueue(direct, '{jobs}/', 'job');
        await logged('/v1/batch HTTP/1.1" 200', `renew=${ttl} HTTP/1.1" 200`);
        await until(() => events.length >= 3 && mirrored.has('watched'));
        expect(events.sort()).toEqual(['acquired', 'job', 'put']);
        expect([mirrored.failure, lock.signal.aborted, registration.signal.aborted]).toEqual([
          undefined,
          false,
          false,
        ]);
      } finally {
        stopping.abort();
        await helpers?.registration.revoke().catch(() => undefined);
        await until(async () => (await direct.get('lock')) === undefined).finally(() => nginx.stop());
      }
    },
    300_000,
  );
});
