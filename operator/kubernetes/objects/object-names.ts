/** What the objects of a cluster are called, and the labels that they carry. */

export interface ObjectNames {
  cluster: string;
  /**
   * Of the StatefulSet, the headless Service and the disruption budget; pods are called
   * `<workers>-<ordinal>`.
   */
  workers: string;
  /** The clients' Service. */
  service: string;
  ring: string;
  /** The ConfigMap with the last complete spec; see `spec-record.ts`. */
  specRecord: string;
  lease: string;
  /** Of the Secret. */
  clusterKey: string;
  /** Of the Secret with the certificate that clients see, and of cert-manager's order for it. */
  tls: string;
  /** Of the Secret with the authority that signs it, where the cluster has one of its own. */
  tlsAuthority: string;
  /** Of the ConfigMap with the certificate that clients have to believe. */
  ca: string;
  /** Of the pod that hands out the volume with the backups. */
  backups: string;
  /** And of that with the backup which a new store is made from, where it is another. */
  restored: string;
  /** Of the Secret with the private key of encrypted backups, for as long as keys are brought back. */
  backupIdentity: string;
}

/**
 * Annotations of the ring's ConfigMap and the worker pods. This operator never reads them. After a rollback,
 * the operator of release 0.2.0 defaults to authentication and TLS only if it finds them.
 */
export const secureDefaultsAnnotations = { 'kvorum.dev/begun-closed': 'true' } as const;
/** The maximum of `spec.workers`. It also bounds counts that are read from other objects. */
export const workersMax = 1_000;
export const dataVolume = 'data';
/** In the Secret with the cluster key. */
export const keysField = 'keys';
export const peerPort = 7_400;
export const clientPort = 8_080;
/** Probes and metrics. */
export const opsPort = 8_082;
/** Of a pod that hands out a volume with backups. */
export const volumePort = 7_410;

export function namesOf(cluster: string): ObjectNames {
  return {
    cluster,
    workers: `${cluster}-worker`,
    service: cluster,
    ring: `${cluster}-ring`,
    specRecord: `${cluster}-spec`,
    lease: `${cluster}-operator`,
    clusterKey: `${cluster}-cluster-key`,
    tls: `${cluster}-tls`,
    tlsAuthority: `${cluster}-tls-authority`,
    ca: `${cluster}-ca`,
    backups: `${cluster}-backups`,
    restored: `${cluster}-restored`,
    backupIdentity: `${cluster}-backup-identity`,
  };
}

export function workerName(names: ObjectNames, ordinal: number): string {
  return `${names.workers}-${ordinal}`;
}

/** The ordinal in a pod's name; null if it is none of these workers' pods. */
export function ordinalOf(names: ObjectNames, pod: string): number | null {
  if (!pod.startsWith(`${names.workers}-`)) return null;
  const text = pod.slice(names.workers.length + 1);
  return /^(0|[1-9]\d*)$/.test(text) && Number(text) < workersMax ? Number(text) : null;
}

export function claimName(names: ObjectNames, ordinal: number): string {
  return `${dataVolume}-${workerName(names, ordinal)}`;
}

/** What never changes of the workers' labels: selectors are made of it. */
export function workerSelector(cluster: string): Record<string, string> {
  return {
    'app.kubernetes.io/name': 'kvorum',
    'app.kubernetes.io/instance': cluster,
    'app.kubernetes.io/component': 'worker',
  };
}

type Component = 'worker' | 'operator' | 'backups' | 'test-restore';

export function labelsOf(cluster: string, component: Component): Record<string, string> {
  return {
    ...workerSelector(cluster),
    'app.kubernetes.io/component': component,
    'app.kubernetes.io/part-of': 'kvorum',
    'app.kubernetes.io/managed-by': 'kvorum-operator',
  };
}

export function selectorText(labels: Record<string, string>): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .join(',');
}
