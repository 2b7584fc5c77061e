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
  applyRequest,
  patchRequest,
  type ApiResponse,
  type ApiRequest,
  type ApiTransport,
} from './api/api-transport.js';
import { parseKvorumCluster } from './objects/cluster-spec.js';
import type { DesiredObject } from './objects/desired-objects.js';
import { veleroExcludeLabels } from './objects/velero.js';
import { objectNames } from './objects/object-names.js';
import {
  replicaHostOrdinals,
  restartAnnotation,
  type ObservedState,
  type RestartTarget,
} from './objects/observed-state.js';
import type { RolloutStep } from './plans/plan-rollout.js';
import type { ScalePlan } from './plans/plan-scale.js';
import type { VolumeExpansion } from './plans/plan-volume-expansion.js';
import { isVolumeBoundToNode, type LostVolume } from './plans/plan-lost-volumes.js';
import type { PodNotReadyUpdate } from './plans/plan-pod-readiness.js';
import { nodePath, objectPath, volumePath, type Resource } from './api/resource-paths.js';

/**
 * The result of an action.
 *
 * - `retry`: the cache was stale or the failure is transient; retry.
 * - `refused`: the API server rejected the request permanently.
 * - `unneeded`: a fresh read showed that the action is not required.
 */
export interface ActionOutcome {
  type: 'done' | 'later' | 'refused' | 'unneeded';
  reason: string;
}

const done: ActionOutcome = { type: 'done', reason: '' };
const retry = (reason: string): ActionOutcome => ({ type: 'later', reason });

export interface ClusterActionsOptions {
  transport: ApiTransport;
  namespace: string;
  cluster: string;
  loadRing: (done: (result: RingLoadOutcome) => void) => void;
}

export class ClusterActions {
  constructor(private readonly options: ClusterActionsOptions) {}

  async apply({ resource, name, body }: DesiredObject): Promise<ActionOutcome> {
    const path = this.path(resource, name);
    return this.write(applyRequest(path, body));
  }

  /**
   * Creates or updates the workers' StatefulSet, unless it has changed since the plan was computed. Scales
   * down only if the workers to be removed store no partition replicas.
   */
  async applyStatefulSet(
    desired: DesiredObject,
    observation: ObservedState,
    scale: ScalePlan,
  ): Promise<{ outcome: ActionOutcome; applied: StatefulSet | null }> {
    const path = this.path('statefulsets', desired.name);
    const [current, problem] = await Promise.all([
      this.send({ method: 'GET', path }),
      this.recheckCluster(observation),
    ]);
    const notApplied = (outcome: ActionOutcome) => ({ outcome, applied: null });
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
    const body = resourceVersion === undefined ? desired.body : withVersion(desired.body, resourceVersion);
    const response = await this.send(applyRequest(path, body));
    return {
      outcome: toActionOutcome(response),
      applied: response.type === 'done' ? (response.body as StatefulSet) : null,
    };
  }

  async applyRolloutStep(step: RolloutStep, observation: ObservedState): Promise<ActionOutcome> {
    switch (step.type) {
      case 'mark':
        return this.writeRestartTarget(observation, step.mark);
      case 'unmark':
        return this.writeRestartTarget(observation, null);
      case 'deletePod': {
        const problem =
          (await this.recheckCluster(observation)) || (await this.recheckRestartTarget(observation));
        if (problem !== '') return retry(problem);
        const { id, uid, resourceVersion } = step;
        return this.deleteIf('pods', id, { uid, resourceVersion });
      }
    }
  }

  async expandVolume({ claim, to }: VolumeExpansion): Promise<ActionOutcome> {
    const path = this.path('persistentvolumeclaims', claim);
    const body = { spec: { resources: { requests: { storage: to } } } };
    return this.write(patchRequest(path, body));
  }

  async excludeFromVelero(claim: string): Promise<ActionOutcome> {
    const path = this.path('persistentvolumeclaims', claim);
    return this.write(patchRequest(path, { metadata: { labels: veleroExcludeLabels } }));
  }

  /** Deletes the PVC and then the pod. This order ensures that the replacement pod gets a new PVC. */
  async replaceVolume(lost: LostVolume, observation: ObservedState): Promise<ActionOutcome> {
    const problem = (await this.recheckCluster(observation)) || (await this.recheckNodeDeleted(lost.node));
    if (problem !== '') return retry(problem);
    const kept = await this.recheckVolumeLost(lost);
    if (kept !== null) return kept;
    const { claim, claimUid, worker, podUid } = lost;
    const gone = await this.deleteIf('persistentvolumeclaims', claim, { uid: claimUid });
    return gone.type === 'done' ? this.deleteIf('pods', worker, { uid: podUid }) : gone;
  }

  /**
   * Checks with the API server that a volume was really lost together with its node. Returns null if so, and
   * otherwise the outcome to report instead of replacing the volume. A volume that other nodes can attach is
   * not lost: its pod is only waiting for a node with free capacity.
   */
  private async recheckVolumeLost({ claim, node }: LostVolume): Promise<ActionOutcome | null> {
    const path = this.path('persistentvolumeclaims', claim);
    const found = await this.send({ method: 'GET', path });
    if (found.type !== 'done') return toActionOutcome(found);
    const { volumeName = '' } = (found.body as VolumeClaim).spec ?? {};
    if (volumeName === '') return null;
    const volume = await this.send({ method: 'GET', path: volumePath(volumeName) });
    if (isNotFound(volume, volumeName)) return null;
    if (volume.type !== 'done') return toActionOutcome(volume);
    return isVolumeBoundToNode(node, volume.body as Volume) ? null : { type: 'unneeded', reason: '' };
  }

  /**
   * Marks a pod as not ready. Does nothing if the pod has changed since it was observed, so that a newer
   * status from the kubelet is not overwritten.
   */
  async markNotReady({ pod, resourceVersion, conditions }: PodNotReadyUpdate): Promise<ActionOutcome> {
    const path = `${this.path('pods', pod)}/status`;
    return this.write(patchRequest(path, { metadata: { resourceVersion }, status: { conditions } }));
  }

  private async deleteIf(
    resource: Resource,
    name: string,
    preconditions: { uid: string; resourceVersion?: string },
  ): Promise<ActionOutcome> {
    const path = this.path(resource, name);
    const body = { apiVersion: 'v1', kind: 'DeleteOptions', preconditions };
    return this.write({ method: 'DELETE', path, body });
  }

  private async recheckNodeDeleted(node: string): Promise<string> {
    const response = await this.send({ method: 'GET', path: nodePath(node) });
    return isNotFound(response, node) ? '' : `cannot confirm that node ${node} was deleted`;
  }

  private async writeRestartTarget(
    { statefulSet }: ObservedState,
    mark: RestartTarget | null,
  ): Promise<ActionOutcome> {
    const { name = '', resourceVersion = '' } = statefulSet?.metadata ?? {};
    const annotations = { [restartAnnotation]: mark === null ? null : `${mark.pod}/${mark.uid}` };
    const path = this.path('statefulsets', name);
    return this.write(patchRequest(path, { metadata: { resourceVersion, annotations } }));
  }

  /**
   * Rereads the KvorumCluster from the API server. Returns why a plan based on the cached object is no longer
   * valid, or '' if it still is.
   */
  private async recheckCluster({ cluster }: ObservedState): Promise<string> {
    const { namespace, cluster: name } = this.options;
    const response = await this.send({ method: 'GET', path: objectPath('kvorumclusters', namespace, name) });
    if (response.type !== 'done') return describeApiFailure(response);
    const now = parseKvorumCluster(response.body as ApiObject, null);
    if (now.uid !== cluster.uid || now.deleted) return 'the KvorumCluster was recreated or is being deleted';
    return now.generation === cluster.generation ? '' : 'the KvorumCluster was changed';
  }

  /**
   * Checks that the StatefulSet annotation that names the pod to restart is unchanged. Returns '' if so, and
   * otherwise the reason to abort.
   */
  private async recheckRestartTarget({ statefulSet }: ObservedState): Promise<string> {
    const { name = '' } = statefulSet?.metadata ?? {};
    const response = await this.send({ method: 'GET', path: this.path('statefulsets', name) });
    if (response.type !== 'done') return describeApiFailure(response);
    const now = (response.body as StatefulSet).metadata?.annotations?.[restartAnnotation];
    const observed = statefulSet?.metadata?.annotations?.[restartAnnotation];
    return now === observed ? '' : 'another pod was selected for the restart';
  }

  private async recheckDrained(replicas: number): Promise<string> {
    const result = await new Promise<RingLoadOutcome>((resolve) => this.options.loadRing(resolve));
    if (result.status !== 'loaded') return 'the ring cannot be read';
    const names = objectNames(this.options.cluster);
    const remaining = [...replicaHostOrdinals(names, result.record)].filter((ordinal) => ordinal >= replicas);
    return remaining.length === 0 ? '' : `${names.workers}-${Math.max(...remaining)} still has replicas`;
  }

  private path(resource: Resource, name: string): string {
    return objectPath(resource, this.options.namespace, name);
  }

  private async write(request: ApiRequest): Promise<ActionOutcome> {
    return toActionOutcome(await this.send(request));
  }

  private send(request: ApiRequest): Promise<ApiResponse> {
    return this.options.transport.request(request);
  }
}

function withVersion(body: object, resourceVersion: string): object {
  const { metadata } = body as { metadata: object };
  return { ...body, metadata: { ...metadata, resourceVersion } };
}

/** Maps a reply to an outcome. A 4xx status is permanent, except for 404, 408, 409 and 429. */
export function toActionOutcome(response: ApiResponse): ActionOutcome {
  if (response.type === 'done') return done;
  const isTransient =
    response.type === 'unanswered' ||
    [404, 408, 409, 429].includes(response.status) ||
    response.status >= 500;
  return { type: isTransient ? 'later' : 'refused', reason: describeApiFailure(response) };
}
