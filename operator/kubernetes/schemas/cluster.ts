/** Schemas of the KvorumCluster resource. */
import { z } from 'zod';
import { defaultLimits } from '../../../core/limits.js';
import { readModes } from '../../../core/replication/primary/read-lease.js';
import { maxWorkerCount } from '../../../core/ring/worker-count.js';
import { auditLevels, authModes } from '../../../platform/access/auth-mode.js';
import { tlsModes } from '../../../platform/configuration/tls-settings.js';
import { clusterBackupSchema, clusterRestoreSchema } from './cluster-backup.js';
import { customizationFields, intOrString, resourcesSchema, stringMap } from './cluster-pod.js';
import {
  celRules,
  conditions,
  countFieldSchema,
  objectNameSchema,
  observedGenerationSchema,
  pendingCondition,
} from './fields.js';

export const partitionCounts = Array.from({ length: 13 }, (_, exponent) => 2 ** exponent);

/** Kubernetes takes up to about 90 seconds to update a mounted ConfigMap or Secret. */
export const defaultCaOverlapSeconds = 300;

const stringList = (pattern: RegExp) => z.array(z.string().max(253).regex(pattern)).max(32);

const storage = z.object({
  size: intOrString(/^[0-9]+(\.[0-9]+)?([kMGTPE]|[KMGTPE]i)?$/)
    .default('10Gi')
    .meta({
      description: 'Size of each volume. Volumes expand if the StorageClass allows it, and never shrink.',
      maxLength: 32,
      ...celRules([
        "quantity(string(self)).isGreaterThan(quantity('0'))",
        'storage.size must be greater than 0',
      ]),
    }),
  className: objectNameSchema
    .optional()
    .describe(
      'StorageClass of new volumes. Defaults to the default class. Existing volumes keep their class.',
    ),
  annotations: stringMap.optional().describe('Annotations to add to new and existing PVCs.'),
  whenScaled: z
    .enum(['Retain', 'Delete'])
    .optional()
    .describe(
      'What happens to the PVCs of workers that a scale-down removes. Retain (default): they are kept. ' +
        'Delete: they are deleted once all partitions are fully replicated on the remaining workers.',
    ),
});

const heartbeat = z.object({
  intervalMs: z
    .int32()
    .min(50)
    .max(60_000)
    .default(defaultLimits.heartbeatIntervalMs)
    .describe('Interval between the heartbeats of a worker, in milliseconds.'),
  timeoutMs: z
    .int32()
    .min(100)
    .max(600_000)
    .default(defaultLimits.heartbeatTimeoutMs)
    .describe('Time without a heartbeat after which a worker is probed, in milliseconds.'),
  degradedLatencyMs: z
    .int32()
    .min(50)
    .max(600_000)
    .default(defaultLimits.degradedLatencyMs)
    .describe(
      'Sustained disk or network delay above which a worker that is much slower than the others is degraded, in milliseconds.',
    ),
});

const rebalance = z.object({
  maxConcurrentTransfers: z
    .int32()
    .min(1)
    .max(1_000)
    .optional()
    .describe(
      `Maximum number of concurrent snapshot transfers. Defaults to ${defaultLimits.maxConcurrentTransfers}.`,
    ),
  maxBytesPerSecond: z
    .int()
    .min(2 ** 16)
    .max(2 ** 40)
    .default(defaultLimits.maxTransferRate)
    .describe('Maximum snapshot transfer rate per worker, in bytes per second.'),
});

const clients = z
  .object({
    auth: z
      .enum(authModes)
      .describe(
        'Authentication mode. enforce (default): only requests that a KvorumAccess grants are allowed. ' +
          'permissive: all requests are allowed, and metrics and the audit log report those that enforce ' +
          'would reject. disabled: all requests are allowed.',
      ),
    audit: z
      .enum(auditLevels)
      .describe(
        'Requests that workers write to the audit log, unless auth is disabled: none, denied (default), ' +
          'writes (denied requests and writes) or all.',
      ),
    tls: z
      .enum(tlsModes)
      .describe(
        'TLS mode of the client port. required (default): TLS only. optional: TLS and plaintext on the same ' +
          'port; metrics and logs report plaintext clients. none: plaintext only.',
      ),
    issuerRef: z
      .object({
        name: objectNameSchema.min(1).describe('Name of the issuer.'),
        kind: objectNameSchema.optional().describe('Issuer (default) or ClusterIssuer.'),
        group: objectNameSchema.optional().describe('API group of the issuer. Defaults to cert-manager.io.'),
      })
      .describe(
        'The cert-manager issuer of the serving certificate. If unset, the operator creates a CA and issues ' +
          'the certificate.',
      ),
    caSecretName: objectNameSchema.describe(
      'Name of a Secret with a self-signed CA (tls.crt and tls.key) with which the operator signs the serving ' +
        'certificate. The operator never modifies it. Defaults to a CA that the operator creates and renews.',
    ),
    caNamespaces: z
      .array(
        z
          .string()
          .max(63)
          .regex(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/),
      )
      .max(256)
      .describe(
        'Namespaces in which the operator keeps the ConfigMap <name>-ca current. The chart creates that ' +
          'ConfigMap and the permission to update it.',
      ),
    caOverlapSeconds: z
      .int32()
      .min(10)
      .max(2_592_000)
      .describe(
        'Time between the steps of a CA rotation, in which clients must load the new CA certificate. ' +
          `Defaults to ${defaultCaOverlapSeconds}.`,
      ),
    tlsSecretName: objectNameSchema
      .min(1)
      .describe(
        'Name of an existing Secret with the serving certificate: tls.crt, tls.key and, for a private CA, ' +
          'ca.crt. Updates take effect without a restart.',
      ),
    extraSANs: stringList(/^(\*\.)?[A-Za-z0-9_.:-]+$/).describe(
      'DNS names and IP addresses to add to the serving certificate, in addition to those of the Service.',
    ),
    allowUnauthenticatedLoopback: z
      .boolean()
      .describe(
        'If true (default), requests to 127.0.0.1:8081 in a worker pod, the port for kubectl port-forward, ' +
          'need neither a token nor TLS.',
      ),
  })
  .partial()
  .meta(
    celRules([
      "!has(self.tlsSecretName) || !(has(self.issuerRef) || has(self.caSecretName) && self.caSecretName != '')",
      'tlsSecretName cannot be combined with issuerRef or caSecretName',
    ]),
  );

const replicasOf = (spec: string) =>
  `(has(${spec}.replicationFactor) ? ${spec}.replicationFactor : ${spec}.workers)`;

const specRules = celRules(
  [
    '!has(self.replicationFactor) || self.workers >= self.replicationFactor',
    'workers must be at least replicationFactor, because each replica of a partition needs its own worker',
  ],
  [
    '!has(self.extraVolumeMounts) || self.extraVolumeMounts.all(mount, has(self.extraVolumes) && ' +
      'self.extraVolumes.exists(volume, volume.name == mount.name))',
    'each name in extraVolumeMounts must be the name of a volume in extraVolumes',
  ],
  [
    `${replicasOf('self')} >= 3 || ${replicasOf('self')} >= ${replicasOf('oldSelf')}`,
    'the replication factor (replicationFactor or, if it is unset, workers) cannot be lowered below 3, ' +
      'because the loss of one worker could then lose data or block writes',
  ],
  [
    'self.heartbeat.timeoutMs >= 2 * self.heartbeat.intervalMs',
    'heartbeat.timeoutMs must be at least twice heartbeat.intervalMs, to tolerate one late heartbeat',
  ],
  [
    'self.replacementDelaySeconds * 1000 > self.heartbeat.timeoutMs',
    'replacementDelaySeconds must be longer than heartbeat.timeoutMs',
  ],
);

/**
 * Validation rules for the whole object. `spec.partitions` can be removed, or set to the actual count. That
 * count is in the status, because it can come from the default or from a backup.
 */
export const clusterRules = celRules([
  '!has(self.spec.partitions) || ' +
    '(has(oldSelf.spec.partitions) && self.spec.partitions == oldSelf.spec.partitions) || ' +
    '(has(oldSelf.status) && has(oldSelf.status.partitions) && has(oldSelf.status.partitions.total) && ' +
    'self.spec.partitions == oldSelf.status.partitions.total)',
  'partitions cannot be changed, because it determines which partition stores each key',
]);

export const clusterSpec = z
  .object({
    workers: z
      .int32()
      .min(1)
      .max(maxWorkerCount)
      .default(4)
      .describe('Number of workers. When scaling down, workers are drained before they are removed.'),
    replicationFactor: z
      .literal([1, 3, 5, 7])
      .optional()
      .meta({
        type: 'integer',
        format: 'int32',
        description:
          'Number of replicas of each partition. Defaults to the number of workers, up to 3. It can be ' +
          'raised at any time, but not lowered below 3.',
      }),
    partitions: z
      .int32()
      .min(1)
      .max(Math.max(...partitionCounts))
      .refine((partitions) => partitionCounts.includes(partitions), 'expected a power of two')
      .optional()
      .meta({
        description:
          'Number of partitions, a power of two. It is fixed when the cluster is created. Defaults to about 8 ' +
          'per initial worker, and at least 32.',
        ...celRules([`self in [${partitionCounts.join(', ')}]`, 'partitions must be a power of two']),
      }),
    image: z
      .string()
      .min(1)
      .max(500)
      .optional()
      .describe("Worker image. Defaults to the operator's image. Changing it starts a rolling upgrade."),
    imagePullPolicy: z
      .enum(['Always', 'IfNotPresent', 'Never'])
      .default('IfNotPresent')
      .describe('Pull policy of the worker image.'),
    imagePullSecrets: z
      .array(z.object({ name: objectNameSchema.describe('Name of a Secret in the same namespace.') }))
      .max(16)
      .optional()
      .describe('Secrets with the credentials for pulling the worker image.'),
    storage: storage
      .prefault({})
      .describe('The persistent volume of each worker. Volumes are retained when the cluster is deleted.'),
    resources: resourcesSchema.optional().describe('Resource requests and limits of each worker.'),
    heartbeat: heartbeat.prefault({}).describe('Failure detection.'),
    replacementDelaySeconds: z
      .int32()
      .min(5)
      .max(86_400)
      .default(defaultLimits.replacementDelayMs / 1_000)
      .describe(
        'How long a worker can be unreachable or degraded before its replicas are rebuilt on other workers.',
      ),
    rebalance: rebalance.prefault({}).describe('Limits for rebuilding and moving replicas.'),
    paused: z
      .boolean()
      .default(false)
      .describe('If true, no objects are changed and no workers restarted. Failover and repair continue.'),
    hibernate: z
      .boolean()
      .optional()
      .describe(
        'If true, all workers are stopped and their volumes are kept. Clear it to resume the cluster.',
      ),
    podDisruptionBudget: z
      .object({
        enabled: z
          .boolean()
          .optional()
          .describe(
            'If false, node drains evict workers even if partitions become unavailable. Defaults to true.',
          ),
      })
      .optional()
      .describe('The PodDisruptionBudget of the workers.'),
    acceptDataLoss: z
      .string()
      .max(9)
      .regex(/^([0-9a-f]{4}-[0-9a-f]{4})?$/)
      .optional()
      .describe(
        'Confirms the loss of data that no remaining volume contains. Set it to the token shown in ' +
          'status.message. Remove the token if the workers return before it has been applied. Unlike a ' +
          'point-in-time restore, this can leave cross-partition transactions partially applied.',
      ),
    allowedHosts: stringList(/^(\*|[A-Za-z0-9_.-]+)$/)
      .optional()
      .describe(
        "Host names, in addition to localhost, that are accepted in requests to a pod's loopback address, " +
          "such as those of a port-forward or some service meshes. '*' accepts any host.",
      ),
    allowedOrigins: stringList(/^(\*|[A-Za-z][A-Za-z0-9+.-]*:\/\/[^\s/?#,@]+)$/)
      .optional()
      .describe("Origins that may call the API from a browser, such as https://app.example. '*' allows any."),
    clients: clients.optional().describe('Client authentication and TLS.'),
    readMode: z
      .enum(readModes)
      .optional()
      .describe(
        'How a primary keeps reads linearizable. lease (default): it serves reads under a read lease. ' +
          'quorum: it confirms each read with a quorum, which is slower but safe if virtual machines are paused.',
      ),
    backup: clusterBackupSchema.optional(),
    restore: clusterRestoreSchema.optional(),
    ...customizationFields,
  })
  .meta({ description: 'The desired state of the cluster.', ...specRules });

export type ClusterSpecFields = z.infer<typeof clusterSpec>;

export const clusterAccessStatusSchema = z
  .object({
    mode: z.string().describe('The authentication mode of the policy.'),
    version: countFieldSchema.describe('Version of the policy. It increases with every change.'),
    hash: z.string().describe('SHA-256 hash of the policy.'),
    enforcedBy: z.string().describe('Workers that enforce this version, out of all workers.'),
    message: z.string().describe('Why issuer keys or KvorumAccess objects cannot be read, if they cannot.'),
    issuers: z.array(z.looseObject({})).describe('Trusted token issuers and their public keys.'),
  })
  .partial();

const unservedClusterMessage =
  'No operator has processed this cluster. Each KvorumCluster needs its own Helm release; if it has one, ' +
  'check the Deployment of its operator.';

export const clusterStatus = z
  .object({
    // The CRD generator adds one `revisionN` marker per schema revision.
    schema: z.object({}).describe('Markers by which the operator detects an outdated CRD.'),
    observedGeneration: observedGenerationSchema,
    phase: z.string().describe('The most urgent state of the cluster, such as Running or Repairing.'),
    message: z.string().describe('The operation in progress, and what it is waiting for.'),
    ready: z.string().describe('Ready workers, out of the desired number.'),
    replicated: z.string().describe('Fully replicated partitions, out of all partitions.'),
    faultTolerance: z
      .string()
      .describe('Largest failure that every partition survives now: zone, node, worker or none.'),
    replicas: z.int32().describe('Number of worker pods, for the scale subresource.'),
    readyWorkers: z.int32().describe('Number of desired workers whose pods are ready.'),
    selector: z.string().describe('Label selector of the worker pods, for the scale subresource.'),
    image: z.string().describe('The desired worker image. Not all workers run it during an upgrade.'),
    ringVersion: countFieldSchema.describe(
      'Version of the ring configuration, which assigns partitions to workers.',
    ),
    partitions: z
      .object({
        total: countFieldSchema.describe('Number of partitions.'),
        fullyReplicated: countFieldSchema.describe('Partitions whose replicas are all in sync.'),
        underReplicated: countFieldSchema.describe(
          'Available partitions with fewer in-sync replicas than configured.',
        ),
        withoutQuorum: countFieldSchema.describe('Partitions that are unavailable.'),
        moving: countFieldSchema.describe(
          'Partitions that are being reconfigured or are building a new replica.',
        ),
      })
      .partial()
      .describe('Number of partitions in each state.'),
    access: clusterAccessStatusSchema.describe('The access policy that was last sent to the workers.'),
    conditions,
  })
  .partial()
  .meta({
    description: 'The observed state of the cluster.',
    // Without a condition, health checks such as kstatus would consider a new object ready.
    default: { message: unservedClusterMessage, conditions: [pendingCondition(unservedClusterMessage)] },
  });

export type ClusterStatusFields = z.infer<typeof clusterStatus>;
