/**
 * Builds the pod template of the workers. Any change to the template triggers a rolling restart of all
 * workers.
 */
import type { V1Container, V1EnvVar, V1PodSpec, V1PodTemplateSpec } from '@kubernetes/client-node';
import { addDeprecatedEnvAliases } from '../../../platform/configuration/deprecated-settings.js';
import { workerNodeOptions } from '../../../platform/node-options.js';
import type { Json } from '../api/api-objects.js';
import {
  backupCredentialMounts,
  decryptionKeyMounts,
  secretMounts,
  toEnvVars,
  type PodMounts,
} from './backup-volume.js';
import { clusterIdOf, type ClusterSpec, type KvorumCluster } from './cluster-spec.js';
import {
  clientPort,
  dataVolumeName,
  commonLabels,
  clusterObjectNames,
  opsPort,
  peerPort,
  secureDefaultsAnnotations,
  workerSelector,
} from './object-names.js';
import type { RestoreSource } from './restore-source.js';
import { clusterKeyMounts } from './cluster-key-volume.js';
import { veleroExcludeLabels } from './velero.js';

const dataDir = '/data';
const userId = 1000;
/**
 * The termination grace period of a worker pod. It lets the worker hand over the partitions that it leads,
 * drain client requests and close its files.
 */
const gracePeriodSeconds = 40;
const shutdownDelaySeconds = 5;
/**
 * Seconds after which Kubernetes evicts a worker pod from a node that is unreachable or not ready
 * (`tolerationSeconds`). The Kubernetes default is 300.
 */
const nodeLossSeconds = 30;
/** Security context of the pods that the operator creates. It meets the restricted Pod Security Standard. */
export const podSecurityContext = {
  runAsNonRoot: true,
  runAsUser: userId,
  runAsGroup: userId,
  fsGroup: userId,
  fsGroupChangePolicy: 'OnRootMismatch',
  seccompProfile: { type: 'RuntimeDefault' },
};
export const containerSecurityContext = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ['ALL'] },
};
/** Annotations for pod discovery by a Prometheus that runs without the Prometheus Operator. */
const scrapeAnnotations = {
  'prometheus.io/scrape': 'true',
  'prometheus.io/port': String(opsPort),
  'prometheus.io/path': '/metrics',
};

/**
 * Returns the pod template of the workers.
 *
 * @param restore - The backup from which a new cluster gets its initial data. The pods mount the Secrets
 *   needed to read it. Null if the cluster starts empty or has already been created.
 */
export function desiredPod(cluster: KvorumCluster, restore: RestoreSource | null): Json<V1PodTemplateSpec> {
  const { spec, name } = cluster;
  const { pod } = spec;
  const key = clusterKeyMounts(name);
  const secret = (restore?.secretName ?? '') === '' ? spec.backup.secret : (restore?.secretName ?? '');
  const backup = backupCredentialMounts(secret);
  const identity = workerDecryptionMounts(cluster, restore);
  const parts = [key, clientPortMounts(cluster), backup, identity];
  const variables = { ...backup.variables, ...identity.variables };
  const mounts = parts.flatMap((part) => part.mounts);
  return {
    metadata: {
      // Without this label, Velero may back up the files in the pod's volumes regardless of the PVCs' labels.
      labels: { ...veleroExcludeLabels, ...pod.labels, ...commonLabels(name, 'worker') },
      annotations: { ...scrapeAnnotations, ...pod.annotations, ...secureDefaultsAnnotations },
    },
    spec: {
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      terminationGracePeriodSeconds: gracePeriodSeconds,
      securityContext: podSecurityContext,
      ...placement(name, spec),
      ...(spec.imagePullSecrets.length === 0 ? {} : { imagePullSecrets: spec.imagePullSecrets }),
      containers: [container(cluster, { mounts, variables })],
      volumes: [{ name: 'tmp', emptyDir: {} }, ...parts.flatMap(({ volumes }) => volumes)],
    },
  };
}

/**
 * Returns the volume and mount that give a worker the key for decrypting backups.
 *
 * While a new cluster is being restored from an encrypted backup, the Secret with the key must exist. At
 * other times, the key is needed only while a KvorumRestore runs. The Secret is then mounted as optional, so
 * that users can create and delete it without restarting the pods.
 */
function workerDecryptionMounts({ name, spec }: KvorumCluster, restore: RestoreSource | null): PodMounts {
  const secret = restore?.identitySecret ?? '';
  if (secret !== '') return decryptionKeyMounts(secret);
  const isEncrypted = (spec.backup.target?.recipients ?? []).length > 0;
  return decryptionKeyMounts(isEncrypted ? clusterObjectNames(name).backupIdentity : '', true);
}

/**
 * Returns the scheduling fields of a worker pod. Where possible, a topology spread constraint spreads the
 * pods across nodes, and pod anti-affinity spreads them across zones.
 *
 * A second spread constraint for zones would be harmful. If the nodes have no zone label, the scheduler would
 * ignore both constraints.
 */
function placement(name: string, { pod }: ClusterSpec): Json<V1PodSpec> {
  const labelSelector = { matchLabels: workerSelector(name) };
  const overNodes = {
    maxSkew: 1,
    topologyKey: 'kubernetes.io/hostname',
    whenUnsatisfiable: 'ScheduleAnyway',
    labelSelector,
  };
  const notWithinZone = { topologyKey: 'topology.kubernetes.io/zone', labelSelector };
  const overZones = {
    podAntiAffinity: {
      preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: notWithinZone }],
    },
  };
  const toleration = { operator: 'Exists', effect: 'NoExecute', tolerationSeconds: nodeLossSeconds };
  const nodeLossTaints = ['node.kubernetes.io/unreachable', 'node.kubernetes.io/not-ready'];
  return {
    topologySpreadConstraints: [overNodes],
    tolerations: [...nodeLossTaints.map((key) => ({ key, ...toleration })), ...pod.tolerations],
    ...(Object.keys(pod.nodeSelector).length === 0 ? {} : { nodeSelector: pod.nodeSelector }),
    ...(pod.priorityClassName === '' ? {} : { priorityClassName: pod.priorityClassName }),
    affinity: { ...overZones, ...pod.affinity },
  };
}

function container(cluster: KvorumCluster, extra: Omit<PodMounts, 'volumes'>): Json<V1Container> {
  const { spec } = cluster;
  const probe = (path: string, periodSeconds: number, timeoutSeconds: number, failureThreshold: number) => ({
    httpGet: { path, port: 'ops' },
    periodSeconds,
    timeoutSeconds,
    failureThreshold,
  });
  return {
    name: 'worker',
    image: spec.image,
    imagePullPolicy: spec.imagePullPolicy,
    command: ['node', ...workerNodeOptions, 'dist/node/main.js'],
    env: environment(cluster, extra.variables),
    ports: [
      { name: 'http', containerPort: clientPort, protocol: 'TCP' },
      { name: 'peer', containerPort: peerPort, protocol: 'TCP' },
      { name: 'ops', containerPort: opsPort, protocol: 'TCP' },
    ],
    // The startup probe is generous because syncing a large log after a crash can be slow.
    startupProbe: probe('/startupz', 1, 2, 600),
    livenessProbe: probe('/livez', 5, 3, 6),
    readinessProbe: probe('/readyz', 1, 2, 2),
    resources: spec.resources,
    securityContext: containerSecurityContext,
    volumeMounts: [
      { name: dataVolumeName, mountPath: dataDir },
      { name: 'tmp', mountPath: '/tmp' },
      ...extra.mounts,
    ],
  };
}

/** Returns the worker's environment. `variables` are the additional ones for writing and reading backups. */
function environment(cluster: KvorumCluster, variables: Record<string, string>): Json<V1EnvVar>[] {
  const { heartbeatIntervalMs, heartbeatTimeoutMs, maxConcurrentTransfers, maxTransferRate } = cluster.spec;
  const { readMode, allowedHosts, allowedOrigins } = cluster.spec;
  const values: Record<string, string> = {
    ...(cluster.deploymentId === '' ? {} : { KVORUM_DEPLOYMENT_ID: cluster.deploymentId }),
    KVORUM_CLUSTER_ID: clusterIdOf(cluster),
    KVORUM_DATA_DIR: dataDir,
    KVORUM_HOST: '::',
    KVORUM_PORT: String(clientPort),
    KVORUM_PEER_PORT: String(peerPort),
    KVORUM_OPS_PORT: String(opsPort),
    ...clusterKeyMounts(cluster.name).variables,
    // The access policy, including the authentication mode, is delivered at runtime and needs no restart.
    KVORUM_WAIT_FOR_ACCESS_POLICY: 'true',
    KVORUM_SHUTDOWN_DELAY: `${shutdownDelaySeconds}s`,
    KVORUM_LOG_FORMAT: 'json',
    KVORUM_HEARTBEAT_INTERVAL: `${heartbeatIntervalMs}ms`,
    KVORUM_HEARTBEAT_TIMEOUT: `${heartbeatTimeoutMs}ms`,
    KVORUM_MAX_CONCURRENT_TRANSFERS: String(maxConcurrentTransfers),
    KVORUM_MAX_TRANSFER_RATE: String(maxTransferRate),
    ...(readMode === 'lease' ? {} : { KVORUM_READ_MODE: readMode }),
    ...(allowedHosts.length === 0 ? {} : { KVORUM_ALLOWED_HOSTS: allowedHosts.join() }),
    ...(allowedOrigins.length === 0 ? {} : { KVORUM_ALLOWED_ORIGINS: allowedOrigins.join() }),
    ...variables,
    ...clientPortMounts(cluster).variables,
  };
  return [
    { name: 'KVORUM_ID', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
    ...toEnvVars(addDeprecatedEnvAliases(values)),
  ];
}

/** Returns the serving certificate's mount, and the variables that configure the client port. */
function clientPortMounts(cluster: KvorumCluster): PodMounts {
  const directory = '/etc/kvorum/tls';
  // The Secret may be created later or never. Workers poll for its files.
  const secret = { secretName: clusterObjectNames(cluster.name).tls, optional: true, defaultMode: 0o440 };
  return {
    ...secretMounts('tls', directory, secret),
    variables: {
      // The access policy overrides this without a restart, and workers reject clients until it arrives.
      KVORUM_TLS: 'none',
      KVORUM_TLS_CERT: `${directory}/tls.crt`,
      KVORUM_TLS_KEY: `${directory}/tls.key`,
      ...(cluster.spec.allowUnauthenticatedLoopback ? { KVORUM_ALLOW_UNAUTHENTICATED_LOOPBACK: 'true' } : {}),
    },
  };
}
