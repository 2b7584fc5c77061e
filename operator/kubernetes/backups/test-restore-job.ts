/**
 * Builds the test restore Job, which runs the same code as `kvorum verify --restore`, and parses its result.
 */
import type { V1Job } from '@kubernetes/client-node';
import { z } from 'zod';
import { formatTarget, type TargetSpec } from '../../../core/backup/target-spec.js';
import { isTerminating, type Json, type Pod } from '../api/api-objects.js';
import { backupCredentialMounts, decryptionKeyMounts, emptyPodMounts } from '../objects/backup-volume.js';
import { clusterIdOf, parseQuantity, type KvorumCluster } from '../objects/cluster-spec.js';
import { amountOf, backupPodResources, buildPod, temporaryDirectory } from '../objects/pod-builder.js';
import { volumeClaimSpec } from '../objects/desired-objects.js';
import { commonLabels } from '../objects/object-names.js';
import { veleroExcludeLabels } from '../objects/velero.js';
import { clusterKeyMounts } from '../objects/cluster-key-volume.js';
import { tryParseJson } from '../../../core/json.js';

export type Job = Json<V1Job>;

const reportSchema = z.object({
  backup: z.string().catch(''),
  keys: z.number().catch(0),
  seconds: z.number().catch(0),
  /** Why the restore failed; '' on success. */
  reason: z.string(),
});

/** The result that the Job writes to its container's termination message. */
export type TestRestoreReport = z.infer<typeof reportSchema>;

/** Name of the Job annotation that stores the ID of the backup under test ({@link TestedBackup.backup}). */
export const testedBackupAnnotation = 'kvorum.dev/backup';

const containerName = 'test';
const scratch = '/scratch';
const deadlineSeconds = 6 * 3_600;
/**
 * Seconds after which Kubernetes deletes a finished test restore Job, unless the Kvorum operator has deleted
 * it earlier.
 */
const ttlSeconds = 86_400;
/** Number of times that Kubernetes retries the Job if the test restore could not be run. */
const backoffLimit = 2;
const defaultReplicas = 3;
/** The lowest default memory limit. The Job runs a worker, a controller and the comparison. */
const minMemoryLimit = '1Gi';

export interface TestedBackup {
  /** Name of the Job. */
  name: string;
  /**
   * ID of the backup that the test restore Job is expected to test: the latest successful backup when the Job
   * was created. If the Job fails without reporting a backup ID, the failure is recorded for this backup.
   */
  backup: string;
  target: TargetSpec;
  /** Name of the Secret with the decryption key; '' if the backup is not encrypted. */
  decryptionSecret: string;
}

export function testRestoreJob(cluster: KvorumCluster, tested: TestedBackup): Job {
  const { name, backup, target, decryptionSecret } = tested;
  const { spec } = cluster;
  const parts = [
    { volumes: [scratchVolume(cluster)], mounts: [{ name: 'scratch', mountPath: scratch }] },
    temporaryDirectory,
    { variables: { KVORUM_SOURCE_CLUSTER: clusterIdOf(cluster) } },
    backupCredentialMounts(spec.backup.secret),
    decryptionKeyMounts(decryptionSecret),
    // The server that exposes a backup PVC requires the cluster key.
    'claim' in target ? clusterKeyMounts(cluster.name) : emptyPodMounts,
  ];
  // Without --backup, the Job selects the point that a real restore would, including the log archive.
  const sourceArgs = ['--from', formatTarget(target)];
  const labels = { ...commonLabels(cluster.name, 'test-restore'), ...veleroExcludeLabels };
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name, labels, annotations: { [testedBackupAnnotation]: backup } },
    spec: {
      backoffLimit,
      activeDeadlineSeconds: deadlineSeconds,
      ttlSecondsAfterFinished: ttlSeconds,
      template: buildPod(cluster, {
        component: 'test-restore',
        labels,
        spec: { restartPolicy: 'Never' },
        container: {
          name: containerName,
          command: ['node', 'dist/cli/local/test-restore.js'],
          args: [...sourceArgs, '--scratch', scratch, '--report', '/dev/termination-log'],
          resources: jobResources(cluster),
        },
        parts,
      }),
    },
  };
}

function jobResources(cluster: KvorumCluster) {
  const { resources, pod } = cluster.spec;
  const workerLimit = resources.limits?.memory;
  const isTooLow = workerLimit !== undefined && amountOf(workerLimit) < amountOf(minMemoryLimit);
  const defaults = isTooLow ? { limits: { memory: minMemoryLimit } } : {};
  return backupPodResources(cluster, defaults, pod.testRestoreResources);
}

/** Returns the temporary volume of the test restore Job, sized for one copy of all data in the cluster. */
function scratchVolume({ spec }: KvorumCluster) {
  const { workers, replicationFactor, storage } = spec;
  const replicas = Math.min(workers, replicationFactor ?? defaultReplicas);
  const bytes = Math.ceil(((parseQuantity(storage.size) ?? 0) * workers) / replicas);
  const request = volumeClaimSpec(String(bytes), storage.className);
  return { name: 'scratch', ephemeral: { volumeClaimTemplate: { spec: request } } };
}

/** Whether the Job has completed or failed. */
export function isJobFinished({ status }: Job): boolean {
  const ended = ({ type, status: state }: { type?: string; status?: string }) =>
    (type === 'Complete' || type === 'Failed') && state === 'True';
  return status?.conditions?.some(ended) === true;
}

/** Whether the test has ended, but an injected sidecar keeps running and prevents the Job from finishing. */
export function isBlockedBySidecar(pod: Pod): boolean {
  const isRunning = pod.status?.containerStatuses?.some(({ state }) => state?.running !== undefined) === true;
  return isRunning && !isTerminating(pod) && testTermination(pod) !== undefined;
}

/** Returns the final state of the test's container, or undefined if it has not terminated. */
function testTermination({ status }: Pod) {
  return status?.containerStatuses?.find(({ name }) => name === containerName)?.state?.terminated;
}

/** Returns the report of the latest pod that wrote a valid one, or null if there is none. */
export function findTestRestoreReport(pods: readonly Pod[]): TestRestoreReport | null {
  const latestFirst = [...pods].sort((a, b) => (timeOf(a) < timeOf(b) ? 1 : -1));
  for (const pod of latestFirst) {
    const message = testTermination(pod)?.message;
    const { data: report } = reportSchema.safeParse(tryParseJson(message ?? ''));
    // A pod that was killed may not have written a valid report.
    if (report !== undefined) return report;
  }
  return null;
}

const timeOf = ({ metadata }: Pod) => metadata?.creationTimestamp ?? '';
