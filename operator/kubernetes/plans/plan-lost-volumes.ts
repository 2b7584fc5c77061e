/**
 * Plans the replacement of node-local volumes whose node has been deleted from Kubernetes. A worker pod that
 * is bound to such a volume can never be scheduled again. Its replicas cannot be copied first, so a volume is
 * replaced only if every partition still has a quorum without it.
 */
import type { NodeSelectorTerm } from '../api/api-objects.js';
import { canAttach } from '../objects/nodes.js';
import type { ObservedCluster, ObservedState, ObservedWorker } from '../objects/observed-state.js';
import type { Replacement } from './plan-replacement.js';

/** The PVC annotation that names the node for which a volume was provisioned, even if it is a network volume. */
const nodeAnnotation = 'volume.kubernetes.io/selected-node';
const graceMs = 15_000;

export function planLostVolumes({ controller, nodes }: ObservedState, view: ObservedCluster): Replacement[] {
  if (nodes === null || controller?.settled !== true || controller.ring === null) return [];
  const { total, withoutQuorum } = controller.status.partitions;
  if (total === 0 || withoutQuorum > 0) return [];
  return view.workers.flatMap((worker) => {
    const { volume, unscheduledMs } = worker;
    const state = worker.worker?.state ?? 'starting';
    if (unscheduledMs < graceMs || (state !== 'unreachable' && state !== 'starting')) return [];
    const lostNode = findVolumeNode(worker);
    if (lostNode === '' || nodes.has(lostNode)) return [];
    if (volume && [...nodes.values()].some((node) => canAttach(node, volume))) return [];
    return [{ worker, keepsVolume: false, lostNode, reason: `its node ${lostNode} no longer exists` }];
  });
}

/** Returns the only node that can use the worker's PVC, or '' for a network volume or an unknown volume. */
function findVolumeNode({ claim, volume, location }: ObservedWorker): string {
  const selected = claim?.metadata?.annotations?.[nodeAnnotation] ?? '';
  if (volume === null) return selected;
  const terms = volume?.spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [];
  const [host = ''] =
    terms[0]?.matchExpressions?.find(({ key }) => key === 'kubernetes.io/hostname')?.values ?? [];
  const isOnlyNode = (node: string) => terms.length > 0 && terms.every((term) => namesOnly(term, node));
  return [selected, location.node, host].find(isOnlyNode) ?? '';
}

/** Storage drivers use their own label keys, so only the values are compared. They may omit the domain. */
function namesOnly({ matchExpressions = [], matchFields = [] }: NodeSelectorTerm, node: string): boolean {
  const names = (value: string) =>
    value === node || node.startsWith(`${value}.`) || value.startsWith(`${node}.`);
  return [...matchExpressions, ...matchFields].some(
    ({ operator, values = [] }) => operator === 'In' && values.length > 0 && values.every(names),
  );
}
