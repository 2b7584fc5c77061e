/**
 * Tests how the operator turns KvorumAccess objects into the access policy that every worker enforces.
 *
 * @level gate
 */
import { expect, it, jest } from '@jest/globals';
import { parsePolicy, type CompiledPolicy } from '../../../platform/access/compiled-policy.js';
import { ModelCluster, namespace } from './model-cluster.js';

jest.setTimeout(120_000);
const group = '/apis/kvorum.dev/v1alpha1/namespaces';
const collection = 'apis/kvorum.dev/v1alpha1/kvorumaccesses';
const subjects = [{ serviceAccount: { namespace: 'shop', name: 'cart' } }];
const rules = [{ keys: ['carts/*'], verbs: ['read', 'write'] }];
const issuer = 'https://kubernetes.default.svc';
const key = { kty: 'EC', crv: 'P-256', kid: 'k1', x: 'eA', y: 'eQ', alg: 'ES256', use: 'sig' };
/** Time allowed for a change to propagate to all workers. */
const spreadMs = 2_000;

async function created(auth: string | null = 'enforce'): Promise<ModelCluster> {
  const cluster = new ModelCluster();
  cluster.api.documents.set('/.well-known/openid-configuration', { issuer });
  cluster.api.documents.set('/openid/v1/jwks', { keys: [{ ...key, d: 'secret' }] });
  cluster.createCluster(auth === null ? {} : { clients: { auth } });
  cluster.startOperator();
  await reached(cluster, () => cluster.condition('Ready') === 'True');
  await cluster.time.run(spreadMs);
  return cluster;
}

async function reached(cluster: ModelCluster, holds: () => boolean, withinMs = 240_000): Promise<void> {
  if ((await cluster.time.runUntil(holds, withinMs)) < 0) throw new Error(cluster.log.slice(-20).join('\n'));
}

function allow(cluster: ModelCluster, name: string, spec: object = {}): void {
  const { status } = cluster.api.handle({
    method: 'POST',
    path: `${group}/${namespace}/kvorumaccesses`,
    query: {},
    body: {
      apiVersion: 'kvorum.dev/v1alpha1',
      kind: 'KvorumAccess',
      metadata: { name },
      spec: { cluster: 'kv', subjects, rules, ...spec },
    },
  });
  expect(status).toBe(201);
}

/** Returns the policy that all workers enforce. Fails if their policies differ. */
function enforced(cluster: ModelCluster): CompiledPolicy & { version: number } {
  const held = cluster.pods().map(({ metadata }) => cluster.heldPolicies.get(metadata.name));
  expect(new Set(held.map((copy) => copy?.hash)).size).toBe(1);
  const [copy] = held;
  if (copy === undefined) throw new Error('no worker has received an access policy');
  return { ...parsePolicy(Buffer.from(copy.body).toString()).rules, version: copy.version };
}

const names = (cluster: ModelCluster) => enforced(cluster).grants.map(({ name }) => name);

function policyStatus(cluster: ModelCluster, name: string) {
  const { status } = cluster.api.find(collection, name) as unknown as {
    status?: { enforcedBy: string; conditions: { status: string; reason: string; message: string }[] };
  };
  const [ready] = status?.conditions ?? [];
  return {
    enforcedBy: status?.enforcedBy,
    ready: ready?.status,
    reason: ready?.reason,
    message: ready?.message,
  };
}

it('the operator enforces authentication by default on a new cluster', async () => {
  expect(enforced(await created(null)).mode).toBe('enforce');
});

it('the operator ignores KvorumAccess objects when authentication is disabled', async () => {
  const cluster = await created('disabled');
  allow(cluster, 'carts');
  await cluster.time.run(spreadMs);
  expect(enforced(cluster)).toMatchObject({ mode: 'disabled', grants: [], issuers: [] });
  expect(policyStatus(cluster, 'carts')).toMatchObject({ ready: 'True', reason: 'AuthDisabled' });
});

it('the operator sends access grants and only public signing keys to all workers, and reports this in the status', async () => {
  const cluster = await created();
  expect(enforced(cluster)).toMatchObject({ mode: 'enforce', grants: [] });
  allow(cluster, 'carts');
  allow(cluster, 'elsewhere', { cluster: 'other' });
  await cluster.time.run(spreadMs);
  expect(enforced(cluster)).toMatchObject({ grants: [{ name: 'carts', subjects, rules }] });
  expect(enforced(cluster).issuers).toEqual([
    { issuer, audiences: ['kvorum'], isKubernetes: true, keys: [key] },
  ]);
  expect(policyStatus(cluster, 'carts')).toMatchObject({
    enforcedBy: '4/4',
    ready: 'True',
    reason: 'Enforced',
  });
  expect(policyStatus(cluster, 'elsewhere')).toEqual({});
});

it('the operator revokes a deleted grant on all workers and keeps the others', async () => {
  const cluster = await created();
  for (const name of ['carts', 'orders']) allow(cluster, name);
  await cluster.time.run(spreadMs);
  const before = enforced(cluster).version;
  const gone = cluster.api.find(collection, 'carts');
  if (gone !== undefined) cluster.api.erase(gone);
  await cluster.time.run(spreadMs);
  expect(names(cluster)).toEqual(['orders']);
  expect(enforced(cluster).version).toBe(before + 1);
  expect(policyStatus(cluster, 'orders')).toMatchObject({ enforcedBy: '4/4', ready: 'True' });
});

it('the operator rejects an invalid KvorumAccess, reports the error in its status, and enforces the valid ones', async () => {
  const cluster = await created();
  allow(cluster, 'carts');
  allow(cluster, 'broken', { rules: [{ keys: ['a*b'], verbs: ['read'] }] });
  await cluster.time.run(spreadMs);
  expect(names(cluster)).toEqual(['carts']);
  expect(policyStatus(cluster, 'broken')).toMatchObject({
    enforcedBy: '',
    ready: 'False',
    reason: 'InvalidSpec',
  });
  expect(policyStatus(cluster, 'broken').message).toContain('spec.rules[0].keys[0]: "a*b" has a *');
});

it('the operator rejects a KvorumAccess with an ambiguous key pattern, and includes the error in the access policy that it sends to workers', async () => {
  const cluster = await created();
  allow(cluster, 'teams', { rules: [{ keys: ['{namespace}-*'], verbs: ['read'] }] });
  allow(cluster, 'revoked', { subjects: [] });
  await cluster.time.run(spreadMs);
  expect(policyStatus(cluster, 'teams')).toMatchObject({ ready: 'False', reason: 'InvalidSpec' });
  expect(policyStatus(cluster, 'revoked')).toMatchObject({ ready: 'True', reason: 'Enforced' });
  expect(enforced(cluster)).toMatchObject({
    grants: [{ name: 'revoked', subjects: [] }],
    rejected: expect.stringContaining('KvorumAccess teams: rejected'),
  });
  const teams = cluster.api.find(collection, 'teams');
  if (teams !== undefined) cluster.api.erase(teams);
  await cluster.time.run(spreadMs);
  expect(enforced(cluster).rejected).toBeUndefined();
});

it('the operator changes the authentication mode and the audit level without restarting workers', async () => {
  const cluster = await created('permissive');
  const pods = () => cluster.pods().map(({ metadata }) => metadata.uid);
  const before = pods();
  for (const auth of ['enforce', 'disabled', 'permissive']) {
    cluster.patchSpec({ clients: { auth } });
    await cluster.time.run(spreadMs);
    expect(enforced(cluster).mode).toBe(auth);
  }
  cluster.patchSpec({ clients: { audit: 'none' } });
  await cluster.time.run(spreadMs);
  expect(enforced(cluster).audit).toBe('none');
  expect(pods()).toEqual(before);
});

it('the access policy keeps its version across an operator failover', async () => {
  const cluster = await created();
  allow(cluster, 'carts');
  await cluster.time.run(spreadMs);
  const { version } = enforced(cluster);
  cluster.operators[0]?.kill();
  cluster.startOperator();
  await cluster.time.run(30_000);
  expect(enforced(cluster).version).toBe(version);
  allow(cluster, 'orders');
  await cluster.time.run(spreadMs);
  expect(names(cluster)).toEqual(['carts', 'orders']);
});

it('the operator replaces an access policy left on the workers by an earlier cluster, even if that policy has a higher version', async () => {
  const cluster = await created();
  const old = { version: 500, hash: 'of before', body: new Uint8Array(0) };
  for (const { metadata } of cluster.pods()) cluster.heldPolicies.set(metadata.name, old);
  cluster.operators[0]?.kill();
  cluster.startOperator();
  allow(cluster, 'carts');
  await cluster.time.run(30_000);
  expect(names(cluster)).toEqual(['carts']);
  expect(enforced(cluster).version).toBeGreaterThan(500);
});

it('the access policy stays in effect while the Kubernetes API server is down', async () => {
  const cluster = await created();
  allow(cluster, 'carts');
  await cluster.time.run(spreadMs);
  const before = enforced(cluster);
  const transport = cluster.operators[0]?.transport;
  if (transport !== undefined) transport.down = true;
  await cluster.time.run(60_000);
  expect(enforced(cluster)).toEqual(before);
});

it('the operator reports unreadable signing keys and keeps the previous ones', async () => {
  const cluster = await created();
  const { issuers } = enforced(cluster);
  cluster.api.documents.delete('/openid/v1/jwks');
  cluster.operators[0]?.kill();
  cluster.startOperator();
  await cluster.time.run(30_000);
  allow(cluster, 'carts', { subjects: [{ tokenSha256: 'ab'.repeat(32) }] });
  await cluster.time.run(spreadMs);
  expect(names(cluster)).toEqual(['carts']);
  expect(issuers).toHaveLength(1);
  expect(enforced(cluster).issuers).toEqual(issuers);
  expect(cluster.status).toMatchObject({
    access: { enforcedBy: '4/4', message: expect.stringContaining('ServiceAccounts: /openid/v1/jwks') },
  });
});

it('an operator that regains leadership does not publish outdated token signing keys from its cache', async () => {
  const cluster = await created();
  const [first] = cluster.operators;
  if (first === undefined) throw new Error('no operator is running');
  const keyIds = () => enforced(cluster).issuers.flatMap(({ keys }) => keys.map(({ kid }) => kid));
  first.transport.down = true;
  cluster.api.documents.set('/openid/v1/jwks', { keys: [{ ...key, kid: 'k2' }] });
  const second = cluster.startOperator();
  await cluster.time.run(30_000);
  first.transport.down = false;
  await cluster.time.run(10_000);
  expect(keyIds()).toEqual(['k2']);
  const { version } = enforced(cluster);
  second.kill();
  await reached(cluster, () => first.operator.isActive);
  await cluster.time.run(spreadMs);
  expect(keyIds()).toEqual(['k2']);
  expect(enforced(cluster).version).toBe(version);
});

it('an operator that becomes active does not publish revoked grants from a stale cache', async () => {
  const cluster = await created();
  allow(cluster, 'carts');
  let canList = true;
  const standby = cluster.startOperator({
    forbidden: ({ path }) => !canList && path.endsWith(`${namespace}/kvorumaccesses`),
  });
  await cluster.time.run(10_000);
  canList = false;
  standby.transport.expireWatches();
  const carts = cluster.api.find(collection, 'carts');
  if (carts !== undefined) cluster.api.erase(carts);
  await cluster.time.run(10_000);
  expect(names(cluster)).toEqual([]);
  cluster.operators[0]?.kill();
  await reached(cluster, () => standby.operator.isActive);
  await cluster.time.run(spreadMs);
  expect(names(cluster)).toEqual([]);
  canList = true;
  allow(cluster, 'orders');
  await reached(cluster, () => policyStatus(cluster, 'orders').ready === 'True');
  expect(names(cluster)).toEqual(['orders']);
});
