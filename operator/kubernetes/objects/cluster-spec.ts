/**
 * What a KvorumCluster asks for, with every default filled in. The API server has checked it against the
 * schema; what it could not check, or what an older schema let through, is told here in sentences instead of
 * being acted upon.
 */
import type { TargetSpec } from '../../../core/backup/target-spec.js';
import { defaultLimits, limitProblems } from '../../../core/limits.js';
import type { Limits } from '../../../core/limits.js';
import type { ReadRight } from '../../../core/replication/primary/read-lease.js';
import { replicationFactorOf } from '../../../core/ring/replication-factor.js';
import { tlsModes } from '../../../platform/configuration/tls-settings.js';
import type { TlsMode } from '../../../platform/configuration/tls-settings.js';
import { auditLevels } from '../../../platform/access/audit-level.js';
import type { AuditLevel } from '../../../platform/access/audit-level.js';
import { authModes } from '../../../platform/access/auth-mode.js';
import type { AuthMode } from '../../../platform/access/auth-mode.js';
import { backupSettings } from '../../../platform/configuration/backup-settings.js';
import { parseDurationMs } from '../../../platform/configuration/setting.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import type { V1Affinity, V1ResourceRequirements, V1Toleration } from '@kubernetes/client-node';
import type { ApiObject, Json, OwnerReference } from '../api/api-objects.js';
import { nameOf, uidOf } from '../api/api-objects.js';
import { kvorumGroup, kvorumVersion } from '../api/resource-paths.js';
import { parseBackupTarget } from './backup-volume.js';
import { workersMax } from './object-names.js';
import { parseRestoreSource } from './restore-source.js';
import type { RestoreSource } from './restore-source.js';
import { invalidFields, logDurationPattern } from './spec-problems.js';
import { checkedStatus, fieldsOf, limitDepth, listOf, stringsOf } from './untrusted-fields.js';
import type { Fields } from './untrusted-fields.js';

export interface PodSettings {
  annotations: Record<string, string>;
  labels: Record<string, string>;
  nodeSelector: Record<string, string>;
  priorityClassName: string;
  tolerations: Json<V1Toleration>[];
  affinity: Json<V1Affinity> | null;
}

export interface IssuerReference {
  name: string;
  kind: string;
  group: string;
}

export interface ClusterSpec {
  workers: number;
  /** Null where nobody has chosen: as many as workers, up to three. */
  replicationFactor: number | null;
  partitions: number;
  image: string;
  imagePullPolicy: string;
  imagePullSecrets: { name: string }[];
  storage: { size: string; className: string };
  resources: Json<V1ResourceRequirements>;
  heartbeatMs: number;
  suspicionMs: number;
  replacementDelayMs: number;
  copiesMax: number;
  copyBytesPerSecondMax: number;
  paused: boolean;
  /** The code by which a person accepts a loss; '' if there is none. */
  acceptLoss: string;
  /** Names besides localhost by which a pod may be asked over its loopback address. */
  allowedHosts: string[];
  allowedOrigins: string[];
  /** The client authentication mode. Defaults to `enforce`. */
  auth: AuthMode;
  /** What workers write down of requests; null where nobody has chosen. */
  audit: AuditLevel | null;
  /** The client TLS mode. Defaults to `required`. */
  tls: TlsMode;
  /** By whom cert-manager has the certificate made that clients see; null: the cluster makes it itself. */
  issuer: IssuerReference | null;
  /** Further names by which clients reach the store. */
  certificateNames: string[];
  /** Who may use a worker's pod, by port-forward, needs neither a token nor TLS. */
  localDoor: boolean;
  /**
   * Where backups go; null if nobody has said. `secret`: with the credentials; '' for the pods' own. `log`:
   * how often what was written since follows, and for how long it stays.
   */
  backup: { target: TargetSpec | null; secret: string; log: { everyMs: number; keepMs: number } };
  /** What gives a worker the right to answer reads. */
  reads: ReadRight;
  /** The backup that a new store is made from; null if it begins empty. */
  restore: RestoreSource | null;
  pod: PodSettings;
}

export interface KvorumCluster {
  namespace: string;
  name: string;
  uid: string;
  /** Of the ring store, see `core/protocol/run-id.ts`; '' if it is not known. */
  home: string;
  generation: number;
  /** It is being deleted: nothing is to be done for it any more. */
  deleted: boolean;
  spec: ClusterSpec;
  problems: string[];
  status: unknown;
}

export function parseKvorumCluster(
  object: ApiObject,
  defaultImage: string | null,
  { home = '' } = {},
): KvorumCluster {
  const { spec: given, status } = object as { spec?: unknown; status?: unknown };
  const spec = fieldsOf(limitDepth(given));
  const parsed = parseSpec(spec, defaultImage, nameOf(object));
  return {
    namespace: object.metadata?.namespace ?? '',
    name: nameOf(object),
    uid: uidOf(object),
    home,
    generation: object.metadata?.generation ?? 0,
    deleted: object.metadata?.deletionTimestamp !== undefined,
    // Plans are also made for a rejected spec, and allocate per worker.
    spec: { ...parsed, workers: Math.min(Math.max(Math.trunc(parsed.workers), 1), workersMax) },
    problems: [...invalidFields(spec), ...problemsOf(parsed)],
    status: checkedStatus(status),
  };
}

function timeOf(value: unknown, otherwiseMs: number): number {
  const text = typeof value === 'string' ? value : '';
  return logDurationPattern.test(text) ? parseDurationMs(text) : otherwiseMs;
}

function parseSpec(spec: Fields, defaultImage: string | null, name: string): ClusterSpec {
  const storage = fieldsOf(spec.storage);
  const heartbeat = fieldsOf(spec.heartbeat);
  const rebalance = fieldsOf(spec.rebalance);
  const pod = fieldsOf(spec.pod);
  const backup = fieldsOf(spec.backup);
  const clients = fieldsOf(spec.clients);
  return {
    workers: numberOf(spec.workers, 4),
    replicationFactor: typeof spec.replicationFactor === 'number' ? spec.replicationFactor : null,
    partitions: numberOf(spec.partitions, 256),
    image: textOf(spec.image, defaultImage ?? ''),
    imagePullPolicy: textOf(spec.imagePullPolicy, 'IfNotPresent'),
    imagePullSecrets: listOf(spec.imagePullSecrets).map((item) => ({
      name: textOf(fieldsOf(item).name, ''),
    })),
    storage: { size: quantityText(storage.size, '10Gi'), className: textOf(storage.className, '') },
    resources: fieldsOf(spec.resources),
    heartbeatMs: numberOf(heartbeat.intervalMs, defaultLimits.heartbeatMs),
    suspicionMs: numberOf(heartbeat.timeoutMs, defaultLimits.suspicionMs),
    replacementDelayMs:
      numberOf(spec.replacementDelaySeconds, defaultLimits.replacementDelayMs / 1_000) * 1_000,
    copiesMax: numberOf(rebalance.maxConcurrentCopies, defaultLimits.copiesMax),
    copyBytesPerSecondMax: numberOf(rebalance.maxBytesPerSecond, defaultLimits.copyBytesPerSecondMax),
    paused: spec.paused === true,
    acceptLoss: textOf(spec.acceptLoss, ''),
    allowedHosts: stringsOf(spec.allowedHosts),
    allowedOrigins: stringsOf(spec.allowedOrigins),
    auth: modeOf(clients.auth, authModes, 'enforce') ?? 'enforce',
    tls: modeOf(clients.tls, tlsModes, 'required') ?? 'required',
    // `off` would be false in YAML.
    audit: modeOf(clients.audit === 'none' ? 'off' : clients.audit, auditLevels, 'all'),
    issuer: issuerOf(fieldsOf(clients.issuerRef)),
    certificateNames: stringsOf(clients.names),
    localDoor: (clients.localDoor ?? true) === true,
    backup: {
      target: parseBackupTarget(backup, name),
      secret: textOf(fieldsOf(backup.credentials).secretName, ''),
      log: {
        everyMs: timeOf(fieldsOf(backup.log).every, backupSettings.backupLogEveryMs.defaultValue),
        keepMs: timeOf(fieldsOf(backup.log).keep, backupSettings.backupLogKeepMs.defaultValue),
      },
    },
    reads: spec.reads === 'confirmed' ? 'confirmed' : 'lease',
    restore: parseRestoreSource(spec.restore, backup.target, name),
    pod: {
      annotations: textsOf(pod.annotations),
      labels: textsOf(pod.labels),
      nodeSelector: textsOf(pod.nodeSelector),
      priorityClassName: textOf(pod.priorityClassName, ''),
      tolerations: listOf(pod.tolerations).map(fieldsOf),
      affinity: pod.affinity === undefined ? null : fieldsOf(pod.affinity),
    },
  };
}

function issuerOf({ name, kind, group }: Fields): IssuerReference | null {
  if (typeof name !== 'string' || name === '') return null;
  return { name, kind: textOf(kind, 'Issuer'), group: textOf(group, 'cert-manager.io') };
}

function numberOf(value: unknown, otherwise: number): number {
  return typeof value === 'number' ? value : otherwise;
}

function textOf(value: unknown, otherwise: string): string {
  return typeof value === 'string' && value !== '' ? value : otherwise;
}

function quantityText(value: unknown, otherwise: string): string {
  return typeof value === 'number' ? String(value) : textOf(value, otherwise);
}

function textsOf(value: unknown): Record<string, string> {
  const entries = Object.entries(fieldsOf(value)).filter(([, text]) => typeof text === 'string');
  return Object.fromEntries(entries) as Record<string, string>;
}

/** How clients get in. */
export interface ClientEntry {
  auth: AuthMode;
  tls: TlsMode;
}

/** Parses a mode. Returns null if it is absent, and `strictest` if it is invalid. */
function modeOf<Mode>(value: unknown, modes: readonly Mode[], strictest: Mode): Mode | null {
  if (value === undefined || value === null) return null;
  return modes.find((mode) => mode === value) ?? strictest;
}

/** Returns the client authentication and TLS modes of a cluster. */
export function entryOf({ spec: { auth, tls } }: KvorumCluster): ClientEntry {
  return { auth, tls };
}

/** The limits by which controller and workers of this cluster run. */
export function limitsOfCluster(spec: ClusterSpec, base: Limits): Limits {
  const { heartbeatMs, suspicionMs, replacementDelayMs, copiesMax, copyBytesPerSecondMax } = spec;
  return { ...base, heartbeatMs, suspicionMs, replacementDelayMs, copiesMax, copyBytesPerSecondMax };
}

const partitionsMax = 4_096;

function problemsOf(spec: ClusterSpec): string[] {
  const problems = limitProblems(limitsOfCluster(spec, defaultLimits));
  const { workers, replicationFactor, partitions, image } = spec;
  if (!Number.isSafeInteger(workers) || workers < (replicationFactor ?? 1)) {
    problems.push(`workers (${workers}) must be at least replicationFactor (${replicationFactor ?? 1})`);
  }
  if (workers > workersMax) problems.push(`workers (${workers}) must be at most ${workersMax}`);
  if (!Number.isInteger(Math.log2(partitions)) || partitions < 1 || partitions > partitionsMax)
    problems.push(`partitions (${partitions}) must be a power of two, at most ${partitionsMax}`);
  if (image === '') problems.push('image must be given: the operator was told of none');
  if (quantityOf(spec.storage.size) === null)
    problems.push(`storage.size ('${spec.storage.size}') is no size`);
  return problems;
}

/**
 * Where nobody chose a replication factor, fewer workers do not lower it: what has three copies keeps them.
 * `ring`: null while it is not known.
 */
export function withRing(cluster: KvorumCluster, ring: RingRecord | null): KvorumCluster {
  const { workers, replicationFactor: chosen } = cluster.spec;
  const copies = replicationFactorOf({ chosen, workers, before: ring?.replicationFactor ?? 0 });
  if (chosen !== null || workers >= copies) return cluster;
  const problem = `workers (${workers}) must be at least ${copies}, since each key has ${copies} copies`;
  return { ...cluster, problems: [...cluster.problems, problem] };
}

const scales: Record<string, number> = {
  '': 1,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  P: 1e15,
  E: 1e18,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
  Pi: 2 ** 50,
  Ei: 2 ** 60,
};

/** Bytes of a Kubernetes quantity such as 10Gi; null if it is none. */
export function quantityOf(text: string): number | null {
  const parts = /^(\d+(?:\.\d+)?)([kMGTPE]|[KMGTPE]i)?$/.exec(text);
  const scale = scales[parts?.[2] ?? ''];
  return parts === null || scale === undefined ? null : Number(parts[1]) * scale;
}

export function ownerReference(cluster: Pick<KvorumCluster, 'name' | 'uid'>): OwnerReference {
  const { name, uid } = cluster;
  return {
    apiVersion: `${kvorumGroup}/${kvorumVersion}`,
    kind: 'KvorumCluster',
    name,
    uid,
    controller: true,
  };
}

/** Kept by the workers' volumes: the same again when the cluster is installed anew over them. */
export function clusterIdOf(cluster: Pick<KvorumCluster, 'namespace' | 'name'>): string {
  return `${cluster.namespace}/${cluster.name}`;
}
