/** Valid custom resources that contain every current field of their schema, as input for fuzzing. */
import { readCrds, type CustomResource } from '../../operator/kubernetes/custom-resource-definition.js';
import { mergePatch } from './fake-api/fake-objects.js';
import { schemaOf } from './fake-api/fake-pruning.js';

interface Schema {
  type?: string;
  description?: string;
  format?: string;
  default?: unknown;
  enum?: unknown[];
  properties?: Record<string, Schema>;
  additionalProperties?: Schema;
  items?: Schema;
}

const definitions = readCrds();
const resources = { requests: { key: '1' }, limits: { key: 1 } };

/** Values for the fields whose generated example would be invalid or would skip code. */
const overrides: Record<CustomResource, object> = {
  kvorumclusters: {
    spec: {
      ...{ workers: 3, replicationFactor: 3, partitions: 1, image: 'kvorum:1', acceptDataLoss: '' },
      resources,
      extraVolumes: [{ name: 'x', emptyDir: {} }],
      extraVolumeMounts: [{ name: 'x', mountPath: '/x' }],
      allowedOrigins: ['*'],
      clients: { auth: 'enforce', tls: 'required', caOverlapSeconds: 300 },
      backup: {
        resources,
        testRestoreResources: resources,
        target: { s3: { bucket: 'acme', endpoint: 'https://s3.example' } },
        encryption: { recipients: [`age1${'q'.repeat(58)}`] },
        logArchive: { interval: '60s', retention: '7d' },
      },
      restore: { source: { s3: { bucket: 'acme' } } },
    },
    status: {
      access: { issuers: [{ issuer: 'x', audiences: ['x'], isKubernetes: true, keys: [{ kid: 'a' }] }] },
    },
  },
  kvorumaccesses: { spec: { cluster: 'kv' } },
  kvorumbackups: { spec: { cluster: 'kv', timeout: '1h' }, status: { phase: 'Running' } },
  kvorumbackupschedules: {
    spec: {
      cluster: 'kv',
      schedule: '0 3 * * *',
      timeZone: 'UTC',
      timeout: '1h',
      testRestore: { interval: '1d' },
    },
  },
  kvorumrestores: { spec: { cluster: 'kv' }, status: { phase: 'Running', progress: '1/2' } },
};

export function exampleResource(resource: CustomResource): { spec: object; status: object } {
  const { spec, status } = schemaOf(definitions[resource]).properties ?? {};
  const generated = { spec: generate(spec), status: generate(status) };
  return mergePatch(generated, overrides[resource]) as { spec: object; status: object };
}

function generate(schema: Schema = {}): unknown {
  const { type, properties, additionalProperties, items } = schema;
  if (properties !== undefined) {
    return Object.fromEntries(Object.entries(properties).map(([name, inner]) => [name, generate(inner)]));
  }
  if (type === 'object') return { key: generate(additionalProperties) };
  if (type === 'array') return [generate(items)];
  const byType = type === 'boolean' ? false : type === 'integer' || type === 'number' ? 1 : 'x';
  return (
    schema.default ?? schema.enum?.[0] ?? (schema.format === 'date-time' ? '2026-01-01T00:00:00Z' : byType)
  );
}
