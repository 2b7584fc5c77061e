/** Describes why pods do not run and why the spec is not in effect, for the status of a KvorumCluster. */
import { nameOf } from '../api/api-objects.js';
import type { DesiredObject } from '../objects/desired-objects.js';
import { digestOf } from '../objects/object-digest.js';
import { findObserved, type ObservedCluster, type ObservedState } from '../objects/observed-state.js';
import { podCreationFindingKey, podFailureReason, secretKey } from '../objects/pod-failure-reason.js';
import { observePvcServers, requiredSecrets } from './plan-inspections.js';

const maxListed = 3;

/** Joins the first few causes into one message. */
export function joinCauses(causes: readonly string[]): string {
  const omitted = causes.length > maxListed ? [`and ${causes.length - maxListed} more`] : [];
  return [...causes.slice(0, maxListed), ...omitted].join('; ');
}

/** Returns one message for each worker whose pod is missing or broken for a known reason. */
export function workerFailures({ workers }: ObservedCluster): string[] {
  return workers.flatMap(({ id, failure }) => (failure === '' ? [] : [`${id}: ${failure}`]));
}

/** Returns one message for each broken PVC server and each missing Secret that backups or a restore need. */
export function backupDependencyFailures(observation: ObservedState): string[] {
  const { findings, wallMs } = observation;
  const servers = observePvcServers(observation).map(({ set, name, pod }) => {
    const finding = findings.get(pod?.metadata?.uid ?? podCreationFindingKey(set, name)) ?? '';
    return [name, pod === null ? finding : podFailureReason(pod, wallMs, finding)];
  });
  const secrets = requiredSecrets(observation).map(({ field, name }) => [
    `spec.${field}`,
    findings.get(secretKey(name)) ?? '',
  ]);
  return [...servers, ...secrets].filter(([, cause]) => cause !== '').map((parts) => parts.join(': '));
}

/** Returns the kinds and names of the `desired` objects that are missing or reflect an earlier spec. */
export function unappliedObjects(observation: ObservedState, desired: readonly DesiredObject[]): string[] {
  return desired.flatMap((object) => {
    const found = findObserved(observation, object);
    if (found === undefined || (found !== null && digestOf(found) === digestOf(object.body))) return [];
    return [`${object.body.kind ?? ''} ${nameOf(object.body)}`];
  });
}
