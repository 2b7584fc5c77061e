/**
 * Client authentication and TLS on Kubernetes: the defaults, changes of mode, and the certificate.
 *
 * @level gate
 */
import { X509Certificate } from 'node:crypto';
import { describe, expect, it, jest } from '@jest/globals';
import type { ConfigMap, Secret } from '../../../operator/kubernetes/api/api-objects.js';
import { parsePolicy } from '../../../platform/access/compiled-policy.js';
import { createCa, issueCertificate } from '../../../platform/tls/built-in-ca.js';
import type { StoredObject } from '../../support/fake-api/fake-objects.js';
import { ModelCluster, namespace } from './model-cluster.js';
import { create } from './secured-model.js';

jest.setTimeout(120_000);

/** Returns a model cluster whose API server publishes its token signing keys. */
function kubernetes(): ModelCluster {
  const cluster = new ModelCluster();
  const issuer = 'https://kubernetes.example';
  cluster.api.documents.set('/.well-known/openid-configuration', { issuer });
  cluster.api.documents.set('/openid/v1/jwks', { keys: [{ kty: 'EC', kid: 'a' }] });
  return cluster;
}

async function created(spec: object = {}) {
  const cluster = kubernetes();
  cluster.createCluster(spec);
  cluster.startOperator();
  await reached(cluster, () => cluster.condition('Ready') === 'True');
  return cluster;
}

async function reached(cluster: ModelCluster, holds: () => boolean, withinMs = 240_000): Promise<void> {
  if ((await cluster.time.runUntil(holds, withinMs)) < 0) throw new Error(cluster.log.slice(-20).join('\n'));
}

function object(cluster: ModelCluster, collection: string, name: string): StoredObject {
  const found = cluster.api.find(collection, name);
  if (found === undefined) throw new Error(`there is no ${name}`);
  return found;
}

const secretText = (cluster: ModelCluster, name: string, field: string) =>
  Buffer.from((object(cluster, 'api/v1/secrets', name) as Secret).data?.[field] ?? '', 'base64').toString();
const certificate = (cluster: ModelCluster) => new X509Certificate(secretText(cluster, 'kv-tls', 'tls.crt'));
const trustedIssuers = (cluster: ModelCluster) =>
  (object(cluster, 'api/v1/configmaps', 'kv-ca') as ConfigMap).data?.['ca.crt'] ?? '';
const secured = (cluster: ModelCluster) => cluster.status.conditions?.find(({ type }) => type === 'Secured');

/** Returns the TLS mode in the workers' access policy, or undefined if they differ. */
function tlsOf(cluster: ModelCluster): string | undefined {
  const reported = cluster.pods().map(({ metadata }) => {
    const body = cluster.heldPolicies.get(metadata.name)?.body;
    return body === undefined ? undefined : parsePolicy(Buffer.from(body).toString()).rules.tls;
  });
  return new Set(reported).size === 1 ? reported[0] : undefined;
}

/** Returns the StatefulSet's generation. A change of its pod template would restart all workers. */
function generation(cluster: ModelCluster): number | undefined {
  return object(cluster, 'apis/apps/v1/statefulsets', 'kv-worker').metadata.generation;
}

const ports = (cluster: ModelCluster) =>
  (object(cluster, 'api/v1/services', 'kv').spec as { ports: { port: number }[] }).ports.map(
    ({ port }) => port,
  );

describe('a new cluster', () => {
  it('requires TLS, with a certificate that the published CA verifies', async () => {
    const cluster = await created();
    await reached(cluster, () => tlsOf(cluster) === 'required');
    expect(ports(cluster)).toEqual([80, 443]);
    const known = certificate(cluster);
    expect(known.verify(new X509Certificate(trustedIssuers(cluster)).publicKey)).toBe(true);
    for (const host of ['kv', 'kv.default', 'kv.default.svc', 'kv-worker-0.kv-worker.default', 'localhost'])
      expect([host, known.checkHost(host) !== undefined]).toEqual([host, true]);
    expect(secured(cluster)).toMatchObject({ status: 'True', reason: 'AuthAndTLSEnforced' });
    expect(secretText(cluster, 'kv-tls', 'ca.crt')).toBe(trustedIssuers(cluster));
  });

  it('still requires TLS after the operator restarts and the persisted ring configuration is lost', async () => {
    const cluster = await created();
    cluster.operators[0]?.kill();
    cluster.api.erase(object(cluster, 'api/v1/configmaps', 'kv-ring'));
    cluster.startOperator();
    await cluster.time.run(60_000);
    expect(tlsOf(cluster)).toBe('required');
  });

  it('disables authentication and TLS if the spec requests it', async () => {
    const cluster = await created({ clients: { auth: 'disabled', tls: 'none' } });
    await reached(cluster, () => tlsOf(cluster) === 'none');
    expect(ports(cluster)).toEqual([80]);
    expect(secured(cluster)).toMatchObject({ status: 'False', reason: 'ClientAuthNotEnforced' });
  });
});

it('authentication and TLS can be enabled step by step on an unsecured cluster without restarting workers', async () => {
  const cluster = await created({ clients: { auth: 'disabled', tls: 'none' } });
  expect(secured(cluster)?.message).toMatch(/spec\.clients\.auth is disabled.*Enable authentication and TLS/);
  const before = generation(cluster);
  cluster.patchSpec({ clients: { auth: 'enforce', tls: 'optional' } });
  await reached(
    cluster,
    () => secured(cluster)?.reason === 'ClientTLSNotRequired' && tlsOf(cluster) === 'optional',
  );
  cluster.patchSpec({ clients: { tls: 'required' } });
  await reached(cluster, () => secured(cluster)?.status === 'True' && tlsOf(cluster) === 'required');
  expect(generation(cluster)).toBe(before);
});

describe('the serving certificate', () => {
  it('is reissued by the same CA when its Secret is corrupt', async () => {
    const cluster = await created();
    const [before, ca] = [certificate(cluster), trustedIssuers(cluster)];
    cluster.api.update(object(cluster, 'api/v1/secrets', 'kv-tls'), (copy) => {
      delete (copy as Secret).data?.['tls.key'];
    });
    await reached(cluster, () => certificate(cluster).serialNumber !== before.serialNumber);
    expect(trustedIssuers(cluster)).toBe(ca);
  });

  it('is requested from cert-manager when an issuer is configured', async () => {
    const cluster = kubernetes();
    const issuerRef = { name: 'company-ca', kind: 'ClusterIssuer' };
    cluster.createCluster({ clients: { issuerRef, extraSANs: ['kv.example'] } });
    cluster.startOperator();
    const order = () => cluster.api.find('apis/cert-manager.io/v1/certificates', 'kv-tls');
    await reached(cluster, () => order() !== undefined);
    expect(order()?.spec).toMatchObject({
      secretName: 'kv-tls',
      issuerRef: { ...issuerRef, group: 'cert-manager.io' },
    });
    expect((order()?.spec as { dnsNames: string[] }).dnsNames).toContain('kv.example');
    expect(cluster.api.find('api/v1/secrets', 'kv-tls-authority')).toBeUndefined();
    await reached(cluster, () => secured(cluster)?.reason === 'NoCertificate');
    const data = { 'tls.crt': Buffer.from('garbage').toString('base64') };
    const body = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'kv-tls' }, data };
    cluster.api.handle({ method: 'POST', path: `/api/v1/namespaces/${namespace}/secrets`, query: {}, body });
    await reached(cluster, () => secured(cluster)?.message.includes('no usable tls.crt') === true);
  });
});

describe('a certificate from cert-manager', () => {
  function start(ageMs: number) {
    const cluster = kubernetes();
    const issuedAt = cluster.api.wall() - ageMs;
    const { cert, key } = issueCertificate(createCa('company', issuedAt), ['kv'], issuedAt);
    const data = { 'tls.crt': btoa(cert), 'tls.key': btoa(key) };
    create(cluster, 'api/v1/secrets', { metadata: { name: 'kv-tls' }, data });
    cluster.createCluster({ clients: { issuerRef: { name: 'company-ca' } } });
    const { transport } = cluster.startOperator();
    const send = transport.request.bind(transport);
    const hangWebhook = () =>
      jest.spyOn(transport, 'request').mockImplementation(async (request) => {
        if (!request.path.includes('/certificates/')) return send(request);
        await new Promise<void>((resolve) => cluster.after(10_000, resolve));
        return { type: 'unanswered', reason: 'timeout' };
      });
    return { cluster, hangWebhook };
  }

  it('is reported if it has expired', async () => {
    const { cluster } = start(1_000 * 86_400_000);
    await cluster.time.run(15_000);
    expect(secured(cluster)?.message).toContain('it has expired');
    expect(cluster.condition('Ready')).toBe('False');
  });

  it('is reported if it expires while its requests time out', async () => {
    const { validTo } = new X509Certificate(issueCertificate(createCa('company', 0), ['kv'], 0).cert);
    const { cluster, hangWebhook } = start(Date.parse(validTo) - 60_000);
    await cluster.time.run(15_000);
    hangWebhook();
    await cluster.time.run(35_000);
    expect(secured(cluster)?.reason).not.toBe('NoCertificate');
    await cluster.time.run(35_000);
    expect(secured(cluster)?.message).toContain('it has expired');
  });

  it('blocks neither the status nor a rollout while its requests time out', async () => {
    const { cluster, hangWebhook } = start(0);
    const spy = hangWebhook();
    await cluster.time.run(20_000);
    expect(secured(cluster)?.message).toBe('Certificate kv-tls: timeout');
    cluster.patchSpec({ image: 'kvorum:2' });
    const updated = () => cluster.pods().filter((pod) => JSON.stringify(pod.spec).includes('kvorum:2'));
    await reached(cluster, () => updated().length === 4, 60_000);
    spy.mockRestore();
    await reached(cluster, () => cluster.condition('Ready') === 'True');
  });
});
