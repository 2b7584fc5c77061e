/**
 * Builds the pod template of the workers. Any change to the template triggers a rolling restart of all
 * workers.
 */
import type { V1Container, V1PodSpec, V1PodTemplateSpec } from '@kubernetes/client-node';
import { workerProbes, type WorkerProbe } from '../../../platform/worker-probes.js';
import { workerNodeOptions } from '../../../platform/node-options.js';
import type { Json } from '../api/api-objects.js';
import {
  backupCredentialMounts,
  decryptionKeyMounts,
  secretMounts,
  type PodMounts,
} from './backup-volume.js';
import { clusterIdOf, type ClusterSpec, type KvorumCluster } from './cluster-spec.js';
import {
  clientPort,
  dataVolumeName,
  clusterObjectNames,
  leavingLabel,
  opsPort,
  peerPort,
  workerSelector,
} from './object-names.js';
import { buildPod, temporaryDirectory, amountOf } from './pod-builder.js';
import type { RestoreSource } from './restore-source.js';
import { clusterKeyMounts } from './cluster-key-volume.js';
import { veleroExcludeLabels } from './velero.js';
import { podLoopbackPort } from '../../../core/address.js';
import { defaultMemoryLimit, minMemoryLimit } from '../../../core/memory/memory-plan.js';

const dataDir = '/data';
/**
 * The termination grace period of a worker pod. It lets the worker hand over the partitions that it leads,
 * drain client requests and close its files.
 */
const gracePeriodSeconds = 40;
const shutdownDelaySeconds = 5;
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
  const secret = (restore?.secretName ?? '') === '' ? spec.backup.secret : (restore?.secretName ?? '');
  return buildPod(cluster, {
    component: 'worker',
    // Without this label, Velero may back up the files in the pod's volumes regardless of the PVCs' labels.
    defaults: { labels: veleroExcludeLabels, annotations: scrapeAnnotations },
    spec: { terminationGracePeriodSeconds: gracePeriodSeconds, ...placement(name, spec) },
    container: container(spec),
    parts: [
      { mounts: [{ name: dataVolumeName, mountPath: dataDir }], variables: workerVariables(cluster) },
      temporaryDirectory,
      clusterKeyMounts(name),
      clientPortMounts(cluster),
      backupCredentialMounts(secret),
      workerDecryptionMounts(cluster, restore),
    ],
  });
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
  const labelSelector = {
    matchLabels: workerSelector(name),
    matchExpressions: [{ key: leavingLabel, operator: 'DoesNotExist' }],
  };
  const overNodes = {
    maxSkew: 1,
    topologyKey: 'kubernetes.io/hostname',
    whenUnsatisfiable: 'ScheduleAnyway',
    labelSelector,
  };
  const given = pod.topologySpreadConstraints;
  const required = { ...overNodes, whenUnsatisfiable: 'DoNotSchedule' };
  const notWithinZone = { topologyKey: 'topology.kubernetes.io/zone', labelSelector };
  const overZones = {
    podAntiAffinity: {
      preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: notWithinZone }],
    },
  };
  return {
    topologySpreadConstraints:
      given.length === 0 ? [overNodes] : given.map((one) => ({ ...required, ...one })),
    affinity: overZones,
  };
}

/** Returns the memory that a worker divides among its buffers and caches, in bytes. */
function memoryLimitOf({ resources }: ClusterSpec): number {
  return Math.max(minMemoryLimit, Math.floor(amountOf(resources.limits?.memory)) || defaultMemoryLimit);
}

function container(spec: ClusterSpec): Json<V1Container> {
  const probe = ({ path, ...timing }: WorkerProbe) => ({ httpGet: { path, port: 'ops' }, ...timing });
  return {
    name: 'worker',
    command: ['node', ...workerNodeOptions(memoryLimitOf(spec)), 'dist/node/main.js'],
    env: [{ name: 'KVORUM_ID', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } }],
    ports: [
      { name: 'http', containerPort: clientPort, protocol: 'TCP' },
      { name: 'peer', containerPort: peerPort, protocol: 'TCP' },
      { name: 'ops', containerPort: opsPort, protocol: 'TCP' },
    ],
    startupProbe: probe(workerProbes.startup),
    livenessProbe: probe(workerProbes.liveness),
    readinessProbe: probe(workerProbes.readiness),
    resources: spec.resources,
  };
}

/**
 * Returns the worker's settings. Settings that affect security or consistency are set even if they have their
 * default value, so that `spec.extraEnvFrom` cannot change them.
 */
function workerVariables(cluster: KvorumCluster): Record<string, string> {
  const { heartbeatIntervalMs, heartbeatTimeoutMs, maxConcurrentTransfers, maxTransferRate } = cluster.spec;
  const { readMode, allowedHosts, allowedOrigins } = cluster.spec;
  return {
    ...(cluster.deploymentId === '' ? {} : { KVORUM_DEPLOYMENT_ID: cluster.deploymentId }),
    KVORUM_CLUSTER_ID: clusterIdOf(cluster),
    KVORUM_DATA_DIR: dataDir,
    KVORUM_HOST: '::',
    KVORUM_PORT: String(clientPort),
    KVORUM_PEER_PORT: String(peerPort),
    KVORUM_OPS_PORT: String(opsPort),
    KVORUM_LOOPBACK_PORT: String(podLoopbackPort),
    // The access policy, including the authentication mode, is delivered at runtime and needs no restart.
    KVORUM_WAIT_FOR_ACCESS_POLICY: 'true',
    KVORUM_SHUTDOWN_DELAY: `${shutdownDelaySeconds}s`,
    KVORUM_LOG_FORMAT: 'json',
    KVORUM_HEARTBEAT_INTERVAL: `${heartbeatIntervalMs}ms`,
    KVORUM_HEARTBEAT_TIMEOUT: `${heartbeatTimeoutMs}ms`,
    KVORUM_DEGRADED_LATENCY: `${cluster.spec.degradedLatencyMs}ms`,
    KVORUM_MAX_CONCURRENT_TRANSFERS: String(maxConcurrentTransfers),
    KVORUM_MAX_TRANSFER_RATE: String(maxTransferRate),
    KVORUM_MEMORY_LIMIT: String(memoryLimitOf(cluster.spec)),
    KVORUM_READ_MODE: readMode,
    ...(allowedHosts.length === 0 ? {} : { KVORUM_ALLOWED_HOSTS: allowedHosts.join() }),
    ...(allowedOrigins.length === 0 ? {} : { KVORUM_ALLOWED_ORIGINS: allowedOrigins.join() }),
  };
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
      KVORUM_ALLOW_UNAUTHENTICATED_LOOPBACK: String(cluster.spec.allowUnauthenticatedLoopback),
    },
  };
}
