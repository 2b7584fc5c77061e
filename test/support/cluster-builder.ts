/** Builds a KvorumCluster for tests, as the API server would return it. */
import type { PodSpec } from '../../operator/kubernetes/api/api-objects.js';
import { parseKvorumCluster, type KvorumCluster } from '../../operator/kubernetes/objects/cluster-spec.js';

export function buildCluster(spec: object, namespace = 'default'): KvorumCluster {
  const metadata = { name: 'kv', namespace, uid: 'uid-kv', generation: 1 };
  return parseKvorumCluster({ metadata, spec: { image: 'kvorum:1', ...spec } } as object, null);
}

/** Returns whether a container of the pod is configured with the cluster key. */
export function requiresClusterKey({ containers = [] }: PodSpec = {}): boolean {
  return containers.some(({ env = [] }) => env.some(({ name }) => name === 'KVORUM_CLUSTER_KEY_FILE'));
}
