/**
 * Tests the commands of `kubectl kvorum` that use only the Kubernetes API, against a fake API server.
 *
 * @level nightly
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { parse, parseAllDocuments } from 'yaml';
import { requestedCaCopies } from '../../../operator/kubernetes/ca-copies.js';
import { parseKvorumCluster } from '../../../operator/kubernetes/objects/cluster-spec.js';
import { commonLabels, replaceAnnotation } from '../../../operator/kubernetes/objects/object-names.js';
import { parseRestore } from '../../../operator/kubernetes/restores/restore-objects.js';
import { parseGrant } from '../../../platform/access/policy-parser.js';
import { FakeApiServer } from '../../support/fake-api/fake-api-server.js';
import type { StoredObject } from '../../support/fake-api/fake-objects.js';
import { serveFakeApi, type FakeHttpServer } from '../../support/fake-api/http-server.js';
import { kvorum } from './command.js';

jest.setTimeout(120_000);

const group = 'apis/kvorum.dev/v1alpha1';
const ready = ['Ready', 'FullyReplicated'].map((type) => ({ type, status: 'True' }));
let api: FakeApiServer;
let server: FakeHttpServer;
let directory: string;

function create(collection: string, body: object, namespace = 'default'): StoredObject {
  const where = `/${collection.replace(/\/(\w+)$/, `/namespaces/${namespace}/$1`)}`;
  const response = api.handle({ method: 'POST', path: where, query: {}, body });
  expect(response.status).toBe(201);
  return response.body as StoredObject;
}

function createPod(name: string, component: 'worker' | 'operator', spec: object): StoredObject {
  const pod = create('api/v1/pods', {
    kind: 'Pod',
    metadata: { name, labels: commonLabels('kv', component) },
    spec,
  });
  const containerStatuses = [{ name: component, state: { running: {} } }];
  api.update(pod, (copy) => (copy.status = { conditions: ready, containerStatuses }));
  return pod;
}

function clusterObject(): StoredObject {
  const object = api.find(`${group}/kvorumclusters`, 'kv');
  if (object === undefined) throw new Error('there is no cluster');
  return object;
}

const changeSpec = (spec: object) =>
  api.update(clusterObject(), (copy) => Object.assign(copy.spec ?? {}, spec));

/** Gives every new object of a resource the status, as the operator would. */
function finishWith(resource: string, status: object): void {
  api.listen(({ type, collection, object }) => {
    if (type === 'ADDED' && collection === `${group}/${resource}`)
      setTimeout(() => api.update(object, (copy) => (copy.status = { ...status })), 50);
  });
}

async function run(...args: string[]) {
  const environment = { KUBECONFIG: path.join(directory, 'config'), KVORUM_URL: 'http://127.0.0.1:1' };
  const { code, stdout, stderr } = await kvorum(['--kube', ...args], { environment });
  return { code, stdout: stdout.toString(), stderr };
}

beforeEach(async () => {
  api = new FakeApiServer();
  server = await serveFakeApi(api);
  directory = mkdtempSync(path.join(tmpdir(), 'kvorum-kube-'));
  writeFileSync(path.join(directory, 'config'), server.config.exportConfig());
  const backup = { target: { persistentVolumeClaim: { claimName: 'backups' } } };
  const spec = { workers: 1, image: 'kvorum:1', backup };
  const cluster = create(`${group}/kvorumclusters`, { metadata: { name: 'kv' }, spec });
  api.update(cluster, (copy) => (copy.status = { phase: 'Running', conditions: ready }));
  create('api/v1/configmaps', { metadata: { name: 'kv-ca' } });
  createPod('kv-operator-1', 'operator', { serviceAccountName: 'custom', containers: [] });
});

afterEach(async () => {
  rmSync(directory, { recursive: true });
  await server.close();
});

describe('connect', () => {
  async function manifest(...args: string[]): Promise<Record<string, StoredObject>> {
    const { code, stdout, stderr } = await run('connect', ...args);
    expect([code, stderr]).toEqual([0, expect.any(String)]);
    const objects = parseAllDocuments(stdout, { version: '1.1' }).map((one) => one.toJS() as StoredObject);
    return Object.fromEntries(objects.map((object) => [object.kind, object]));
  }

  it('prints a valid policy and a ConfigMap that the operator will keep current', async () => {
    const version = api.version;
    const objects = await manifest('shop/no', '--prefix', 'carts/', '--prefix', '{7}', '--read-only');
    const {
      KvorumAccess: access = clusterObject(),
      ConfigMap: copy,
      Role: role,
      RoleBinding: binding,
    } = objects;
    expect(Object.keys(objects).join()).toBe(
      'Namespace,ServiceAccount,ConfigMap,Role,RoleBinding,KvorumAccess,Deployment',
    );
    expect(parseGrant(access)).toMatchObject({
      subjects: [{ serviceAccount: { namespace: 'shop', name: 'no' } }],
      rules: [{ keys: ['carts/*', '{7}*'], verbs: ['read'] }],
    });
    expect(requestedCaCopies(parseKvorumCluster(clusterObject(), null), [access])).toEqual([
      'shop/kv-ca.default.no',
    ]);
    expect(copy?.metadata).toMatchObject({ namespace: 'shop', name: 'kv-ca.default.no' });
    expect(role?.rules).toMatchObject([{ resourceNames: ['kv-ca.default.no'], verbs: ['get', 'update'] }]);
    expect(binding?.subjects).toEqual([{ kind: 'ServiceAccount', name: 'custom', namespace: 'default' }]);
    expect(api.version).toBe(version);
  });

  it("uses the cluster's ConfigMap in its own namespace, and spares an existing Namespace and Deployment", async () => {
    api.handle({
      method: 'POST',
      path: '/api/v1/namespaces',
      query: {},
      body: { metadata: { name: 'default' } },
    });
    create('apis/apps/v1/deployments', { metadata: { name: 'cart' } });
    const objects = await manifest('default/cart', '--prefix', '');
    expect(Object.keys(objects)).toEqual(['ServiceAccount', 'KvorumAccess', 'Deployment']);
    expect(objects.Deployment?.metadata.name).toBe('cart-example');
    expect(JSON.stringify(objects.Deployment)).toContain('"configMap":{"name":"kv-ca"');
  });

  it('prints the same objects again until the user adapts them, and then spares them', async () => {
    const again = () => manifest('shop/cart', '--prefix', 'carts/');
    const first = await again();
    const adapt = (object: object = {}) =>
      JSON.parse(JSON.stringify(object).replace('sleep infinity', 'serve')) as object;
    const account = create('api/v1/serviceaccounts', first.ServiceAccount ?? {}, 'shop');
    const deployment = create('apis/apps/v1/deployments', first.Deployment ?? {}, 'shop');
    expect(await again()).toMatchObject({
      ServiceAccount: { metadata: { name: 'cart' } },
      Deployment: { metadata: { name: 'cart' } },
    });

    api.update(account, ({ metadata }) => (metadata.annotations = { 'eks.amazonaws.com/role-arn': 'a' }));
    api.update(deployment, (copy) => Object.assign(copy, adapt({ spec: copy.spec })));
    const second = await again();
    expect([second.ServiceAccount, second.Deployment?.metadata.name]).toEqual([undefined, 'cart-example']);

    create('apis/apps/v1/deployments', adapt(second.Deployment), 'shop');
    expect((await again()).Deployment?.metadata.name).toBe('cart-example-2');
  });

  it("omits the user's ServiceAccount, and gives the pod no label that a Service may select", async () => {
    create('api/v1/serviceaccounts', { metadata: { name: 'cart' } }, 'shop');
    const { ServiceAccount: account, Deployment: deployment } = await manifest('shop/cart', '--prefix', 'a');
    expect(account).toBeUndefined();
    expect(deployment?.spec).toHaveProperty('template.metadata.labels', { 'kvorum.dev/application': 'cart' });
  });

  it("warns that the prefix does not restrict an application in the cluster's namespace", async () => {
    const { stderr } = await run('connect', 'default/cart', '--prefix', 'a', '--read-only');
    expect(stderr).toContain('can read and write all keys');
  });

  it('exits with 2 for invalid arguments', async () => {
    const lines = ['cart --prefix a', 'shop/cart', 'shop/cart --prefix a*', 'Shop/cart --prefix a'];
    for (const line of lines)
      expect(await run('connect', ...line.split(' '))).toMatchObject({ code: 2, stdout: '' });
    expect((await kvorum(['connect', 'shop/cart', '--prefix', 'a'])).stderr).toContain('only on Kubernetes');
  });
});

describe('backup', () => {
  it.each([
    ['Completed', 0],
    ['Partial', 1],
    ['Failed', 3],
  ])('--wait maps the phase %s to exit code %i', async (phase, code) => {
    finishWith('kvorumbackups', { phase });
    expect(await run('backup', '--wait')).toMatchObject({
      code,
      stdout: expect.stringMatching(/^kvorumbackup\/kv-/),
    });
  });

  it('exits with 5 if the backup is still running when --wait-timeout expires', async () => {
    const { code, stderr } = await run('backup', '--wait', '--wait-timeout', '1ms');
    expect(code).toBe(5);
    expect(stderr).not.toContain('local cluster');
  });

  it('creates nothing if the cluster has no backup target', async () => {
    changeSpec({ backup: {} });
    expect(await run('backup')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('no backup target'),
    });
    expect(api.all(`${group}/kvorumbackups`)).toEqual([]);
  });
});

describe('restore', () => {
  const zeros = { created: 0, replaced: 0, unchanged: 0, skipped: 0, expired: 0 };

  it('creates a KvorumRestore with the given options', async () => {
    const at = '2026-12-18T02:45Z';
    const { code } = await run(
      'restore',
      'users/',
      '--at',
      at,
      '--on-conflict',
      'overwrite',
      '--dry-run',
      '--no-wait',
    );
    expect([code, ...api.all(`${group}/kvorumrestores`).map(parseRestore)]).toMatchObject([
      0,
      {
        cluster: 'kv',
        prefix: 'users/',
        atMs: Date.parse(at),
        existing: 'replace',
        isDryRun: true,
        problem: '',
      },
    ]);
  });

  it.each([
    ['restored keys', 0, { phase: 'Done', ...zeros, created: 1 }],
    ['found no keys', 1, { phase: 'Done', ...zeros }],
    ['failed before it selected a backup', 3, { phase: 'Failed' }],
    ['failed later', 5, { phase: 'Failed', backup: '2026-12-18T03-17-02Z' }],
  ])('waits, and exits with the code for a restore that %s', async (_title, code, status) => {
    finishWith('kvorumrestores', status);
    expect((await run('restore', 'users/')).code).toBe(code);
  });

  it('with --from, targets the cluster in Kubernetes and not a local one', async () => {
    const result = await run('restore', 'users/', '--from', directory);
    expect(result).toMatchObject({ code: 3, stderr: expect.stringContaining('has no worker pods') });
  });
});

describe('restart', () => {
  it('--wait succeeds only after the pods have been replaced', async () => {
    const pod = createPod('kv-worker-0', 'worker', { containers: [] });
    expect((await run('restart', '--wait', '--wait-timeout', '1ms')).code).toBe(5);
    api.listen(({ collection, object }) => {
      if (collection !== `${group}/kvorumclusters`) return;
      const { annotations } = parseKvorumCluster(object, null).spec.pod.workers;
      api.update(pod, ({ metadata }) => Object.assign(metadata, { annotations }));
    });
    expect((await run('restart', '--wait', '--wait-timeout', '30s')).code).toBe(0);
  });

  it('refuses a paused cluster', async () => {
    changeSpec({ paused: true });
    expect(await run('restart')).toMatchObject({ code: 2, stderr: expect.stringContaining('is paused') });
  });
});

describe('replace', () => {
  it('--wait succeeds only after the PVC has been replaced', async () => {
    changeSpec({ workers: 3 });
    const [pvcs, name] = ['api/v1/persistentvolumeclaims', 'data-kv-worker-1'];
    for (const claim of ['data-kv-worker-0', name]) create(pvcs, { metadata: { name: claim }, spec: {} });
    expect((await run('replace', 'kv-worker-0', '--wait', '--wait-timeout', '1ms')).code).toBe(5);
    api.listen(({ type, object }) => {
      if (type !== 'MODIFIED' || object.metadata.annotations?.[replaceAnnotation] !== 'true') return;
      api.erase(object);
      create(pvcs, { metadata: { name } });
    });
    expect((await run('replace', 'kv-worker-1', '--wait', '--wait-timeout', '30s')).code).toBe(0);
  });

  it.each([
    [{ workers: 2 }, 'at least 3 workers'],
    [{ workers: 3 }, 'must be one of kv-worker-0'],
    [{ workers: 4, hibernate: true }, 'is hibernated'],
  ])('refuses kv-worker-3 of a cluster with %j', async (spec, text) => {
    changeSpec(spec);
    expect(await run('replace', 'kv-worker-3')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(text),
    });
  });
});

describe('report', () => {
  it('contains the objects, events and logs of the cluster, and no credentials', async () => {
    const env = [
      { name: 'AWS_SECRET_ACCESS_KEY', value: 'CANARY-aws-key' },
      { name: 'DSN', value: 'CANARY' },
      { name: 'KVORUM_TOKEN', value: 'CANARY-token' },
      { name: 'KVORUM_BACKUP_TARGET', value: 's3://b?endpoint=https://user:CANARY@s3.example' },
      { name: 'KVORUM_LOG_FORMAT', value: 'json' },
    ];
    const pod = createPod('kv-worker-0', 'worker', { containers: [{ env }] });
    const annotations = {
      'kubectl.kubernetes.io/last-applied-configuration': 'CANARY',
      'a/password': 'CANARY',
    };
    api.update(pod, ({ metadata }) => Object.assign(metadata, { annotations }));
    const log = 'started with CANARY-aws-key, AGE-SECRET-KEY-1CANARY and eyJCANARY.CANARY.CANARY';
    api.documents.set('/api/v1/namespaces/default/pods/kv-worker-0/log', log);
    create('api/v1/secrets', {
      metadata: { name: 'kv-tls', labels: pod.metadata.labels },
      data: { a: 'CANARY' },
    });
    const spec = { cluster: 'kv', subjects: [{ tokenSha256: 'CANARY' }] };
    create(`${group}/kvorumaccesses`, { metadata: { name: 'static' }, spec });
    for (const name of ['kv-worker-9', 'other'])
      create('api/v1/events', { metadata: { name }, involvedObject: { name } });
    const { code, stdout } = await run('report');
    expect([code, stdout.includes('CANARY'), stdout.includes('value: json')]).toEqual([0, false, true]);
    expect(parse(stdout)).toMatchObject({
      errors: [],
      cluster: { status: { phase: 'Running' } },
      resources: { kvorumaccesses: [{ metadata: { name: 'static' } }] },
      events: [{ involvedObject: { name: 'kv-worker-9' } }],
      logs: { 'kv-worker-0/worker': expect.stringContaining('started with') },
    });
  });

  it('exits with 1 and names the part that it could not collect', async () => {
    api.documents.set('/api/v1/namespaces/default/events', { message: 'unavailable' });
    const { code, stdout } = await run('report', '-o', 'json');
    expect([code, JSON.parse(stdout)]).toMatchObject([1, { errors: [expect.stringMatching(/^events: /)] }]);
  });
});
