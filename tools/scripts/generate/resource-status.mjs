// Describes the phases and conditions of the custom resources. A test compares them with the operator's source.
import { code, table } from './schema-tables.mjs';

const runbook = (name) => `[${name}](../runbooks/${name}.md)`;

const clusterPhases = {
  Starting: 'The controller is starting.',
  Creating: 'The first workers are starting, or a backup is being restored.',
  Running: 'All partitions are available and fully replicated.',
  ScalingUp: 'Workers that have no replicas yet are starting.',
  Draining: 'Replicas are moving off the workers that will be removed.',
  Replacing:
    'A worker is being [moved or replaced](../how-to/scaling.md#move-or-replace-a-worker), or a scale-down is waiting for that.',
  Hibernating: '`spec.hibernate` is set, and the workers are stopping.',
  Hibernated: '`spec.hibernate` is set, and all workers have stopped.',
  Balancing: 'Partitions are moving to even out the load.',
  Repairing: 'All keys are available, and missing replicas are being rebuilt.',
  Upgrading: 'Workers are being restarted one at a time.',
  Updating:
    'The cluster is healthy, but an object, a volume size or the certificate does not match the spec yet.',
  Paused: '`spec.paused` is set. `Ready` is false if a change of the spec is waiting to be applied.',
  Degraded: 'All keys are available, but some workers are degraded or not ready.',
  Unavailable: `Some partitions have no quorum. Bring their workers back, and do not delete any PVC. See ${runbook('KvorumQuorumLost')}.`,
  UpgradeStalled: `An updated pod cannot be created or does not become ready. Correct the spec or roll back. See ${runbook('KvorumRolloutStuck')}.`,
  InvalidSpec:
    'The spec is invalid and is not applied. Correct the field that the message names. Failover and repair continue.',
  Blocked:
    'The operator cannot create or read the cluster key Secret, and starts no workers. Correct the Secret or the permission.',
  RestoreFailed:
    'The backup in `spec.restore` is damaged or ambiguous. Select another one as the message suggests.',
  ControllerHalted: `The controller found an inconsistency that needs an administrator. See ${runbook('KvorumControllerHalted')}.`,
};

const operationPhases = {
  Pending: 'The operation has not started. The message gives the reason.',
  Running: 'The operation is in progress.',
  Verifying: 'The backup is being read back from the target.',
  Completed: 'The backup succeeded.',
  Partial: 'The backup lacks some partitions, and counts as a failure.',
  Done: 'The restore succeeded.',
  Failed: 'The operation failed. The message gives the reason.',
};

/** Each row has the condition type, its meaning if true, its reason if true, and its other reasons. */
const clusterConditions = [
  [
    'Ready',
    'The cluster matches its spec. With `--wait`, Helm 4 waits for this condition, but Helm 3 does not.',
    '`Ready`',
    'As for `Progressing`',
  ],
  [
    'Available',
    'All keys can be read, and written unless disks are full.',
    '`AllPartitionsAvailable`',
    '`Starting`, `Hibernated`, `NoRing`, `PartitionsWithoutQuorum`, `ControllerHalted`',
  ],
  [
    'FullyReplicated',
    'All replicas are in sync, and none is on a degraded worker.',
    '`AllReplicasInSync`',
    '`Starting`, `Hibernated`, `NoRing`, `UnderReplicated`',
  ],
  [
    'FaultTolerant',
    'The cluster has the expected [fault tolerance](../architecture.md#fault-tolerance), and can lose at least a worker.',
    '`ReplicasSpread`',
    '`Starting`, `Hibernated`, `FaultToleranceReduced`, `NoRedundancy`',
  ],
  [
    'Progressing',
    'The operator is waiting for a change to complete.',
    'The phase, `Pending` or `PartitionsWithoutQuorum`',
    'The phase, `Reconciled`, `WorkersDegraded`, `WorkersMissing` or `NoClusterKey`',
  ],
  [
    'UpgradeInProgress',
    'Some workers have an outdated pod template.',
    '`RollingOut`, `UpgradeStalled`',
    '`UpToDate`',
  ],
  [
    'Degraded',
    'A problem needs attention.',
    'See [below](#degraded-reasons)',
    '`Healthy` if the cluster is ready; otherwise as for `Ready`',
  ],
  [
    'Secured',
    'Peers need the cluster key, and clients need a token and TLS.',
    '`AuthAndTLSEnforced`',
    '`ClientAuthNotEnforced`, `ClientTLSNotRequired`, `PolicyPending`, `NoCertificate`, `NoClusterKey`, `Starting`',
  ],
  [
    'BackupHealthy',
    'The latest backup succeeded, and none is overdue.',
    '`Completed`',
    '`NoBackup`, `BackupBlocked`, `Failed`, `Overdue`, `Unknown`',
  ],
];

const degradedReasons = {
  NoClusterKey: 'The cluster key Secret is unusable. No workers are started or restarted.',
  WorkersUnreachable: `The controller cannot reach some workers. See ${runbook('KvorumWorkerDown')}.`,
  WorkersDegraded: `A worker has a faulty disk or network. See ${runbook('KvorumWorkerDegraded')}.`,
  PodsNotReady: 'A worker pod cannot be created or scheduled, or does not start.',
  WorkersMissing: 'All partitions are fully replicated, but a worker pod is not ready.',
  PartitionsWithoutQuorum: `Some partitions are unavailable. See ${runbook('KvorumQuorumLost')}.`,
  NoCertificate: 'TLS is enabled, but there is no usable [certificate](../how-to/tls.md).',
  DiskFull: `A worker rejects writes because its volume is full. See ${runbook('KvorumDiskFull')}.`,
  UnderReplicated: `Some partitions lack a replica. See ${runbook('KvorumUnderReplicated')}.`,
  ConfigurationRejected: `A policy or certificate is invalid. See ${runbook('KvorumConfigurationRejected')}.`,
  APIRequestRejected: 'The API server rejected a change, such as a volume expansion.',
  BackupBlocked:
    'The pod that serves a backup PVC does not start, or a Secret with S3 credentials is missing.',
  VolumeMismatch: 'A PVC is larger than `spec.storage.size`, has another StorageClass, or is being deleted.',
  LowReplicationFactor: `The spec asks for fewer than three replicas. See ${runbook('KvorumLowReplicationFactor')}.`,
  FaultToleranceReduced: `Too many replicas share a node or zone. See ${runbook('KvorumFaultToleranceReduced')}.`,
};

const meanings = (title, entries) =>
  table(
    [title, 'Meaning'],
    Object.entries(entries).map(([name, meaning]) => [code(name), meaning]),
  );

export const statusSections = [
  '## Phases',
  'The phase of a `KvorumCluster` is its most urgent state, and `status.message` has the details. Automation should use the conditions.',
  meanings('Phase', clusterPhases),
  'A `KvorumBackup` or `KvorumRestore` has one of these phases:',
  meanings('Phase', operationPhases),
  '## Conditions',
  'A `KvorumCluster` has these conditions:',
  table(
    ['Condition', 'Meaning if true', 'Reasons if true', 'Other reasons'],
    clusterConditions.map(([type, ...cells]) => [code(type), ...cells]),
  ),
  'Only the active operator updates the phase and the conditions. While no operator pod is running or the API server is down, they keep their last values, even if requests fail. The alert [KvorumControllerDown](../runbooks/KvorumControllerDown.md) fires after a minute without an active operator.',
  'A `KvorumAccess` has the condition `Ready`. It is true with the reason `Enforced`, `PermissiveMode` or `AuthDisabled`, false with `Propagating` or `InvalidSpec`, and unknown with `Pending` until an operator has processed the object.',
  'A `KvorumBackup` or `KvorumRestore` has the condition `Complete`, which is true if it succeeded. A backup also has `Verified`, which is true once it has been read back from the target.',
  '### Degraded reasons',
  '`Degraded` reports only the most severe problem. Its reason is one of the phases `InvalidSpec`, `ControllerHalted`, `RestoreFailed` and `UpgradeStalled`, or one of the following:',
  meanings('Reason', degradedReasons),
];
