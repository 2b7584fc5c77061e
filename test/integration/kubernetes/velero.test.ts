/**
 * Tests the labels that exclude a cluster's ring and volumes from Velero backups.
 *
 * @level gate
 */
import { expect, it, jest } from '@jest/globals';
import { ModelCluster } from './model-cluster.js';

// A generous timeout, so that a busy host does not fail the tests.
jest.setTimeout(120_000);

const label = 'velero.io/exclude-from-backup';
let cluster: ModelCluster;

const volumes = () => cluster.api.all('api/v1/persistentvolumeclaims');
const labelValues = () => volumes().map(({ metadata }) => metadata.labels?.[label]);

async function reached(holds: () => boolean): Promise<void> {
  if ((await cluster.time.runUntil(holds, 120_000)) < 0) throw new Error(cluster.log.slice(-20).join('\n'));
}

it('the operator labels the ring ConfigMap and the PVCs so that Velero skips them, and keeps running if it may not patch PVCs', async () => {
  cluster = new ModelCluster();
  cluster.createCluster({});
  const operator = cluster.startOperator();
  await reached(
    () => cluster.condition('Ready') === 'True' && labelValues().every((value) => value === 'true'),
  );
  expect(cluster.api.find('api/v1/configmaps', 'kv-ring')?.metadata.labels?.[label]).toBe('true');

  // PVCs from a claim template without the label. The user has opted the first one in.
  operator.kill();
  for (const [index, claim] of volumes().entries())
    cluster.api.update(claim, ({ metadata }) => {
      const { [label]: _, ...others } = metadata.labels ?? {};
      metadata.labels = index === 0 ? { ...others, [label]: 'false' } : others;
    });
  const powerless = cluster.startOperator({
    forbidden: ({ method, path }) => method === 'PATCH' && path.includes('/persistentvolumeclaims/'),
  });
  await reached(() => powerless.operator.isActive);
  await cluster.time.run(200_000);
  expect(cluster.log.filter((line) => line.includes('cannot update the metadata of a PVC'))).toHaveLength(1);
  expect(cluster.status).toMatchObject({ phase: 'Running' });
  expect(cluster.condition('Degraded')).toBe('False');

  powerless.kill();
  cluster.startOperator();
  await reached(() => labelValues().every((value) => value !== undefined));
  expect(labelValues()).toEqual(['false', 'true', 'true', 'true']);
});
