/**
 * The parts of a worker pod that configure client access: the serving certificate and the loopback
 * authentication bypass.
 */
import type { V1Volume, V1VolumeMount } from '@kubernetes/client-node';
import type { Json } from '../api/api-objects.js';
import type { KvorumCluster } from './cluster-spec.js';
import { objectNames } from './object-names.js';

const volume = 'tls';
const directory = '/etc/kvorum/tls';

export interface ClientPortConfig {
  volumes: Json<V1Volume>[];
  mounts: Json<V1VolumeMount>[];
  variables: Record<string, string>;
}

export function buildClientPortConfig(cluster: KvorumCluster): ClientPortConfig {
  // The Secret may be created later or never. Workers poll for its files.
  const secret = { secretName: objectNames(cluster.name).tls, optional: true, defaultMode: 0o440 };
  return {
    volumes: [{ name: volume, secret }],
    mounts: [{ name: volume, mountPath: directory, readOnly: true }],
    variables: {
      // The access policy overrides this without a restart, and workers reject clients until it arrives.
      KVORUM_TLS: 'none',
      KVORUM_TLS_CERT: `${directory}/tls.crt`,
      KVORUM_TLS_KEY: `${directory}/tls.key`,
      ...(cluster.spec.allowUnauthenticatedLoopback ? { KVORUM_ALLOW_UNAUTHENTICATED_LOOPBACK: 'true' } : {}),
    },
  };
}
