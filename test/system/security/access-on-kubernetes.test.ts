/**
 * Tests ServiceAccount authorization with real workers, operator components and an in-process API server.
 * Grants and revocations reach every worker, and stay in effect while the operator is down.
 *
 * @level full
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { FakeTokenIssuer } from '../../support/token-issuer.js';
import { ClusterWithApi } from './cluster-with-api.js';
import { until } from '../../support/until.js';

jest.setTimeout(600_000);
const workers = [1, 2, 3];
const put = { method: 'PUT', body: 'x' };
let cluster: ClusterWithApi;
let pod: string;

beforeAll(async () => {
  const tokenIssuer = await FakeTokenIssuer.create();
  cluster = await ClusterWithApi.start(workers.length, { clients: { auth: 'enforce', tls: 'none' } });
  cluster.api.documents.set('/.well-known/openid-configuration', { issuer: tokenIssuer.issuer });
  cluster.api.documents.set('/openid/v1/jwks', { keys: [tokenIssuer.publicKey] });
  pod = await tokenIssuer.token('shop/cart', { exp: Math.floor(Date.now() / 1_000) + 3_600 });
});
afterAll(() => cluster.stop());

function allow(): void {
  const subjects = [{ serviceAccount: { namespace: 'shop', name: '*' } }];
  const rules = [{ keys: ['{namespace}/*'], verbs: ['read', 'write'] }];
  cluster.create('kvorumaccesses', 'KvorumAccess', 'shop', { cluster: 'kv', subjects, rules });
}

const statuses = (target: string, token: string | null, init: RequestInit = {}) =>
  Promise.all(workers.map(async (worker) => (await cluster.request(worker, target, token, init)).status));

async function everywhere(status: number, target = '/v1/kv/shop%2F1'): Promise<void> {
  await until(`${status} from all workers`, async () => {
    return (await statuses(target, pod, put)).every((found) => found === status);
  });
}

it('a worker on Kubernetes rejects all requests until the access policy is loaded', async () => {
  await cluster.startOperator();
  expect(await statuses('/readyz', null)).toEqual([503, 503, 503]);
  const rejected = await cluster.request(1, '/v1/kv/a', pod);
  expect(await rejected.json()).toMatchObject({ status: 503, code: 'policy-not-loaded' });
});

it('every worker grants a pod the permissions of a KvorumAccess object until the object is deleted', async () => {
  cluster.startAccess();
  await everywhere(403);
  expect(await statuses('/v1/kv/shop%2F1', null)).toEqual([401, 401, 401]);
  expect(await statuses('/readyz', null)).toEqual([200, 200, 200]);
  allow();
  await until('all workers to let it in', async () => {
    return (await statuses('/v1/kv/shop%2F1', pod, put)).every((status) => status < 300);
  });
  const watching = await cluster.request(2, '/v1/watch?prefix=shop/', pod);
  expect(watching.status).toBe(200);
  cluster.remove('kvorumaccesses', 'shop');
  expect(await watching.text()).toContain('event: synced');
  await everywhere(403);
});

it('a KvorumRestore restores keys regardless of the access policy', async () => {
  const directory = cluster.processes.of('backups');
  const valueOf = async (key: string) => (await cluster.request(1, `/v1/kv/shop%2F${key}`, pod)).text();
  allow();
  await everywhere(200);
  await cluster.backUp(directory);
  for (const key of ['1', '2'])
    await cluster.request(2, `/v1/kv/shop%2F${key}`, pod, { method: 'PUT', body: 'wrong' });
  cluster.remove('kvorumaccesses', 'shop');
  cluster.startRestores(directory);
  const spec = { cluster: 'kv', prefix: 'shop/', onConflict: 'overwrite' };
  cluster.create('kvorumrestores', 'KvorumRestore', 'mistake', spec);
  const restored = await until('the keys', () => {
    const status = cluster.api.find('apis/kvorum.dev/v1alpha1/kvorumrestores', 'mistake')?.status;
    return (status as { phase?: string } | undefined)?.phase === 'Done' ? status : undefined;
  });
  expect(restored).toMatchObject({ replaced: 1, created: 0, progress: '8/8' });
  allow();
  await everywhere(200, '/v1/kv/shop%2F3');
  expect([await valueOf('1'), await valueOf('2')]).toEqual(['x', 'wrong']);
  cluster.remove('kvorumaccesses', 'shop');
});

it('workers keep enforcing the access policy without the API server and operator, even if one worker’s copy is corrupt', async () => {
  allow();
  await until('the status', () => {
    const found = cluster.api.find('apis/kvorum.dev/v1alpha1/kvorumaccesses', 'shop');
    const status = found?.status as { enforcedBy?: string } | undefined;
    return status?.enforcedBy === '3/3';
  });
  await cluster.stopOperator();
  const file = path.join(cluster.processes.of('worker-3'), 'access.json');
  const older = readFileSync(file, 'utf8');
  for (const damage of [older, older.slice(0, -9)]) {
    await cluster.processes.kill('worker-3');
    writeFileSync(file, damage);
    cluster.startWorker(3);
    await until('the worker to know it again', async () => {
      const { status } = await cluster.request(3, '/v1/kv/shop%2F1?consistency=eventual', pod);
      return status === 200;
    });
    expect((await cluster.request(3, '/v1/kv/blog%2F1', pod)).status).toBe(403);
  }
  expect(existsSync(file)).toBe(true);
});
