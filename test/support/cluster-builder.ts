/** Builds a KvorumCluster for tests, as the API server would return it. */
import { parseKvorumCluster, type KvorumCluster } from '../../operator/kubernetes/objects/cluster-spec.js';

export function buildCluster(spec: object, namespace = 'default'): KvorumCluster {
  const metadata = { name: 'kv', namespace, uid: 'uid-kv', generation: 1 };
  return parseKvorumCluster({ metadata, spec: { image: 'kvorum:1', ...spec } } as object, null);
}
