/**
 * Performs the operator's writes to a cluster's Kubernetes objects. Plans are computed from a watch cache
 * that may be stale, so each destructive action first rechecks its preconditions against the API server, and
 * is conditional on the resource version or UID that it checked.
 */
import type { LoadOutcome } from '../ports.js';
import type { ApiObject, StatefulSet, Volume, VolumeClaim } from './api/api-objects.js';
import { explain, isNotFound } from './api/api-transport.js';
import type { ApiReply, ApiRequest, ApiTransport } from './api/api-transport.js';
import { parseKvorumCluster } from './objects/cluster-spec.js';
import type { DesiredObject } from './objects/desired-objects.js';
import { notForVelero } from './objects/velero.js';
import { fieldManager } from './field-owner.js';
import { namesOf } from './objects/object-names.js';
import { holdersOf, restartAnnotation } from './objects/observation.js';
import type { Observation, RestartMark } from './objects/observation.js';
import type { RolloutStep } from './plans/plan-rollout.js';
import type { ScalePlan } from './plans/plan-scale.js';
import type { Growth } from './plans/plan-volumes.js';
import { isDiskIn } from './plans/plan-lost-volumes.js';
import type { LostVolume } from './plans/plan-lost-volumes.js';
import type { Withdrawal } from './plans/plan-withdrawals.js';
import { nodePath, objectPath, volumePath } from './api/resource-paths.js';
import type { Resource } from './api/resource-paths.js';

/**
 * The result of an action.
 *
 * - `later`: the cache was stale or the failure is transient; retry.
 * - `refused`: the API server rejected the request permanently.
 * - `unneeded`: a fresh read showed that the action is not required.
 */
export interface Outcome {
  type: 'done' | 'later' | 'refused' | 'unneeded';
  reason: string;
}

const done: Outcome = { type: 'done', reason: '' };
const later = (reason: string): Outcome => ({ type: 'later', reason });

export interface ClusterActionsOptions {
  transport: ApiTransport;
  namespace: string;
  cluster: string;
  loadRing: (done: (result: LoadOutcome) => void) => void;
}

export class ClusterActions {
  constructor(private readonly options: ClusterActionsOptions) {}

  async apply({ resource, name, body }: DesiredObject): Promise<Outcome> {
    const path = objectPath(resource, this.options.namespace, name);
    return outcomeOf(await this.send(applyRequest(path, body)));
  }

  /**
   * Creates or updates the StatefulSet, provided that it still matches the observation on which the plan is
   * based. Scales down only if the removed workers have no replicas.
   */
  async applyStatefulSet(
    desired: DesiredObject,
    observation: Observation,
    scale: ScalePlan,
  ): Promise<{ outcome: Outcome; applied: StatefulSet | null }> {
    const path = objectPath('statefulsets', this.options.namespace, desired.name);
    const [current, problem] = await Promise.all([
      this.send({ method: 'GET', path }),
      this.whyNotFor(observation),
    ]);
    const not = (outcome: Outcome) => ({ outcome, applied: null });
    if (problem !== '') return not(later(problem));
    const absent = isNotFound(current, desired.name);
    if (!absent && current.type !== 'done') return not(later(explain(current)));
    const there = current.type === 'done' ? (current.body as StatefulSet) : null;
    const seen = observation.statefulSet;
    if ((there?.metadata?.uid ?? '') !== (seen?.metadata?.uid ?? ''))
      return not(later('the StatefulSet is another one'));
    if ((there?.spec?.replicas ?? 0) !== (seen?.spec?.replicas ?? 0))
      return not(later('its replicas were changed'));
    if (scale.shrinks) {
      const holding = await this.whoHoldsBeyond(scale.replicas);
      if (holding !== '') return not(later(holding));
    }
    const { resourceVersion } = there?.metadata ?? {};
    const body = resourceVersion === undefined ? desired.body : withVersion(desired.body, resourceVersion);
    const reply = await this.send(applyRequest(path, body));
    return { outcome: outcomeOf(reply), applied: reply.type === 'done' ? (reply.body as StatefulSet) : null };
  }

  async restartStep(step: RolloutStep, observation: Observation): Promise<Outcome> {
    switch (step.type) {
      case 'mark':
        return this.writeMark(observation, step.mark);
      case 'unmark':
        return this.writeMark(observation, null);
      case 'deletePod': {
        const problem = (await this.whyNotFor(observation)) || (await this.isMarkedElse(observation));
        if (problem !== '') return later(problem);
        const { id, uid, resourceVersion } = step;
        const path = objectPath('pods', this.options.namespace, id);
        const body = { apiVersion: 'v1', kind: 'DeleteOptions', preconditions: { uid, resourceVersion } };
        return outcomeOf(await this.send({ method: 'DELETE', path, body }));
      }
    }
  }

  async grow({ claim, to }: Growth): Promise<Outcome> {
    const path = objectPath('persistentvolumeclaims', this.options.namespace, claim);
    const body = { spec: { resources: { requests: { storage: to } } } };
    return outcomeOf(await this.send(patchRequest(path, body)));
  }

  async keepFromVelero(claim: string): Promise<Outcome> {
    const path = objectPath('persistentvolumeclaims', this.options.namespace, claim);
    return outcomeOf(await this.send(patchRequest(path, { metadata: { labels: notForVelero } })));
  }

  /** Deletes the PVC and then the pod. This order ensures that the replacement pod gets a new PVC. */
  async replaceVolume(lost: LostVolume, observation: Observation): Promise<Outcome> {
    const problem = (await this.whyNotFor(observation)) || (await this.isNodeThere(lost.node));
    if (problem !== '') return later(problem);
    const kept = await this.whyKept(lost);
    if (kept !== null) return kept;
    const { claim, claimUid, worker, podUid } = lost;
    const gone = await this.removeExactly('persistentvolumeclaims', claim, claimUid);
    return gone.type === 'done' ? this.removeExactly('pods', worker, podUid) : gone;
  }

  /**
   * Returns null if the volume was lost with the node; otherwise the outcome to report instead of replacing
   * it. A volume that other nodes can attach is kept: its pod is only waiting for a node with free capacity.
   */
  private async whyKept({ claim, node }: LostVolume): Promise<Outcome | null> {
    const path = objectPath('persistentvolumeclaims', this.options.namespace, claim);
    const found = await this.send({ method: 'GET', path });
    if (found.type !== 'done') return outcomeOf(found);
    const { volumeName = '' } = (found.body as VolumeClaim).spec ?? {};
    if (volumeName === '') return null;
    const volume = await this.send({ method: 'GET', path: volumePath(volumeName) });
    if (isNotFound(volume, volumeName)) return null;
    if (volume.type !== 'done') return outcomeOf(volume);
    return isDiskIn(node, volume.body as Volume) ? null : { type: 'unneeded', reason: '' };
  }

  /**
   * Marks a pod as not ready, unless it changed since it was observed: the kubelet's status takes precedence.
   */
  async withdraw({ pod, resourceVersion, conditions }: Withdrawal): Promise<Outcome> {
    const path = `${objectPath('pods', this.options.namespace, pod)}/status`;
    return outcomeOf(
      await this.send(patchRequest(path, { metadata: { resourceVersion }, status: { conditions } })),
    );
  }

  private async removeExactly(resource: Resource, name: string, uid: string): Promise<Outcome> {
    const path = objectPath(resource, this.options.namespace, name);
    const body = { apiVersion: 'v1', kind: 'DeleteOptions', preconditions: { uid } };
    return outcomeOf(await this.send({ method: 'DELETE', path, body }));
  }

  private async isNodeThere(node: string): Promise<string> {
    const reply = await this.send({ method: 'GET', path: nodePath(node) });
    return isNotFound(reply, node) ? '' : `it is not certain that ${node} is gone`;
  }

  private async writeMark({ statefulSet }: Observation, mark: RestartMark | null): Promise<Outcome> {
    const { name = '', resourceVersion = '' } = statefulSet?.metadata ?? {};
    const annotations = { [restartAnnotation]: mark === null ? null : `${mark.pod}/${mark.uid}` };
    const path = objectPath('statefulsets', this.options.namespace, name);
    return outcomeOf(await this.send(patchRequest(path, { metadata: { resourceVersion, annotations } })));
  }

  /** Rereads the KvorumCluster. Returns why the observation is no longer valid, or '' if it still is. */
  private async whyNotFor({ cluster }: Observation): Promise<string> {
    const { namespace, cluster: name } = this.options;
    const reply = await this.send({ method: 'GET', path: objectPath('kvorumclusters', namespace, name) });
    if (reply.type !== 'done') return explain(reply);
    const now = parseKvorumCluster(reply.body as ApiObject, null);
    if (now.uid !== cluster.uid || now.deleted)
      return 'the KvorumCluster is another one, or is being deleted';
    return now.generation === cluster.generation ? '' : 'the KvorumCluster was changed';
  }

  /** Returns a reason to abort if the restart annotation changed since the observation; otherwise ''. */
  private async isMarkedElse({ statefulSet }: Observation): Promise<string> {
    const { name = '' } = statefulSet?.metadata ?? {};
    const reply = await this.send({
      method: 'GET',
      path: objectPath('statefulsets', this.options.namespace, name),
    });
    if (reply.type !== 'done') return explain(reply);
    const now = (reply.body as StatefulSet).metadata?.annotations?.[restartAnnotation];
    const seen = statefulSet?.metadata?.annotations?.[restartAnnotation];
    return now === seen ? '' : 'the turn has passed to another pod';
  }

  private async whoHoldsBeyond(replicas: number): Promise<string> {
    const result = await new Promise<LoadOutcome>((resolve) => this.options.loadRing(resolve));
    if (result.status !== 'loaded') return 'the ring cannot be read';
    const names = namesOf(this.options.cluster);
    const holding = [...holdersOf(names, result.record)].filter((ordinal) => ordinal >= replicas);
    return holding.length === 0 ? '' : `${names.workers}-${Math.max(...holding)} still holds replicas`;
  }

  private send(request: ApiRequest): Promise<ApiReply> {
    return this.options.transport.request(request);
  }
}

function applyRequest(path: string, body: object): ApiRequest {
  const query = { fieldManager, force: 'true' };
  return { method: 'PATCH', path, query, body, contentType: 'application/apply-patch+yaml' };
}

function patchRequest(path: string, body: object): ApiRequest {
  const query = { fieldManager };
  return { method: 'PATCH', path, query, body, contentType: 'application/merge-patch+json' };
}

function withVersion(body: object, resourceVersion: string): object {
  const { metadata } = body as { metadata: object };
  return { ...body, metadata: { ...metadata, resourceVersion } };
}

/** Maps a reply to an outcome. A 4xx status is permanent, except for 404, 408, 409 and 429. */
export function outcomeOf(reply: ApiReply): Outcome {
  if (reply.type === 'done') return done;
  const passing =
    reply.type === 'unanswered' || [404, 408, 409, 429].includes(reply.status) || reply.status >= 500;
  return { type: passing ? 'later' : 'refused', reason: explain(reply) };
}
