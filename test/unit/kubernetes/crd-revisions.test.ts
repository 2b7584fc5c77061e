/** Operators apply only a higher schema revision, so every change of a CRD must increase it. */
import { createHash } from 'node:crypto';
import { expect, it } from '@jest/globals';
import {
  customResources,
  readCrds,
  revisionAnnotation,
  crdRevision,
} from '../../../operator/kubernetes/custom-resource-definition.js';
import { schemaOf } from '../../support/fake-api/fake-pruning.js';

const definitions = readCrds();

it.each(customResources)('the revision of %s is up to date (if not, run `npm run generate`)', (resource) => {
  const definition = definitions[resource];
  const { spec } = definition as { spec: unknown };
  expect(definition.metadata?.annotations).toEqual({
    [revisionAnnotation]: String(crdRevision(definition)),
    'kvorum.dev/schema-digest': createHash('sha256').update(JSON.stringify(spec)).digest('hex').slice(0, 16),
  });
});

it('the status schema of the KvorumCluster CRD has markers only for revisions whose spec it does not prune', () => {
  const { kvorumclusters } = definitions;
  const markers = schemaOf(kvorumclusters).properties?.status?.properties?.schema?.properties ?? {};
  const expected = Array.from(
    { length: crdRevision(kvorumclusters) - 9 },
    (_, index) => `revision${index + 10}`,
  );
  expect(Object.keys(markers)).toEqual(expected);
});

it.each(customResources)(
  'the default status of %s says that no operator has processed the object',
  (resource) => {
    const status = schemaOf(definitions[resource]).properties?.status as { default?: unknown };
    expect(JSON.stringify(status.default)).toContain('No operator has processed');
  },
);
