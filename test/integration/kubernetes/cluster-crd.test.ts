/**
 * Tests that the KvorumCluster CRD matches the code, and tests its validation on a real API server if one is
 * configured.
 *
 * @level gate
 */
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { limitsOfCluster, parseKvorumCluster } from '../../../operator/kubernetes/objects/cluster-spec.js';
import { applyCrd, readCrds } from '../../../operator/kubernetes/custom-resource-definition.js';
import { describeApiFailure } from '../../../operator/kubernetes/api/api-transport.js';
import { collectionPath, crdPath, objectPath } from '../../../operator/kubernetes/api/resource-paths.js';
import { defaultLimits } from '../../../core/limits.js';
import { realCluster, targets, type Target } from './api-targets.js';
import { until } from '../../support/until.js';

// A generous timeout, so that a busy host does not fail the tests.
jest.setTimeout(120_000);

interface Schema {
  default?: unknown;
  properties?: Record<string, Schema>;
}

const definition = readCrds().kvorumclusters;

/** Returns the result of applying the schema's defaults to an empty spec. */
function defaulted(schema: Schema): unknown {
  if (schema.properties === undefined) return schema.default;
  const fields = Object.entries(schema.properties).filter(([, inner]) => inner.default !== undefined);
  return Object.fromEntries(fields.map(([name, inner]) => [name, defaulted(inner)]));
}

describe('the KvorumCluster CRD', () => {
  it('has the same defaults as the operator', () => {
    const { versions } = (definition as { spec: { versions: { schema: { openAPIV3Schema: Schema } }[] } })
      .spec;
    const spec = versions[0]?.schema.openAPIV3Schema.properties?.spec;
    if (spec === undefined) throw new Error('there is no spec');
    const fromSchema = parseKvorumCluster({ spec: defaulted(spec) } as object, 'image');
    const fromCode = parseKvorumCluster({ spec: {} } as object, 'image');
    expect(fromSchema).toEqual(fromCode);
    expect(fromCode.problems).toEqual([]);
    expect(limitsOfCluster(fromCode.spec, defaultLimits)).toEqual(defaultLimits);
  });
});

function withDescription(description: string): object {
  const changed = structuredClone(definition) as {
    spec: { versions: { schema: { openAPIV3Schema: { description: string } } }[] };
  };
  for (const { schema } of changed.spec.versions) schema.openAPIV3Schema.description = description;
  return changed;
}

const rejections: { what: string; spec: object; message: RegExp }[] = [
  {
    what: 'fewer workers than replicas',
    spec: { workers: 3, replicationFactor: 5 },
    message: /workers must be at least replicationFactor/,
  },
  {
    what: 'fewer workers than three copies take',
    spec: { workers: 2 },
    message: /cannot be lowered below 3/,
  },
  { what: 'reads by something else', spec: { readMode: 'hearsay' }, message: /readMode/ },
  {
    what: 'another number of partitions',
    spec: { partitions: 128 },
    message: /partitions cannot be changed/,
  },
  {
    what: 'partitions that are no power of two',
    spec: { partitions: 100 },
    message: /must be a power of two/,
  },
  {
    what: 'a replication factor reduced from three to one',
    spec: { replicationFactor: 1 },
    message: /cannot be lowered below 3/,
  },
  {
    what: 'a heartbeat interval that is too short',
    spec: { heartbeat: { timeoutMs: 600 } },
    message: /at least twice heartbeat.intervalMs/,
  },
];

if (realCluster !== undefined) {
  describe('the KvorumCluster CRD on a real API server', () => {
    let target: Target;
    beforeAll(async () => {
      const real = targets.find(({ name }) => name === 'real');
      if (real === undefined) throw new Error('there is no real API server');
      target = await real.open();
      expect(await applyCrd(target.transport, definition)).toBeNull();
      const { transport, namespace } = target;
      const body = {
        apiVersion: 'kvorum.dev/v1alpha1',
        kind: 'KvorumCluster',
        metadata: { name: 'kv' },
        spec: {},
      };
      await until('the CRD to be served', async () => {
        const created = await transport.request({
          method: 'POST',
          path: collectionPath('kvorumclusters', namespace),
          body,
        });
        if (created.type !== 'done') throw new Error(describeApiFailure(created));
        return true;
      });
    });
    afterAll(() => target.close());

    const patch = (spec: object, suffix = '') =>
      target.transport.request({
        method: 'PATCH',
        path: objectPath('kvorumclusters', target.namespace, 'kv') + suffix,
        body: { spec },
        contentType: 'application/merge-patch+json',
      });

    it('fills in all defaults', async () => {
      const path = objectPath('kvorumclusters', target.namespace, 'kv');
      const reply = await target.transport.request({ method: 'GET', path });
      expect(reply).toMatchObject({
        body: {
          spec: {
            workers: 4,
            storage: { size: '10Gi' },
            paused: false,
          },
        },
      });
    });

    it.each(rejections)('rejects $what with an explanation', async ({ spec, message }) => {
      const reply = await patch(spec);
      expect(reply).toMatchObject({ type: 'refused', status: 422 });
      expect(describeApiFailure(reply)).toMatch(message);
    });

    it('can be overwritten by Helm without a field ownership conflict', async () => {
      const { transport } = target;
      const apply = (fieldManager: string, force: string, description: string) =>
        transport.request({
          method: 'PATCH',
          path: crdPath('kvorumclusters.kvorum.dev'),
          query: { fieldManager, force },
          body: withDescription(description),
          contentType: 'application/apply-patch+yaml',
        });
      expect(await applyCrd(transport, definition)).toBeNull();
      expect(await apply('helm', 'false', 'another')).toMatchObject({ type: 'done' });
      expect(await applyCrd(transport, definition)).toBeNull();
    });

    it('allows changing the replication factor from three to five and back', async () => {
      for (const replicationFactor of [3, 5, 3, null]) {
        const reply = await patch({ workers: 5, replicationFactor });
        expect(reply).toMatchObject({ type: 'done' });
      }
    });

    it('accepts safe changes and supports the scale subresource', async () => {
      expect(await patch({ storage: { size: '20Gi' }, image: 'kvorum:2' })).toMatchObject({ type: 'done' });
      expect(await patch({ replicas: 6 }, '/scale')).toMatchObject({ type: 'done' });
      expect(await patch({ replicas: 2 }, '/scale')).toMatchObject({ type: 'refused', status: 422 });
      const path = objectPath('kvorumclusters', target.namespace, 'kv');
      const reply = await target.transport.request({ method: 'GET', path });
      expect(reply).toMatchObject({ body: { spec: { workers: 6 } } });
    });
  });
}
