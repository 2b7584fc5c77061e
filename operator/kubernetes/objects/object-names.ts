/** Names, labels and ports of a cluster's Kubernetes objects. */
import { maxTrackedWorkers } from '../../../core/ring/worker-count.js';

export type ObjectNames = ReturnType<typeof clusterObjectNames>;

/** Name of the workers' data volume and of its claim template. */
export const dataVolumeName = 'data';
/** The field of the cluster key Secret that contains the keys. */
export const clusterKeySecretField = 'keys';
/** PVC annotation that, with the value `true`, requests the replacement of the worker and its volume. */
export const replaceAnnotation = 'kvorum.dev/replace';
/** PVC annotation of a temporary worker. The PVC is deleted after the worker has been removed. */
export const temporaryAnnotation = 'kvorum.dev/temporary';
/** PVC annotation of a volume that may contain the only copy of some writes, which prevents its deletion. */
export const reviewAnnotation = 'kvorum.dev/needs-review';
/** Label of worker pods that will be removed. The scheduler ignores them when it spreads the workers. */
export const leavingLabel = 'kvorum.dev/leaving';
export const peerPort = 7_400;
export const clientPort = 8_080;
/** Port for probes and metrics. */
export const opsPort = 8_082;
/** Port of the server that exposes a backup PVC to the workers. */
export const backupPvcServerPort = 7_410;

/** Returns the names of the Kubernetes objects that belong to the KvorumCluster `cluster`. */
export function clusterObjectNames(cluster: string) {
  return {
    /** The workers' StatefulSet, headless Service and PodDisruptionBudget. Pods are `<workers>-<ordinal>`. */
    workers: `${cluster}-worker`,
    /** The Service for clients. */
    service: cluster,
    /** The ConfigMap with the ring configuration. */
    ring: `${cluster}-ring`,
    lease: `${cluster}-operator`,
    /** The Secret with the cluster key. */
    clusterKey: `${cluster}-cluster-key`,
    /** The Secret with the serving certificate, and the cert-manager Certificate that requests it. */
    tls: `${cluster}-tls`,
    /** The Secret with the cluster's own CA, if it has one. */
    tlsAuthority: `${cluster}-tls-authority`,
    /** The ConfigMap with the CA certificate that clients must trust. */
    ca: `${cluster}-ca`,
    /** The StatefulSet and Service that expose the backup PVC to the workers. */
    backups: `${cluster}-backups`,
    /**
     * The StatefulSet and Service through which workers read the PVC named in `spec.restore`. They are not
     * needed if `spec.backup` names the same PVC.
     */
    restored: `${cluster}-restored`,
    /**
     * The Secret with the private key that decrypts backups. It is needed only while a KvorumRestore copies
     * data from a backup into the running cluster.
     */
    backupIdentity: `${cluster}-backup-identity`,
  };
}

export function workerName(names: ObjectNames, ordinal: number): string {
  return `${names.workers}-${ordinal}`;
}

/** Returns the ordinal in a worker pod's name, or null if the pod is not a worker of this cluster. */
export function parsePodOrdinal(names: ObjectNames, pod: string): number | null {
  if (!pod.startsWith(`${names.workers}-`)) return null;
  const text = pod.slice(names.workers.length + 1);
  return /^(0|[1-9]\d*)$/.test(text) && Number(text) < maxTrackedWorkers ? Number(text) : null;
}

/** Returns the name of a worker's PVC. */
export function workerPvcName(names: ObjectNames, ordinal: number): string {
  return `${dataVolumeName}-${workerName(names, ordinal)}`;
}

/** Returns the worker ordinal in a PVC's name, or null if the PVC is not that of a worker of this cluster. */
export function parsePvcOrdinal(names: ObjectNames, claim: string): number | null {
  const prefix = `${dataVolumeName}-`;
  return claim.startsWith(prefix) ? parsePodOrdinal(names, claim.slice(prefix.length)) : null;
}

/** Returns the worker labels that selectors use. They must never change. */
export function workerSelector(cluster: string): Record<string, string> {
  return {
    'app.kubernetes.io/name': 'kvorum',
    'app.kubernetes.io/instance': cluster,
    'app.kubernetes.io/component': 'worker',
  };
}

type Component = 'worker' | 'operator' | 'backups' | 'test-restore';

export function commonLabels(cluster: string, component: Component): Record<string, string> {
  return {
    ...workerSelector(cluster),
    'app.kubernetes.io/component': component,
    'app.kubernetes.io/part-of': 'kvorum',
    'app.kubernetes.io/managed-by': 'kvorum-operator',
  };
}

/** Returns the labels that all objects of a cluster's operator share, whatever their component. */
export function managedLabels(cluster: string): Record<string, string> {
  const { 'app.kubernetes.io/component': _component, ...labels } = commonLabels(cluster, 'operator');
  return labels;
}

/** Formats labels as a `labelSelector` query parameter. */
export function formatLabelSelector(labels: Record<string, string>): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .join(',');
}
