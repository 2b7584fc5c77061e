/**
 * Builds the template of every pod that the operator creates: workers, backup PVC servers and test restores.
 * The image, the security settings and the overrides in the spec are applied only here.
 */
import type { V1Container, V1PodTemplateSpec } from '@kubernetes/client-node';
import { environmentPrefix } from '../../../platform/configuration/setting-name.js';
import type { Json, PodSpec } from '../api/api-objects.js';
import type { PodMounts } from './backup-volume.js';
import { parseQuantity, type KvorumCluster } from './cluster-spec.js';
import { commonLabels } from './object-names.js';
import type { PodSettings, Resources } from './pod-settings.js';

/** The parts of a pod that depend on its purpose. */
export interface PodDefinition {
  component: 'worker' | 'backups' | 'test-restore';
  /** Labels and annotations that the spec can override. */
  defaults?: { labels?: Record<string, string>; annotations?: Record<string, string> };
  /** Labels that the spec cannot override. */
  labels?: Record<string, string>;
  /** Pod fields. The affinity in the spec is added to these. */
  spec?: PodSpec;
  /** The only container, without its image, security context and mounts. */
  container: Json<V1Container>;
  /** The volumes, mounts and environment variables. */
  parts: readonly Partial<PodMounts>[];
}

/** A writable `/tmp`, for containers whose root file system is read-only. */
export const temporaryDirectory = {
  volumes: [{ name: 'tmp', emptyDir: {} }],
  mounts: [{ name: 'tmp', mountPath: '/tmp' }],
};

export function buildPod(cluster: KvorumCluster, definition: PodDefinition): Json<V1PodTemplateSpec> {
  const { pod, imagePullSecrets } = cluster.spec;
  const { component, defaults = {}, spec = {}, parts } = definition;
  const placement = component === 'worker' ? pod.workers : pod.backups;
  const labels = { ...defaults.labels, ...placement.labels, ...definition.labels };
  const annotations = { ...defaults.annotations, ...placement.annotations };
  const volumes = parts.flatMap((part) => part.volumes ?? []).map((volume) => readableVolume(volume, pod));
  return {
    metadata: {
      labels: { ...labels, ...commonLabels(cluster.name, component) },
      ...omitEmpty({ annotations }),
    },
    spec: {
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      securityContext: pod.securityContext,
      ...spec,
      ...omitEmpty({
        serviceAccountName: pod.serviceAccountName,
        tolerations: placement.tolerations,
        nodeSelector: placement.nodeSelector,
        priorityClassName: placement.priorityClassName,
        affinity: { ...spec.affinity, ...placement.affinity },
        imagePullSecrets,
      }),
      // The API server copies serviceAccountName to this deprecated field and back. Unless the operator owns
      // both fields, a removed name would be restored from the copy.
      ...omitEmpty({ serviceAccount: pod.serviceAccountName }),
      containers: [buildContainer(cluster, definition)],
      volumes: [...volumes, ...pod.volumes],
    },
  };
}

function buildContainer({ spec }: KvorumCluster, definition: PodDefinition): Json<V1Container> {
  const { pod, image, imagePullPolicy } = spec;
  const { component, container, parts } = definition;
  const variables: Record<string, string> = {};
  for (const part of parts) Object.assign(variables, part.variables);
  if (pod.logLevel !== null) variables.KVORUM_LOG_LEVEL = pod.logLevel;
  const own = Object.entries(variables).map(([name, value]) => ({ name, value }));
  // The other programs have different settings, in which the same names can have other meanings.
  const extra = pod.env.filter(({ name }) => component === 'worker' || !name.startsWith(environmentPrefix));
  return {
    ...container,
    image,
    imagePullPolicy,
    env: [...(container.env ?? []), ...own, ...extra],
    ...omitEmpty({ envFrom: pod.envFrom }),
    securityContext: pod.containerSecurityContext,
    // Lets the status quote the error if a variable in the spec has an invalid value.
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: [...parts.flatMap((part) => part.mounts ?? []), ...pod.volumeMounts],
  };
}

/**
 * Returns a volume that the container can read. Secret files belong to root and to `fsGroup`, so without an
 * `fsGroup` they must be readable by all users of the container.
 */
function readableVolume(volume: PodMounts['volumes'][number], { securityContext }: PodSettings) {
  if (volume.secret?.defaultMode === undefined || securityContext.fsGroup !== undefined) return volume;
  return { ...volume, secret: { ...volume.secret, defaultMode: 0o444 } };
}

/** Returns `fields` without undefined values and empty strings, lists and objects. */
export function omitEmpty<T extends Record<string, string | object | undefined>>(fields: T): Partial<T> {
  const entries = Object.entries(fields).filter(([, value]) => Object.keys(value ?? {}).length > 0);
  return Object.fromEntries(entries) as Partial<T>;
}

/**
 * Returns the resources of a backup pod.
 *
 * A ResourceQuota rejects a pod that omits a request or limit that the quota covers. Resources that neither
 * `given` nor `defaults` specifies are therefore copied from the workers, which satisfy the quota. A
 * default is adjusted if it would put a request above its limit.
 *
 * @param given - The values in the spec, which take precedence.
 */
export function backupPodResources(
  { spec }: KvorumCluster,
  defaults: Resources,
  given: Resources,
): Resources {
  const inherited = (kind: 'requests' | 'limits'): Record<string, string | undefined> => {
    const entries = Object.entries(spec.resources[kind] ?? {});
    const standard = entries.filter(([name]) => ['cpu', 'memory', 'ephemeral-storage'].includes(name));
    return { ...Object.fromEntries(standard), ...defaults[kind], ...given[kind] };
  };
  const [requests, limits] = [inherited('requests'), inherited('limits')];
  for (const [name, request] of Object.entries(requests)) {
    const limit = limits[name];
    if (limit === undefined || amountOf(request) <= amountOf(limit)) continue;
    if (given.requests?.[name] === undefined) requests[name] = limit;
    else if (given.limits?.[name] === undefined) limits[name] = request;
  }
  return omitEmpty({ requests, limits });
}

/** Returns the numeric value of a resource quantity, such as `250m` or `1Gi`. */
export function amountOf(quantity: string | number = 0): number {
  return parseQuantity(String(quantity)) ?? Number.NaN;
}
