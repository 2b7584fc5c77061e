/** Asks the API server why a pod does not start, in the cases that the pod's status does not explain. */
import type { EventsV1Event, V1PodTemplateSpec } from '@kubernetes/client-node';
import { uidOf, type ApiObject, type Json, type Pod, type VolumeClaim } from './api/api-objects.js';
import {
  describeApiFailure,
  hasErrorStatus,
  type ApiContext,
  type ApiResponse,
} from './api/api-transport.js';
import { collectionPath, type Resource } from './api/resource-paths.js';
import { listObjects, getObject } from './object-requests.js';
import { toStatusLine } from './objects/pod-failure-reason.js';

type KubernetesEvent = Json<EventsV1Event>;

const podEventReasons = [
  'FailedMount',
  'FailedAttachVolume',
  'FailedBinding',
  'FailedCreatePodSandBox',
  'FailedToRetrieveImagePullSecret',
];
const claimEventReasons = ['ProvisioningFailed', 'FailedBinding', 'VolumeMismatch'];
/** Matches the mount errors that occur while the kubelet or its authorizer has not yet seen a new pod. */
const cacheLagPattern = /no relationship found between node|failed to sync \w+ cache/;
/** Time after which a PVC that waits for its provisioner is reported, in milliseconds. */
const provisioningMs = 20_000;

/** Returns why a pending pod's volumes or sandbox are not ready, or '' if no cause is known. */
export async function explainPendingPod(context: ApiContext, pod: Pod): Promise<string> {
  if ((pod.spec?.nodeName ?? '') === '') {
    for (const { name = '', persistentVolumeClaim, ephemeral } of pod.spec?.volumes ?? []) {
      const claim = ephemeral ? `${pod.metadata?.name ?? ''}-${name}` : persistentVolumeClaim?.claimName;
      const cause = claim === undefined ? '' : await explainUnboundClaim(context, claim);
      if (cause !== '') return cause;
    }
  }
  return latestEvent(context, pod, podEventReasons);
}

async function explainUnboundClaim(context: ApiContext, name: string): Promise<string> {
  const response = await getObject(context, 'persistentvolumeclaims', name);
  const claim = response.type === 'done' ? (response.body as VolumeClaim) : null;
  // The scheduler reports a missing PVC in the status of the pod.
  if (claim?.status?.phase !== 'Pending') return '';
  const isSlow = context.timers.wall() - Date.parse(claim.metadata?.creationTimestamp ?? '') > provisioningMs;
  const note = await latestEvent(context, claim, claimEventReasons, isSlow ? 'ExternalProvisioning' : '');
  return note === '' ? '' : `PVC ${name} is not bound: ${note}`;
}

/** Returns the text of the object's latest Event that has one of `reasons` or, failing that, `fallback`. */
async function latestEvent(
  context: ApiContext,
  object: ApiObject,
  reasons: readonly string[],
  fallback = '',
): Promise<string> {
  const query = { fieldSelector: `regarding.uid=${uidOf(object)}` };
  const listed: KubernetesEvent[] = (await listObjects(context, 'events', query)) ?? [];
  const timeOf = ({ series, deprecatedLastTimestamp, eventTime }: KubernetesEvent) =>
    Date.parse(series?.lastObservedTime ?? deprecatedLastTimestamp ?? eventTime ?? '');
  const events = listed
    .filter(({ note = '' }) => !cacheLagPattern.test(note))
    .sort((a, b) => timeOf(b) - timeOf(a));
  const event =
    events.find(({ reason = '' }) => reasons.includes(reason)) ??
    events.find(({ reason }) => reason === fallback);
  return toStatusLine(event?.note ?? '');
}

/** Returns the pod that the controller of `owner` would create from `template`. */
export function podFromTemplate(
  owner: ApiObject & { kind: string; apiVersion: string },
  template: Json<V1PodTemplateSpec> | undefined,
  name: string,
): Pod {
  const { apiVersion, kind, metadata } = owner;
  const ownerReferences = [{ apiVersion, kind, name: metadata?.name, uid: metadata?.uid, controller: true }];
  return {
    ...{ apiVersion: 'v1', kind: 'Pod' },
    metadata: { ...template?.metadata, name, ownerReferences },
    spec: template?.spec,
  };
}

/**
 * Returns why the API server would reject a new pod or PVC, for example because of a quota or an admission
 * policy, or '' if it would not. Nothing is created.
 *
 * A dry run is used instead of `FailedCreate` Events, because Kubernetes drops repeated Events and retries up
 * to 16 minutes apart, so the latest Event may describe an earlier problem.
 */
export async function explainRejection(
  context: ApiContext,
  resource: 'pods' | 'persistentvolumeclaims',
  body: ApiObject,
): Promise<string> {
  const response = await dryRunCreate(context, resource, body);
  if (response.type !== 'refused' || hasErrorStatus(response, 409, 429)) return '';
  const subject = resource === 'pods' ? 'the pod' : 'its PVC';
  return `${subject} cannot be created: ${toStatusLine(describeApiFailure(response))}`;
}

/**
 * Returns whether a Secret is known not to exist. The operator may not read the Secrets of users, so it tests
 * whether it could create one with that name.
 */
export async function isSecretMissing(context: ApiContext, name: string): Promise<boolean> {
  const body = { apiVersion: 'v1', kind: 'Secret', metadata: { name } };
  return (await dryRunCreate(context, 'secrets', body)).type === 'done';
}

function dryRunCreate(context: ApiContext, resource: Resource, body: ApiObject): Promise<ApiResponse> {
  const path = collectionPath(resource, context.namespace);
  return context.transport.request({ method: 'POST', path, query: { dryRun: 'All' }, body });
}
