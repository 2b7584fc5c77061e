/** Mounts the cluster key Secret into pods. */
import { clusterKeySecretField, clusterObjectNames } from './object-names.js';
import { secretMounts, type PodMounts } from './backup-volume.js';

const mountPath = '/etc/kvorum/cluster-key';

/** Returns the volume, mount and environment variable that give a container the key of `cluster`. */
export function clusterKeyMounts(cluster: string): PodMounts {
  // Only the pod's group may read the key.
  const secret = { secretName: clusterObjectNames(cluster).clusterKey, defaultMode: 0o440 };
  const variables = { KVORUM_CLUSTER_KEY_FILE: `${mountPath}/${clusterKeySecretField}` };
  return { ...secretMounts('cluster-key', mountPath, secret), variables };
}
