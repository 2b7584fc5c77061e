/** Evaluates where pods can run and where volumes can be attached, from the labels and taints of the nodes. */
import type { WorkerLocation } from '../../../core/ring/ring-record.js';
import { nameOf, type Node, type NodeSelectorTerm, type PodSpec, type Volume } from '../api/api-objects.js';

type Requirement = NonNullable<NodeSelectorTerm['matchExpressions']>[number];

/** Returns only the fields of a node that the operator uses, because a Kubernetes cluster can have thousands. */
export function trimNode({
  metadata: { name, labels } = {},
  spec: { taints, unschedulable } = {},
  status: { conditions = [] } = {},
}: Node): Node {
  const ready = conditions
    .filter(({ type }) => type === 'Ready')
    .map(({ type, status, lastTransitionTime }) => ({ type, status, lastTransitionTime }));
  return { metadata: { name, labels }, spec: { taints, unschedulable }, status: { conditions: ready } };
}

/** Returns the milliseconds since a node became ready, or Infinity if it is unknown or not ready. */
export function nodeReadyMs(node: Node | undefined, wallMs: number): number {
  const { status, lastTransitionTime = '' } = readyCondition(node) ?? {};
  return status === 'True' ? wallMs - (Date.parse(lastTransitionTime) || -Infinity) : Infinity;
}

function readyCondition(node: Node | undefined) {
  return node?.status?.conditions?.find(({ type }) => type === 'Ready');
}

export function locateNode(node: Node): WorkerLocation {
  return { zone: node.metadata?.labels?.['topology.kubernetes.io/zone'] ?? '', node: nameOf(node) };
}

/**
 * Returns whether a node is neither cordoned nor down, and satisfies the pod's node selector, node affinity and
 * tolerations. The scheduler can still reject the node, for example for a lack of memory.
 */
export function isEligible(
  node: Node,
  { nodeSelector = {}, affinity, tolerations = [] }: PodSpec = {},
): boolean {
  const { unschedulable = false, taints = [] } = node.spec ?? {};
  const isTolerated = (taint: (typeof taints)[number]) =>
    taint.effect === 'PreferNoSchedule' ||
    tolerations.some(
      ({ key = '', operator, value = '', effect = '' }) =>
        ['', taint.key].includes(key) &&
        ['', taint.effect].includes(effect) &&
        (operator === 'Exists' || value === (taint.value ?? '')),
    );
  return (
    !unschedulable &&
    // The pod may tolerate the taint of a failed node.
    (readyCondition(node)?.status ?? 'True') === 'True' &&
    taints.every(isTolerated) &&
    Object.entries(nodeSelector).every(([key, value]) => node.metadata?.labels?.[key] === value) &&
    matches(node, affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms)
  );
}

/** Returns whether the node affinity of a PersistentVolume allows the node. */
export function canAttach(node: Node, { spec }: Volume): boolean {
  return matches(node, spec?.nodeAffinity?.required?.nodeSelectorTerms);
}

function matches(node: Node, terms: readonly NodeSelectorTerm[] = [{}]): boolean {
  return terms.some(
    ({ matchExpressions = [], matchFields = [] }) =>
      matchExpressions.every((one) => satisfies(node.metadata?.labels?.[one.key ?? ''], one)) &&
      matchFields.every((one) => satisfies(nameOf(node), one)),
  );
}

function satisfies(value: string | undefined, { operator, values = [] }: Requirement): boolean {
  if (value === undefined) return operator === 'NotIn' || operator === 'DoesNotExist';
  if (operator === 'In') return values.includes(value);
  if (operator === 'NotIn') return !values.includes(value);
  if (operator === 'Gt') return Number(value) > Number(values[0]);
  if (operator === 'Lt') return Number(value) < Number(values[0]);
  return operator === 'Exists';
}
