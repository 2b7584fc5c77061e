/**
 * Keeps the operator pods in different failure domains. Their anti-affinity is only a preference, and Kubernetes
 * never reconsiders it, so pods that were created while a single node was available would stay together.
 */
import { isTerminating, nameOf, uidOf, type Pod } from '../api/api-objects.js';
import { isEligible, locateNode } from '../objects/nodes.js';
import type { ObservedState } from '../objects/observed-state.js';

export interface StandbyMove {
  name: string;
  uid: string;
  /** The failure domain that all operators share, such as `node a`. */
  domain: string;
}

/** Returns a standby pod to delete if all operators share a node or a zone although another one is eligible. */
export function planStandbyMove(observation: ObservedState): StandbyMove | null {
  const { operatorPods, identity, nodes } = observation;
  const pods = operatorPods.filter(
    (pod) => !isTerminating(pod) && !['Failed', 'Succeeded'].includes(pod.status?.phase ?? ''),
  );
  const own = pods.find((pod) => nameOf(pod) === identity);
  const standby = pods.find((pod) => pod !== own);
  if (nodes === null || own === undefined || standby === undefined) return null;
  const isRollingOut = pods.some((pod) => templateOf(pod) !== templateOf(own));
  if (isRollingOut || !canRunAlone(observation, own)) return null;
  const locate = (pod: Pod) => locateNode(nodes.get(pod.spec?.nodeName ?? '') ?? {});
  for (const level of spreadLevelsOf(standby)) {
    const shared = locate(own)[level];
    if (shared === '' || pods.some((pod) => locate(pod)[level] !== shared)) continue;
    const others = [...nodes.values()].filter((node) => ![shared, ''].includes(locateNode(node)[level]));
    if (others.some((node) => isEligible(node, standby.spec)))
      return { name: nameOf(standby), uid: uidOf(standby), domain: `${level} ${shared}` };
  }
  return null;
}

/** Returns the levels at which the scheduler would separate a new pod from the others. */
function spreadLevelsOf({ spec }: Pod): ('node' | 'zone')[] {
  const rules = spec?.affinity?.podAntiAffinity;
  const terms = [
    ...(rules?.requiredDuringSchedulingIgnoredDuringExecution ?? []),
    ...(rules?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map((rule) => rule.podAffinityTerm),
    ...(spec?.topologySpreadConstraints ?? []),
  ];
  const labels = { node: 'kubernetes.io/hostname', zone: 'topology.kubernetes.io/zone' };
  return (['node', 'zone'] as const).filter((level) =>
    terms.some((term) => term?.topologyKey === labels[level]),
  );
}

/** Returns whether this operator reaches most workers, and its node is neither failing nor being drained. */
function canRunAlone({ controller, nodes }: ObservedState, own: Pod): boolean {
  const node = nodes?.get(own.spec?.nodeName ?? '');
  if (controller?.settled !== true || node === undefined || !isEligible(node, own.spec)) return false;
  const { workers } = controller.status;
  return 2 * workers.filter(({ state }) => state === 'ready').length > workers.length;
}

function templateOf(pod: Pod): string | undefined {
  return pod.metadata?.labels?.['pod-template-hash'];
}
