/**
 * Builds the StatefulSet and Service that serve a backup PVC to the workers. Only the server pod mounts the
 * volume, so any access mode works, and configuring a PVC does not restart the workers.
 */
import type { V1PodTemplateSpec } from '@kubernetes/client-node';
import { nameOf, type Json, type StatefulSet } from '../api/api-objects.js';
import { metadataOwnedByCluster, type KvorumCluster } from './cluster-spec.js';
import { buildDesiredObject, type DesiredObject } from './desired-objects.js';
import { commonLabels, backupPvcServerPort as port } from './object-names.js';
import { clusterKeyMounts } from './cluster-key-volume.js';
import { backupPodResources, buildPod } from './pod-builder.js';

export interface BackupPvcServer {
  /** Name of the StatefulSet and of the Service. */
  name: string;
  claimName: string;
  /** Number of server pods: 1, or 0 if the backup volume is no longer needed. */
  replicas: 0 | 1;
}

const directory = '/backups';
const volume = 'backups';
/** The server exits 8 seconds after SIGTERM. */
const terminationGracePeriodSeconds = 10;
const defaultResources = { requests: { cpu: '10m', memory: '64Mi' }, limits: { memory: '256Mi' } };

/** Returns the name of the backup PVC that a StatefulSet mounts, or null if it mounts none. */
export function mountedBackupPvc(set: StatefulSet): string | null {
  const volumes = set.spec?.template?.spec?.volumes ?? [];
  return volumes.find(({ name }) => name === volume)?.persistentVolumeClaim?.claimName ?? null;
}

/**
 * Returns the desired state of the backup PVC servers. Each server is a StatefulSet whose pod gives the
 * workers network access to a PVC with backups. Servers in `wanted` get one pod. Other servers in `found`
 * that are still running are scaled to zero.
 *
 * @param wanted - Maps the name of each required server to the name of its PVC.
 */
export function requiredPvcServers(wanted: ReadonlyMap<string, string>, found: readonly StatefulSet[]) {
  const served = [...wanted].map(([name, claimName]): BackupPvcServer => ({ name, claimName, replicas: 1 }));
  const obsolete = found.flatMap((set): BackupPvcServer[] => {
    const [name, claimName] = [nameOf(set), mountedBackupPvc(set)];
    if (wanted.has(name) || claimName === null || (set.spec?.replicas ?? 0) === 0) return [];
    return [{ name, claimName, replicas: 0 }];
  });
  return [...served, ...obsolete];
}

export function desiredPvcServerObjects(cluster: KvorumCluster, served: BackupPvcServer): DesiredObject[] {
  const { name, replicas } = served;
  const labels = { ...commonLabels(cluster.name, 'backups'), 'kvorum.dev/volume': name };
  const metadata = metadataOwnedByCluster(cluster, name, labels);
  const ports = [{ name: 'volume', port, targetPort: 'volume', protocol: 'TCP', appProtocol: 'tcp' }];
  const template = serverPod(cluster, served, labels);
  const spec = { replicas, serviceName: name, selector: { matchLabels: labels }, template };
  return [
    buildDesiredObject('services', metadata, { selector: labels, ports }),
    buildDesiredObject('statefulsets', metadata, spec),
  ];
}

function serverPod(
  cluster: KvorumCluster,
  { claimName }: BackupPvcServer,
  labels: Record<string, string>,
): Json<V1PodTemplateSpec> {
  const backups = {
    volumes: [{ name: volume, persistentVolumeClaim: { claimName } }],
    mounts: [{ name: volume, mountPath: directory }],
    variables: { KVORUM_FOLDER: directory, KVORUM_PORT: String(port), KVORUM_LOG_FORMAT: 'json' },
  };
  return buildPod(cluster, {
    component: 'backups',
    labels,
    spec: { terminationGracePeriodSeconds },
    container: {
      name: 'volume',
      command: ['node', 'dist/node/backup/claim-program.js'],
      ports: [{ name: 'volume', containerPort: port, protocol: 'TCP' }],
      readinessProbe: { tcpSocket: { port: 'volume' }, periodSeconds: 5 },
      resources: backupPodResources(cluster, defaultResources, cluster.spec.pod.pvcServerResources),
    },
    parts: [backups, clusterKeyMounts(cluster.name)],
  });
}
