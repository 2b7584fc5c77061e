/**
 * Installs a cluster, backs it up and runs a test restore under a ResourceQuota, the restricted Pod Security
 * Standard and an admission policy that requires a range of user IDs.
 */
import { helm, waitFor } from '../commands.js';
import type { Kubernetes } from '../kubernetes.js';
import { settings, type Row, type Trial } from '../trial.js';
import { recordScenario } from './installation.js';
import { expectRejection, smallestCluster, timeoutMs } from './installation-methods.js';

const firstId = 1_000_600_000;
const installValues = settings(
  `cluster.pod.securityContext.runAsUser=${firstId + 1}`,
  ...['cluster.resources.limits.cpu=2', 'operator.resources.limits.cpu=1'],
  ...['cluster.serviceAccount.create=true', 'cluster.storage.annotations.first=a'],
);
const backupValues = settings(
  ...['cluster.backup.volume.create=true', 'cluster.backup.schedule=* * * * *'],
  ...['cluster.backup.retention.last=2', 'cluster.backup.testRestore.interval=1h'],
);

/** Spec changes that the API server must reject, by a part of the error message. */
const unsafeOverrides = {
  'the operator sets this variable': {
    extraEnv: [{ name: 'KVORUM_ALLOW_UNAUTHENTICATED_LOOPBACK', value: 'true' }],
  },
  'choose another name': { extraVolumes: [{ name: 'data', emptyDir: {} }] },
  'hostPath is not allowed': { extraVolumes: [{ name: 'host', hostPath: { path: '/' } }] },
  'must be the name of a volume': { extraVolumeMounts: [{ name: 'absent', mountPath: '/mnt/absent' }] },
  'would hide files': { extraVolumeMounts: [{ name: 'absent', mountPath: '/data/log' }] },
  'privileged must be false': { pod: { containerSecurityContext: { privileged: true } } },
  'cannot be combined': { clients: { tlsSecretName: 'company', issuerRef: { name: 'company' } } },
};

function restrictions(namespace: string): string {
  const inRange = (field: string) => {
    const id = `object.spec.securityContext.${field}`;
    return { expression: `${id} >= ${firstId} && ${id} < ${firstId + 10_000}` };
  };
  const common = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: namespace } };
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] };
  const validations = [
    ...['runAsUser', 'runAsGroup', 'fsGroup'].map(inRange),
    { expression: "object.spec.serviceAccountName != 'default'" },
  ];
  const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': namespace } };
  const hard = { 'requests.cpu': '2', 'requests.memory': '2Gi', 'limits.cpu': '10', 'limits.memory': '4Gi' };
  const items = [
    { apiVersion: 'v1', kind: 'ResourceQuota', metadata: { name: 'compute' }, spec: { hard } },
    {
      ...{ ...common, kind: 'ValidatingAdmissionPolicy' },
      spec: { matchConstraints: { resourceRules: [rule], namespaceSelector }, validations },
    },
    {
      ...{ ...common, kind: 'ValidatingAdmissionPolicyBinding' },
      spec: { policyName: namespace, validationActions: ['Deny'] },
    },
  ];
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
}

export function restrictedPlatform(trial: Trial): Promise<void> {
  return recordScenario(trial, 'restricted platform', '', async (row) => {
    const { kubernetes } = trial;
    const { namespace } = kubernetes;
    const input = restrictions(namespace);
    await kubernetes.kubectl([
      'label',
      'namespace',
      namespace,
      'pod-security.kubernetes.io/enforce=restricted',
    ]);
    await kubernetes.kubectl(['apply', '--filename=-'], { input });
    try {
      await installAndBackUp(trial, row);
    } finally {
      await kubernetes.kubectl(['delete', '--filename=-'], { input });
    }
  });
}

async function installAndBackUp(trial: Trial, row: Row): Promise<void> {
  const { kubernetes, installation } = trial;
  const release = ['kv', '--namespace', kubernetes.namespace];
  const chart = [...release, installation.chart];
  const install = ['install', ...chart, ...smallestCluster(trial), ...installValues];
  await helm(install);
  await kubernetes.waitUntilReplicated(timeoutMs);
  await helm(['test', ...release]);
  await kubernetes.kubectl([
    'exec',
    'kv-worker-0',
    '--',
    'kvorum',
    'put',
    'key',
    'value',
    '--endpoint=http://127.0.0.1:8081',
  ]);
  // A service mesh proxy delivers the traffic of the Service in this way.
  const script = `fetch('http://127.0.0.1:8080/v1/kv/key').then((r) => console.log(r.status))`;
  const proxied = await kubernetes.kubectl(['exec', 'kv-worker-0', '--', 'node', '-e', script]);
  if (!/^40[13]/.test(proxied)) row.problems.push(`the client port responded without a token: ${proxied}`);
  await checkPolicyIsEnforced(trial, row);

  await helm(['upgrade', ...chart, '--reuse-values', ...backupValues]);
  for (const [reason, spec] of Object.entries(unsafeOverrides))
    await expectRejection(row, patchSpec(kubernetes, spec, '--dry-run=server'), reason);
  await checkPvcAnnotations(kubernetes);
  const result = await waitFor(
    'a scheduled backup and a test restore',
    2 * timeoutMs,
    async () => {
      const { status = {} } = await kubernetes.get<{ status?: Record<string, string> }>(
        'kvorumbackupschedule/kv',
      );
      return status.lastScheduleTime === undefined ? undefined : status.testMessage;
    },
    2_000,
  );
  (result.startsWith('restored and verified 1 keys') ? row.remarks : row.problems).push(result);
  const events = await kubernetes.kubectl(['get', 'events', '--field-selector=reason=FailedCreate']);
  if (/ValidatingAdmissionPolicy|PodSecurity|must specify|exceeded quota/.test(events))
    row.problems.push(events);

  await helm(['uninstall', ...release]);
  const deletedAt = await kubernetes.kubectl([
    'get',
    'pvc/kv-backups',
    '--output=jsonpath={..deletionTimestamp}',
  ]);
  if (deletedAt !== '') row.problems.push('the backup PVC was deleted with the release');
  // Helm rejects an installation whose existing objects it cannot adopt.
  await helm([...install, ...backupValues, '--dry-run=server']);
}

async function checkPolicyIsEnforced({ kubernetes, installation }: Trial, row: Row): Promise<void> {
  const options = ['--show-only=templates/tests/round-trip.yaml', '--namespace', kubernetes.namespace];
  const input = await helm(['template', 'default-ids', installation.chart, ...options]);
  const attempt = kubernetes.kubectl(['create', '--dry-run=server', '--filename=-'], { input });
  await expectRejection(row, attempt, 'ValidatingAdmissionPolicy');
}

/** Replaces the annotation that the PVC has received from the claim template. */
async function checkPvcAnnotations(kubernetes: Kubernetes): Promise<void> {
  const read = [
    'get',
    'pvc/data-kv-worker-0',
    '--output=jsonpath={..annotations.first}/{..annotations.second}',
  ];
  const expectValues = (values: string) =>
    waitFor(`the PVC annotations ${values}`, 30_000, async () =>
      (await kubernetes.kubectl(read)) === values ? true : undefined,
    );
  await expectValues('a/');
  await patchSpec(kubernetes, { storage: { annotations: { first: null, second: 'b' } } });
  await expectValues('/b');
}

function patchSpec(kubernetes: Kubernetes, spec: object, ...options: string[]): Promise<string> {
  const patch = `--patch=${JSON.stringify({ spec })}`;
  return kubernetes.kubectl(['patch', 'kvorumcluster/kv', '--type=merge', patch, ...options]);
}
