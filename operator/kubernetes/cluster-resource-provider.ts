/**
 * Reads the KvorumCluster object for the rest of the operator, and writes its status.
 *
 * If an outdated CRD is installed, the API server omits the spec fields that this CRD does not define, and any
 * write deletes them permanently. This is called pruning, and it looks the same as a user removing the fields.
 * To detect it without permission to read the CRD, the operator writes a marker, `status.schema.revisionN`,
 * which only CRDs of revision N or later define. Changes are suspended while the marker is missing.
 */
import { isTerminating, uidOf, type ApiObject } from './api/api-objects.js';
import {
  describeApiFailure,
  isPermanentFailure,
  type ApiResponse,
  type ClusterContext,
} from './api/api-transport.js';
import type { ListWatch } from './api/list-watch.js';
import { patchStatus, getObject } from './object-requests.js';
import { asObject } from './objects/untrusted-fields.js';

export interface ClusterResourceProviderOptions extends ClusterContext {
  /** The schema revision of the KvorumCluster CRD that this operator was built for. */
  revision: number;
  watch: ListWatch<ApiObject>;
  /** Called after each successful read of the KvorumCluster. */
  refreshed: () => void;
}

export interface ClusterResource {
  object: ApiObject;
  /** True if the CRD may be outdated. The operator must then neither apply the spec nor write the status. */
  isSuspended: boolean;
  /** Whether the spec was read under a current CRD, so that none of its fields are hidden. */
  isComplete: boolean;
}

/**
 * Interval at which the KvorumCluster is reread, in milliseconds. A CRD change can alter its fields without
 * causing a watch event.
 */
const rereadMs = 5_000;
/** Time for which a read counts as recent, in milliseconds. It allows for a slow or failed reread. */
const recentMs = 3 * rereadMs;

export class ClusterResourceProvider {
  /**
   * The API server's error from the last attempt to write `status.schema` of the KvorumCluster, or '' if
   * there was none. The operator writes that field to detect an outdated CRD, which does not define it.
   */
  markerProblem = '';
  private latest: ApiObject | null = null;
  /** Whether the last read returned the marker. */
  private isMarked = false;
  private readAt = -Infinity;
  /** The result of the last successful read, which an outdated CRD may have pruned. */
  private lastRead: { object: ApiObject; sentAt: number } | null = null;

  constructor(private readonly options: ClusterResourceProviderOptions) {}

  /**
   * Discards the cached KvorumCluster. Call it when this operator becomes active, because another operator
   * may have made changes in the meantime.
   */
  reset(): void {
    this.latest = null;
    this.lastRead = null;
  }

  /** Makes the next {@link refresh} read from the API server. */
  invalidate(): void {
    this.readAt = -Infinity;
  }

  /** Returns the cluster, or null if it does not exist or has not been read yet. */
  current(): ClusterResource | null {
    const { latest } = this;
    const cached = this.options.watch.get(this.options.cluster);
    if (cached === undefined || latest === null || uidOf(cached) !== uidOf(latest)) return null;
    const metadata = { ...cached.metadata, generation: latest.metadata?.generation ?? 0 };
    return {
      object: { ...cached, metadata, spec: asObject(latest).spec } as ApiObject,
      isSuspended: !this.isMarked || !this.hasMarker(cached),
      isComplete: this.hasMarker(latest),
    };
  }

  /** Returns the spec exactly as last read, or null if that read is not recent or the watch has seen a later spec. */
  recentSpec(): unknown {
    const { watch, cluster, timers } = this.options;
    if (this.lastRead === null || timers.now() - this.lastRead.sentAt >= recentMs) return null;
    const { object } = this.lastRead;
    const watched = watch.get(cluster)?.metadata?.generation ?? Infinity;
    return watched <= (object.metadata?.generation ?? 0) ? asObject(object).spec : null;
  }

  /**
   * Rereads the KvorumCluster. After a failure, the result of the previous read stays in effect.
   *
   * @param mayWrite - If false, a missing marker is left to the active operator.
   */
  async refresh(mayWrite = true): Promise<void> {
    const { timers, cluster, watch } = this.options;
    const cached = watch.get(cluster);
    if (cached === undefined || isTerminating(cached) || this.isFresh(cached)) return;
    const sentAt = timers.now();
    const response = await getObject(this.options, 'kvorumclusters', cluster);
    if (response.type !== 'done') return;
    const found = response.body as ApiObject;
    const object = mayWrite ? await this.ensureMarker(found) : found;
    this.isMarked = this.hasMarker(object);
    if (this.isMarked) this.markerProblem = '';
    // An unchanged spec is not replaced by a copy in which an outdated CRD may hide fields.
    if (this.isMarked || !this.isLatestGeneration(object)) this.latest = object;
    this.readAt = timers.now();
    this.lastRead = { object, sentAt };
    // Restoring the CRD changes no resource version, so the watch would keep its pruned copy.
    if (this.isMarked && !this.hasMarker(cached)) watch.relist();
    this.options.refreshed();
  }

  /**
   * Patches the status of the KvorumCluster. The API server rejects the patch if the object has changed since
   * it was read, or if the CRD is outdated, in which case the write would prune the spec.
   */
  writeStatus({ metadata }: ApiObject, status: object): Promise<ApiResponse> {
    const { cluster, revision } = this.options;
    const body = {
      metadata: { resourceVersion: metadata?.resourceVersion ?? '' },
      status: { ...status, schema: { [`revision${revision}`]: true } },
    };
    // An outdated CRD does not define the marker, so strict validation rejects the request.
    return patchStatus(this.options, 'kvorumclusters', cluster, body, { fieldValidation: 'Strict' });
  }

  private hasMarker(object: ApiObject): boolean {
    const { schema } = asObject(asObject(object).status);
    return asObject(schema)[`revision${this.options.revision}`] === true;
  }

  private isLatestGeneration({ metadata }: ApiObject): boolean {
    const latest = this.latest?.metadata;
    return metadata?.uid === latest?.uid && metadata?.generation === latest?.generation;
  }

  private isFresh(cached: ApiObject): boolean {
    return (
      this.current()?.isSuspended === false &&
      this.isLatestGeneration(cached) &&
      this.options.timers.now() - this.readAt < rereadMs
    );
  }

  /** Writes the marker if it is missing. Returns the updated object, or `object` if the write fails. */
  private async ensureMarker(object: ApiObject): Promise<ApiObject> {
    if (this.hasMarker(object)) return object;
    const response = await this.writeStatus(object, {});
    if (isPermanentFailure(response)) this.markerProblem = describeApiFailure(response);
    return response.type === 'done' ? (response.body as ApiObject) : object;
  }
}
