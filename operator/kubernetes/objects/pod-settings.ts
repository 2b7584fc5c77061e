/** Applies the defaults to the KvorumCluster fields that customize its pods. */
import type { V1ResourceRequirements } from '@kubernetes/client-node';
import type { Json } from '../api/api-objects.js';
import type { ClusterSpecFields } from '../schemas/cluster.js';

export type Resources = Json<V1ResourceRequirements>;
export type PodSettings = ReturnType<typeof resolvePodSettings>;

type PodFields = NonNullable<ClusterSpecFields['pod']>;

/** The ID of the user in the image. */
const defaultUserId = 1000;

export function resolvePodSettings(fields: ClusterSpecFields) {
  const { pod = {}, backup = {} } = fields;
  // Rules about other pods are meant for the workers, and could leave no node for a backup pod.
  const { nodeAffinity } = pod.affinity ?? {};
  const inherited: PodFields = { ...pod, affinity: nodeAffinity === undefined ? {} : { nodeAffinity } };
  return {
    workers: pod,
    /** The placement of the backup PVC servers and of the test restore Job. */
    backups: { ...inherited, ...backup.pod },
    topologySpreadConstraints: pod.topologySpreadConstraints ?? [],
    /** The ServiceAccount of the pods; '' for the namespace's default. */
    serviceAccountName: pod.serviceAccountName ?? '',
    securityContext: resolveSecurityContext(pod.securityContext),
    containerSecurityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
      ...pod.containerSecurityContext,
    },
    logLevel: fields.logLevel ?? null,
    env: fields.extraEnv ?? [],
    envFrom: fields.extraEnvFrom ?? [],
    volumes: fields.extraVolumes ?? [],
    volumeMounts: fields.extraVolumeMounts ?? [],
    pvcServerResources: (backup.resources ?? {}) as Resources,
    testRestoreResources: (backup.testRestoreResources ?? {}) as Resources,
  };
}

/**
 * Returns the security context of the pods, whose defaults meet the restricted Pod Security Standard.
 *
 * The group IDs follow `runAsUser`. Changing the user therefore changes `fsGroup`, which makes Kubernetes
 * give the new user access to the existing files.
 */
function resolveSecurityContext(given: PodFields['securityContext'] = { runAsUser: defaultUserId }) {
  const { runAsUser } = given;
  return {
    runAsNonRoot: true,
    ...(runAsUser === undefined ? {} : { runAsUser, runAsGroup: runAsUser, fsGroup: runAsUser }),
    fsGroupChangePolicy: 'OnRootMismatch',
    seccompProfile: { type: 'RuntimeDefault' },
    ...given,
  };
}

/** Returns the problems that involve several fields. */
export function validatePodSettings({ volumes, volumeMounts }: PodSettings): string[] {
  return volumeMounts
    .filter((mount) => !volumes.some(({ name }) => name === mount.name))
    .map(({ name }) => `extraVolumeMounts references the volume ${name}, which is not in extraVolumes`);
}
