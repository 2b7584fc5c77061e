/**
 * Watch caches of the cluster's Kubernetes objects. Standby operators maintain them too, so that they can
 * take over without delay.
 */
import {
  apiListItems,
  nameOf,
  type ApiList,
  type ApiObject,
  type Pod,
  type StatefulSet,
  type VolumeClaim,
} from './api/api-objects.js';
import { describeApiFailure, type ClusterContext } from './api/api-transport.js';
import { ListWatch } from './api/list-watch.js';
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

const zonePollMs = 60_000;
const zoneLabel = 'topology.kubernetes.io/zone';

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
  readonly budgets: ListWatch<ApiObject>;
  /** Watch cache of the KvorumAccess objects. `synced` does not wait for this cache. */
  readonly accesses: ListWatch<ApiObject>;
  /** The zone of each node, by node name; null until the nodes have been listed successfully. */
  zones: ReadonlyMap<string, string> | null = null;
  private areZonesFetched = false;
  private hasWarnedAboutNodes = false;
  private cancelZones: (() => void) | null = null;
  private stopped = true;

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
  }

  get synced(): boolean {
    const all = [this.clusters, this.statefulSets, this.pods, this.claims];
    return this.areZonesFetched && all.every((watch) => watch.synced);
  }

  private get all() {
    const supporting = [this.pvcServers, this.pvcServerPods, this.services, this.budgets];
    return [this.clusters, this.statefulSets, this.pods, this.claims, this.accesses, ...supporting];
  }

  start(): void {
    this.stopped = false;
    for (const watch of this.all) watch.start();
    void this.readZones();
  }

  stop(): void {
    this.stopped = true;
    this.cancelZones?.();
    for (const watch of this.all) watch.stop();
  }

  private watch<T extends ApiObject>(resource: Resource, query: Record<string, string>): ListWatch<T> {
    const { namespace, warn } = this.options;
    const path = collectionPath(resource, namespace);
    const failed = (reason: string) => warn('cannot list objects', { path, reason });
    return new ListWatch<T>({ ...this.options, path, query, failed });
  }

  /**
   * Reads the zone label of every Kubernetes node into `zones`, and schedules the next read. Nodes are polled
   * instead of watched, because their labels rarely change.
   */
  private async readZones(): Promise<void> {
    const { transport, timers, changed, warn } = this.options;
    const response = await transport.request({ method: 'GET', path: nodesPath, metadataOnly: true });
    if (this.stopped) return;
    if (response.type === 'done') {
      const nodes = apiListItems(response.body as ApiList);
      this.zones = new Map(nodes.map((node) => [nameOf(node), node.metadata?.labels?.[zoneLabel] ?? '']));
    } else if (!this.hasWarnedAboutNodes) {
      this.hasWarnedAboutNodes = true;
      const reason = describeApiFailure(response);
      warn('cannot list nodes; the zones of new workers are unknown', { reason });
    }
    this.areZonesFetched = true;
    changed();
    this.cancelZones = timers.after(zonePollMs, () => void this.readZones());
  }
}
