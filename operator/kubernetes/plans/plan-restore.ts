/**
 * Decides whether the worker pods get access to the restore source, which they need until the cluster has
 * been created. While it is unknown whether a ring exists, the template is left unchanged, because each
 * change restarts all pods.
 */
import type { ObservedState } from '../objects/observed-state.js';
import { mountsRestoreSecrets, type RestoreSource } from '../objects/restore-source.js';

export function planRestore({ cluster, statefulSet, controller }: ObservedState): RestoreSource | null {
  const { restore } = cluster.spec;
  if (restore === null || (controller !== null && controller.ring !== null)) return null;
  if (statefulSet === null || controller?.isRingAbsent === true) return restore;
  return mountsRestoreSecrets(restore, statefulSet.spec?.template?.spec) ? restore : null;
}
