/**
 * Plans the replacement of node-local volumes whose node has been deleted from Kubernetes. A worker pod that
 * is bound to such a volume can never be scheduled again. The operator gives the pod a new, empty volume, and
 * the worker's data is copied from the other workers. A volume is replaced only if every partition still has
 * a quorum without it.
 */
import { nameOf, uidOf, type NodeSelectorTerm, type Volume, type VolumeClaim } from '../api/api-objects.js';
import type { ObservedCluster, ObservedState, ObservedWorker } from '../objects/observed-state.js';

export interface LostVolume {
  worker: string;
  podUid: string;
  claim: string;
  claimUid: string;
  node: string;
}

/**
 * The PVC annotation that names the node for which the scheduler provisioned the volume. It does not prove
 * that the volume is local to that node, because network volumes have it too. The operator therefore also
 * checks the PersistentVolume's node affinity before it deletes a PVC.
 */
const nodeAnnotation = 'volume.kubernetes.io/selected-node';
const graceMs = 15_000;

export function planLostVolumes(observation: ObservedState, view: ObservedCluster): LostVolume[] {
  const { controller, zones, wallMs } = observation;
  const counts = controller?.status.partitions;
  if (zones === null || controller?.settled !== true || controller.ring === null) return [];
  if (counts === undefined || counts.total === 0 || counts.withoutQuorum > 0) return [];
  return view.workers.flatMap((worker) => {
    const { claim } = worker;
    const node = claim === null ? '' : nodeOf(claim);
    if (claim === null || node === '' || zones.has(node) || !isStranded(worker, wallMs)) return [];
    return [{ worker: worker.id, podUid: worker.uid, claim: nameOf(claim), claimUid: uidOf(claim), node }];
  });
}

/** Whether the volume's node affinity restricts it to `node`. Network disks specify a zone or no affinity. */
export function isVolumeBoundToNode(node: string, { spec }: Volume): boolean {
  const terms = spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [];
  const names = (value: string) =>
    value === node || node.startsWith(`${value}.`) || value.startsWith(`${node}.`);
  const isBound = ({ matchExpressions = [] }: NodeSelectorTerm) =>
    matchExpressions.some(
      ({ operator, values = [] }) => operator === 'In' && values.length > 0 && values.every(names),
    );
  return terms.length > 0 && terms.every(isBound);
}

function nodeOf(claim: VolumeClaim): string {
  return claim.metadata?.annotations?.[nodeAnnotation] ?? '';
}

/** Whether the pod has been unscheduled for at least `graceMs` and its worker is unreachable. */
function isStranded({ pod, terminating, worker }: ObservedWorker, wallMs: number): boolean {
  if (pod === null || terminating || (pod.spec?.nodeName ?? '') !== '') return false;
  if (worker !== null && worker.state !== 'unreachable' && worker.state !== 'starting') return false;
  const created = Date.parse(pod.metadata?.creationTimestamp ?? '');
  return !Number.isNaN(created) && wallMs - created >= graceMs;
}
