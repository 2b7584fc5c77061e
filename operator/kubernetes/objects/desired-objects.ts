/** The objects that a cluster consists of, from what is asked for alone. */
import type { V1PodDisruptionBudget, V1Service, V1StatefulSet } from '@kubernetes/client-node';
import type { ApiObject, Json } from '../api/api-objects.js';
import { entryOf, ownerReference } from './cluster-spec.js';
import type { KvorumCluster } from './cluster-spec.js';
import { desiredPod } from './desired-pod.js';
import type { RestoreSource } from './restore-source.js';
import { dataVolume, labelsOf, namesOf, opsPort, workerSelector } from './object-names.js';
import type { Resource } from '../api/resource-paths.js';
import { notForVelero } from './velero.js';

export interface DesiredObject {
  resource: Resource;
  name: string;
  body: Json<V1Service | V1PodDisruptionBudget | V1StatefulSet>;
}

function head(
  cluster: KvorumCluster,
  apiVersion: string,
  kind: string,
  name: string,
  labels: Readonly<Record<string, string>> = {},
): ApiObject {
  const metadata = {
    name,
    namespace: cluster.namespace,
    labels: { ...labelsOf(cluster.name, 'worker'), ...labels },
    ownerReferences: [ownerReference(cluster)],
  };
  return { apiVersion, kind, metadata };
}

/** Workers tell TLS from plain requests by what comes first. */
const secure = { name: 'https', port: 443, targetPort: 'http', protocol: 'TCP' };

export function desiredServices(cluster: KvorumCluster): DesiredObject[] {
  const names = namesOf(cluster.name);
  const selector = workerSelector(cluster.name);
  return [
    {
      resource: 'services',
      name: names.workers,
      body: {
        ...head(cluster, 'v1', 'Service', names.workers),
        spec: {
          clusterIP: 'None',
          // Workers find one another before any of them is ready.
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
        ...head(cluster, 'v1', 'Service', names.service),
        spec: {
          type: 'ClusterIP',
          selector,
          ports: [
            { name: 'http', port: 80, targetPort: 'http', protocol: 'TCP' },
            ...(entryOf(cluster).tls === 'none' ? [] : [secure]),
          ],
        },
      },
    },
  ];
}

/**
 * How many workers may be evicted. Kubernetes counts pods that are not ready, and knows nothing of partitions
 * that still lack a copy: while there are some it is none.
 */
export function desiredBudget(cluster: KvorumCluster, maxUnavailable: 0 | 1): DesiredObject {
  const { workers: name } = namesOf(cluster.name);
  return {
    resource: 'poddisruptionbudgets',
    name,
    body: {
      ...head(cluster, 'policy/v1', 'PodDisruptionBudget', name),
      // A pod that is not ready protects nothing: it may always be moved away.
      spec: {
        maxUnavailable,
        selector: { matchLabels: workerSelector(cluster.name) },
        unhealthyPodEvictionPolicy: 'AlwaysAllow',
      },
    },
  };
}

export interface StatefulSetFacts {
  replicas: number;
  /** What new volumes are asked for at: a StatefulSet that exists cannot change it. */
  volumeSize: string;
  volumeClass: string;
  /**
   * The labels in the claim template of the existing StatefulSet, which are immutable too. Omit them for a
   * new StatefulSet.
   */
  claimLabels?: Record<string, string | undefined> | undefined;
  /** Null once there is a store. */
  restore: RestoreSource | null;
}

export function desiredStatefulSet(cluster: KvorumCluster, facts: StatefulSetFacts): DesiredObject {
  const names = namesOf(cluster.name);
  const { volumeSize, volumeClass } = facts;
  const claimLabels = facts.claimLabels ?? { ...workerSelector(cluster.name), ...notForVelero };
  return {
    resource: 'statefulsets',
    name: names.workers,
    body: {
      ...head(cluster, 'apps/v1', 'StatefulSet', names.workers, notForVelero),
      spec: {
        replicas: facts.replicas,
        serviceName: names.workers,
        podManagementPolicy: 'Parallel',
        // When a pod may go is decided here, not by the StatefulSet.
        updateStrategy: { type: 'OnDelete' },
        persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain', whenScaled: 'Retain' },
        revisionHistoryLimit: 5,
        selector: { matchLabels: workerSelector(cluster.name) },
        template: desiredPod(cluster, facts.restore),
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
