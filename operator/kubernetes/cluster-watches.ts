/**
 * Watch caches of the cluster's Kubernetes objects. Standby operators maintain them too, so that they can
 * take over without delay.
 */
import type { ApiObject, DisruptionBudget, Node, Pod, StatefulSet, VolumeClaim } from './api/api-objects.js';
import type { ClusterContext } from './api/api-transport.js';
import { ListWatch } from './api/list-watch.js';
import { trimNode } from './objects/nodes.js';
import {
  commonLabels,
  clusterObjectNames,
  formatLabelSelector,
  managedLabels,
  workerSelector,
} from './objects/object-names.js';
import { collectionPath, nodesPath, type Resource } from './api/resource-paths.js';

export interface ClusterWatchesOptions extends ClusterContext {
  changed: () => void;
}

export class ClusterWatches {
  readonly clusters: ListWatch<ApiObject>;
  readonly statefulSets: ListWatch<StatefulSet>;
  readonly pods: ListWatch<Pod>;
  readonly claims: ListWatch<VolumeClaim>;
  /** Watch cache of the StatefulSets that serve backup volumes. `synced` does not wait for this cache. */
  readonly pvcServers: ListWatch<StatefulSet>;
  /** Watch caches of the remaining objects that the operator applies. `synced` does not wait for them. */
  readonly pvcServerPods: ListWatch<Pod>;
  readonly services: ListWatch<ApiObject>;
  readonly budgets: ListWatch<DisruptionBudget>;
  /** Watch cache of the KvorumAccess objects. `synced` does not wait for this cache. */
  readonly accesses: ListWatch<ApiObject>;
  /** Watch cache of the operator's own pods. `synced` does not wait for this cache. */
  readonly operatorPods: ListWatch<Pod>;
  /** Watch cache of the nodes. The permission to read them is optional. */
  readonly nodes: ListWatch<Node>;

  constructor(private readonly options: ClusterWatchesOptions) {
    const { cluster } = options;
    const named = (name: string) => ({ fieldSelector: `metadata.name=${name}` });
    const labelled = { labelSelector: formatLabelSelector(workerSelector(cluster)) };
    this.clusters = this.watch('kvorumclusters', named(cluster));
    this.statefulSets = this.watch('statefulsets', named(clusterObjectNames(cluster).workers));
    this.pods = this.watch('pods', labelled);
    this.claims = this.watch('persistentvolumeclaims', labelled);
    const servers = { labelSelector: formatLabelSelector(commonLabels(cluster, 'backups')) };
    this.pvcServers = this.watch('statefulsets', servers);
    this.pvcServerPods = this.watch('pods', servers);
    this.services = this.watch('services', { labelSelector: formatLabelSelector(managedLabels(cluster)) });
    this.budgets = this.watch('poddisruptionbudgets', named(clusterObjectNames(cluster).workers));
    this.accesses = this.watch('kvorumaccesses', {});
    const operators = { ...workerSelector(cluster), 'app.kubernetes.io/component': 'operator' };
    this.operatorPods = this.watch('pods', { labelSelector: formatLabelSelector(operators) });
    const failed = (reason: string) =>
      options.warn('cannot list nodes; zones are unknown, and workers are not moved', { reason });
    this.nodes = new ListWatch({ ...options, path: nodesPath, failed }, trimNode);
  }

  get synced(): boolean {
    return (this.nodes.synced || this.nodes.problem !== '') && this.required.every((watch) => watch.synced);
  }

  private get required() {
    return [this.clusters, this.statefulSets, this.pods, this.claims];
  }

  private get all() {
    const supporting = [this.pvcServers, this.pvcServerPods, this.services, this.budgets, this.nodes];
    return [...this.required, ...supporting, this.accesses, this.operatorPods];
  }

  start(): void {
    for (const watch of this.all) watch.start();
  }

  stop(): void {
    for (const watch of this.all) watch.stop();
  }

  private watch<T extends ApiObject>(resource: Resource, query: Record<string, string>): ListWatch<T> {
    const { namespace, warn } = this.options;
    const path = collectionPath(resource, namespace);
    const failed = (reason: string) => warn('cannot list objects', { path, reason });
    return new ListWatch<T>({ ...this.options, path, query, failed });
  }
}
