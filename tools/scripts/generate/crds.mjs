// Generates the CRDs in charts/kvorum/crds from the schemas in operator/kubernetes/schemas.
// A CRD that has changed gets the next schema revision, because operators apply only a higher revision.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { parse, stringify } from 'yaml';
import { z } from 'zod';
import { kvorumGroup, kvorumVersion } from '../../../dist/operator/kubernetes/api/resource-paths.js';
import { accessObjectStatus } from '../../../dist/operator/kubernetes/schemas/access.js';
import * as backup from '../../../dist/operator/kubernetes/schemas/backup.js';
import {
  clusterRules,
  clusterSpec,
  clusterStatus,
} from '../../../dist/operator/kubernetes/schemas/cluster.js';
import { clusterName } from '../../../dist/operator/kubernetes/schemas/fields.js';
import { accessFields } from '../../../dist/platform/access/access-schema.js';
import { mapSchema, toJsonSchema } from './json-schema.mjs';

const header = `# Generated from operator/kubernetes/schemas by \`npm run generate\`. Do not edit.
# Helm does not upgrade CRDs; the operator applies this file if the installed revision is lower.
`;
const revisionAnnotation = 'kvorum.dev/schema-revision';
const digestAnnotation = 'kvorum.dev/schema-digest';
/** Operators of earlier revisions use spec fields that the KvorumCluster CRD prunes, so they get no marker. */
const oldestCompatibleRevision = 10;

const column = (name, jsonPath, options) => ({ name, type: 'string', jsonPath, ...options });
const condition = (type, field) => `.status.conditions[?(@.type=="${type}")].${field}`;
const phase = column('Phase', '.status.phase');
const message = column('Message', '.status.message');
const age = column('Age', '.metadata.creationTimestamp', { type: 'date' });
const progress = [
  phase,
  column('Recovery Point', '.status.recoveryPoint'),
  column('Partitions', '.status.progress'),
];

const resources = [
  {
    names: { kind: 'KvorumCluster', plural: 'kvorumclusters', shortNames: ['kv'], categories: ['all'] },
    description:
      'A Kvorum cluster: a replicated key-value store whose workers and volumes the operator manages.',
    // The names of pods and Services are derived from it.
    name: { maxLength: 40, pattern: '^[a-z]([-a-z0-9]*[a-z0-9])?$' },
    spec: clusterSpec,
    status: clusterStatus,
    rules: clusterRules,
    scale: {
      specReplicasPath: '.spec.workers',
      statusReplicasPath: '.status.replicas',
      labelSelectorPath: '.status.selector',
    },
    columns: [
      phase,
      column('Ready', '.status.ready'),
      column('Available', condition('Available', 'status')),
      column('Replicated', '.status.replicated'),
      column('Tolerates', '.status.faultTolerance'),
      message,
      column('Ring', '.status.ringVersion', { type: 'integer', priority: 1 }),
      column('Image', '.status.image', { priority: 1 }),
      age,
    ],
  },
  {
    names: { kind: 'KvorumAccess', plural: 'kvorumaccesses', shortNames: ['kva'] },
    description:
      'Grants permissions in a KvorumCluster of the same namespace. Permissions are additive; there are no deny rules.',
    spec: z.object({ cluster: clusterName.min(1), ...accessFields }),
    status: accessObjectStatus,
    columns: [
      column('Cluster', '.spec.cluster'),
      column('Ready', condition('Ready', 'status')),
      column('Enforced by', '.status.enforcedBy'),
      column('Message', condition('Ready', 'message')),
      age,
    ],
  },
  {
    names: { kind: 'KvorumBackup', plural: 'kvorumbackups', shortNames: ['kvb'] },
    description:
      'A backup of a KvorumCluster. Deleting this object leaves the backup to the retention policy.',
    spec: backup.backupSpec,
    status: backup.backupStatus,
    columns: [...progress, column('Size', '.status.size'), message, age],
  },
  {
    names: { kind: 'KvorumBackupSchedule', plural: 'kvorumbackupschedules', shortNames: ['kvbs'] },
    description: 'Creates KvorumBackup objects on a schedule, and deletes expired backups.',
    // The names of its backups are derived from it.
    name: { maxLength: 50 },
    spec: backup.scheduleSpec,
    status: backup.scheduleStatus,
    columns: [
      column('Schedule', '.spec.schedule'),
      column('Last', '.status.lastScheduleTime'),
      column('Next', '.status.nextScheduleTime'),
      column('Tested', '.status.lastSuccessfulTestTime'),
      message,
    ],
  },
  {
    names: { kind: 'KvorumRestore', plural: 'kvorumrestores', shortNames: ['kvr'] },
    description: 'Restores keys from a backup into a running KvorumCluster.',
    spec: backup.restoreSpec,
    status: backup.restoreStatus,
    columns: [...progress, message, age],
  },
];

/** Converts one subschema to the form that Kubernetes requires of a structural schema. */
function toStructural({ type, description, additionalProperties, ...keywords }) {
  const head = { type, description };
  if (Array.isArray(type))
    return {
      description,
      'x-kubernetes-int-or-string': true,
      anyOf: type.map((one) => ({ type: one })),
      ...keywords,
    };
  if (type === 'integer') {
    if (keywords.minimum === -(2 ** 31)) delete keywords.minimum;
    const format = keywords.maximum < 2 ** 31 ? 'int32' : 'int64';
    if (keywords.maximum === 2 ** 31 - 1) delete keywords.maximum;
    return { ...head, format, ...keywords };
  }
  if (!additionalProperties) return { ...head, ...keywords };
  if (keywords.properties) return { ...head, 'x-kubernetes-preserve-unknown-fields': true };
  return { ...head, additionalProperties, ...keywords };
}

function schemaOf(resource, revision) {
  const { names, description, name } = resource;
  const [spec, status] = ['spec', 'status'].map((part) =>
    mapSchema(toJsonSchema(resource[part]), toStructural),
  );
  // The markers of compatible revisions remain, because older operators write them.
  const markers = status.properties.schema?.properties;
  for (let marked = oldestCompatibleRevision; markers && marked <= revision; marked++)
    markers[`revision${marked}`] = { type: 'boolean' };
  const metadata = { type: 'object', ...(name && { properties: { name: { type: 'string', ...name } } }) };
  return {
    title: `${names.kind}, schema revision ${revision}`,
    type: 'object',
    description,
    required: ['spec'],
    properties: { apiVersion: { type: 'string' }, kind: { type: 'string' }, metadata, spec, status },
    ...resource.rules,
  };
}

function definitionOf(resource, revision) {
  const { names, scale, columns } = resource;
  const version = {
    name: kvorumVersion,
    served: true,
    storage: true,
    subresources: { status: {}, scale },
    additionalPrinterColumns: columns,
    schema: { openAPIV3Schema: schemaOf(resource, revision) },
  };
  const spec = {
    group: kvorumGroup,
    scope: 'Namespaced',
    names: { ...names, listKind: `${names.kind}List`, singular: names.kind.toLowerCase() },
    versions: [version],
  };
  const digest = createHash('sha256').update(JSON.stringify(spec)).digest('hex').slice(0, 16);
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: {
      name: `${names.plural}.${kvorumGroup}`,
      annotations: { [revisionAnnotation]: String(revision), [digestAnnotation]: digest },
      labels: { 'app.kubernetes.io/name': 'kvorum', 'app.kubernetes.io/component': 'definition' },
    },
    spec,
  };
}

/** Returns the text of each CRD, by path relative to `root`. */
export function crdFiles(root) {
  const files = resources.map((resource) => {
    const file = `charts/kvorum/crds/${resource.names.plural}.yaml`;
    const { annotations } = parse(readFileSync(path.join(root, file), 'utf8')).metadata;
    const revision = Number(annotations[revisionAnnotation]);
    const digest = definitionOf(resource, revision).metadata.annotations[digestAnnotation];
    const definition = definitionOf(
      resource,
      digest === annotations[digestAnnotation] ? revision : revision + 1,
    );
    // Kubernetes parses YAML 1.1, in which more strings need quotes.
    const options = { version: '1.1', aliasDuplicateObjects: false, singleQuote: true, lineWidth: 120 };
    return [file, header + stringify(definition, options)];
  });
  return new Map(files);
}
