/** Pure functions that build a cluster's desired Services, PodDisruptionBudget and StatefulSet. */
import type { V1PodDisruptionBudget, V1Service, V1StatefulSet } from '@kubernetes/client-node';
import type { ApiObject, Json } from '../api/api-objects.js';
import { ownedMetadata, type KvorumCluster } from './cluster-spec.js';
import { desiredPod } from './desired-pod.js';
import type { RestoreSource } from './restore-source.js';
import { dataVolume, commonLabels, objectNames, opsPort, workerSelector } from './object-names.js';
import type { Resource } from '../api/resource-paths.js';
import { veleroExcludeLabels } from './velero.js';

export interface DesiredObject {
  resource: Resource;
  name: string;
  body: Json<V1Service | V1PodDisruptionBudget | V1StatefulSet>;
}

function objectHeader(
  cluster: KvorumCluster,
  apiVersion: string,
  kind: string,
  name: string,
  labels: Readonly<Record<string, string>> = {},
): ApiObject {
  const metadata = ownedMetadata(cluster, name, { ...commonLabels(cluster.name, 'worker'), ...labels });
  return { apiVersion, kind, metadata };
}

/**
 * The Service's HTTPS port. It targets the same container port as HTTP, because workers distinguish TLS from
 * plaintext by the first bytes of a connection.
 */
const httpsPort = { name: 'https', port: 443, targetPort: 'http', protocol: 'TCP' };

/** Returns the workers' headless Service and the Service for clients. */
export function desiredServices(cluster: KvorumCluster): DesiredObject[] {
  const names = objectNames(cluster.name);
  const selector = workerSelector(cluster.name);
  return [
    {
      resource: 'services',
      name: names.workers,
      body: {
        ...objectHeader(cluster, 'v1', 'Service', names.workers),
        spec: {
          clusterIP: 'None',
          // Workers must resolve each other before any of them is ready.
          publishNotReadyAddresses: true,
          selector,
          ports: [
            { name: 'http', port: 8_080, targetPort: 'http', protocol: 'TCP' },
            { name: 'peer', port: 7_400, targetPort: 'peer', protocol: 'TCP' },
            { name: 'ops', port: opsPort, targetPort: 'ops', protocol: 'TCP' },
          ],
        },
      },
    },
    {
      resource: 'services',
      name: names.service,
      body: {
        ...objectHeader(cluster, 'v1', 'Service', names.service),
        spec: {
          type: 'ClusterIP',
          selector,
          ports: [
            { name: 'http', port: 80, targetPort: 'http', protocol: 'TCP' },
            ...(cluster.spec.tls === 'none' ? [] : [httpsPort]),
          ],
        },
      },
    },
  ];
}

/**
 * Returns the PodDisruptionBudget of the workers. Kubernetes counts only unready pods and is unaware of
 * under-replicated partitions, so `maxUnavailable` must be 0 while there are any.
 */
export function desiredPodDisruptionBudget(cluster: KvorumCluster, maxUnavailable: 0 | 1): DesiredObject {
  const { workers: name } = objectNames(cluster.name);
  return {
    resource: 'poddisruptionbudgets',
    name,
    body: {
      ...objectHeader(cluster, 'policy/v1', 'PodDisruptionBudget', name),
      // An unready pod provides no redundancy, so it may always be evicted.
      spec: {
        maxUnavailable,
        selector: { matchLabels: workerSelector(cluster.name) },
        unhealthyPodEvictionPolicy: 'AlwaysAllow',
      },
    },
  };
}

export interface StatefulSetInput {
  replicas: number;
  /** The storage size in the volume claim template, which is immutable in an existing StatefulSet. */
  volumeSize: string;
  volumeClass: string;
  /**
   * The labels in the volume claim template of the existing StatefulSet, which cannot be changed. Omit them
   * for a new StatefulSet.
   */
  claimLabels?: Record<string, string | undefined> | undefined;
  /** The backup to restore from; null once the cluster has been created. */
  restore: RestoreSource | null;
}

export function desiredStatefulSet(cluster: KvorumCluster, input: StatefulSetInput): DesiredObject {
  const names = objectNames(cluster.name);
  const { volumeSize, volumeClass } = input;
  const claimLabels = input.claimLabels ?? { ...workerSelector(cluster.name), ...veleroExcludeLabels };
  return {
    resource: 'statefulsets',
    name: names.workers,
    body: {
      ...objectHeader(cluster, 'apps/v1', 'StatefulSet', names.workers, veleroExcludeLabels),
      spec: {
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
          {
            apiVersion: 'v1',
            kind: 'PersistentVolumeClaim',
            metadata: { name: dataVolume, labels: claimLabels },
            spec: {
              accessModes: ['ReadWriteOnce'],
              resources: { requests: { storage: volumeSize } },
              ...(volumeClass === '' ? {} : { storageClassName: volumeClass }),
            },
          },
        ],
      },
    },
  };
}
