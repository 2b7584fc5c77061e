/**
 * Performs the operator's writes to a cluster's Kubernetes objects. Plans are computed from a watch cache
 * that may be stale, so each destructive action first rechecks its preconditions against the API server, and
 * is conditional on the resource version or UID that it checked.
 */
import type { RingLoadOutcome } from '../ports.js';
import type { ApiObject, StatefulSet, Volume, VolumeClaim } from './api/api-objects.js';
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
import { parseKvorumCluster } from './objects/cluster-spec.js';
import type { DesiredObject } from './objects/desired-objects.js';
import { clusterObjectNames } from './objects/object-names.js';
import {
  replicaHostOrdinals,
  restartAnnotation,
  type ObservedState,
  type PodRestartTarget,
} from './objects/observed-state.js';
import type { PvcMetadataPatch } from './plans/plan-pvc-metadata.js';
import type { RolloutStep } from './plans/plan-rollout.js';
import type { UnusedPvc } from './plans/plan-unused-pvcs.js';
import type { ScalePlan } from './plans/plan-scale.js';
import type { VolumeExpansion } from './plans/plan-volume-expansion.js';
import { isVolumeBoundToNode, type LostVolume } from './plans/plan-lost-volumes.js';
import type { PodNotReadyUpdate } from './plans/plan-pod-readiness.js';
import {
  collectionPath,
  nodePath,
  objectPath,
  persistentVolumePath,
  type Resource,
} from './api/resource-paths.js';
import { getObject } from './object-requests.js';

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
}

const done: ApiWriteOutcome = { type: 'done', reason: '' };
const retry = (reason: string): ApiWriteOutcome => ({ type: 'retry', reason });

export interface ClusterObjectWriterOptions extends ClusterContext {
  loadRing: (done: (result: RingLoadOutcome) => void) => void;
}

export class ClusterObjectWriter {
  constructor(private readonly options: ClusterObjectWriterOptions) {}

  /** Creates or updates an object. `applied` is the stored object, or null if the request failed. */
  async apply({
    resource,
    name,
    body,
  }: DesiredObject): Promise<{ outcome: ApiWriteOutcome; applied: ApiObject | null }> {
    const response = await this.send(serverSideApplyRequest(this.path(resource, name), body));
    const applied = response.type === 'done' ? (response.body as ApiObject) : null;
    // The status 500 reports a misspelled field or an unreachable admission webhook, both of which last.
    const outcome = toApiWriteOutcome(response);
    return { outcome: hasErrorStatus(response, 500) ? { ...outcome, type: 'refused' } : outcome, applied };
  }

  /**
   * Creates or updates the workers' StatefulSet, unless it has changed since the plan was computed. Scales
   * down only if the workers to be removed store no partition replicas.
   */
  async applyStatefulSet(
    desired: DesiredObject,
    observation: ObservedState,
    scale: ScalePlan,
  ): Promise<{ outcome: ApiWriteOutcome; applied: StatefulSet | null }> {
    const read = getObject(this.options, 'statefulsets', desired.name);
    const [current, problem] = await Promise.all([read, this.recheckCluster(observation)]);
    const notApplied = (outcome: ApiWriteOutcome) => ({ outcome, applied: null });
    if (problem !== '') return notApplied(retry(problem));
    const absent = isNotFound(current, desired.name);
    if (!absent && current.type !== 'done') return notApplied(retry(describeApiFailure(current)));
    const actual = current.type === 'done' ? (current.body as StatefulSet) : null;
    const observed = observation.statefulSet;
    if ((actual?.metadata?.uid ?? '') !== (observed?.metadata?.uid ?? ''))
      return notApplied(retry('the StatefulSet was created or deleted concurrently'));
    if ((actual?.spec?.replicas ?? 0) !== (observed?.spec?.replicas ?? 0))
      return notApplied(retry('the StatefulSet was scaled concurrently'));
    if (scale.shrinks) {
      const remaining = await this.recheckDrained(scale.replicas);
      if (remaining !== '') return notApplied(retry(remaining));
    }
    const { resourceVersion } = actual?.metadata ?? {};
    const body = { ...desired.body, metadata: { ...desired.body.metadata, resourceVersion } };
    return this.apply({ ...desired, body });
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
      (unused.type === 'drained' ? await this.recheckDrained(unused.ordinal) : '');
    if (problem !== '') return retry(problem);
    const outcome = await this.deleteIf('persistentvolumeclaims', claim, { uid, resourceVersion });
    const pod = unused.type === 'unbound' ? unused.pod : null;
    return outcome.type === 'done' && pod !== null ? this.deletePod(pod) : outcome;
  }

  async applyRolloutStep(step: RolloutStep, observation: ObservedState): Promise<ApiWriteOutcome> {
    if (step.type !== 'deletePod')
      return this.writeRestartTarget(observation, step.type === 'select' ? step.target : null);
    const problem =
      (await this.recheckCluster(observation)) || (await this.recheckRestartTarget(observation));
    if (problem !== '') return retry(problem);
    const { id, uid, resourceVersion } = step;
    return this.deleteIf('pods', id, { uid, resourceVersion });
  }

  async expandVolume({ claim, to }: VolumeExpansion): Promise<ApiWriteOutcome> {
    const path = this.path('persistentvolumeclaims', claim);
    const body = { spec: { resources: { requests: { storage: to } } } };
    return this.write(mergePatchRequest(path, body));
  }

  async patchPvcMetadata({ claim, metadata }: PvcMetadataPatch): Promise<ApiWriteOutcome> {
    const path = this.path('persistentvolumeclaims', claim);
    return this.write(mergePatchRequest(path, { metadata }));
  }

  /**
   * Replaces a worker's volume that was lost together with its node. After confirming the loss with the API
   * server, deletes the PVC and then the pod. This order ensures that the replacement pod gets a new PVC.
   */
  async replaceVolume(lost: LostVolume, observation: ObservedState): Promise<ApiWriteOutcome> {
    const problem = (await this.recheckCluster(observation)) || (await this.recheckNodeDeleted(lost.node));
    if (problem !== '') return retry(problem);
    const kept = await this.recheckVolumeLost(lost);
    if (kept !== null) return kept;
    const { claim, claimUid, worker, podUid } = lost;
    const gone = await this.deleteIf('persistentvolumeclaims', claim, { uid: claimUid });
    return gone.type === 'done' ? this.deleteIf('pods', worker, { uid: podUid }) : gone;
  }

  /**
   * Confirms with the API server that a worker's volume is lost, before its PVC is deleted. A volume is lost
   * if it no longer exists or is tied to the deleted `node`.
   *
   * @returns Null if the volume is lost, an `unneeded` outcome if other nodes can attach it, or a failure
   *   outcome if a read fails.
   */
  private async recheckVolumeLost({ claim, node }: LostVolume): Promise<ApiWriteOutcome | null> {
    const found = await getObject(this.options, 'persistentvolumeclaims', claim);
    if (found.type !== 'done') return toApiWriteOutcome(found);
    const { volumeName = '' } = (found.body as VolumeClaim).spec ?? {};
    if (volumeName === '') return null;
    const volume = await this.send({ method: 'GET', path: persistentVolumePath(volumeName) });
    if (isNotFound(volume, volumeName)) return null;
    if (volume.type !== 'done') return toApiWriteOutcome(volume);
    return isVolumeBoundToNode(node, volume.body as Volume) ? null : { type: 'unneeded', reason: '' };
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

  private deleteIf(
    resource: Resource,
    name: string,
    preconditions: { uid: string; resourceVersion?: string },
    options: { propagationPolicy?: 'Orphan' } = {},
  ): Promise<ApiWriteOutcome> {
    const body = { apiVersion: 'v1', kind: 'DeleteOptions', preconditions, ...options };
    return this.write({ method: 'DELETE', path: this.path(resource, name), body });
  }

  private async recheckNodeDeleted(node: string): Promise<string> {
    const response = await this.send({ method: 'GET', path: nodePath(node) });
    return isNotFound(response, node) ? '' : `cannot confirm that node ${node} was deleted`;
  }

  private writeRestartTarget({ statefulSet }: ObservedState, target: PodRestartTarget | null) {
    const { name = '', resourceVersion = '' } = statefulSet?.metadata ?? {};
    const annotations = { [restartAnnotation]: target === null ? null : `${target.pod}/${target.uid}` };
    const path = this.path('statefulsets', name);
    return this.write(mergePatchRequest(path, { metadata: { resourceVersion, annotations } }));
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

  private async recheckDrained(replicas: number): Promise<string> {
    const result = await new Promise<RingLoadOutcome>((resolve) => this.options.loadRing(resolve));
    if (result.status !== 'loaded') return 'the ring cannot be read';
    const names = clusterObjectNames(this.options.cluster);
    const remaining = [...replicaHostOrdinals(names, result.record)].filter((ordinal) => ordinal >= replicas);
    return remaining.length === 0 ? '' : `${names.workers}-${Math.max(...remaining)} still has replicas`;
  }

  private path(resource: Resource, name: string): string {
    return objectPath(resource, this.options.namespace, name);
  }

  private async write(request: ApiRequest): Promise<ApiWriteOutcome> {
    return toApiWriteOutcome(await this.send(request));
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
