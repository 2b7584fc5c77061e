/** Compares the replica placement with the nodes on which the pods actually run. */
import type { ConfigMap } from '../../operator/kubernetes/api/api-objects.js';
import { decodeRingConfigMapData } from '../../operator/kubernetes/ring-store/ring-encoding.js';
import { waitFor } from './commands.js';
import { isReady, type Kubernetes } from './kubernetes.js';

/**
 * Waits until all voters are on ready pods and, with at least three nodes and replicas, no partition depends on
 * one node for its quorum or its failover. Does nothing if the release is not installed.
 */
export async function checkPlacement(kubernetes: Kubernetes): Promise<void> {
  const { release } = kubernetes;
  if ((await kubernetes.kubectl(['get', 'statefulset', `${release}-worker`, '--ignore-not-found'])) === '')
    return;
  const probe = async () => {
    const { record } = decodeRingConfigMapData(
      await kubernetes.get<ConfigMap>('configmap', `${release}-ring`),
    );
    const pods = (await kubernetes.pods('worker')).filter(isReady);
    const nodeOf = new Map(pods.map(({ metadata, spec }) => [metadata.name, spec.nodeName]));
    const canSpread = Math.min((await kubernetes.nodeNames()).length, record.replicationFactor) >= 3;
    for (const [partition, { voters }] of record.partitions.entries()) {
      const nodes = voters.map(({ id }) => nodeOf.get(id) ?? 'no node');
      const isCritical = (node: string) => 2 * nodes.filter((other) => other === node).length >= nodes.length;
      if (nodes.includes('no node') || (canSpread && nodes.some(isCritical)))
        throw new Error(`the replicas of partition ${partition} are on ${nodes.join(', ')}`);
    }
    const operators = (await kubernetes.pods('operator')).map((pod) => isReady(pod) && pod.spec.nodeName);
    if (canSpread && operators.length > 1 && new Set(operators.filter(Boolean)).size < 2)
      throw new Error('fewer than two nodes have a ready operator');
    return true;
  };
  await waitFor('a placement that tolerates the loss of any node', 300_000, probe, 2_000);
}
