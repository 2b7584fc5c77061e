/** Mounts the cluster key Secret into pods. */
import type { PodSpec } from '../api/api-objects.js';
import { clusterKeySecretField, objectNames } from './object-names.js';
import type { PodMounts } from './backup-volume.js';

const keyFileVariable = 'KVORUM_CLUSTER_KEY_FILE';
const volumeName = 'cluster-key';
const mountPath = '/etc/kvorum/cluster-key';

/** Returns the volume, mount and environment variable that give a container the key of `cluster`. */
export function clusterKeyMounts(cluster: string): PodMounts {
  // Only the pod's group may read the key.
  const secret = { secretName: objectNames(cluster).clusterKey, defaultMode: 0o440 };
  return {
    volumes: [{ name: volumeName, secret }],
    mounts: [{ name: volumeName, mountPath, readOnly: true }],
    variables: { [keyFileVariable]: `${mountPath}/${clusterKeySecretField}` },
  };
}

/**
 * Returns whether a pod rejects peers that lack the cluster key. This is false only for pods that release
 * 0.2.0 configured to accept plaintext, and that the rolling upgrade has not replaced yet.
 */
export function requiresClusterKey({ containers = [] }: PodSpec = {}): boolean {
  const names = containers.flatMap(({ env = [] }) => env.map(({ name }) => name));
  return names.includes(keyFileVariable) && !names.includes('KVORUM_PLAIN_STREAMS');
}
