/** Schemas of the KvorumCluster fields that customize its pods and its client Service. */
import { z } from 'zod';
import { logLevels } from '../../../platform/logger.js';
import {
  isReservedMountPath,
  reservedMountPathRule,
  reservedVariables,
  reservedVolumes,
} from '../objects/reserved-names.js';
import { celRules, objectNameSchema } from './fields.js';

export const intOrString = (pattern: RegExp) => z.union([z.int(), z.string().regex(pattern)]);
export const stringMap = z.record(z.string(), z.string()).meta({ maxProperties: 64 });

const quantities = z
  .record(z.string(), intOrString(/^[0-9]+(\.[0-9]+)?([eE][0-9]+|[numkMGTPE]|[KMGTPE]i)?$/))
  .meta({ maxProperties: 16 });

export const resourcesSchema = z
  .object({
    requests: quantities.describe('Resources reserved for the container, such as cpu and memory.'),
    limits: quantities.describe('Maximum resources that the container may use.'),
  })
  .partial();

/** Adds a constraint that both the operator (`isValid`) and the API server (the CEL `rule`) enforce. */
function constrained<T extends z.ZodType>(
  schema: T,
  isValid: (value: z.output<T>) => boolean,
  rule: string,
  message: string,
): T {
  return schema.refine(isValid, message).meta(celRules([rule, message]));
}

function unreservedName(schema: z.ZodString, reserved: readonly string[], message: string) {
  const rule = `!self.matches('^(${reserved.join('|')})$')`;
  return constrained(schema, (name) => !reserved.includes(name), rule, message);
}

/** Returns the schema of a list in which each `key` may occur only once, as server-side apply requires. */
function uniqueList<T extends z.ZodObject>(item: T, key: string) {
  const isUnique = (items: Record<string, unknown>[]) =>
    new Set(items.map((one) => one[key])).size === items.length;
  return z
    .array(item)
    .max(64)
    .refine(isUnique, `each ${key} must be unique`)
    .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': [key] });
}

/** Returns the schema of an object whose fields Kubernetes defines. */
const kubernetesObject = (description: string) => z.looseObject({}).optional().describe(description);
const flag = (description: string) => z.boolean().optional().describe(description);
const linuxId = z.int32().min(0);

const variable = z.object({
  name: unreservedName(
    z.string().min(1).max(128),
    reservedVariables,
    'the operator sets this variable; use the corresponding field of the spec, if there is one',
  ).describe('Name of the variable. Variables that the operator sets are rejected.'),
  value: z.string().optional().describe('Value of the variable.'),
  valueFrom: kubernetesObject('Source of the value, such as secretKeyRef.'),
});

const variableSource = z.object({
  prefix: objectNameSchema.optional().describe('Prefix to add to each name.'),
  configMapRef: kubernetesObject('The ConfigMap to read, such as {name: kv-settings}.'),
  secretRef: kubernetesObject('The Secret to read, such as {name: kv-settings}.'),
});

const volumeName = unreservedName(
  z
    .string()
    .max(63)
    .regex(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/),
  reservedVolumes,
  `the operator uses the volume names ${reservedVolumes.join(', ')}; choose another name`,
).describe('Name of the volume.');

const volume = constrained(
  z.object({
    name: volumeName,
    configMap: kubernetesObject('A ConfigMap volume.'),
    secret: kubernetesObject('A Secret volume.'),
    projected: kubernetesObject('A projected volume.'),
    downwardAPI: kubernetesObject('A downward API volume.'),
    emptyDir: kubernetesObject('An empty directory.'),
    csi: kubernetesObject('An inline CSI volume.'),
    ephemeral: kubernetesObject('A generic ephemeral volume.'),
    persistentVolumeClaim: kubernetesObject('A PVC, which several pods must be able to mount.'),
  }),
  (fields) => Object.keys(fields).length === 2,
  '[has(self.configMap), has(self.secret), has(self.projected), has(self.downwardAPI), has(self.emptyDir), ' +
    'has(self.csi), has(self.ephemeral), has(self.persistentVolumeClaim)].exists_one(isSet, isSet)',
  'a volume must have exactly one of configMap, secret, projected, downwardAPI, emptyDir, csi, ephemeral ' +
    'and persistentVolumeClaim; hostPath is not allowed',
);

const volumeMount = z.object({
  name: volumeName,
  mountPath: constrained(
    z
      .string()
      .max(256)
      .regex(/^(\/\.?[^/.:][^/:]*)+\/?$/),
    (path) => !isReservedMountPath(path),
    reservedMountPathRule,
    'the mount would hide files of Kvorum; choose another path, such as /mnt/NAME',
  ).describe('Absolute path in the container, outside the directories that Kvorum uses.'),
  subPath: z.string().max(256).optional().describe('Path within the volume. Defaults to its root.'),
  readOnly: flag('If true, the volume is mounted read-only.'),
});

const profiles = {
  seccompProfile: kubernetesObject('The seccomp profile. Pods default to RuntimeDefault.'),
  seLinuxOptions: kubernetesObject('The SELinux context.'),
  appArmorProfile: kubernetesObject('The AppArmor profile.'),
};

export const podSecurityContextSchema = z
  .object({
    runAsUser: linuxId.describe('User ID. If unset, the platform or the image determines it.'),
    runAsGroup: linuxId.describe('Group ID. Defaults to runAsUser.'),
    fsGroup: linuxId.describe('Group that owns the volumes. Defaults to runAsUser.'),
    fsGroupChangePolicy: z
      .enum(['OnRootMismatch', 'Always'])
      .describe('When Kubernetes changes the ownership of a volume. Defaults to OnRootMismatch.'),
    runAsNonRoot: z.boolean().describe('Whether the root user is rejected. Defaults to true.'),
    supplementalGroups: z.array(linuxId).max(64).describe('Additional group IDs.'),
    supplementalGroupsPolicy: z.enum(['Merge', 'Strict']).describe("Whether the image's groups are added."),
    seLinuxChangePolicy: z.enum(['MountOption', 'Recursive']).describe('How volumes are labeled.'),
    sysctls: z.array(z.looseObject({})).max(64).describe('Kernel parameters.'),
    ...profiles,
  })
  .partial();

const neverTrue = (name: string) =>
  constrained(z.boolean(), (isSet) => !isSet, '!self', `${name} must be false`).describe('Must be false.');

export const containerSecurityContextSchema = z
  .object({
    runAsUser: linuxId.describe('User ID. Defaults to that of the pod.'),
    runAsGroup: linuxId.describe('Group ID. Defaults to that of the pod.'),
    runAsNonRoot: z.boolean().describe('Whether the root user is rejected. Defaults to the pod setting.'),
    readOnlyRootFilesystem: z.boolean().describe('Whether the image is read-only. Defaults to true.'),
    allowPrivilegeEscalation: neverTrue('allowPrivilegeEscalation'),
    privileged: neverTrue('privileged'),
    capabilities: z
      .object({ drop: z.array(z.string()).max(64).describe('Capabilities to drop. Defaults to ALL.') })
      .describe('Linux capabilities. None can be added.'),
    ...profiles,
  })
  .partial();

const spreadConstraint = z
  .object({
    maxSkew: z.int32().min(1).describe('Maximum difference in the number of workers. Defaults to 1.'),
    topologyKey: objectNameSchema.describe('Node label of the domains. Defaults to kubernetes.io/hostname.'),
    whenUnsatisfiable: z
      .enum(['DoNotSchedule', 'ScheduleAnyway'])
      .describe('Whether the constraint is a requirement (default) or a preference.'),
    labelSelector: kubernetesObject('The pods to count. Defaults to the workers of this cluster.'),
    minDomains: z.int32().min(1).describe('Minimum number of domains.'),
    matchLabelKeys: z
      .array(z.string())
      .max(16)
      .describe('Pod labels whose values are added to the selector.'),
    nodeAffinityPolicy: z.enum(['Honor', 'Ignore']).describe('Whether node affinity limits the domains.'),
    nodeTaintsPolicy: z.enum(['Honor', 'Ignore']).describe('Whether taints limit the domains.'),
  })
  .partial();

/** The pod fields that can differ between the workers and the backup pods. */
export const podPlacementSchema = z
  .object({
    annotations: stringMap.describe('Annotations to add to the pods.'),
    labels: stringMap.describe('Labels to add to the pods.'),
    nodeSelector: stringMap.describe('Labels that a node must have to run the pods.'),
    priorityClassName: objectNameSchema.describe('PriorityClass of the pods.'),
    tolerations: z.array(z.looseObject({})).max(64).describe('Tolerations to add to the pods.'),
    affinity: z.looseObject({}).describe('Affinity rules.'),
  })
  .partial();

const pod = podPlacementSchema
  .extend({
    affinity: kubernetesObject(
      'Affinity rules. podAntiAffinity replaces the default zone spread. Backup pods use only nodeAffinity.',
    ),
    topologySpreadConstraints: z
      .array(spreadConstraint)
      .max(16)
      .describe(
        'Spread constraints of the workers. They replace the default preference for different nodes.',
      ),
    serviceAccountName: objectNameSchema.describe(
      "ServiceAccount of the pods, for example for a cloud identity. Defaults to the namespace's default.",
    ),
    securityContext: podSecurityContextSchema.describe(
      'Security context of the pods. Defaults to {runAsUser: 1000}. If it is set without runAsUser, the ' +
        'platform assigns the IDs.',
    ),
    containerSecurityContext: containerSecurityContextSchema.describe('Security context of the containers.'),
  })
  .partial();

const perPort = <T extends z.ZodType>(schema: T) =>
  z.object({ http: schema.describe('For port 80.'), https: schema.describe('For port 443.') }).partial();
const classOf = (service: string) =>
  `(has(${service}.loadBalancerClass) ? ${service}.loadBalancerClass : '')`;
const isLoadBalancer = (service: string) => `has(${service}.type) && ${service}.type == 'LoadBalancer'`;

const service = z
  .object({
    type: z
      .enum(['ClusterIP', 'NodePort', 'LoadBalancer'])
      .describe('Service type. Defaults to ClusterIP. Fields that do not apply to the type are ignored.'),
    annotations: stringMap.describe('Annotations to add to the Service.'),
    labels: stringMap.describe('Labels to add to the Service.'),
    nodePorts: perPort(z.int32().min(1).max(65_535)).describe('Node ports. By default they are allocated.'),
    appProtocols: perPort(objectNameSchema.min(1)).describe(
      'The appProtocol of the ports. Defaults to tcp and https, or to http if TLS is disabled.',
    ),
    externalTrafficPolicy: z.enum(['Cluster', 'Local']).describe('Local preserves the client address.'),
    loadBalancerClass: objectNameSchema.min(1).describe('The load balancer implementation.'),
    loadBalancerSourceRanges: z
      .array(z.string().max(64))
      .max(64)
      .describe('CIDR ranges that may connect to the load balancer.'),
  })
  .partial()
  .meta(
    celRules([
      `!(${isLoadBalancer('self')} && ${isLoadBalancer('oldSelf')}) || ${classOf('self')} == ${classOf('oldSelf')}`,
      'loadBalancerClass of an existing load balancer cannot be changed; change the type to ClusterIP first',
    ]),
  );

export const customizationFields = z
  .object({
    logLevel: z.enum(logLevels).describe('Log level of the workers and backup pods. Defaults to info.'),
    extraEnv: uniqueList(variable, 'name').describe(
      'Additional environment variables. Backup pods receive those whose names do not start with KVORUM_.',
    ),
    extraEnvFrom: z
      .array(variableSource)
      .max(16)
      .describe('Additional sources of variables. They do not override those that the operator sets.'),
    extraVolumes: uniqueList(volume, 'name').describe('Additional volumes of the workers and backup pods.'),
    extraVolumeMounts: uniqueList(volumeMount, 'mountPath').describe(
      'Mounts of the volumes in extraVolumes.',
    ),
    pod: pod.describe('Metadata, scheduling and security settings of the workers and backup pods.'),
    service: service.describe('The Service for clients.'),
    clusterDomain: objectNameSchema
      .regex(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/)
      .describe('DNS domain of the Kubernetes cluster, for the certificate. Defaults to cluster.local.'),
  })
  .partial().shape;
