/**
 * Performs the operator's writes to a cluster's Kubernetes objects. Plans are computed from a watch cache
 * that may be stale, so each destructive action first rechecks its preconditions against the API server, and
 * is conditional on the resource version or UID that it checked.
 */
import { replicaHostingWorkers } from '../../core/control/ring/membership.js';
import {
  apiListItems,
  isTerminating,
  nameOf,
  uidOf,
  type ApiList,
  type ApiObject,
  type StatefulSet,
} from './api/api-objects.js';
import {
  describeApiFailure,
  isNotFound,
  serverSideApplyRequest,
  mergePatchRequest,
  hasErrorStatus,
  isPermanentFailure,
  type ApiResponse,
  type ApiRequest,
  type ClusterContext,
} from './api/api-transport.js';
import { type KvorumCluster, parseKvorumCluster } from './objects/cluster-spec.js';
import type { DesiredObject } from './objects/desired-objects.js';
import {
  clusterObjectNames,
  formatLabelSelector,
  leavingLabel,
  workerSelector,
} from './objects/object-names.js';
import { replicaHostOrdinals, restartAnnotation, type ObservedState } from './objects/observed-state.js';
import type { PvcMetadataPatch } from './plans/plan-pvc-metadata.js';
import type { RolloutStep } from './plans/plan-rollout.js';
import type { UnusedPvc } from './plans/plan-unused-pvcs.js';
import type { ScalePlan } from './plans/plan-scale.js';
import type { VolumeExpansion } from './plans/plan-volume-expansion.js';
import type { Replacement } from './plans/plan-replacement.js';
import type { PodNotReadyUpdate } from './plans/plan-pod-readiness.js';
import { collectionPath, nodePath, objectPath, type Resource } from './api/resource-paths.js';
import { getObject } from './object-requests.js';
import type { RingRecord } from '../../core/ring/ring-record.js';

/**
 * The result of an action.
 *
 * - `retry`: the cache was stale or the failure is transient; retry.
 * - `refused`: the API server rejected the request permanently.
 * - `unneeded`: a fresh read showed that the action is not required.
 */
export interface ApiWriteOutcome {
  type: 'done' | 'retry' | 'refused' | 'unneeded';
  reason: string;
  /** The stored object, after it was created or updated successfully. */
  applied?: ApiObject;
}

const done: ApiWriteOutcome = { type: 'done', reason: '' };
const retry = (reason: string): ApiWriteOutcome => ({ type: 'retry', reason });

export interface ClusterObjectWriterOptions extends ClusterContext {
  /** Reads the persisted ring. Returns null if it is missing or cannot be read. */
  loadRing: (cluster: KvorumCluster) => Promise<RingRecord | null>;
}

export class ClusterObjectWriter {
  constructor(private readonly options: ClusterObjectWriterOptions) {}

  /** Creates or updates an object. If `resourceVersion` is given, the stored object must have that version. */
  async apply({ resource, name, body }: DesiredObject, resourceVersion?: string): Promise<ApiWriteOutcome> {
    const metadata = { ...body.metadata, resourceVersion };
    const path = this.path(resource, name);
    const response = await this.send(serverSideApplyRequest(path, { ...body, metadata }));
    if (response.type === 'done') return { ...done, applied: response.body as ApiObject };
    // The status 500 reports a misspelled field or an unreachable admission webhook, both of which last.
    const outcome = toApiWriteOutcome(response);
    return hasErrorStatus(response, 500) ? { ...outcome, type: 'refused' } : outcome;
  }

  /**
   * Creates or updates the workers' StatefulSet, unless it has changed since the plan was computed. Scales
   * down only if the workers to be removed store no partition replicas.
   */
  async applyStatefulSet(
    desired: DesiredObject,
    observation: ObservedState,
    scale: ScalePlan,
  ): Promise<ApiWriteOutcome> {
    const read = getObject(this.options, 'statefulsets', desired.name);
    const [current, problem] = await Promise.all([read, this.recheckCluster(observation)]);
    if (problem !== '') return retry(problem);
    const absent = isNotFound(current, desired.name);
    if (!absent && current.type !== 'done') return retry(describeApiFailure(current));
    const actual = current.type === 'done' ? (current.body as StatefulSet) : null;
    const observed = observation.statefulSet;
    if ((actual?.metadata?.uid ?? '') !== (observed?.metadata?.uid ?? ''))
      return retry('the StatefulSet was created or deleted concurrently');
    if ((actual?.spec?.replicas ?? 0) !== (observed?.spec?.replicas ?? 0))
      return retry('the StatefulSet was scaled concurrently');
    if (scale.shrinks) {
      const remaining = await this.recheckDrained(observation, scale.replicas);
      if (remaining !== '') return retry(remaining);
    }
    return this.apply(desired, actual?.metadata?.resourceVersion);
  }

  /**
   * Deletes the workers' StatefulSet. Its pods keep running, and the next StatefulSet adopts them. Nothing is
   * deleted if the API server would reject `replacement`, because failed pods would then not be recreated.
   */
  async deleteStatefulSetOnly(
    observation: ObservedState,
    replacement: DesiredObject,
  ): Promise<ApiWriteOutcome> {
    const path = collectionPath('statefulsets', this.options.namespace);
    const query = { dryRun: 'All', fieldValidation: 'Strict' };
    const response = await this.send({ method: 'POST', path, query, body: replacement.body });
    const trial = toApiWriteOutcome(response);
    // The name is checked after validation and admission. The deletion frees both the name and the quota.
    const isAcceptable = hasErrorStatus(response, 409) || trial.reason.includes('exceeded quota');
    if (trial.type !== 'done' && !isAcceptable)
      return hasErrorStatus(response, 500) ? { ...trial, type: 'refused' } : trial;
    const problem = await this.recheckCluster(observation);
    if (problem !== '') return retry(problem);
    const { name = '', uid = '' } = observation.statefulSet?.metadata ?? {};
    return this.deleteIf('statefulsets', name, { uid }, { propagationPolicy: 'Orphan' });
  }

  deletePod({ name, uid }: { name: string; uid: string }): Promise<ApiWriteOutcome> {
    return this.deleteIf('pods', name, { uid });
  }

  /**
   * Deletes a PVC unless it has changed since it was observed, as it does when it is bound. The PVC of a
   * removed worker is deleted only if the persisted ring confirms that the worker stores no replicas.
   */
  async deleteUnusedPvc(unused: UnusedPvc, observation: ObservedState): Promise<ApiWriteOutcome> {
    const { claim, uid, resourceVersion } = unused;
    const problem =
      (await this.recheckCluster(observation)) ||
      (unused.type === 'drained' ? await this.recheckDrained(observation, unused.ordinal) : '');
    if (problem !== '') return retry(problem);
    const outcome = await this.deleteIf('persistentvolumeclaims', claim, { uid, resourceVersion });
    const pod = unused.type === 'unbound' ? unused.pod : null;
    return outcome.type === 'done' && pod !== null ? this.deletePod(pod) : outcome;
  }

  async applyRolloutStep(step: RolloutStep, observation: ObservedState): Promise<ApiWriteOutcome> {
    if (step.type !== 'deletePod')
      return this.annotateStatefulSet(
        observation,
        restartAnnotation,
        step.type === 'select' ? `${step.target.pod}/${step.target.uid}` : null,
      );
    const problem =
      (await this.recheckCluster(observation)) || (await this.recheckRestartTarget(observation));
    if (problem !== '') return retry(problem);
    const { id, uid, resourceVersion } = step;
    return this.deleteIf('pods', id, { uid, resourceVersion });
  }

  expandVolume({ claim, to }: VolumeExpansion): Promise<ApiWriteOutcome> {
    const resources = { requests: { storage: to } };
    return this.patch('persistentvolumeclaims', claim, { spec: { resources } });
  }

  patchPvcMetadata({ claim, metadata }: PvcMetadataPatch): Promise<ApiWriteOutcome> {
    return this.patch('persistentvolumeclaims', claim, { metadata });
  }

  /**
   * Deletes a worker's PVC, unless it is kept, and then its pod. This order ensures that the next pod gets a new
   * PVC. The API server must first confirm that the volume is lost or stores no replicas.
   */
  async replaceWorker(
    { worker, keepsVolume, lostNode }: Replacement,
    observation: ObservedState,
  ): Promise<ApiWriteOutcome> {
    const { id, uid, claim, pod } = worker;
    const outdated = await this.recheckCluster(observation);
    if (outdated !== '') return retry(outdated);
    if (!keepsVolume && claim !== null) {
      const problem = await (lostNode === undefined
        ? this.recheckVacated(observation, worker)
        : this.recheckNodeDeleted(lostNode));
      if (problem !== '') return retry(problem);
      const preconditions = { uid: uidOf(claim), resourceVersion: claim.metadata?.resourceVersion ?? '' };
      const outcome = await this.deleteIf('persistentvolumeclaims', nameOf(claim), preconditions);
      if (outcome.type !== 'done' || pod === null) return outcome;
    }
    return this.deletePod({ name: id, uid });
  }

  labelPod(name: string, isLeaving: boolean): Promise<ApiWriteOutcome> {
    const labels = { [leavingLabel]: isLeaving ? 'true' : null };
    return this.patch('pods', name, { metadata: { labels } });
  }

  /**
   * Applies a PodDisruptionBudget that allows more evictions, unless a pod was evicted since the observation. An
   * eviction either changes the budget's resource version or is visible in the pods that are read here.
   */
  async grantEvictions(budget: DesiredObject, { cluster, pods, budgets }: ObservedState) {
    const path = collectionPath('pods', cluster.namespace);
    const query = { labelSelector: formatLabelSelector(workerSelector(cluster.name)) };
    const response = await this.send({ method: 'GET', path, query, metadataOnly: true });
    if (response.type !== 'done') return toApiWriteOutcome(response);
    const running = (all: readonly ApiObject[]) => all.filter((pod) => !isTerminating(pod)).map(uidOf);
    const actual = new Set(running(apiListItems(response.body as ApiList)));
    if (!running(pods).every((uid) => actual.has(uid))) return retry('a worker pod was deleted concurrently');
    return this.apply(budget, budgets?.[0]?.metadata?.resourceVersion);
  }

  deleteBudget(budget: ApiObject): Promise<ApiWriteOutcome> {
    return this.deleteIf('poddisruptionbudgets', nameOf(budget), { uid: uidOf(budget) });
  }

  /**
   * Marks a pod as not ready. Does nothing if the pod has changed since it was observed, so that a newer
   * status from the kubelet is not overwritten.
   */
  async markNotReady({ pod, resourceVersion, conditions }: PodNotReadyUpdate): Promise<ApiWriteOutcome> {
    const path = `${this.path('pods', pod)}/status`;
    const body = { metadata: { resourceVersion }, status: { conditions } };
    const response = await this.send(mergePatchRequest(path, body));
    // The permission is optional. Without it, Kubernetes marks the pod when it detects the node failure.
    return hasErrorStatus(response, 403) ? { type: 'unneeded', reason: '' } : toApiWriteOutcome(response);
  }

  private async deleteIf(
    resource: Resource,
    name: string,
    preconditions: { uid: string; resourceVersion?: string },
    options: { propagationPolicy?: 'Orphan' } = {},
  ): Promise<ApiWriteOutcome> {
    const body = { apiVersion: 'v1', kind: 'DeleteOptions', preconditions, ...options };
    return toApiWriteOutcome(await this.send({ method: 'DELETE', path: this.path(resource, name), body }));
  }

  private async recheckNodeDeleted(node: string): Promise<string> {
    const response = await this.send({ method: 'GET', path: nodePath(node) });
    return isNotFound(response, node) ? '' : `cannot confirm that node ${node} was deleted`;
  }

  /** Sets or removes an annotation, unless the StatefulSet has changed since it was observed. */
  annotateStatefulSet({ statefulSet }: ObservedState, key: string, value: string | null) {
    const { name = '', resourceVersion = '' } = statefulSet?.metadata ?? {};
    const annotations = { [key]: value };
    return this.patch('statefulsets', name, { metadata: { resourceVersion, annotations } });
  }

  /**
   * Rereads the KvorumCluster from the API server. Returns why a plan based on the cached object is no longer
   * valid, or '' if it still is.
   */
  private async recheckCluster({ cluster }: ObservedState): Promise<string> {
    const response = await getObject(this.options, 'kvorumclusters', this.options.cluster);
    if (response.type !== 'done') return describeApiFailure(response);
    const now = parseKvorumCluster(response.body as ApiObject, null);
    if (now.uid !== cluster.uid || now.deleted) return 'the KvorumCluster was recreated or is being deleted';
    return now.generation === cluster.generation ? '' : 'the KvorumCluster was changed';
  }

  /**
   * Confirms with the API server that the pod selected for a rolling restart is still the selected one. The
   * selection is stored in an annotation on the workers' StatefulSet. Returns '' if it is unchanged, and
   * otherwise the reason why the pod must not be deleted.
   */
  private async recheckRestartTarget({ statefulSet }: ObservedState): Promise<string> {
    const { name = '' } = statefulSet?.metadata ?? {};
    const response = await getObject(this.options, 'statefulsets', name);
    if (response.type !== 'done') return describeApiFailure(response);
    const now = (response.body as StatefulSet).metadata?.annotations?.[restartAnnotation];
    const observed = statefulSet?.metadata?.annotations?.[restartAnnotation];
    return now === observed ? '' : 'another pod was selected for the restart';
  }

  private async recheckDrained({ cluster }: ObservedState, replicas: number): Promise<string> {
    const ring = await this.options.loadRing(cluster);
    if (ring === null) return 'the ring cannot be read';
    const names = clusterObjectNames(this.options.cluster);
    const remaining = [...replicaHostOrdinals(names, ring)].filter((ordinal) => ordinal >= replicas);
    return remaining.length === 0 ? '' : `${names.workers}-${Math.max(...remaining)} still has replicas`;
  }

  /** Returns '' if the persisted ring confirms that a worker stores no replicas and will receive none. */
  private async recheckVacated({ cluster }: ObservedState, { id }: Replacement['worker']): Promise<string> {
    const ring = await this.options.loadRing(cluster);
    if (ring === null) return 'the ring cannot be read';
    const isInUse = ring.members[id]?.state === 'active' || replicaHostingWorkers(ring).has(id);
    return isInUse ? `${id} is still in use` : '';
  }

  private path(resource: Resource, name: string): string {
    return objectPath(resource, this.options.namespace, name);
  }

  private async patch(resource: Resource, name: string, body: object): Promise<ApiWriteOutcome> {
    return toApiWriteOutcome(await this.send(mergePatchRequest(this.path(resource, name), body)));
  }

  private send(request: ApiRequest): Promise<ApiResponse> {
    return this.options.transport.request(request);
  }
}

/** Maps an API response to an outcome. A 4xx status is permanent, except for 404, 408, 409 and 429. */
export function toApiWriteOutcome(response: ApiResponse): ApiWriteOutcome {
  if (response.type === 'done') return done;
  const isPermanent = isPermanentFailure(response) && !hasErrorStatus(response, 404);
  return { type: isPermanent ? 'refused' : 'retry', reason: describeApiFailure(response) };
}
