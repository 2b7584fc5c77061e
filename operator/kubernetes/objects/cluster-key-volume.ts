/** Mounts the cluster key Secret into pods. */
import type { PodSpec } from '../api/api-objects.js';
import { clusterKeySecretField, clusterObjectNames } from './object-names.js';
import { secretMounts, type PodMounts } from './backup-volume.js';

const keyFileVariable = 'KVORUM_CLUSTER_KEY_FILE';
const mountPath = '/etc/kvorum/cluster-key';

/** Returns the volume, mount and environment variable that give a container the key of `cluster`. */
export function clusterKeyMounts(cluster: string): PodMounts {
  // Only the pod's group may read the key.
  const secret = { secretName: clusterObjectNames(cluster).clusterKey, defaultMode: 0o440 };
  const variables = { [keyFileVariable]: `${mountPath}/${clusterKeySecretField}` };
  return { ...secretMounts('cluster-key', mountPath, secret), variables };
}

/**
 * Returns whether a worker pod accepts connections from other Kvorum processes only if they authenticate with
 * the cluster key (a shared secret). Returns false only for pods that release 0.2.0 created with plaintext
 * connections.
 */
export function requiresClusterKey({ containers = [] }: PodSpec = {}): boolean {
  const names = containers.flatMap(({ env = [] }) => env.map(({ name }) => name));
  return names.includes(keyFileVariable) && !names.includes('KVORUM_PLAIN_STREAMS');
}
