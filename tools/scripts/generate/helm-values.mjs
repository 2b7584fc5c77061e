// Generates the chart's values.schema.json. values.yaml documents the values.
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { z } from 'zod';
import { scheduleSpec } from '../../../dist/operator/kubernetes/schemas/backup.js';
import {
  containerSecurityContextSchema,
  podSecurityContextSchema,
} from '../../../dist/operator/kubernetes/schemas/cluster-pod.js';
import { clusterSpec, partitionCounts } from '../../../dist/operator/kubernetes/schemas/cluster.js';
import { accessFields } from '../../../dist/platform/access/access-schema.js';
import { logLevels } from '../../../dist/platform/logger.js';
import { mapSchema, toJsonSchema } from './json-schema.mjs';

/** Returns an object schema in which only the fields in `required` are required. */
const section = (required, optional = {}) => z.object(optional).partial().extend(required);

const optionalName = z
  .string()
  .max(253)
  .regex(/^([a-z0-9]([-a-z0-9.]*[a-z0-9])?)?$/);
const stringMap = z.record(z.string(), z.string());
const objects = z.array(z.looseObject({}));
const enabled = z.boolean();
const quantityPattern = /^[0-9]+(\.[0-9]+)?([eE][0-9]+|[numkMGTPE]|[KMGTPE]i)?$/;
const quantities = z.record(z.string(), z.union([z.number(), z.string().regex(quantityPattern)]));
const resources = section({}, { requests: quantities, limits: quantities, claims: objects });
const size = z.string().regex(/^[0-9]+(\.[0-9]+)?([kMGTPE]|[KMGTPE]i)$/);
const digest = 'sha(256:[0-9a-f]{64}|512:[0-9a-f]{128})';

const image = section(
  {
    repository: z.string().regex(/^[^@\s:]+(:[0-9]+\/[^@\s:]+)?$/),
    pullPolicy: clusterSpec.shape.imagePullPolicy,
  },
  {
    tag: z.string().regex(new RegExp(`^([A-Za-z0-9_][A-Za-z0-9_.-]{0,127}(@${digest})?)?$`)),
    digest: z.string().regex(new RegExp(`^(${digest})?$`)),
    pullSecrets: z.array(z.object({ name: optionalName })),
  },
);

const [clients, pod] = [clusterSpec.shape.clients.unwrap(), clusterSpec.shape.pod.unwrap()];

const rebalance = clusterSpec.shape.rebalance.unwrap();
const { minValue: minRate, maxValue: maxRate } = rebalance.shape.maxBytesPerSecond.unwrap();

const cluster = clusterSpec.omit({ image: true, imagePullPolicy: true, imagePullSecrets: true }).extend({
  partitions: z.literal(partitionCounts).optional(),
  // A size without a unit is almost certainly a mistake.
  storage: section(
    { size },
    { whenScaled: z.enum(['Retain', 'Delete']), className: optionalName, annotations: stringMap },
  ),
  resources: resources.optional(),
  // Helm stores large integers in floating-point notation.
  rebalance: rebalance.extend({ maxBytesPerSecond: z.number().multipleOf(1).min(minRate).max(maxRate) }),
  clients: clients
    .extend({
      issuerRef: clients.shape.issuerRef.unwrap().partial(),
      tlsSecretName: optionalName,
      grantNamespaceAccess: z.boolean(),
    })
    .partial()
    .optional(),
  access: z
    .record(z.string().regex(/^[a-z0-9]([-.a-z0-9]{0,198}[a-z0-9])?$/), z.object(accessFields))
    .optional(),
  backup: clusterSpec.shape.backup
    .unwrap()
    .extend({
      ...scheduleSpec.omit({ cluster: true }).shape,
      volume: section({}, { create: z.boolean(), size, className: optionalName, annotations: stringMap }),
    })
    .partial()
    .optional(),
  serviceAccount: section({}, { create: z.boolean(), annotations: stringMap }).optional(),
  pod: pod.extend({ priorityClassName: optionalName, serviceAccountName: optionalName }).partial().optional(),
});

const operator = section(
  {
    replicas: z.int().min(1).max(5),
    nodeLossTolerationSeconds: z.int().min(0).max(3_600),
    logLevel: z.enum(logLevels),
  },
  {
    resources,
    podLabels: stringMap,
    podAnnotations: stringMap,
    nodeSelector: stringMap,
    tolerations: objects,
    affinity: z.looseObject({}),
    priorityClassName: optionalName,
    extraEnv: z.array(z.looseObject({ name: z.string().min(1) })),
    extraEnvFrom: objects,
    extraVolumes: objects,
    extraVolumeMounts: objects,
    topologySpreadConstraints: pod.shape.topologySpreadConstraints,
    podSecurityContext: podSecurityContextSchema,
    containerSecurityContext: containerSecurityContextSchema,
    podDisruptionBudget: section({ enabled }),
  },
);

const metrics = section(
  {},
  {
    serviceMonitor: section(
      { enabled, interval: z.string().regex(/^[0-9]+(ms|s|m)$/) },
      { labels: stringMap },
    ),
    prometheusRule: section(
      { enabled },
      { labels: stringMap, runbookBaseUrl: z.string().regex(/^(https?:\/\/[^\s"]+)?$/) },
    ),
    dashboard: section({ enabled }, { labels: stringMap, annotations: stringMap }),
  },
);

const values = section(
  {
    image,
    cluster,
    operator,
    serviceAccount: section({ create: z.boolean() }, { name: optionalName, annotations: stringMap }),
    rbac: section(
      { create: z.boolean(), clusterWide: z.boolean() },
      { aggregate: enabled, podStatus: enabled },
    ),
    networkPolicy: section({ enabled }, { clients: objects, monitoring: objects }),
    metrics,
  },
  {
    fullnameOverride: optionalName,
    nameOverride: optionalName,
    enabled,
    // Helm passes `global` to every subchart.
    global: z.looseObject({}),
    crds: section({}, { manage: z.boolean() }),
    tests: section({}, { resources, podAnnotations: stringMap }),
  },
);

/** Converts one subschema of a CRD for Helm, which neither applies defaults nor evaluates CEL rules. */
function forHelm(node) {
  for (const keyword of Object.keys(node))
    if (/^(description|format|x-kubernetes-.*)$/.test(keyword)) delete node[keyword];
  if (!node.properties) return node;
  const names = Object.keys(node.properties);
  const required = names.filter(
    (name) => node.required?.includes(name) || 'default' in node.properties[name],
  );
  for (const name of names) delete node.properties[name].default;
  return { additionalProperties: false, ...node, ...(required.length > 0 && { required }) };
}

/** Returns the paths of the values that are null in `defaults`. */
function nullPaths(defaults, parents = []) {
  if (defaults === null) return [parents.join('.')];
  if (typeof defaults !== 'object') return [];
  return Object.entries(defaults).flatMap(([name, value]) => nullPaths(value, [...parents, name]));
}

/** Allows null for the value at `path`, which values.yaml uses for unset values. */
function allowNull(schema, path) {
  const node = path.split('.').reduce((parent, name) => parent.properties[name], schema);
  node.type = [...new Set([node.type, 'null'].flat())];
  if (node.enum) node.enum = [...new Set([...node.enum, null])];
}

/** Returns the text of the generated files, by path. */
export function helmValuesFiles() {
  const schema = mapSchema(toJsonSchema(values), forHelm);
  const defaults = parse(
    readFileSync(new URL('../../../charts/kvorum/values.yaml', import.meta.url), 'utf8'),
  );
  const ids = ['runAsUser', 'runAsGroup', 'fsGroup'].map((id) => `cluster.pod.securityContext.${id}`);
  for (const path of [...nullPaths(defaults), ...ids]) allowNull(schema, path);
  // Helm ignores a null in the values.yaml of a parent chart, so there is also a keyword for it.
  const { runAsUser } = schema.properties.cluster.properties.pod.properties.securityContext.properties;
  Object.assign(runAsUser, { type: [...runAsUser.type, 'string'], pattern: '^auto$' });
  const head = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    $comment: 'Generated by `npm run generate`.',
  };
  const text = `${JSON.stringify({ ...head, ...schema }, null, 2)}\n`;
  return new Map([['charts/kvorum/values.schema.json', text]]);
}
