/**
 * Runs the client cases against real worker processes.
 *
 * @level gate
 */
import { beforeAll, expect, it } from '@jest/globals';
import { connect } from '@kvorum/client';
import { sharedCluster, type SharedCluster } from '../harness/shared-cluster.js';
import { clientCases, runCase } from './cases.js';

let cluster: SharedCluster;

beforeAll(async () => {
  cluster = await sharedCluster();
}, 300_000);

it.each(clientCases.map((one, number) => ({ ...one, number })))(
  'the client library with a real cluster $name',
  async ({ number, ...one }) => {
    const kv = connect(cluster.urls).collection(cluster.prefix);
    await expect(runCase(one, kv, number)).resolves.toBeUndefined();
  },
  180_000,
);
