/**
 * Parses a KvorumCluster and applies the defaults that its CRD does not. Invalid fields, which the installed
 * CRD may have allowed, are reported in `problems`, and such a spec is not applied.
 */
import { defaultLimits, validateLimits, type Limits } from '../../../core/limits.js';
import { desiredReplicationFactor } from '../../../core/ring/replication-factor.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { backupSettings } from '../../../platform/configuration/backup-settings.js';
import { parseDurationMs } from '../../../platform/configuration/setting.js';
import {
  nameOf,
  uidOf,
  isTerminating,
  type ApiObject,
  type OwnerReference,
  type Metadata,
} from '../api/api-objects.js';
import {
  clusterSpec,
  clusterStatus,
  defaultCaOverlapSeconds,
  type ClusterSpecFields,
  type ClusterStatusFields,
} from '../schemas/cluster.js';
import { parseValidFields, type ParsedFields } from '../schemas/parse-fields.js';
import { asObject } from './untrusted-fields.js';
import { toBackupTargetSpec } from './backup-volume.js';
import { clusterObjectNames, commonLabels } from './object-names.js';
import { resolvePodSettings, validatePodSettings, type Resources } from './pod-settings.js';
import { toRestoreSource } from './restore-source.js';
import { kvorumApiVersion } from '../api/resource-paths.js';

/** The spec of a KvorumCluster with all defaults applied. `schemas/cluster.ts` documents the fields. */
export type ClusterSpec = ReturnType<typeof resolveSpec>;

/** The authentication and TLS modes of the client port. */
export type ClientSecurityModes = Pick<ClusterSpec, 'auth' | 'tls'>;

export interface KvorumCluster {
  namespace: string;
  name: string;
  uid: string;
  /**
   * The deployment ID, which distinguishes this cluster from clones of its volumes (see
   * `core/protocol/model/negotiation.ts`); '' if it is unknown.
   */
  deploymentId: string;
  generation: number;
  /** Whether the object is being deleted, in which case it must no longer be reconciled. */
  deleted: boolean;
  spec: ClusterSpec;
  problems: string[];
  /** Whether `spec.clients` (the authentication and TLS settings) contains an invalid field. */
  hasInvalidClients: boolean;
  status: ClusterStatusFields;
}

/**
 * Parses a KvorumCluster. Validation errors are returned in `problems`.
 *
 * @param defaultImage - The container image to use if the spec has none.
 */
export function parseKvorumCluster(
  object: ApiObject,
  defaultImage: string | null,
  { deploymentId = '' } = {},
): KvorumCluster {
  const { spec: given, status } = asObject(object);
  const parsed = parseValidFields(clusterSpec, given);
  const spec = resolveSpec(parsed, defaultImage, nameOf(object));
  return {
    namespace: object.metadata?.namespace ?? '',
    name: nameOf(object),
    uid: uidOf(object),
    deploymentId,
    generation: object.metadata?.generation ?? 0,
    deleted: isTerminating(object),
    spec,
    problems: [...parsed.problems, ...validateSpec(spec)],
    hasInvalidClients: parsed.isInvalid('clients'),
    status: parseValidFields(clusterStatus, status).fields,
  };
}

function resolveSpec(parsed: ParsedFields<ClusterSpecFields>, defaultImage: string | null, name: string) {
  const { fields } = parsed;
  const { storage, heartbeat, rebalance } = fields;
  return {
    workers: fields.workers,
    /** Number of replicas per partition. Null selects the default: the number of workers, up to three. */
    replicationFactor: (fields.replicationFactor ?? null) as number | null,
    /** Partition count of a new cluster; null for the default. The ring records the actual count. */
    partitions: fields.partitions ?? null,
    image: fields.image ?? defaultImage ?? '',
    imagePullPolicy: fields.imagePullPolicy,
    imagePullSecrets: fields.imagePullSecrets ?? [],
    storage: {
      size: String(storage.size),
      className: storage.className ?? '',
      whenScaled: storage.whenScaled ?? 'Retain',
    },
    pvcAnnotations: storage.annotations ?? {},
    resources: (fields.resources ?? {}) as Resources,
    heartbeatIntervalMs: heartbeat.intervalMs,
    heartbeatTimeoutMs: heartbeat.timeoutMs,
    degradedLatencyMs: heartbeat.degradedLatencyMs,
    replacementDelayMs: fields.replacementDelaySeconds * 1_000,
    maxConcurrentTransfers: rebalance.maxConcurrentTransfers ?? defaultLimits.maxConcurrentTransfers,
    maxTransferRate: rebalance.maxBytesPerSecond,
    paused: fields.paused,
    hibernate: fields.hibernate ?? false,
    hasDisruptionBudget: fields.podDisruptionBudget?.enabled ?? true,
    acceptDataLoss: fields.acceptDataLoss ?? '',
    allowedHosts: fields.allowedHosts ?? [],
    allowedOrigins: fields.allowedOrigins ?? [],
    ...resolveClients(parsed),
    backup: resolveBackup(parsed, name),
    readMode: fields.readMode ?? 'lease',
    /** The backup from which a new cluster is restored; null to start empty. */
    restore: toRestoreSource(fields, name),
    pod: resolvePodSettings(fields),
    service: fields.service ?? {},
    clusterDomain: fields.clusterDomain ?? 'cluster.local',
  };
}

const nonEmpty = (text?: string) => (text === '' ? undefined : text);

function resolveIssuer({ name, kind, group }: { name: string; kind?: string; group?: string }) {
  return { name, kind: nonEmpty(kind) ?? 'Issuer', group: nonEmpty(group) ?? 'cert-manager.io' };
}

/**
 * Returns the client security settings in `spec.clients`, with defaults applied. An invalid field is replaced
 * by its strictest value. This matters because the operator sends the access policy to the workers even while
 * the spec is invalid.
 */
function resolveClients({ fields: { clients = {} }, isInvalid }: ParsedFields<ClusterSpecFields>) {
  const { issuerRef: issuer, allowUnauthenticatedLoopback } = clients;
  return {
    auth: clients.auth ?? 'enforce',
    tls: clients.tls ?? 'required',
    /** The audit level; null to use the workers' default. */
    audit: isInvalid('clients.audit') ? 'all' : (clients.audit ?? null),
    /** The cert-manager issuer of the serving certificate; null to use the cluster's own CA. */
    issuer: issuer === undefined ? null : resolveIssuer(issuer),
    /** The Secret with a CA that the administrator manages; '' to use the cluster's own CA. */
    caSecretName: clients.caSecretName ?? '',
    /** The Secret with a serving certificate that the administrator manages; '' to have one issued. */
    tlsSecretName: clients.tlsSecretName ?? '',
    caNamespaces: clients.caNamespaces ?? [],
    caOverlapMs: (clients.caOverlapSeconds ?? defaultCaOverlapSeconds) * 1_000,
    certificateNames: clients.extraSANs ?? [],
    allowUnauthenticatedLoopback:
      allowUnauthenticatedLoopback ?? !isInvalid('clients.allowUnauthenticatedLoopback'),
  };
}

function resolveBackup({ fields, isInvalid }: ParsedFields<ClusterSpecFields>, name: string) {
  const { target = {}, credentials, encryption, logArchive } = fields.backup ?? {};
  const { interval, retention } = logArchive ?? {};
  // Ignoring an invalid field could write backups in plaintext or to another location, or delete them early.
  const isUsable = !['backup.target', 'backup.encryption', 'backup.logArchive'].some(isInvalid);
  const { logArchiveIntervalMs, logArchiveRetentionMs } = backupSettings;
  return {
    target: isUsable
      ? toBackupTargetSpec(target, clusterObjectNames(name).backups, encryption?.recipients)
      : null,
    /** The Secret with the credentials; '' to use the pods' cloud identity. */
    secret: credentials?.secretName ?? '',
    log: {
      everyMs: interval === undefined ? logArchiveIntervalMs.defaultValue : parseDurationMs(interval),
      keepMs: retention === undefined ? logArchiveRetentionMs.defaultValue : parseDurationMs(retention),
    },
  };
}

/** Returns `base` with the overrides from the spec. The controller and the workers both use these limits. */
export function limitsOfCluster(spec: ClusterSpec, base: Limits): Limits {
  const { heartbeatIntervalMs, heartbeatTimeoutMs, degradedLatencyMs, replacementDelayMs } = spec;
  const { maxConcurrentTransfers, maxTransferRate } = spec;
  const timing = { heartbeatIntervalMs, heartbeatTimeoutMs, degradedLatencyMs, replacementDelayMs };
  return { ...base, ...timing, maxConcurrentTransfers, maxTransferRate };
}

/**
 * Returns the settings with which a controller can run an existing cluster whose spec is invalid. The topology
 * comes from the ring, and inconsistent timeouts are replaced by their defaults.
 */
export function fallbackSpec(spec: ClusterSpec, ring: RingRecord): ClusterSpec {
  const { replicationFactor, partitionCount: partitions } = ring;
  const existing = { ...spec, replicationFactor, partitions, restore: null };
  if (validateLimits(limitsOfCluster(spec, defaultLimits)).length === 0) return existing;
  const { heartbeatIntervalMs, heartbeatTimeoutMs } = defaultLimits;
  const replacementDelayMs = Math.max(spec.replacementDelayMs, defaultLimits.replacementDelayMs);
  return { ...existing, heartbeatIntervalMs, heartbeatTimeoutMs, replacementDelayMs };
}

/** Returns the problems that involve several fields, or that the schema cannot express. */
function validateSpec(spec: ClusterSpec): string[] {
  const problems = [
    ...validateLimits(limitsOfCluster(spec, defaultLimits)),
    ...validatePodSettings(spec.pod),
  ];
  const { workers, replicationFactor, image, storage } = spec;
  if (replicationFactor !== null && workers < replicationFactor)
    problems.push(`workers (${workers}) must be at least replicationFactor (${replicationFactor})`);
  if (image === '') problems.push('image must be set, because the operator has no default image');
  if (parseQuantity(storage.size) === null)
    problems.push(`storage.size (${storage.size}) must be a size such as 10Gi`);
  return problems;
}

/**
 * Returns `cluster` with an added validation error if `spec.replicationFactor` is unset and `spec.workers` is
 * below the replication factor currently in use. Without this check, a scale-down would silently reduce the
 * number of replicas. `validateSpec` checks an explicitly set replication factor.
 *
 * @param ring - The current ring configuration, or null if it is unknown.
 */
export function validateWorkerCount(cluster: KvorumCluster, ring: RingRecord | null): KvorumCluster {
  const { workers, replicationFactor: chosen } = cluster.spec;
  const replicas = replicationFactorOf(cluster.spec, ring);
  if (chosen !== null || workers >= replicas) return cluster;
  const problem = `workers (${workers}) must be at least ${replicas}, which is the current replication factor`;
  return { ...cluster, problems: [...cluster.problems, problem] };
}

/** Returns the replication factor that the spec requests, given the current ring configuration, if any. */
export function replicationFactorOf(spec: ClusterSpec, ring: RingRecord | null): number {
  const { workers, replicationFactor: chosen } = spec;
  return desiredReplicationFactor({ chosen, workers, before: ring?.replicationFactor ?? 0 });
}

const decimalSuffixes = ['n', 'u', 'm', '', 'k', 'M', 'G', 'T', 'P', 'E'];
const binarySuffixes = ['', 'Ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei'];

/**
 * Parses a Kubernetes quantity such as `10Gi`, `250m` or `2e9`. Returns null if it is invalid or negative. The
 * API server may change the notation: it returns `1.1Gi` as `1181116006400m`.
 */
export function parseQuantity(text: string): number | null {
  const [, amount, suffix = ''] =
    /^\+?(\d+(?:\.\d*)?|\.\d+)([numkMGTPE]|[KMGTPE]i|[eE][+-]?\d+)?$/.exec(text) ?? [];
  if (amount === undefined) return null;
  if (suffix.endsWith('i')) return Number(amount) * 1_024 ** binarySuffixes.indexOf(suffix);
  const index = decimalSuffixes.indexOf(suffix);
  // Multiplying by a power of ten is inexact: 16.1G must equal 16100M, which the API server returns for it.
  return Number(index < 0 ? amount + suffix : `${amount}e${3 * index - 9}`);
}

/** Parses a volume size, rounded up to whole bytes. Returns null if it is not a valid quantity. */
export function parseVolumeBytes(text: string): number | null {
  const bytes = parseQuantity(text);
  return bytes === null ? null : Math.ceil(bytes);
}

export function ownerReference({ name, uid }: Pick<KvorumCluster, 'name' | 'uid'>): OwnerReference {
  return { apiVersion: kvorumApiVersion, kind: 'KvorumCluster', name, uid, controller: true };
}

/** Returns the metadata of an object that is garbage-collected with `cluster`. */
export function metadataOwnedByCluster(
  cluster: KvorumCluster,
  name: string,
  labels = commonLabels(cluster.name, 'operator'),
): Metadata {
  return { name, namespace: cluster.namespace, labels, ownerReferences: [ownerReference(cluster)] };
}

/**
 * Returns the cluster ID. It is stored on the workers' volumes, so it must stay the same when the cluster is
 * reinstalled on them.
 */
export function clusterIdOf(cluster: Pick<KvorumCluster, 'namespace' | 'name'>): string {
  return `${cluster.namespace}/${cluster.name}`;
}
