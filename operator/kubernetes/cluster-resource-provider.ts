/**
 * Provides the KvorumCluster to the rest of the active operator, and writes its status. If an outdated CRD
 * makes the API server prune (remove) spec fields, they are filled in from a saved copy of the last complete
 * spec. See `objects/last-complete-spec.ts`.
 *
 * The copy has its own ConfigMap. The ring configuration's ConfigMap is unsuitable: it does not exist before
 * the workers do, and a second writer would cause conflicts during failover.
 */
import { isDeepStrictEqual } from 'node:util';
import { isTerminating, uidOf, type ApiObject, type ConfigMap } from './api/api-objects.js';
import {
  describeApiFailure,
  isNotFound,
  isPermanentFailure,
  type ApiResponse,
  type ClusterContext,
} from './api/api-transport.js';
import type { ListWatch } from './api/list-watch.js';
import { ownerReference } from './objects/cluster-spec.js';
import { clusterObjectNames } from './objects/object-names.js';
import {
  effectiveSpec,
  emptyLastCompleteSpec,
  hasSchemaMarker,
  parseLastCompleteSpec,
  buildSchemaStatusField,
  updateLastCompleteSpec,
  type LastCompleteSpec,
} from './objects/last-complete-spec.js';
import { patchStatus, getObject, saveObject } from './object-requests.js';
import { operatorLabels } from './objects/velero.js';

export interface ClusterResourceProviderOptions extends ClusterContext {
  /** The schema revision of the KvorumCluster CRD that this operator was built for. */
  revision: number;
  watch: ListWatch<ApiObject>;
  /** Called after each successful read of the KvorumCluster. */
  refreshed: () => void;
}

export interface ClusterWithEffectiveSpec {
  /**
   * The cached KvorumCluster. Its spec includes any fields that were filled in from the saved copy of the
   * spec.
   */
  object: ApiObject;
  /**
   * Whether the spec must not be reconciled and the status must not be written, because the CRD is outdated
   * or the saved copy of the spec is unreadable.
   */
  isSuspended: boolean;
  /**
   * False if an outdated CRD may have removed spec fields and there is no saved copy of the spec to supply
   * them.
   */
  isComplete: boolean;
  /**
   * Paths of the spec fields that an outdated CRD removed and that are taken from the saved copy of the spec.
   */
  retainedFields: string[];
}

interface Stored {
  resourceVersion?: string;
  record: LastCompleteSpec | null;
}

const recordKey = 'record.json';
/**
 * Interval at which the KvorumCluster is reread, in milliseconds. A CRD change can alter its fields without
 * causing a watch event.
 */
const rereadMs = 5_000;

export class ClusterResourceProvider {
  /**
   * Why the copy of the spec cannot be saved to its ConfigMap; '' if it can. The operator then keeps the copy
   * in memory only.
   */
  recordProblem = '';
  /**
   * The error with which the API server rejected the schema marker (the status field that reveals whether an
   * outdated CRD removed spec fields); '' if it accepted the marker.
   */
  markerProblem = '';
  /** Why the saved copy of the spec cannot be read from its ConfigMap; '' if it can. */
  readProblem = '';
  private record = emptyLastCompleteSpec;
  private latest: ApiObject | null = null;
  private readAt = -Infinity;

  constructor(private readonly options: ClusterResourceProviderOptions) {}

  /**
   * Discards the cached KvorumCluster. Call it when this operator becomes active, because another operator
   * may have made changes in the meantime.
   */
  reset(): void {
    this.latest = null;
  }

  /** Makes the next {@link refresh} read from the API server. */
  invalidate(): void {
    this.readAt = -Infinity;
  }

  /** Returns the cluster, or null if it does not exist or has not been read yet. */
  current(): ClusterWithEffectiveSpec | null {
    const { watch, cluster, revision } = this.options;
    const { latest, record } = this;
    const cached = watch.get(cluster);
    if (cached === undefined || latest === null || uidOf(cached) !== uidOf(latest)) return null;
    const metadata = { ...cached.metadata, generation: latest.metadata?.generation ?? 0 };
    return {
      object: { ...cached, metadata, spec: effectiveSpec(record, latest) } as ApiObject,
      isSuspended:
        this.readProblem !== '' || !hasSchemaMarker(latest, revision) || !hasSchemaMarker(cached, revision),
      isComplete: record.uid === uidOf(latest),
      retainedFields: Object.keys(record.retained).sort(),
    };
  }

  /**
   * Rereads the KvorumCluster, and updates the saved copy of its spec if necessary. After a failure, the
   * result of the previous read stays in effect.
   */
  async refresh(): Promise<void> {
    const { timers, cluster, revision, watch } = this.options;
    const cached = watch.get(cluster);
    if (cached === undefined || isTerminating(cached) || this.isFresh(cached)) return;
    // Read the record before the object, so that a conditional write of the record never stores an older
    // spec.
    const stored = await this.load();
    if (stored === null) return;
    const response = await getObject(this.options, 'kvorumclusters', cluster);
    if (response.type !== 'done') return;
    if ('problem' in stored) return this.useWithoutRecord(response.body as ApiObject, stored.problem);
    const object = await this.ensureMarker(response.body as ApiObject, stored);
    if (object === null) return;
    this.readProblem = '';
    this.readAt = timers.now();
    // Restoring the CRD changes no resource version, so the watch would keep its pruned copy.
    if (hasSchemaMarker(object, revision) && !hasSchemaMarker(cached, revision)) watch.relist();
    this.options.refreshed();
  }

  /**
   * Patches the status of the KvorumCluster. The patch is built so that the API server rejects it in two
   * cases:
   *
   * - The installed CRD is outdated. A write would permanently remove the spec fields that this CRD lacks.
   * - The object has changed since it was read. It may have lost spec fields in the meantime, and the patch
   *   would mark its spec as complete.
   */
  writeStatus({ metadata }: ApiObject, status: object): Promise<ApiResponse> {
    const { cluster, revision } = this.options;
    const body = {
      metadata: { resourceVersion: metadata?.resourceVersion ?? '' },
      status: { ...status, ...buildSchemaStatusField(revision, this.record) },
    };
    // An outdated CRD does not define the marker, so strict validation rejects the request.
    return patchStatus(this.options, 'kvorumclusters', cluster, body, { fieldValidation: 'Strict' });
  }

  /**
   * Caches `object` as the current KvorumCluster when the saved copy of its spec cannot be read from the
   * ConfigMap. This keeps failover working. The ConfigMap is not overwritten, because it may hold the only
   * copy of spec fields that an outdated CRD removed.
   */
  private useWithoutRecord(object: ApiObject, problem: string): void {
    const { revision } = this.options;
    const isKnown = this.record.uid === uidOf(object);
    this.record = isKnown ? updateLastCompleteSpec(this.record, object, revision) : emptyLastCompleteSpec;
    [this.latest, this.readProblem] = [object, problem];
    this.options.refreshed();
  }

  private isFresh(cached: ApiObject): boolean {
    return (
      this.current()?.isSuspended === false &&
      cached.metadata?.generation === this.latest?.metadata?.generation &&
      this.options.timers.now() - this.readAt < rereadMs
    );
  }

  /**
   * Saves a copy of the spec of `object`. Then writes the schema marker (the status field that reveals
   * whether an outdated CRD removed spec fields) if it is missing. Returns the updated object, or null after
   * a transient failure.
   */
  private async ensureMarker(object: ApiObject, stored: Stored): Promise<ApiObject | null> {
    // Pruned fields must be stored first: once the marker is back, their absence looks intentional.
    if (!(await this.adopt(object, stored))) return null;
    if (hasSchemaMarker(object, this.options.revision)) {
      this.markerProblem = '';
      return object;
    }
    if (this.recordProblem !== '' && Object.keys(this.record.retained).length > 0) return object;
    const response = await this.writeStatus(object, {});
    if (isPermanentFailure(response)) this.markerProblem = describeApiFailure(response);
    if (response.type !== 'done') return object;
    this.markerProblem = '';
    const marked = response.body as ApiObject;
    return (await this.adopt(marked, stored)) ? marked : null;
  }

  /**
   * Makes `object` the current KvorumCluster and updates the saved copy of its spec. Returns false after a
   * transient failure.
   */
  private async adopt(object: ApiObject, stored: Stored): Promise<boolean> {
    const previous = this.recordProblem === '' ? (stored.record ?? this.record) : this.record;
    const record = updateLastCompleteSpec(previous, object, this.options.revision);
    if (isDeepStrictEqual(record, stored.record ?? emptyLastCompleteSpec)) this.recordProblem = '';
    else {
      const response = await this.save(record, object, stored);
      if (response.type === 'done') {
        stored.resourceVersion = (response.body as ConfigMap).metadata?.resourceVersion;
        stored.record = record;
        this.recordProblem = '';
      } else if (response.type === 'refused' && response.status !== 409) {
        // A quota or a failing admission webhook must not prevent failover.
        this.recordProblem = `ConfigMap ${this.name} cannot be written: ${describeApiFailure(response)}`;
      } else return false;
    }
    [this.record, this.latest] = [record, object];
    return true;
  }

  private get name(): string {
    return clusterObjectNames(this.options.cluster).specRecord;
  }

  /** Reads the saved copy of the spec from its ConfigMap. Returns null after a transient failure. */
  private async load(): Promise<Stored | { problem: string } | null> {
    const response = await getObject(this.options, 'configmaps', this.name);
    if (isNotFound(response, this.name)) return { record: null };
    if (isPermanentFailure(response))
      return { problem: `ConfigMap ${this.name} cannot be read: ${describeApiFailure(response)}` };
    if (response.type !== 'done') return null;
    const { metadata, data } = response.body as ConfigMap;
    const record = parseLastCompleteSpec(data?.[recordKey] ?? '');
    return { resourceVersion: metadata?.resourceVersion, record };
  }

  private save(record: LastCompleteSpec, owner: ApiObject, stored: Stored): Promise<ApiResponse> {
    const { resourceVersion } = stored;
    const { namespace, cluster } = this.options;
    const ownerReferences = [ownerReference({ name: cluster, uid: uidOf(owner) })];
    const labels = operatorLabels(cluster);
    const metadata = { name: this.name, namespace, resourceVersion, labels, ownerReferences };
    const data = { [recordKey]: JSON.stringify(record) };
    return saveObject(this.options, 'configmaps', { apiVersion: 'v1', kind: 'ConfigMap', metadata, data });
  }
}
