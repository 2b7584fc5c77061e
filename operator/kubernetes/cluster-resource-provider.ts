/**
 * Reads the KvorumCluster object for the rest of the operator, and writes its status.
 *
 * If an outdated CRD is installed, the API server omits the spec fields that this CRD does not define. This
 * module fills them in from a saved copy of the spec (see `objects/last-complete-spec.ts`).
 *
 * The copy is stored in a dedicated ConfigMap. It cannot share the ConfigMap of the ring configuration, which
 * is created only after the workers have started. Extra writes to that ConfigMap would also conflict with the
 * ring updates of a failover.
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
   * True if the operator must neither apply the spec nor write the status, because spec fields may be
   * missing. This happens if the installed CRD is outdated, or if the operator cannot read the ConfigMap in
   * which it saves a copy of the spec.
   */
  isSuspended: boolean;
  /**
   * Whether the spec is known to contain all fields that the user has set. An outdated CRD makes the API
   * server omit newer fields. This is false if that may have happened and the operator has no saved copy of
   * the spec.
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
   * The API server's error from the last attempt to write `status.schema` of the KvorumCluster, or '' if
   * there was none. The operator writes that field to detect an outdated CRD, which does not define it.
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
    if ('problem' in stored) {
      this.useWithoutRecord(response.body as ApiObject, stored.problem);
      return;
    }
    const object = await this.ensureMarker(response.body as ApiObject, stored);
    if (object === null) return;
    this.readProblem = '';
    this.readAt = timers.now();
    // Restoring the CRD changes no resource version, so the watch would keep its pruned copy.
    if (hasSchemaMarker(object, revision) && !hasSchemaMarker(cached, revision)) watch.relist();
    this.options.refreshed();
  }

  /**
   * Patches the status of the KvorumCluster. The API server rejects the patch in two cases, both by design:
   *
   * - The installed CRD is outdated. Any write would then permanently delete the spec fields that this CRD
   *   does not define.
   * - The object has changed since it was read. The patch sets `status.schema`, which declares that no spec
   *   fields are missing, and that may no longer be true.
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
   * Fallback for when the ConfigMap with the saved copy of the spec is unreadable. Makes `object` the current
   * KvorumCluster anyway, so that the controller can still run and perform failovers. The ConfigMap is left
   * untouched, because it may hold the only copy of spec fields that an outdated CRD removed.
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
   * Saves a copy of the KvorumCluster's spec, and then adds the marker field `status.schema.revisionN` if it
   * is missing. An outdated CRD removes this marker along with newer spec fields, which lets the operator
   * detect the loss. Returns the latest object, or null if saving the copy must be retried.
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
   * Caches `object` as the current KvorumCluster, and saves a copy of its spec to a ConfigMap if the spec has
   * changed. Returns false, without caching the object, if the ConfigMap write conflicts or gets no response.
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
