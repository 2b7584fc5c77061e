/** Pure functions that build a cluster's desired Services, PodDisruptionBudget and StatefulSet. */
import type { V1PodDisruptionBudget, V1Service, V1StatefulSet } from '@kubernetes/client-node';
import type { ApiObject, Json, Metadata } from '../api/api-objects.js';
import { metadataOwnedByCluster, type KvorumCluster } from './cluster-spec.js';
import { desiredPod } from './desired-pod.js';
import { omitEmpty } from './pod-builder.js';
import { desiredPvcAnnotations } from './pvc-annotations.js';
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

/** Returns the workers' headless Service and the Service for clients. */
export function desiredServices(cluster: KvorumCluster): DesiredObject[] {
  const names = clusterObjectNames(cluster.name);
  const selector = workerSelector(cluster.name);
  const appProtocol = clientAppProtocol(cluster);
  const headless = buildDesiredObject('services', workerMetadata(cluster, names.workers), {
    clusterIP: 'None',
    // Workers must resolve each other before any of them is ready.
    publishNotReadyAddresses: true,
    selector,
    ports: [
      { name: 'http', port: 8_080, targetPort: 'http', protocol: 'TCP', appProtocol },
      { name: 'peer', port: 7_400, targetPort: 'peer', protocol: 'TCP', appProtocol: 'tcp' },
      { name: 'ops', port: opsPort, targetPort: 'ops', protocol: 'TCP', appProtocol: 'http' },
    ],
  });
  return [headless, clientService(cluster)];
}

/**
 * Returns the `appProtocol` of the Service ports named `http`. Workers accept TLS on the same container port,
 * so a service mesh must not parse its traffic as HTTP unless TLS is disabled.
 */
function clientAppProtocol({ spec }: KvorumCluster): string {
  return spec.tls === 'none' ? 'http' : 'tcp';
}

function clientService(cluster: KvorumCluster): DesiredObject {
  const { service, tls } = cluster.spec;
  const { type = 'ClusterIP', annotations = {}, labels = {}, appProtocols = {} } = service;
  // Kubernetes rejects the fields that do not apply to the type.
  const { nodePorts = {}, externalTrafficPolicy = '' } = type === 'ClusterIP' ? {} : service;
  const { loadBalancerClass = '', loadBalancerSourceRanges = [] } = type === 'LoadBalancer' ? service : {};
  // Both ports have the same target, because workers detect TLS from the first bytes of a connection.
  const port = (name: 'http' | 'https', number: number, appProtocol: string) => ({
    ...{ name, port: number, targetPort: 'http', protocol: 'TCP' },
    appProtocol: appProtocols[name] ?? appProtocol,
    ...(nodePorts[name] === undefined ? {} : { nodePort: nodePorts[name] }),
  });
  const http = port('http', 80, clientAppProtocol(cluster));
  const own = workerMetadata(cluster, clusterObjectNames(cluster.name).service);
  const metadata = { ...own, labels: { ...labels, ...own.labels }, ...omitEmpty({ annotations }) };
  return buildDesiredObject('services', metadata, {
    type,
    selector: workerSelector(cluster.name),
    ports: tls === 'none' ? [http] : [http, port('https', 443, 'https')],
    ...omitEmpty({ externalTrafficPolicy, loadBalancerClass, loadBalancerSourceRanges }),
  });
}

/**
 * Returns the PodDisruptionBudget of the workers.
 *
 * @param pods - The names of the pods that the budget applies to. All other workers can be evicted.
 * @param evictions - The number of these pods that may be evicted while all of them are ready.
 */
export function desiredPodDisruptionBudget(
  cluster: KvorumCluster,
  pods: string[],
  evictions: 0 | 1,
): DesiredObject {
  const { workers: name } = clusterObjectNames(cluster.name);
  // The API server rejects an empty list.
  const values = pods.length === 0 ? ['none'] : pods;
  return buildDesiredObject('poddisruptionbudgets', workerMetadata(cluster, name), {
    // `maxUnavailable` would be relative to the size of the StatefulSet, regardless of the selector.
    minAvailable: values.length - evictions,
    selector: {
      matchLabels: workerSelector(cluster.name),
      matchExpressions: [{ key: 'statefulset.kubernetes.io/pod-name', operator: 'In', values }],
    },
    // The pod of a degraded worker is not ready, but a partition may need its vote.
    unhealthyPodEvictionPolicy: 'IfHealthyBudget',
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
   * The metadata in the volume claim template of the existing StatefulSet, which cannot be changed. Omit it
   * for a new StatefulSet.
   */
  claimMetadata?: Metadata | undefined;
  /** The annotations of the StatefulSet itself. */
  annotations?: Record<string, string>;
  /**
   * The backup from which a new cluster gets its initial data. Null if the cluster starts empty or has
   * already been created.
   */
  restore: RestoreSource | null;
}

export function desiredStatefulSet(cluster: KvorumCluster, input: StatefulSetInput): DesiredObject {
  const names = clusterObjectNames(cluster.name);
  const { labels, annotations = {} } = input.claimMetadata ?? {
    labels: { ...workerSelector(cluster.name), ...veleroExcludeLabels },
    annotations: desiredPvcAnnotations(cluster),
  };
  const claimMetadata = { name: dataVolumeName, labels, ...omitEmpty({ annotations }) };
  const claimSpec = volumeClaimSpec(input.volumeSize, input.volumeClass);
  const metadata = {
    ...workerMetadata(cluster, names.workers, veleroExcludeLabels),
    ...omitEmpty({ annotations: input.annotations ?? {} }),
  };
  return buildDesiredObject('statefulsets', metadata, {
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
