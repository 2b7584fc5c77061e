/** URL paths of the Kubernetes API resources that the operator uses. */

export const kvorumGroup = 'kvorum.dev';
export const kvorumVersion = 'v1alpha1';
export const kvorumApiVersion = `${kvorumGroup}/${kvorumVersion}`;

const groups = {
  configmaps: '/api/v1',
  persistentvolumeclaims: '/api/v1',
  pods: '/api/v1',
  secrets: '/api/v1',
  services: '/api/v1',
  statefulsets: '/apis/apps/v1',
  jobs: '/apis/batch/v1',
  poddisruptionbudgets: '/apis/policy/v1',
  certificates: '/apis/cert-manager.io/v1',
  leases: '/apis/coordination.k8s.io/v1',
  events: '/apis/events.k8s.io/v1',
  kvorumclusters: `/apis/${kvorumApiVersion}`,
  kvorumaccesses: `/apis/${kvorumApiVersion}`,
  kvorumbackups: `/apis/${kvorumApiVersion}`,
  kvorumbackupschedules: `/apis/${kvorumApiVersion}`,
  kvorumrestores: `/apis/${kvorumApiVersion}`,
} as const;

export type Resource = keyof typeof groups;

export function collectionPath(resource: Resource, namespace: string): string {
  return `${groups[resource]}/namespaces/${encodeURIComponent(namespace)}/${resource}`;
}

export function objectPath(resource: Resource, namespace: string, name: string): string {
  return `${collectionPath(resource, namespace)}/${encodeURIComponent(name)}`;
}

export function namespacePath(name: string): string {
  return `/api/v1/namespaces/${encodeURIComponent(name)}`;
}

export const nodesPath = '/api/v1/nodes';
export function nodePath(name: string): string {
  return `${nodesPath}/${encodeURIComponent(name)}`;
}

/** Returns the path of a PersistentVolume. */
export function persistentVolumePath(name: string): string {
  return `/api/v1/persistentvolumes/${encodeURIComponent(name)}`;
}

export const crdCollectionPath = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

/** Returns the path of the CRD with the given name. */
export function crdPath(name: string): string {
  return `${crdCollectionPath}/${encodeURIComponent(name)}`;
}
