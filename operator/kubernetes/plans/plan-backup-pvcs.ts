/**
 * Plans the server pods that give the workers network access to PVCs with backups. One server is needed if
 * `spec.backup` names a PVC. Another is needed temporarily while a new cluster is restored from a different
 * PVC.
 */
import { isPodReady, isTerminating, uidOf } from '../api/api-objects.js';
import { desiredPvcServerObjects, requiredPvcServers } from '../objects/backup-pvc-servers.js';
import type { DesiredObject } from '../objects/desired-objects.js';
import { clusterObjectNames } from '../objects/object-names.js';
import { latestRevision, revisionOf, type ObservedState } from '../objects/observed-state.js';
import { observePvcServers } from './plan-inspections.js';

export function planBackupPvcServers({ cluster, controller, pvcServers }: ObservedState): DesiredObject[] {
  const { backup, restore } = cluster.spec;
  const names = clusterObjectNames(cluster.name);
  const wanted = new Map<string, string>();
  if (backup.target !== null && 'claim' in backup.target) wanted.set(names.backups, backup.target.claim.name);
  const isRestored = controller !== null && controller.ring !== null;
  const isUnknown = controller === null || (controller.ring === null && !controller.isRingAbsent);
  const claimName = restore?.claimName ?? '';
  // If both use the same PVC, one pod serves it.
  const isShared = [...wanted.values()].includes(claimName);
  if (claimName !== '' && !isShared && !isRestored) wanted.set(names.restored, claimName);
  const served = requiredPvcServers(wanted, pvcServers);
  // Leave the restore source's server unchanged while it is unknown whether a ring exists.
  const known = served.filter(({ name }) => name !== names.restored || !isUnknown);
  return known.flatMap((claim) => desiredPvcServerObjects(cluster, claim));
}

/**
 * Returns the server pods that are both outdated and not ready. They must be deleted, because a StatefulSet
 * does not replace a pod that is not ready, even if the new template corrects the cause.
 */
export function planStuckServerPods(observation: ObservedState): { name: string; uid: string }[] {
  return observePvcServers(observation).flatMap(({ set, name, pod }) => {
    const revision = latestRevision(set);
    if (pod === null || isPodReady(pod) || isTerminating(pod)) return [];
    return revision === null || revision === revisionOf(pod) ? [] : [{ name, uid: uidOf(pod) }];
  });
}
