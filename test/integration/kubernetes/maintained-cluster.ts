/** A model cluster with the maintenance operations of an administrator. */
import { isTerminating } from '../../../operator/kubernetes/api/api-objects.js';
import { restartAnnotation } from '../../../operator/kubernetes/objects/observed-state.js';
import { mayEvict } from '../../support/fake-api/fake-eviction.js';
import { ModelCluster } from './model-cluster.js';

export class MaintainedCluster extends ModelCluster {
  /** Time to copy a replica to a learner, in milliseconds. */
  copyMs = 0;
  private readonly copies = new Map<string, { doneAt: number; seenAt: number }>();
  private readonly draining = new Set<string>();

  /** Advances the copy to a learner, and returns whether it is complete. An interrupted copy starts again. */
  hasCopied(partition: number, storeId: string): boolean {
    const key = `${partition}/${storeId}`;
    const copy = this.copies.get(key);
    const doneAt =
      copy !== undefined && this.now - copy.seenAt < 1_000 ? copy.doneAt : this.now + this.copyMs;
    this.copies.set(key, { doneAt, seenAt: this.now });
    return this.now >= doneAt;
  }

  budget() {
    return this.api.find('apis/policy/v1/poddisruptionbudgets', 'kv-worker');
  }

  updateNode(name: string, change: Parameters<ModelCluster['api']['update']>[1]): void {
    const node = this.api.find('api/v1/nodes', name);
    if (node) this.api.update(node, change);
  }

  /** Cordons or uncordons a node. Uncordoning also cancels its drain. */
  setCordon(name: string, unschedulable: boolean): void {
    this.updateNode(name, (node) => (node.spec = { unschedulable }));
    if (!unschedulable) this.draining.delete(name);
  }

  /** Sets the `Ready` condition and the taint of a node, as the node controller does. */
  setNodeReady(name: string, isReady: boolean): void {
    const lastTransitionTime = new Date(this.api.wall()).toISOString();
    this.updateNode(name, (node) => {
      node.spec = {
        taints: isReady ? [] : [{ key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' }],
      };
      node.status = {
        conditions: [{ type: 'Ready', status: isReady ? 'True' : 'Unknown', lastTransitionTime }],
      };
    });
  }

  /** Cordons a node and keeps evicting its pods, as `kubectl drain` does. */
  drain(node: string): void {
    this.setCordon(node, true);
    this.draining.add(node);
    this.evict(node);
  }

  private evict(node: string): void {
    const pods = this.pods().filter((pod) => pod.spec?.nodeName === node && !isTerminating(pod));
    if (pods.length === 0 || !this.draining.has(node)) return;
    for (const pod of pods) if (mayEvict(pod, this.pods(), this.budget())) this.api.terminate(pod, null);
    this.after(100, () => this.evict(node));
  }

  requestReplacement(ordinal: number, value = 'true'): void {
    const claim = this.api.find('api/v1/persistentvolumeclaims', `data-kv-worker-${ordinal}`);
    if (claim)
      this.api.update(
        claim,
        ({ metadata }) => (metadata.annotations = { ...metadata.annotations, 'kvorum.dev/replace': value }),
      );
  }

  restartOperator(): void {
    this.operators.at(-1)?.kill();
    this.startOperator();
  }

  /** Delays the watch events of the existing operators. */
  delayWatches(delayMs: (collection: string) => number): void {
    for (const { transport } of this.operators) transport.watchDelayMs = delayMs;
  }

  /** Calls `action` once, as soon as a rolling restart has selected a worker. */
  onRestartSelection(action: () => void): void {
    const stop = this.api.listen(({ object }) => {
      if (object.metadata.annotations?.[restartAnnotation] === undefined) return;
      stop();
      this.after(0, action);
    });
  }
}
