/** Pure functions that build a cluster's desired Services, PodDisruptionBudget and StatefulSet. */
import type { V1PodDisruptionBudget, V1Service, V1StatefulSet } from '@kubernetes/client-node';
import type { ApiObject, Json, Metadata } from '../api/api-objects.js';
import { metadataOwnedByCluster, type KvorumCluster } from './cluster-spec.js';
import { desiredPod } from './desired-pod.js';
import type { RestoreSource } from './restore-source.js';
import { dataVolumeName, commonLabels, clusterObjectNames, opsPort, workerSelector } from './object-names.js';
import type { Resource } from '../api/resource-paths.js';
import { veleroExcludeLabels } from './velero.js';

export interface DesiredObject {
  resource: Resource;
  name: string;
  body: ApiObject & { spec?: Json<V1Service | V1PodDisruptionBudget | V1StatefulSet>['spec'] };
}

const objectTypes = {
  services: { apiVersion: 'v1', kind: 'Service' },
  statefulsets: { apiVersion: 'apps/v1', kind: 'StatefulSet' },
  poddisruptionbudgets: { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget' },
};

export function buildDesiredObject(
  resource: keyof typeof objectTypes,
  metadata: Metadata,
  spec: DesiredObject['body']['spec'],
): DesiredObject {
  const body = { ...objectTypes[resource], metadata, spec };
  return { resource, name: metadata.name ?? '', body };
}

function workerMetadata(cluster: KvorumCluster, name: string, labels: Record<string, string> = {}): Metadata {
  return metadataOwnedByCluster(cluster, name, { ...commonLabels(cluster.name, 'worker'), ...labels });
}

const httpPort = { name: 'http', port: 80, targetPort: 'http', protocol: 'TCP' };
/**
 * The Service's HTTPS port. It targets the same container port as HTTP, because workers distinguish TLS from
 * plaintext by the first bytes of a connection.
 */
const httpsPort = { name: 'https', port: 443, targetPort: 'http', protocol: 'TCP' };

/** Returns the workers' headless Service and the Service for clients. */
export function desiredServices(cluster: KvorumCluster): DesiredObject[] {
  const names = clusterObjectNames(cluster.name);
  const selector = workerSelector(cluster.name);
  const headless = buildDesiredObject('services', workerMetadata(cluster, names.workers), {
    clusterIP: 'None',
    // Workers must resolve each other before any of them is ready.
    publishNotReadyAddresses: true,
    selector,
    ports: [
      { name: 'http', port: 8_080, targetPort: 'http', protocol: 'TCP' },
      { name: 'peer', port: 7_400, targetPort: 'peer', protocol: 'TCP' },
      { name: 'ops', port: opsPort, targetPort: 'ops', protocol: 'TCP' },
    ],
  });
  const ports = cluster.spec.tls === 'none' ? [httpPort] : [httpPort, httpsPort];
  const spec = { type: 'ClusterIP', selector, ports };
  return [headless, buildDesiredObject('services', workerMetadata(cluster, names.service), spec)];
}

/**
 * Returns the PodDisruptionBudget of the workers.
 *
 * @param maxUnavailable - The number of pods that may be evicted. Pass 0 while any partition is
 *   under-replicated: all pods may be ready even then, so Kubernetes cannot tell that an eviction is unsafe.
 */
export function desiredPodDisruptionBudget(cluster: KvorumCluster, maxUnavailable: 0 | 1): DesiredObject {
  const { workers: name } = clusterObjectNames(cluster.name);
  return buildDesiredObject('poddisruptionbudgets', workerMetadata(cluster, name), {
    maxUnavailable,
    selector: { matchLabels: workerSelector(cluster.name) },
    // An unready pod provides no redundancy, so it may always be evicted.
    unhealthyPodEvictionPolicy: 'AlwaysAllow',
  });
}

/** Returns the spec of a PVC. An empty `className` selects the default StorageClass. */
export function volumeClaimSpec(storage: string, className: string) {
  const storageClass = className === '' ? {} : { storageClassName: className };
  return { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } }, ...storageClass };
}

export interface StatefulSetInput {
  replicas: number;
  /**
   * The storage size for the StatefulSet's volume claim template, such as `10Gi`. For an existing
   * StatefulSet, pass its current value, because Kubernetes does not allow the template to change.
   */
  volumeSize: string;
  volumeClass: string;
  /**
   * The labels in the volume claim template of the existing StatefulSet, which cannot be changed. Omit them
   * for a new StatefulSet.
   */
  claimLabels?: Record<string, string | undefined> | undefined;
  /**
   * The backup from which a new cluster gets its initial data. Null if the cluster starts empty or has
   * already been created.
   */
  restore: RestoreSource | null;
}

export function desiredStatefulSet(cluster: KvorumCluster, input: StatefulSetInput): DesiredObject {
  const names = clusterObjectNames(cluster.name);
  const claimLabels = input.claimLabels ?? { ...workerSelector(cluster.name), ...veleroExcludeLabels };
  const claimMetadata = { name: dataVolumeName, labels: claimLabels };
  const claimSpec = volumeClaimSpec(input.volumeSize, input.volumeClass);
  return buildDesiredObject('statefulsets', workerMetadata(cluster, names.workers, veleroExcludeLabels), {
    replicas: input.replicas,
    serviceName: names.workers,
    podManagementPolicy: 'Parallel',
    // The operator, not the StatefulSet controller, decides when a pod is safe to restart.
    updateStrategy: { type: 'OnDelete' },
    persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain', whenScaled: 'Retain' },
    revisionHistoryLimit: 5,
    selector: { matchLabels: workerSelector(cluster.name) },
    template: desiredPod(cluster, input.restore),
    volumeClaimTemplates: [
      { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: claimMetadata, spec: claimSpec },
    ],
  });
}
