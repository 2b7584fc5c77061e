/**
 * An administrator replaces the shared CRDs with older ones.
 *
 * @level full
 */
import { describe, expect, it, jest } from '@jest/globals';
import { BackupRunner } from '../../../operator/backup/backup-runner.js';
import type { ApiObject, StatefulSet } from '../../../operator/kubernetes/api/api-objects.js';
import type { ApiRequest } from '../../../operator/kubernetes/api/api-transport.js';
import { crdPath } from '../../../operator/kubernetes/api/resource-paths.js';
import {
  applyCrd,
  customResources,
  type CustomResource,
  revisionAnnotation,
  crdRevision,
} from '../../../operator/kubernetes/custom-resource-definition.js';
import { definitionCollection, schemaOf } from '../../support/fake-api/fake-pruning.js';
import { MemoryTransport } from '../../support/fake-api/memory-transport.js';
import { definitions, type ModelCluster } from './model-cluster.js';
import {
  create,
  grantAccess,
  killOperators,
  kvorumApi,
  newModel,
  policyOf,
  stored,
  until,
} from './secured-model.js';

jest.setTimeout(120_000);

const clients = { auth: 'enforce', tls: 'required' };
const backup = { target: { persistentVolumeClaim: { claimName: 'backups' } } };

/** Returns an earlier CRD that lacks some spec fields. */
function older(resource: CustomResource, fields: string[] = []): ApiObject {
  const definition = structuredClone(definitions[resource]);
  const schema = schemaOf(definition);
  // The annotation stays, as it does when another field manager applies the older CRD.
  delete schema.title;
  delete schema.properties?.status?.properties?.schema;
  for (const field of fields) delete schema.properties?.spec?.properties?.[field];
  if (fields.includes('clients')) delete schema.properties?.status?.properties?.access;
  return definition;
}

const pruningCrd = older('kvorumclusters', ['clients', 'backup']);

function install({ api }: ModelCluster, definition: ApiObject): void {
  const path = crdPath(definition.metadata?.name ?? '');
  const contentType = 'application/apply-patch+yaml';
  api.handle({ method: 'PATCH', path, query: { fieldManager: 'other' }, body: definition, contentType });
}

const installed = (cluster: ModelCluster, resource: CustomResource) =>
  stored(cluster, definitionCollection, `${resource}.kvorum.dev`);
const clusterObject = (cluster: ModelCluster) => stored(cluster, `${kvorumApi}/kvorumclusters`, 'kv');
const eventReasons = ({ api }: ModelCluster) => api.all('apis/events.k8s.io/v1/events').map((e) => e.reason);
const grants = (cluster: ModelCluster) => policyOf(cluster)?.grants.map(({ name }) => name);

function expireWatches(cluster: ModelCluster): void {
  for (const { transport } of cluster.operators) transport.expireWatches();
}

const isCrd = ({ path }: ApiRequest) => path.includes('customresourcedefinitions');
const permissions = {
  manages: (cluster: ModelCluster) => cluster.startOperator({}, { managesDefinitions: true }),
  'does not manage': (cluster: ModelCluster) => cluster.startOperator(),
  'cannot write': (cluster: ModelCluster) =>
    cluster.startOperator(
      { forbidden: (request) => isCrd(request) && request.method !== 'GET' },
      { managesDefinitions: true },
    ),
  'cannot read': (cluster: ModelCluster) =>
    cluster.startOperator({ forbidden: isCrd }, { managesDefinitions: true }),
};
type Permission = keyof typeof permissions;

/** Returns a running cluster whose authentication and backups depend on fields that can be pruned. */
async function running(permission: Permission, spec: object = { clients, backup }): Promise<ModelCluster> {
  const cluster = newModel();
  for (const definition of Object.values(definitions)) install(cluster, definition);
  cluster.createCluster({ workers: 3, partitions: 2, ...spec });
  cluster.startOperator();
  await until(cluster, () => cluster.condition('Ready') === 'True');
  killOperators(cluster);
  permissions[permission](cluster);
  await cluster.time.run(15_000);
  await until(cluster, () => cluster.condition('Ready') === 'True');
  return cluster;
}

/** Collects every distinct combination of the settings that a downgrade must not change. */
function observeSettings(cluster: ModelCluster): Set<string> {
  const seen = new Set<string>();
  const sample = () => {
    const { mode, tls } = policyOf(cluster) ?? {};
    const server = stored(cluster, 'apis/apps/v1/statefulsets', 'kv-backups') as StatefulSet;
    seen.add(`${mode} ${tls} ${server.spec?.replicas}`);
    cluster.after(5, sample);
  };
  sample();
  return seen;
}

describe.each(Object.keys(permissions) as Permission[])('an operator that %s CRDs', (permission) => {
  it.each([
    { restarts: false, isWritten: false },
    { restarts: true, isWritten: false },
    { restarts: false, isWritten: true },
    { restarts: true, isWritten: true },
  ])('suspends changes and keeps authentication during a downgrade: %j', async ({ restarts, isWritten }) => {
    const cluster = await running(permission);
    const settings = observeSettings(cluster);
    const restart = () => restarts && (killOperators(cluster), permissions[permission](cluster));
    restart();
    install(cluster, pruningCrd);
    if (isWritten) cluster.patchSpec({ workers: 4 });
    expireWatches(cluster);
    // The failure of a worker gives the operator a reason to write the status.
    cluster.api.terminate(stored(cluster, 'api/v1/pods', 'kv-worker-1'), 0);
    await cluster.time.run(20_000);

    const isRestored = crdRevision(installed(cluster, 'kvorumclusters')) > 0;
    expect(isRestored).toBe(permission === 'manages');
    if (!isRestored) {
      expect(eventReasons(cluster)).toContain('Suspended');
      expect(cluster.workers.has('kv-worker-3')).toBe(false);
      expect([...settings]).toEqual(['enforce required 1']);
      install(cluster, definitions.kvorumclusters);
    }
    await until(cluster, () => cluster.status.ready === (isWritten ? '4/4' : '3/3'));
    restart();
    await cluster.time.run(15_000);

    // A write under the outdated CRD deletes `backup`, so backups stop until the spec is applied again.
    expect([...settings]).toEqual(['enforce required 1', ...(isWritten ? ['enforce required 0'] : [])]);
    if (!isWritten) expect(clusterObject(cluster).spec).toMatchObject({ clients, backup });
    cluster.patchSpec({ clients: { ...clients, auth: 'permissive' }, backup });
    await until(cluster, () => policyOf(cluster)?.mode === 'permissive');
    await until(cluster, () => cluster.condition('Degraded') === 'False');
  });
});

describe('while the KvorumCluster CRD is outdated', () => {
  it('a restarted operator performs failover and revokes access', async () => {
    const cluster = await running('cannot read');
    grantAccess(cluster, 'cart');
    await until(cluster, () => grants(cluster)?.length === 1);
    killOperators(cluster);
    install(cluster, pruningCrd);
    permissions['cannot read'](cluster);
    cluster.api.erase(stored(cluster, `${kvorumApi}/kvorumaccesses`, 'cart'));
    await until(cluster, () => grants(cluster)?.length === 0);

    const primary = () => cluster.ring()?.partitions[0]?.primary.id ?? '';
    const failed = primary();
    const node = cluster.pods().find(({ metadata }) => metadata.name === failed)?.spec?.nodeName;
    cluster.workloads.killNode(node ?? '');
    await until(cluster, () => primary() !== failed);
  });

  it('a restarted operator neither applies nor prunes the incomplete spec', async () => {
    const cluster = await running('does not manage');
    const settings = observeSettings(cluster);
    killOperators(cluster);
    install(cluster, pruningCrd);
    cluster.startOperator();
    await cluster.time.run(30_000);
    expect([...settings]).toEqual(['enforce required 1']);
    expect(clusterObject(cluster).spec).toMatchObject({ clients, backup });
  });

  it.each(['restart', 'spec edit'])(
    'auditing is not reduced, and backups wait, after a %s',
    async (cause) => {
      const cluster = await running('does not manage', { clients: { ...clients, audit: 'all' }, backup });
      const configure = jest.spyOn(BackupRunner.prototype, 'configure');
      install(cluster, older('kvorumclusters', ['clients']));
      if (cause === 'restart') {
        killOperators(cluster);
        cluster.startOperator();
      } else cluster.patchSpec({ workers: 4 });
      await cluster.time.run(20_000);
      create(cluster, `${kvorumApi}/kvorumbackups`, { metadata: { name: 'a' }, spec: { cluster: 'kv' } });
      const status = () => stored(cluster, `${kvorumApi}/kvorumbackups`, 'a').status;
      await cluster.time.run(5_000);
      expect([policyOf(cluster)?.audit, configure.mock.lastCall, status()]).toEqual([
        'all',
        [null],
        undefined,
      ]);
      install(cluster, definitions.kvorumclusters);
      await until(cluster, () => status() !== undefined && configure.mock.lastCall?.[0] !== null);
      configure.mockRestore();
    },
  );

  it('a cluster with authentication and TLS explicitly disabled keeps that setting', async () => {
    const cluster = newModel();
    cluster.createCluster({ clients: { auth: 'disabled', tls: 'none' }, backup });
    cluster.startOperator();
    await until(cluster, () => policyOf(cluster) !== undefined);
    const settings = observeSettings(cluster);
    install(cluster, pruningCrd);
    expireWatches(cluster);
    await cluster.time.run(20_000);
    expect([...settings]).toEqual(['disabled none 1']);
  });
});

describe('removing the `backup` and `clients` fields from the KvorumCluster spec', () => {
  it('stops backups, but leaves authentication and TLS enabled', async () => {
    const cluster = await running('manages');
    const settings = observeSettings(cluster);
    cluster.patchSpec({ clients: null, backup: null });
    await until(cluster, () => settings.size > 1);
    killOperators(cluster);
    cluster.startOperator();
    await cluster.time.run(20_000);
    expect([...settings]).toEqual(['enforce required 1', 'enforce required 0']);
    expect([cluster.condition('BackupHealthy'), cluster.condition('Degraded')]).toEqual(['False', 'False']);
    cluster.patchSpec({ clients: { auth: 'disabled', tls: 'none' } });
    await until(cluster, () => settings.has('disabled none 0'));
  });
});

describe.each(customResources)('the CRD of %s', (resource) => {
  const started = async (definition: ApiObject | null) => {
    const cluster = newModel();
    if (definition !== null) install(cluster, definition);
    permissions.manages(cluster);
    await cluster.time.run(1_000);
    return cluster;
  };

  it('the operator creates the CRD at startup and undoes a later downgrade, but does not recreate the CRD if it is deleted', async () => {
    const cluster = await started(null);
    install(cluster, older(resource));
    await cluster.time.run(500);
    expect(installed(cluster, resource)).toMatchObject({ ...definitions[resource] });
    cluster.api.erase(installed(cluster, resource));
    await cluster.time.run(70_000);
    expect(cluster.api.all(definitionCollection)).toHaveLength(4);
  });

  it('the operator does not overwrite an installed CRD that has a newer schema revision than its own', async () => {
    const newer = structuredClone(definitions[resource]);
    schemaOf(newer).title = 'schema revision 999';
    newer.metadata = { ...newer.metadata, annotations: { [revisionAnnotation]: '999' } };
    expect(crdRevision(installed(await started(newer), resource))).toBe(999);
  });
});

it('the operator does not overwrite a CRD that has changed since the operator last read it', async () => {
  const cluster = newModel();
  install(cluster, pruningCrd);
  const { resourceVersion } = installed(cluster, 'kvorumclusters').metadata;
  install(cluster, older('kvorumclusters'));
  const transport = new MemoryTransport(cluster.api, cluster.time);
  const result = applyCrd(transport, definitions.kvorumclusters, resourceVersion);
  await cluster.time.run(100);
  expect(await result).toMatch(/^409/);
});

describe('while an outdated KvorumAccess CRD prunes spec fields', () => {
  it('workers keep their current access policy, and receive updates again once the CRD is upgraded', async () => {
    const cluster = await running('does not manage');
    grantAccess(cluster, 'cart', { limits: { requestsPerSecond: 5 } });
    await cluster.time.run(5_000);
    expect(policyOf(cluster)?.grants[0]?.limits?.requestsPerSecond).toBe(5);
    const before = policyOf(cluster);
    install(cluster, older('kvorumaccesses', ['limits']));
    expireWatches(cluster);
    await cluster.time.run(10_000);
    expect(policyOf(cluster)).toEqual(before);
    install(cluster, definitions.kvorumaccesses);
    grantAccess(cluster, 'till');
    await until(cluster, () => grants(cluster)?.length === 2);
    expect(policyOf(cluster)?.grants[0]).toEqual(before?.grants[0]);
  });

  it.each([
    ['kvorumbackups', 'retainUntil', { retainUntil: '2030-01-01T00:00:00Z' }],
    ['kvorumbackupschedules', 'suspend', { schedule: '0 3 * * *', suspend: true }],
    ['kvorumrestores', 'dryRun', { dryRun: true }],
  ] as const)('%s are not processed while their CRD lacks the field %s', async (resource, field, spec) => {
    const cluster = await running('does not manage', {});
    const object = () => stored(cluster, `${kvorumApi}/${resource}`, 'a');
    install(cluster, older(resource, [field]));
    create(cluster, `${kvorumApi}/${resource}`, {
      metadata: { name: 'a' },
      spec: { cluster: 'kv', ...spec },
    });
    await cluster.time.run(10_000);
    expect(object().status).toBeUndefined();
    expect(eventReasons(cluster)).toContain('OutdatedCRD');
    install(cluster, definitions[resource]);
    await until(cluster, () => object().status !== undefined);
    expect(object().spec).toMatchObject(spec);
  });
});
