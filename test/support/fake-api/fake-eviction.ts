/** Models the decision of the Eviction API for a budget with an integer `minAvailable` and a current status. */
import {
  isPodReady,
  isTerminating,
  nameOf,
  type DisruptionBudget,
  type Pod,
} from '../../../operator/kubernetes/api/api-objects.js';

export function mayEvict(pod: Pod, pods: readonly Pod[], budget: DisruptionBudget | undefined): boolean {
  const { selector, minAvailable, unhealthyPodEvictionPolicy } = budget?.spec ?? {};
  const isSelected = (one: Pod) => selector?.matchExpressions?.[0]?.values?.includes(nameOf(one)) ?? true;
  if (budget === undefined || !isSelected(pod) || pod.status?.phase === 'Pending') return true;
  const healthy = pods.filter((one) => isSelected(one) && isPodReady(one) && !isTerminating(one)).length;
  if (isPodReady(pod)) return healthy > Number(minAvailable);
  return unhealthyPodEvictionPolicy === 'AlwaysAllow' || healthy >= Math.max(1, Number(minAvailable));
}
