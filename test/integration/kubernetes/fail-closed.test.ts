/**
 * No missing permission, Secret or invalid value makes the operator weaken the security of a cluster.
 *
 * @level gate
 */
import { describe, expect, it, jest } from '@jest/globals';
import type { ApiObject, StatefulSet } from '../../../operator/kubernetes/api/api-objects.js';
import type { ApiRequest } from '../../../operator/kubernetes/api/api-transport.js';
import { testRestoreJob } from '../../../operator/kubernetes/backups/test-restore-job.js';
import { desiredPvcServerObjects } from '../../../operator/kubernetes/objects/backup-pvc-servers.js';
import { parseSchedule } from '../../../operator/kubernetes/backups/backup-objects.js';
import { parseRestore } from '../../../operator/kubernetes/restores/restore-objects.js';
import { buildCluster, requiresClusterKey } from '../../support/cluster-builder.js';
import { failure } from '../../support/fake-api/fake-objects.js';
import type { TransportFaults } from '../../support/fake-api/memory-transport.js';
import type { ModelCluster } from './model-cluster.js';
import {
  conditionOf,
  create,
  grantAccess,
  killOperators,
  newModel,
  policyOf,
  stored,
  until,
  workerLabels,
} from './secured-model.js';

jest.setTimeout(120_000);

const statefulSets = 'apis/apps/v1/statefulsets';
const secrets = 'api/v1/secrets';
const backup = { target: { persistentVolumeClaim: { claimName: 'backups' } } };
const open = { clients: { auth: 'disabled', tls: 'none' } };

const forbidding = (part: string, method?: string): TransportFaults => ({
  forbidden: (request: ApiRequest) =>
    request.path.includes(part) && request.method === (method ?? request.method),
});

async function running(spec: object = {}, faults: TransportFaults = {}, cluster = newModel()) {
  cluster.createCluster({ workers: 3, partitions: 2, ...spec });
  cluster.startOperator(faults);
  await until(cluster, () => cluster.condition('Ready') === 'True' && policyOf(cluster) !== undefined);
  return cluster;
}

function createSecret(cluster: ModelCluster, name: string, field: string, text: string): void {
  create(cluster, secrets, { metadata: { name }, data: { [field]: Buffer.from(text).toString('base64') } });
}

describe('when the operator cannot read the Secret with the cluster key', () => {
  const causes: [string, RegExp, (cluster: ModelCluster) => TransportFaults][] = [
    ['creating the Secret is forbidden', /403 POST/, () => forbidding('/secrets', 'POST')],
    ['reading the Secret is forbidden', /403 GET/, () => forbidding('/secrets', 'GET')],
    ['the Secret is malformed', /hexadecimal/, (c) => (createSecret(c, 'kv-cluster-key', 'keys', 'x'), {})],
    ['the Secret has no key', /hexadecimal/, (c) => (createSecret(c, 'kv-cluster-key', 'other', 'x'), {})],
    [
      'an admission webhook for Secrets is down',
      /500 failed calling webhook/,
      ({ api }) => {
        const handle = api.handle.bind(api);
        api.handle = (request) =>
          request.method === 'POST' && request.path.endsWith('/secrets')
            ? failure(500, 'InternalError', 'failed calling webhook')
            : handle(request);
        return {};
      },
    ],
  ];

  describe.each([{}, open])('a new cluster with spec %j', (spec) => {
    it.each(causes)('starts no pods and reports that %s', async (_cause, message, arrange) => {
      const cluster = newModel();
      cluster.createCluster({ backup, ...spec });
      cluster.startOperator(arrange(cluster));
      await cluster.time.run(20_000);
      expect(cluster.api.all(statefulSets)).toEqual([]);
      expect(cluster.status).toMatchObject({ phase: 'Blocked', message: expect.stringMatching(message) });
      expect(conditionOf(cluster, 'Ready')).toMatchObject({ status: 'False', reason: 'NoClusterKey' });
      expect(conditionOf(cluster, 'Degraded')).toMatchObject({ status: 'True', reason: 'NoClusterKey' });
    });
  });

  it('a new cluster waits, and starts once the operator is granted the missing permission', async () => {
    const cluster = newModel();
    const forbidden = ({ path }: ApiRequest) => path.includes('/secrets') && cluster.now < 20_000;
    await running({}, { forbidden }, cluster);
    expect(cluster.pods().map(({ spec }) => requiresClusterKey(spec))).toEqual([true, true, true]);
  });

  it('the operator leaves the pods of a running cluster unchanged and reports the cluster as degraded', async () => {
    const cluster = await running();
    const pods = () => cluster.pods().map(({ metadata }) => metadata.uid);
    const before = pods();
    killOperators(cluster);
    cluster.patchSpec({ workers: 4, image: 'kvorum:2' });
    const { operator } = cluster.startOperator(forbidding('/secrets'));
    await cluster.time.run(30_000);
    expect(pods()).toEqual(before);
    expect(operator.status()).toBeNull();
    expect(conditionOf(cluster, 'Degraded')?.reason).toBe('NoClusterKey');
  });
});

describe('a new cluster requires a token and TLS', () => {
  const issuerRef = { name: 'company-ca' };
  const stray = (name: string, metadata: object) => (cluster: ModelCluster) => {
    create(cluster, 'api/v1/pods', { kind: 'Pod', metadata: { name, labels: workerLabels, ...metadata } });
    cluster.after(2_000, () => cluster.api.erase(stored(cluster, 'api/v1/pods', name)));
  };
  const cases: {
    when: string;
    spec?: object;
    faults?: TransportFaults;
    arrange?: (cluster: ModelCluster) => void;
    degraded?: string;
  }[] = [
    { when: 'the TLS Secret is forbidden', faults: forbidding('kv-tls'), degraded: 'NoCertificate' },
    { when: 'cert-manager issues nothing', spec: { clients: { issuerRef } }, degraded: 'NoCertificate' },
    {
      when: 'the TLS Secret is malformed',
      spec: { clients: { issuerRef } },
      arrange: (cluster) => createSecret(cluster, 'kv-tls', 'tls.crt', 'x'),
      degraded: 'NoCertificate',
    },
    { when: 'the signing keys are forbidden', faults: forbidding('/openid/') },
    {
      when: 'the signing keys are malformed',
      arrange: (c) => c.api.documents.set('/openid/v1/jwks', { keys: [null] }),
    },
    { when: 'a KvorumAccess is invalid', arrange: (cluster) => grantAccess(cluster, 'a', { rules: 7 }) },
    { when: 'an unrelated pod has the labels of a worker', arrange: stray('debug', {}) },
    {
      when: 'a worker of an uninstalled release is terminating',
      arrange: stray('kv-worker-7', { deletionTimestamp: '2026-01-01T00:00:30Z' }),
    },
  ];

  it.each(cases)('when $when', async ({ spec, faults, arrange, degraded }) => {
    const cluster = newModel();
    arrange?.(cluster);
    cluster.createCluster({ workers: 3, partitions: 2, ...spec });
    cluster.startOperator(faults);
    const phase = degraded === 'NoCertificate' ? 'Updating' : 'Running';
    await until(cluster, () => cluster.status.phase === phase && policyOf(cluster) !== undefined);
    expect(policyOf(cluster)).toMatchObject({ mode: 'enforce', tls: 'required', grants: [] });
    if (degraded !== undefined)
      await until(cluster, () => conditionOf(cluster, 'Degraded')?.reason === degraded);
    if (degraded === 'NoCertificate') expect(cluster.condition('Ready')).toBe('False');
  });
});

describe.each([{}, { backupID: '2026-12-18T03-17-02Z' }])(
  'with restore %j, which has no source',
  (restore) => {
    it('a new cluster whose `restore` field has no source is rejected instead of starting empty', async () => {
      const cluster = newModel();
      cluster.createCluster({ backup, restore });
      cluster.startOperator();
      await cluster.time.run(20_000);
      expect(cluster.api.all(statefulSets)).toEqual([]);
      const message = expect.stringContaining('restore.source');
      expect(cluster.status).toMatchObject({ phase: 'InvalidSpec', message });
    });

    it('an existing cluster keeps running if a `restore` field without a source is added to its spec', async () => {
      const cluster = await running();
      cluster.patchSpec({ restore });
      await cluster.time.run(20_000);
      expect(cluster.status).toMatchObject({ phase: 'Running' });
    });
  },
);

describe('a running cluster', () => {
  it('survives an exception during reconciliation', async () => {
    const cluster = await running();
    const pod = stored(cluster, 'api/v1/pods', 'kv-worker-0');
    // A real API server never returns this.
    cluster.api.update(
      pod,
      (copy) => (copy.status = { ...(pod.status as object), conditions: [], containerStatuses: 7 }),
    );
    await until(cluster, () => cluster.log.some((line) => line.includes('reconciliation failed')));
    cluster.api.update(pod, (copy) => (copy.status = pod.status));
    cluster.patchSpec({ workers: 4 });
    await until(cluster, () => cluster.status.ready === '4/4');
    expect(cluster.operators).toHaveLength(1);
  });

  it('starts to enforce authentication when its spec is changed to require it, even if the operator cannot list KvorumAccess objects', async () => {
    const cluster = await running(open, forbidding('kvorumaccesses'));
    cluster.patchSpec({ clients: { auth: 'enforce', tls: 'required' } });
    await until(cluster, () => policyOf(cluster)?.mode === 'enforce');
    expect(policyOf(cluster)).toMatchObject({ tls: 'required', grants: [] });
  });

  it('still requires the cluster key from peers after the operator recreates its deleted StatefulSet', async () => {
    const cluster = await running();
    for (const pod of cluster.pods()) cluster.api.update(pod, (copy) => delete copy.metadata.ownerReferences);
    cluster.api.erase(stored(cluster, statefulSets, 'kv-worker'));
    await until(cluster, () => cluster.api.all(statefulSets).length > 0);
    const { spec } = stored(cluster, statefulSets, 'kv-worker') as StatefulSet;
    expect(requiresClusterKey(spec?.template?.spec)).toBe(true);
  });

  it('defaults to requiring authentication and TLS if those settings are missing from the spec', async () => {
    const cluster = await running(open);
    killOperators(cluster);
    cluster.patchSpec({ clients: null });
    cluster.startOperator();
    await until(cluster, () => policyOf(cluster)?.mode === 'enforce');
    expect(policyOf(cluster)?.tls).toBe('required');
  });
});

describe('an invalid value is reported and never replaced by a weaker default', () => {
  it.each([
    ['clients.auth', { clients: { auth: 'Enforce' } }, { auth: 'enforce' }],
    ['clients.tls', { clients: { tls: 'mutual' } }, { tls: 'required' }],
    ['clients.audit', { clients: { audit: true } }, { audit: 'all' }],
    [
      'clients.allowUnauthenticatedLoopback',
      { clients: { allowUnauthenticatedLoopback: 'false' } },
      { allowUnauthenticatedLoopback: false },
    ],
    ['clients.issuerRef', { clients: { issuerRef: 'company-ca' } }, {}],
    ['clients', { clients: 'enforce' }, { auth: 'enforce', tls: 'required' }],
    ['readMode', { readMode: 'stale' }, {}],
    ['backup.encryption', { backup: { ...backup, encryption: 'age1' } }, { backup: { target: null } }],
    [
      'backup.encryption.recipients',
      { backup: { ...backup, encryption: { recipients: 'age1' } } },
      { backup: { target: null } },
    ],
    [
      'backup.encryption.recipients',
      { backup: { ...backup, encryption: { recipients: [] } } },
      { backup: { target: null } },
    ],
    ['backup.logArchive.retention', { backup: { logArchive: { retention: '999999999999999d' } } }, {}],
    ['restore.targetTime', { restore: { source: backup.target, targetTime: 'yesterday' } }, {}],
  ])('in %s', (field, spec, parsed) => {
    expect(buildCluster(spec)).toMatchObject({
      spec: parsed,
      problems: [expect.stringContaining(`${field}: `)],
    });
  });

  it.each([{ dryRun: 'true' }, { prefix: 7 }, { targetTime: 'yesterday' }, { backupID: 2026 }])(
    'in a KvorumRestore: %j',
    (spec) => {
      expect(parseRestore({ spec } as object).problem).toContain(`spec.${Object.keys(spec).join()}: `);
    },
  );
});

it('the backup server pod and the test restore pod require the cluster key even if client authentication is disabled', () => {
  const cluster = buildCluster({ ...open, backup });
  const [, server] = desiredPvcServerObjects(cluster, {
    name: 'kv-backups',
    claimName: 'backups',
    replicas: 1,
  });
  const target = cluster.spec.backup.target ?? { folder: '' };
  const job = testRestoreJob(cluster, { name: 'test', backup: 'a', target, decryptionSecret: '' });
  for (const pod of [(server?.body as StatefulSet).spec?.template?.spec, job.spec?.template?.spec]) {
    expect(requiresClusterKey(pod)).toBe(true);
    const key = pod?.volumes?.find(({ secret }) => secret?.secretName === 'kv-cluster-key');
    expect(key?.secret).toEqual({ secretName: 'kv-cluster-key', defaultMode: 0o440 });
    expect(pod?.automountServiceAccountToken).toBe(false);
  }
});

it('a backup retention policy is ignored entirely if any part of it is invalid', () => {
  const schedule = { spec: { retention: { daily: 1, yearly: '10' } } } as ApiObject;
  expect(parseSchedule(schedule).retention).toBeNull();
});
