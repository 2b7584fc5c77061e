/** Checks that the table of the Kubernetes scenario `spec-changes` keeps up with the KvorumCluster schema. */
import { expect, it } from '@jest/globals';
import { z } from 'zod';
import { clusterSpec } from '../../../operator/kubernetes/schemas/cluster.js';
import { immutableFields, specChanges } from '../../cluster/spec-changes.js';

interface Schema {
  properties?: Record<string, Schema>;
}

/** Returns the dotted paths of the fields that have no named subfields. */
function leafPaths({ properties = {} }: Schema, path: string[] = []): string[] {
  const fields = Object.entries(properties);
  if (fields.length === 0) return [path.join('.')];
  return fields.flatMap(([name, schema]) => leafPaths(schema, [...path, name]));
}

it('the table changes exactly the mutable fields of the cluster spec', () => {
  const rows = specChanges({
    release: 'kv',
    image: 'kvorum:2',
    storageClass: 'fast',
    s3Endpoint: 'http://s3',
  });
  const changed = rows
    .flatMap(({ valid, unusable = [] }) => [valid, ...unusable.map(({ values }) => values)])
    .flatMap((values) => Object.keys(values).filter((path) => values[path] !== null));
  const fields = leafPaths(z.toJSONSchema(clusterSpec, { io: 'input' }) as Schema);
  expect([...new Set([...changed, ...immutableFields])].sort()).toEqual(fields.sort());
});
