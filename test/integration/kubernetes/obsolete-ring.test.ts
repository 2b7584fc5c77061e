/**
 * An operator that finds a ring older than data format 4 leaves the running cluster as it is.
 *
 * @level gate
 */
import { expect, it } from '@jest/globals';
import type { ConfigMap } from '../../../operator/kubernetes/api/api-objects.js';
import { killOperators, newModel, stored, until } from './secured-model.js';
import { obsoleteFormatPattern } from '../../support/release-fixtures.js';

it('an operator that finds a ring in an obsolete format reports how to upgrade, and replaces neither the ring nor any pod', async () => {
  const cluster = newModel();
  cluster.createCluster({});
  cluster.startOperator();
  await until(cluster, () => cluster.condition('Ready') === 'True');
  killOperators(cluster);
  const ring = () => stored(cluster, 'api/v1/configmaps', 'kv-ring');
  const ringText = () => (ring() as ConfigMap).data?.['ring.json'] ?? '';
  // A persisted `formatVersion` of 4 denotes data format 3.
  const obsolete = ringText().replace(/"formatVersion":\d+/, '"formatVersion":4');
  cluster.api.update(ring(), (object) => Object.assign(object, { data: { 'ring.json': obsolete } }));
  const pods = () => cluster.pods().map(({ metadata }) => metadata.uid);
  const before = pods();

  cluster.patchSpec({ image: 'kvorum:2' });
  cluster.startOperator();
  await cluster.time.run(180_000);
  expect(JSON.stringify(cluster.status)).toMatch(obsoleteFormatPattern);
  expect([ringText(), pods()]).toEqual([obsolete, before]);
});
