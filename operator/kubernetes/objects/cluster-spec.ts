/**
 * Parses the spec of a KvorumCluster and applies its defaults. The API server has already validated it
 * against the CRD schema. Problems that the schema cannot detect, or that an older schema allowed, are
 * collected as messages in `problems`, and such a spec is not applied.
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
  /** Null selects the default: the number of workers, up to three. */
  replicationFactor: number | null;
  partitions: number;
  image: string;
  imagePullPolicy: string;
  imagePullSecrets: { name: string }[];
  storage: { size: string; className: string };
  resources: Json<V1ResourceRequirements>;
  heartbeatIntervalMs: number;
  heartbeatTimeoutMs: number;
  replacementDelayMs: number;
  maxConcurrentTransfers: number;
  maxTransferRate: number;
  paused: boolean;
  /** The code with which an administrator confirms data loss; '' if unset. */
  acceptLoss: string;
  /** Host names other than localhost that are accepted in requests to a pod's loopback address. */
  allowedHosts: string[];
  allowedOrigins: string[];
  /** The client authentication mode. Defaults to `enforce`. */
  auth: AuthMode;
  /** The audit log level of the workers; null if unset. */
  audit: AuditLevel | null;
  /** The client TLS mode. Defaults to `required`. */
  tls: TlsMode;
  /** The cert-manager issuer of the serving certificate; null to use the cluster's own CA. */
  issuer: IssuerReference | null;
  /** Additional subject alternative names for the serving certificate. */
  certificateNames: string[];
  /** Enables the loopback authentication bypass: port-forwarded clients need neither a token nor TLS. */
  localDoor: boolean;
  /**
   * Backup settings.
   *
   * - `target`: the backup target; null if none is configured.
   * - `secret`: the name of the Secret with the credentials; '' to use the pods' own identity.
   * - `log`: the log archive's restore point interval and retention period.
   */
  backup: { target: TargetSpec | null; secret: string; log: { everyMs: number; keepMs: number } };
  /** How a primary ensures that reads are linearizable: with a read lease or by quorum confirmation. */
  reads: ReadRight;
  /** The backup from which a new cluster is restored; null to start empty. */
  restore: RestoreSource | null;
  pod: PodSettings;
}

export interface KvorumCluster {
  namespace: string;
  name: string;
  uid: string;
  /** Deployment ID of the ring store (see `core/protocol/run-id.ts`); '' if it is unknown. */
  home: string;
  generation: number;
  /** Whether the object is being deleted, in which case it must no longer be reconciled. */
  deleted: boolean;
  spec: ClusterSpec;
  problems: string[];
  status: unknown;
}

/**
 * Parses a KvorumCluster. Validation errors are returned in `problems`.
 *
 * @param defaultImage - The container image to use if the spec has none.
 */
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
    // Clamp the count: plans are also computed for a rejected spec, and they allocate memory per worker.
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
    heartbeatIntervalMs: numberOf(heartbeat.intervalMs, defaultLimits.heartbeatIntervalMs),
    heartbeatTimeoutMs: numberOf(heartbeat.timeoutMs, defaultLimits.heartbeatTimeoutMs),
    replacementDelayMs:
      numberOf(spec.replacementDelaySeconds, defaultLimits.replacementDelayMs / 1_000) * 1_000,
    maxConcurrentTransfers: numberOf(rebalance.maxConcurrentCopies, defaultLimits.maxConcurrentTransfers),
    maxTransferRate: numberOf(rebalance.maxBytesPerSecond, defaultLimits.maxTransferRate),
    paused: spec.paused === true,
    acceptLoss: textOf(spec.acceptLoss, ''),
    allowedHosts: stringsOf(spec.allowedHosts),
    allowedOrigins: stringsOf(spec.allowedOrigins),
    auth:
      modeOf(
        clients.auth === 'open' ? 'disabled' : clients.auth === 'observe' ? 'permissive' : clients.auth,
        authModes,
        'enforce',
      ) ?? 'enforce',
    tls: modeOf(clients.tls, tlsModes, 'required') ?? 'required',
    audit: modeOf(clients.audit, auditLevels, 'all'),
    issuer: issuerOf(fieldsOf(clients.issuerRef)),
    certificateNames: stringsOf(clients.names),
    localDoor: (clients.localDoor ?? true) === true,
    backup: {
      target: parseBackupTarget(backup, name),
      secret: textOf(fieldsOf(backup.credentials).secretName, ''),
      log: {
        everyMs: timeOf(fieldsOf(backup.log).every, backupSettings.logArchiveIntervalMs.defaultValue),
        keepMs: timeOf(fieldsOf(backup.log).keep, backupSettings.logArchiveRetentionMs.defaultValue),
      },
    },
    reads: spec.reads === 'confirmed' ? 'quorum' : 'lease',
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

/** The authentication and TLS modes of the client port. */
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

/** Returns `base` with the overrides from the spec. The controller and the workers both use these limits. */
export function limitsOfCluster(spec: ClusterSpec, base: Limits): Limits {
  const {
    heartbeatIntervalMs,
    heartbeatTimeoutMs,
    replacementDelayMs,
    maxConcurrentTransfers,
    maxTransferRate,
  } = spec;
  return {
    ...base,
    heartbeatIntervalMs,
    heartbeatTimeoutMs,
    replacementDelayMs,
    maxConcurrentTransfers,
    maxTransferRate,
  };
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
 * Adds a validation error if the spec has fewer workers than the ring's replication factor. A defaulted
 * replication factor is never lowered by scaling down: data with three replicas keeps three.
 *
 * @param ring - The current ring, or null if it is unknown.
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

/** Parses a Kubernetes quantity such as `10Gi` into bytes. Returns null if it is invalid. */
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

/**
 * Returns the cluster ID. It is stored on the workers' volumes, so it must stay the same when the cluster is
 * reinstalled on them.
 */
export function clusterIdOf(cluster: Pick<KvorumCluster, 'namespace' | 'name'>): string {
  return `${cluster.namespace}/${cluster.name}`;
}
