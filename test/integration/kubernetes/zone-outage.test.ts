/**
 * The reported status after the operator has moved all replicas out of a zone that cannot run a worker.
 *
 * @level gate
 */
import { expect, it } from '@jest/globals';
import { MaintainedCluster } from './maintained-cluster.js';

const taints = [{ key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' }];

/** Starts four workers in three zones. Node b has the only worker of its zone, whose other node is full. */
async function start(): Promise<MaintainedCluster> {
  const zones = { a: 'east', b: 'west', c: 'north', d: 'east', x: 'west' };
  const cluster = new MaintainedCluster(Object.keys(zones));
  cluster.workloads.localVolumes = true;
  for (const [node, zone] of Object.entries(zones))
    cluster.updateNode(node, ({ metadata }) => {
      metadata.labels = { ...metadata.labels, 'topology.kubernetes.io/zone': zone };
    });
  cluster.createCluster({ workers: 4, partitions: 8, replacementDelaySeconds: 10 });
  cluster.startOperator();
  await cluster.time.runUntil(() => cluster.status.phase === 'Running', 60_000);
  await cluster.time.run(6_000);
  expect(cluster.status.faultTolerance).toBe('zone');
  cluster.workloads.full = true;
  cluster.copyMs = 4_000;
  return cluster;
}

it.each(['power', 'kubelet'])('reports the loss of zone tolerance during a %s failure', async (fault) => {
  const cluster = await start();
  const { workloads } = cluster;
  const summary = () => [
    cluster.status.faultTolerance,
    cluster.status.phase,
    ...['FaultTolerant', 'Degraded'].map((type) => `${type}=${cluster.condition(type)}`),
  ];
  if (fault === 'power') workloads.killNode('b');
  else workloads.deadNodes.add('b');
  for (const pod of cluster.pods()) if (pod.spec?.nodeName === 'b') workloads.setReady(pod, false);
  cluster.updateNode('b', (node) => (node.spec = { taints }));
  await cluster.time.run(60_000);
  expect(summary()).toEqual(['node', 'Replacing', 'FaultTolerant=False', 'Degraded=True']);
  // Without an eligible node in the zone, the operator stops trying to move another worker there.
  cluster.setCordon('x', true);
  await cluster.time.run(20_000);
  expect(summary()).toEqual(['node', 'Degraded', 'FaultTolerant=False', 'Degraded=True']);

  if (fault === 'power') workloads.startNode('b');
  else workloads.deadNodes.clear();
  cluster.updateNode('b', (node) => (node.spec = {}));
  await cluster.time.run(60_000);
  expect(summary()).toEqual(['zone', 'Running', 'FaultTolerant=True', 'Degraded=False']);
});
