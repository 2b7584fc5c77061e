/** Tests which nodes count as a destination for a worker. */
import { expect, it } from '@jest/globals';
import type { Node, PodSpec } from '../../../operator/kubernetes/api/api-objects.js';
import { isEligible } from '../../../operator/kubernetes/objects/nodes.js';

const tainted = (effect: string) => ({ taints: [{ key: 'pool', value: 'db', effect }] });
const requires = (key: string, operator: string, ...values: string[]): PodSpec => {
  const nodeSelectorTerms = [{ matchExpressions: [{ key, operator, values }] }];
  return {
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
  };
};

it.each<[Node['spec'], PodSpec, boolean]>([
  [{ unschedulable: true }, {}, false],
  [tainted('PreferNoSchedule'), {}, true],
  [tainted('NoSchedule'), { tolerations: [{ key: 'pool', value: 'web' }] }, false],
  [tainted('NoSchedule'), { tolerations: [{ key: 'pool', value: 'db' }] }, true],
  [tainted('NoSchedule'), { tolerations: [{ operator: 'Exists', effect: 'NoExecute' }] }, false],
  [tainted('NoExecute'), { tolerations: [{ operator: 'Exists' }] }, true],
  [{}, { nodeSelector: { disks: '2' } }, true],
  [{}, { nodeSelector: { disks: '3' } }, false],
  [{}, requires('disks', 'In', '1', '2'), true],
  [{}, requires('disks', 'NotIn', '2'), false],
  [{}, requires('disks', 'Gt', '1'), true],
  [{}, requires('disks', 'Lt', '2'), false],
  [{}, requires('disks', 'DoesNotExist'), false],
  [{}, requires('gpu', 'Exists'), false],
  [{}, requires('gpu', 'NotIn', 'true'), true],
])('a node with %j is eligible for a pod with %j: %s', (spec, pod, expected) => {
  expect(isEligible({ metadata: { name: 'a', labels: { disks: '2' } }, spec }, pod)).toBe(expected);
});
