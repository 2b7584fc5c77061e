/**
 * The table of the `spec-changes` scenario: a valid and, where one exists, an unusable value for each mutable
 * field of a KvorumCluster. A unit test fails if a field of the schema is missing here.
 */
import { testKeyPair } from '../support/age-key-pair.js';

/** Values by the dotted path of a spec field. Null removes the field. */
export type FieldValues = Record<string, unknown>;

export interface UnusableChange {
  values: FieldValues;
  /** Matches the status, or the error of the API server if that rejects the change. */
  cause: RegExp;
  /** Whether the change takes down one worker. */
  breaksWorker?: boolean;
}

export interface SpecChange {
  /** Name that selects the row with `--fields`. */
  name: string;
  valid: FieldValues;
  /** Whether the valid values exclude those of other rows, and must therefore be applied separately. */
  isExclusive?: boolean;
  /** An object, as `KIND/NAME`, and text that its JSON contains once the valid values are in effect. */
  effect?: [object: string, text: string];
  unusable?: UnusableChange[];
}

/** The objects that the scenario provides. */
export interface Fixtures {
  release: string;
  /** An image that differs from the installed one, if there is one, and otherwise the same image. */
  image: string;
  storageClass: string;
  s3Endpoint: string;
}

/** Name of the ConfigMap, PVC, PriorityClass, ServiceAccount and S3 Secret that the scenario creates. */
export const fixture = 'kvorum-fixture';
export const immutableFields = ['partitions'];

const within = (parent: string, values: FieldValues): FieldValues =>
  Object.fromEntries(Object.entries(values).map(([path, value]) => [`${parent}.${path}`, value]));
const fails = (values: FieldValues, cause: RegExp): UnusableChange => ({ values, cause });
const breaks = (values: FieldValues, cause: RegExp): UnusableChange => ({
  values,
  cause,
  breaksWorker: true,
});

const onNodesWith = (key: string) => ({
  nodeAffinity: {
    requiredDuringSchedulingIgnoredDuringExecution: {
      nodeSelectorTerms: [{ matchExpressions: [{ key, operator: 'Exists' }] }],
    },
  },
});
const placement = (mark: string) => ({
  annotations: { 'example.com/note': mark },
  labels: { 'example.com/team': mark },
  nodeSelector: { 'kubernetes.io/os': 'linux' },
  priorityClassName: fixture,
  tolerations: [{ key: 'example.com/dedicated', operator: 'Exists' }],
  affinity: onNodesWith('kubernetes.io/hostname'),
});
const identity = {
  ...{ runAsUser: 1000, runAsGroup: 1000, runAsNonRoot: true },
  seccompProfile: { type: 'RuntimeDefault' },
  seLinuxOptions: { level: 's0:c1,c2' },
  appArmorProfile: { type: 'Unconfined' },
};
const resources = (memory: string) => ({ requests: { cpu: '20m', memory: '96Mi' }, limits: { memory } });

export function specChanges(fixtures: Fixtures): SpecChange[] {
  const groups = [clusterChanges, storageChanges, containerChanges, podChanges, clientChanges, backupChanges];
  return groups.flatMap((group) => group(fixtures));
}

function clusterChanges({ release }: Fixtures): SpecChange[] {
  const worker = `pod/${release}-worker-0`;
  return [
    {
      name: 'workers',
      valid: { workers: 4, replicationFactor: 3 },
      effect: [`pod/${release}-worker-3`, '"Running"'],
      unusable: [
        fails({ workers: 2, replicationFactor: 3 }, /must be at least replicationFactor/),
        fails({ replicationFactor: 1 }, /cannot be lowered below 3/),
      ],
    },
    {
      name: 'heartbeat',
      valid: {
        'heartbeat.intervalMs': 700,
        'heartbeat.timeoutMs': 4_000,
        'heartbeat.degradedLatencyMs': 300,
        replacementDelaySeconds: 600,
      },
      effect: [worker, '"700ms"'],
      unusable: [
        fails({ 'heartbeat.intervalMs': 60_000 }, /at least twice heartbeat.intervalMs/),
        fails({ 'heartbeat.timeoutMs': 9_000, replacementDelaySeconds: 5 }, /must be longer than heartbeat/),
      ],
    },
    {
      name: 'rebalance',
      valid: within('rebalance', { maxConcurrentTransfers: 3, maxBytesPerSecond: 12_345_678 }),
      effect: [worker, '"12345678"'],
    },
    { name: 'readMode', valid: { readMode: 'quorum' }, effect: [worker, 'KVORUM_READ_MODE'] },
    { name: 'podDisruptionBudget', valid: { 'podDisruptionBudget.enabled': false } },
    {
      name: 'hibernate',
      valid: { hibernate: false },
      unusable: [fails({ hibernate: true }, /All workers are stopped/)],
    },
    { name: 'acceptDataLoss', valid: { acceptDataLoss: '0000-0000' }, isExclusive: true },
    {
      name: 'paused',
      valid: { paused: true },
      isExclusive: true,
      effect: [`kvorumcluster/${release}`, '"Paused"'],
      unusable: [fails({ paused: true, logLevel: 'error' }, /latest spec; spec.paused is set/)],
    },
  ];
}

function storageChanges({ release, storageClass }: Fixtures): SpecChange[] {
  return [
    {
      name: 'storage',
      // Volumes cannot shrink, so the only size that can be reverted is the same one.
      valid: within('storage', {
        ...{ size: '10240Mi', className: storageClass, whenScaled: 'Delete' },
        annotations: { 'example.com/tier': 'gold' },
      }),
      effect: [`pvc/data-${release}-worker-0`, '"gold"'],
      unusable: [
        fails({ 'storage.size': '1Gi' }, /cannot shrink from/),
        fails({ 'storage.size': '900Ti' }, /cannot be expanded to 900Ti/),
        fails({ 'storage.className': 'absent' }, /only new volumes use "absent"/),
        fails({ 'storage.annotations': { 'not a key': 'x' } }, /not a key/),
      ],
    },
  ];
}

function containerChanges({ release, image }: Fixtures): SpecChange[] {
  const worker = `pod/${release}-worker-0`;
  return [
    {
      name: 'image',
      valid: { image, imagePullPolicy: 'Never', imagePullSecrets: [{ name: 'registry' }] },
      effect: [worker, `"${image}"`],
      unusable: [breaks({ image: 'registry.invalid/kvorum:absent' }, /registry.invalid\/kvorum:absent/)],
    },
    {
      name: 'resources',
      valid: within('resources', resources('900Mi')),
      effect: [worker, '"900Mi"'],
      unusable: [
        fails({ 'resources.requests': { memory: '9Gi' } }, /must be less than or equal to memory limit/),
        breaks({ 'resources.limits': { memory: '500Gi' } }, /cannot be created: .*exceeded quota/),
        breaks({ 'resources.requests': { cpu: '900' } }, /cannot be scheduled: .*Insufficient cpu/),
      ],
    },
    {
      name: 'environment',
      valid: {
        logLevel: 'warn',
        extraEnv: [{ name: 'TZ', value: 'Etc/UTC' }],
        extraEnvFrom: [{ configMapRef: { name: fixture } }],
      },
      effect: [worker, '"Etc/UTC"'],
      unusable: [
        fails({ extraEnv: [{ name: 'KVORUM_ID', value: 'x' }] }, /the operator sets this variable/),
        breaks({ extraEnvFrom: [{ secretRef: { name: 'no-env' } }] }, /secret "no-env" not found/),
        breaks({ extraEnv: [{ name: 'NODE_OPTIONS', value: '--absent' }] }, /exit code 9/),
      ],
    },
    {
      name: 'volumes',
      valid: {
        extraVolumes: [{ name: 'extra', configMap: { name: fixture } }],
        extraVolumeMounts: [{ name: 'extra', mountPath: '/mnt/extra' }],
      },
      effect: [worker, '"/mnt/extra"'],
      unusable: [
        fails({ extraVolumeMounts: [{ name: 'absent', mountPath: '/mnt/x' }] }, /name of a volume/),
        breaks(
          { extraVolumes: [{ name: 'extra', secret: { secretName: 'no-file' } }] },
          /"no-file" not found/,
        ),
      ],
    },
    {
      name: 'browsers',
      valid: { allowedHosts: ['kv.example'], allowedOrigins: ['https://app.example'] },
      effect: [worker, '"https://app.example"'],
    },
  ];
}

function podChanges({ release }: Fixtures): SpecChange[] {
  const worker = `pod/${release}-worker-0`;
  const spread = [{ maxSkew: 2, whenUnsatisfiable: 'ScheduleAnyway' }];
  return [
    {
      name: 'placement',
      valid: within('pod', { ...placement('workers'), topologySpreadConstraints: spread }),
      effect: [worker, 'example.com/dedicated'],
      unusable: [
        fails({ 'pod.labels': { team: 'not a value' } }, /not a value/),
        fails({ 'pod.annotations': { 'not a name': 'x' } }, /not a name/),
        fails({ 'pod.tolerations': [{ operater: 'Exists' }] }, /operater/),
        breaks({ 'pod.nodeSelector': { absent: 'true' } }, /didn't match Pod's node affinity\/selector/),
        breaks({ 'pod.priorityClassName': 'absent' }, /no PriorityClass with name absent/),
        breaks({ 'pod.affinity': onNodesWith('absent') }, /didn't match Pod's node affinity\/selector/),
        breaks(
          { 'pod.topologySpreadConstraints': [{ topologyKey: 'absent' }] },
          /topology spread constraints/,
        ),
      ],
    },
    {
      name: 'serviceAccount',
      valid: { 'pod.serviceAccountName': fixture },
      effect: [worker, `"serviceAccountName":"${fixture}"`],
      unusable: [breaks({ 'pod.serviceAccountName': 'absent' }, /serviceaccount "absent" not found/)],
    },
    {
      name: 'securityContext',
      valid: {
        ...within('pod.securityContext', {
          ...identity,
          ...{ fsGroup: 1000, fsGroupChangePolicy: 'Always', seLinuxChangePolicy: 'Recursive' },
          ...{ supplementalGroups: [4_242], supplementalGroupsPolicy: 'Merge' },
          sysctls: [{ name: 'net.ipv4.ip_local_port_range', value: '32768 60000' }],
        }),
        ...within('pod.containerSecurityContext', {
          ...identity,
          ...{ readOnlyRootFilesystem: false, allowPrivilegeEscalation: false, privileged: false },
          'capabilities.drop': ['ALL', 'NET_RAW'],
        }),
      },
      effect: [worker, '[4242]'],
      unusable: [
        fails({ 'pod.containerSecurityContext.privileged': true }, /privileged must be false/),
        breaks({ 'pod.containerSecurityContext.runAsUser': 0 }, /breaks non-root policy/),
      ],
    },
  ];
}

function clientChanges({ release }: Fixtures): SpecChange[] {
  return [
    {
      name: 'service',
      valid: within('service', {
        ...{
          type: 'LoadBalancer',
          externalTrafficPolicy: 'Local',
          loadBalancerClass: 'example.com/balancer',
        },
        ...{ annotations: { 'example.com/note': 'clients' }, labels: { 'example.com/team': 'clients' } },
        ...{ 'nodePorts.http': 30_071, 'nodePorts.https': 30_072, loadBalancerSourceRanges: ['10.0.0.0/8'] },
        ...{ 'appProtocols.http': 'example.com/kv', 'appProtocols.https': 'tls' },
      }),
      effect: [`service/${release}`, '"nodePort":30071'],
      unusable: [
        fails({ 'service.nodePorts.http': 80 }, /not in the valid range/),
        fails({ 'service.loadBalancerSourceRanges': ['everyone'] }, /everyone/),
        fails({ 'service.annotations': { 'no annotation': 'x' } }, /no annotation/),
        fails({ 'service.labels': { team: 'no service' } }, /no service/),
      ],
    },
    {
      name: 'clients',
      valid: {
        clusterDomain: 'example.internal',
        ...within('clients', {
          ...{ auth: 'permissive', audit: 'none', tls: 'optional', allowUnauthenticatedLoopback: false },
          ...{ extraSANs: ['kv.example'], caNamespaces: ['default'], caOverlapSeconds: 10 },
        }),
      },
      effect: [`kvorumcluster/${release}`, '"mode":"permissive"'],
    },
    ...['caSecretName', 'tlsSecretName'].map((name) => ({
      name,
      valid: { 'clients.tls': 'optional', [`clients.${name}`]: `${fixture}-tls` },
      isExclusive: true,
      unusable: [fails({ [`clients.${name}`]: `no-${name.toLowerCase()}` }, /no-(ca|tls)secretname/)],
    })),
    {
      name: 'issuerRef',
      // No value is valid unless cert-manager is installed.
      valid: { 'clients.tls': 'optional' },
      unusable: [
        fails(
          within('clients.issuerRef', { name: 'absent', kind: 'ClusterIssuer', group: 'cert-manager.io' }),
          new RegExp(`Certificate ${release}-tls|cert-manager`),
        ),
      ],
    },
  ];
}

function backupChanges({ release, s3Endpoint: endpoint }: Fixtures): SpecChange[] {
  const claim = { claimName: fixture, subPath: 'kv' };
  const s3 = { bucket: 'backups', prefix: 'kv', region: 'eu-central-1', endpoint };
  const toS3 = (values: object) => ({
    ...{ 'backup.target.persistentVolumeClaim': null, 'backup.credentials.secretName': fixture },
    ...within('backup.target.s3', { ...s3, ...values }),
  });
  return [
    {
      name: 'backup',
      valid: within('backup', {
        ...within('target.persistentVolumeClaim', claim),
        ...{ 'credentials.secretName': fixture, 'encryption.recipients': [testKeyPair.recipient] },
        ...{ 'logArchive.interval': '20s', 'logArchive.retention': '1d' },
        ...within('resources', resources('300Mi')),
        ...within('testRestoreResources', resources('1100Mi')),
        ...within('pod', placement('backups')),
      }),
      effect: [`pod/${release}-backups-0`, '"300Mi"'],
      unusable: [
        fails({ 'backup.target.persistentVolumeClaim.claimName': 'absent' }, /claim "absent" not found/),
        fails({ 'backup.resources.limits': { memory: '600Gi' } }, /backups-0: .*exceeded quota/),
        fails({ 'backup.pod.nodeSelector': { absent: 'true' } }, /backups-0: it cannot be scheduled/),
        fails({ 'backup.encryption.recipients': ['absent'] }, /recipients/),
        breaks({ 'backup.credentials.secretName': 'absent' }, /Secret absent does not exist/),
      ],
    },
    {
      name: 's3',
      valid: toS3({}),
      isExclusive: true,
      effect: [`kvorumcluster/${release}`, 'The latest successful backup'],
      unusable: [
        fails(toS3({ bucket: 'absent' }), /NoSuchBucket|bucket does not exist/),
        fails(toS3({ endpoint: 'http://127.0.0.1:1' }), /ECONNREFUSED/),
      ],
    },
    {
      name: 'restore',
      // An existing cluster ignores these fields. The scenario `misconfigured-install` covers unusable values.
      valid: within('restore', {
        ...within('source.s3', s3),
        ...{ 'credentials.secretName': 'absent', 'decryptionKey.secretName': 'absent', sourceCluster: 'a/b' },
        ...{ backupID: '2026-12-18T03-17-02Z', targetTime: '2026-12-18T14:03:00Z' },
      }),
    },
    {
      name: 'restoreFromPvc',
      valid: { 'restore.source.s3': null, ...within('restore.source.persistentVolumeClaim', claim) },
      isExclusive: true,
    },
  ];
}
