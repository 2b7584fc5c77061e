/**
 * The CA on Kubernetes: retention, rotation, a CA that the administrator provides, and copies of its ConfigMap.
 *
 * @level gate
 */
import { X509Certificate } from 'node:crypto';
import { describe, expect, it, jest } from '@jest/globals';
import type { ConfigMap, Secret } from '../../../operator/kubernetes/api/api-objects.js';
import { caCopyAnnotation } from '../../../platform/ca-conventions.js';
import {
  createCa,
  issueCertificate,
  splitCertificates,
  type CertificateWithKey,
} from '../../../platform/tls/built-in-ca.js';
import type { StoredObject } from '../../support/fake-api/fake-objects.js';
import type { TransportFaults } from '../../support/fake-api/memory-transport.js';
import { ModelCluster } from './model-cluster.js';

jest.setTimeout(120_000);

const overlapMs = 15_000;
const dayMs = 86_400_000;
const pathOf = (resource: string, namespace = 'default') => `/api/v1/namespaces/${namespace}/${resource}`;

function create(cluster: ModelCluster, path: string, body: object): void {
  expect(cluster.api.handle({ method: 'POST', path, query: {}, body }).status).toBe(201);
}

function read(cluster: ModelCluster, path: string): StoredObject | undefined {
  const { status, body } = cluster.api.handle({ method: 'GET', path, query: {} });
  return status === 200 ? (body as StoredObject) : undefined;
}

function remove(cluster: ModelCluster, path: string): void {
  expect(cluster.api.handle({ method: 'DELETE', path, query: {} }).status).toBe(200);
}

function createCaSecret(cluster: ModelCluster, name: string, { cert, key }: CertificateWithKey): void {
  const data = { 'tls.crt': btoa(cert), 'tls.key': btoa(key) };
  create(cluster, pathOf('secrets'), { kind: 'Secret', metadata: { name }, data });
}

function bundle(cluster: ModelCluster, namespace = 'default', name = 'kv-ca'): string[] {
  const configMap = read(cluster, pathOf(`configmaps/${name}`, namespace)) as ConfigMap | undefined;
  return splitCertificates(configMap?.data?.['ca.crt'] ?? '');
}

function certificateIn(cluster: ModelCluster, secret: string): string {
  return atob((read(cluster, pathOf(`secrets/${secret}`)) as Secret | undefined)?.data?.['tls.crt'] ?? '');
}

const isSignedBy = (cluster: ModelCluster, ca = '') =>
  new X509Certificate(certificateIn(cluster, 'kv-tls')).verify(new X509Certificate(ca).publicKey);

const eventReasons = (cluster: ModelCluster) =>
  cluster.api
    .all('apis/events.k8s.io/v1/events')
    .map(({ reason }) => String(reason))
    .filter((reason) => reason.startsWith('CA'));

async function reached(cluster: ModelCluster, holds: () => boolean): Promise<void> {
  if ((await cluster.time.runUntil(holds, 180_000)) < 0) throw new Error(cluster.log.slice(-20).join('\n'));
}

/** Starts a cluster with an empty copy of the CA ConfigMap in the namespace `shop`. */
async function started(clients: object = {}, faults: TransportFaults = {}): Promise<ModelCluster> {
  const cluster = new ModelCluster();
  create(cluster, pathOf('configmaps', 'shop'), { kind: 'ConfigMap', metadata: { name: 'kv-ca' } });
  const defaults = { caOverlapSeconds: overlapMs / 1_000, caNamespaces: ['shop'] };
  cluster.createCluster({ workers: 1, partitions: 1, clients: { ...defaults, ...clients } });
  cluster.startOperator(faults);
  await reached(cluster, () => bundle(cluster).length === 1 && cluster.pods().length === 1);
  return cluster;
}

/** Follows a rotation that has been triggered, and checks the order and spacing of its steps in `shop`. */
async function expectRotation(cluster: ModelCluster, afterEachStep = () => undefined): Promise<void> {
  const [previous] = bundle(cluster, 'shop');
  await reached(cluster, () => bundle(cluster, 'shop').length === 2);
  const [next] = bundle(cluster, 'shop');
  expect(bundle(cluster, 'shop')).toEqual([next, previous]);
  afterEachStep();
  await cluster.time.run(overlapMs - 100);
  expect(isSignedBy(cluster, previous)).toBe(true);
  await reached(cluster, () => isSignedBy(cluster, next));
  afterEachStep();
  await cluster.time.run(overlapMs - 100);
  expect(bundle(cluster, 'shop')).toEqual([next, previous]);
  await reached(cluster, () => bundle(cluster, 'shop').length === 1);
  expect([bundle(cluster), bundle(cluster, 'shop')]).toEqual([[next], [next]]);
}

describe('the CA of a cluster', () => {
  it('survives a reinstall', async () => {
    const cluster = await started();
    const [before] = bundle(cluster);
    remove(cluster, '/apis/kvorum.dev/v1alpha1/namespaces/default/kvorumclusters/kv');
    expect([certificateIn(cluster, 'kv-tls'), ...bundle(cluster)]).toEqual(['', before]);
    cluster.createCluster({ workers: 1, partitions: 1 });
    await reached(cluster, () => certificateIn(cluster, 'kv-tls') !== '');
    expect(isSignedBy(cluster, before)).toBe(true);
  });

  it('is exempt from pruning by Argo CD, although it has no owner', async () => {
    const cluster = await started();
    for (const name of ['secrets/kv-tls-authority', 'configmaps/kv-ca'])
      expect(read(cluster, pathOf(name))?.metadata.annotations).toMatchObject({
        'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
      });
  });

  it('is rotated in three steps when its Secret is deleted', async () => {
    const cluster = await started();
    await reached(cluster, () => bundle(cluster, 'shop').length === 1);
    remove(cluster, pathOf('secrets/kv-tls-authority'));
    await expectRotation(cluster);
    await cluster.time.run(2_000);
    expect(eventReasons(cluster)).toEqual(['CARotationStarted', 'CARotationSwitched', 'CARotationCompleted']);
  });

  it('is rotated before it expires, across operator failovers', async () => {
    const cluster = new ModelCluster();
    const expiring = createCa('Expiring', cluster.api.wall() - 3_285 * dayMs + 15_000);
    createCaSecret(cluster, 'kv-tls-authority', expiring);
    create(cluster, pathOf('configmaps', 'shop'), { kind: 'ConfigMap', metadata: { name: 'kv-ca' } });
    const clients = { caOverlapSeconds: overlapMs / 1_000, caNamespaces: ['shop'] };
    cluster.createCluster({ workers: 1, partitions: 1, clients });
    cluster.startOperator();
    await reached(cluster, () => bundle(cluster, 'shop')[0] === expiring.cert);
    await expectRotation(cluster, () => {
      cluster.operators.at(-1)?.kill();
      cluster.startOperator();
    });
  });

  it('is replaced without overlap if the serving certificate is deleted too', async () => {
    const cluster = await started();
    const [before] = bundle(cluster);
    for (const name of ['kv-tls-authority', 'kv-tls']) remove(cluster, pathOf(`secrets/${name}`));
    await reached(cluster, () => bundle(cluster)[0] !== before);
    expect(bundle(cluster)).toHaveLength(1);
    expect(isSignedBy(cluster, bundle(cluster)[0])).toBe(true);
  });
});

describe('clients.caSecretName', () => {
  it('reports a missing Secret, keeps the certificate, and rotates once the Secret exists', async () => {
    const cluster = await started();
    const before = certificateIn(cluster, 'kv-tls');
    const secured = () => cluster.status.conditions?.find(({ type }) => type === 'Secured')?.message ?? '';
    cluster.patchSpec({ clients: { caSecretName: 'company' } });
    await reached(cluster, () => secured().includes('company (spec.clients.caSecretName) does not exist'));
    expect(certificateIn(cluster, 'kv-tls')).toBe(before);
    const company = createCa('Company', cluster.api.wall());
    createCaSecret(cluster, 'company', company);
    const secret = read(cluster, pathOf('secrets/company'));
    await expectRotation(cluster);
    expect(bundle(cluster)).toEqual([company.cert]);
    expect(read(cluster, pathOf('secrets/company'))).toEqual(secret);
  });
});

describe('copies of the CA ConfigMap', () => {
  function requestCopy(cluster: ModelCluster, name: string, copy: string, target = 'kv'): void {
    const subjects = [{ serviceAccount: { namespace: 'bank', name } }];
    create(cluster, '/apis/kvorum.dev/v1alpha1/namespaces/default/kvorumaccesses', {
      kind: 'KvorumAccess',
      metadata: { name, annotations: { [caCopyAnnotation]: copy } },
      spec: { cluster: target, subjects, rules: [{ keys: ['*'], verbs: ['read'] }] },
    });
  }

  it("are filled on request of a KvorumAccess of this cluster, except in the cluster's namespace", async () => {
    const cluster = await started();
    const copies = [
      ['bank', 'other'],
      ['default', 'settings'],
      ['bank', 'teller'],
    ] as const;
    for (const [namespace, name] of copies) {
      create(cluster, pathOf('configmaps', namespace), { kind: 'ConfigMap', metadata: { name } });
      requestCopy(cluster, name, `${namespace}/${name}`, name === 'other' ? 'another' : 'kv');
    }
    await cluster.time.run(2_000);
    const contents = copies.map(([namespace, name]) => bundle(cluster, namespace, name));
    expect(contents).toEqual([[], [], bundle(cluster)]);
  });

  it('are reported once if they are forbidden, and do not block a rotation', async () => {
    const forbidden: TransportFaults['forbidden'] = ({ path }) => path.includes('/namespaces/gone/');
    const cluster = await started({ caNamespaces: ['gone', 'shop'] }, { forbidden });
    await reached(cluster, () => bundle(cluster, 'shop').length === 1);
    remove(cluster, pathOf('secrets/kv-tls-authority'));
    await expectRotation(cluster);
    expect(eventReasons(cluster).filter((reason) => reason === 'CACopyFailed')).toHaveLength(1);
  });
});

describe('a serving certificate that the administrator provides', () => {
  /** Creates or replaces the Secret `name` with a new certificate from `ca`, and returns the certificate. */
  function provide(cluster: ModelCluster, name: string, ca: CertificateWithKey, wrongKey?: string): string {
    const { cert, key } = issueCertificate(ca, ['kv.example'], cluster.api.wall());
    const data = { 'tls.crt': btoa(cert), 'tls.key': btoa(wrongKey ?? key), 'ca.crt': btoa(ca.cert) };
    if (certificateIn(cluster, name) !== '') remove(cluster, pathOf(`secrets/${name}`));
    create(cluster, pathOf('secrets'), { kind: 'Secret', metadata: { name }, data });
    return cert;
  }

  it('replaces the built-in CA with an overlap, and is renewed unless the new version is invalid', async () => {
    const cluster = await started();
    await reached(cluster, () => bundle(cluster, 'shop').length === 1);
    const ca = createCa('Company', cluster.api.wall());
    const first = provide(cluster, 'company', ca);
    const clients = { caOverlapSeconds: overlapMs / 1_000, caNamespaces: ['shop'], tlsSecretName: 'company' };
    cluster.patchSpec({ clients });
    await expectRotation(cluster);
    expect(certificateIn(cluster, 'kv-tls')).toBe(first);

    provide(cluster, 'company', ca, ca.key);
    await reached(cluster, () =>
      JSON.stringify(cluster.status).includes('has no usable tls.crt and tls.key'),
    );
    expect(certificateIn(cluster, 'kv-tls')).toBe(first);
    const renewed = provide(cluster, 'company', ca);
    await reached(cluster, () => certificateIn(cluster, 'kv-tls') === renewed);
    expect(bundle(cluster)).toEqual(splitCertificates(ca.cert));
  });

  it.each([
    ['another CA', ['CAMismatch']],
    ['the published CA', []],
  ])('without ca.crt and from %s causes the events %j', async (issuer, expected) => {
    const cluster = await started();
    const ca = createCa('Company', cluster.api.wall());
    const own = (read(cluster, pathOf('secrets/kv-tls-authority')) as Secret).data ?? {};
    const published = { cert: atob(own['tls.crt'] ?? ''), key: atob(own['tls.key'] ?? '') };
    const pair = issueCertificate(issuer === 'another CA' ? ca : published, ['kv'], cluster.api.wall());
    createCaSecret(cluster, 'company', pair);
    cluster.patchSpec({ clients: { tlsSecretName: 'company' } });
    await reached(cluster, () => certificateIn(cluster, 'kv-tls') === pair.cert);
    await cluster.time.run(30_000);
    expect(eventReasons(cluster)).toEqual(expected);
  });

  it.each(['company', 'kv-tls'])(
    'is served from the start, and its Secret %s gets no owner',
    async (name) => {
      const cluster = new ModelCluster();
      const ca = createCa('Company', cluster.api.wall());
      const cert = provide(cluster, name, ca);
      cluster.createCluster({ workers: 1, partitions: 1, clients: { tlsSecretName: name } });
      cluster.startOperator();
      await reached(cluster, () => bundle(cluster).length === 1);
      expect([certificateIn(cluster, 'kv-tls'), ...bundle(cluster)]).toEqual([
        cert,
        ...splitCertificates(ca.cert),
      ]);
      expect(read(cluster, pathOf(`secrets/${name}`))?.metadata.ownerReferences).toBeUndefined();
    },
  );
});
