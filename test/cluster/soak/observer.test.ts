/** @level gate */
import { expect, it } from '@jest/globals';
import type { Condition, PodView } from '../kubernetes.js';
import { Observer } from './observer.js';

function condition(type: string, status: string): Condition {
  return { type, status, reason: '', message: '', lastTransitionTime: '' };
}

function operatorOn(nodeName: string, ready = 'True'): PodView {
  return {
    metadata: { name: `operator-${nodeName}`, uid: nodeName, labels: {} },
    spec: { nodeName, containers: [] },
    status: { phase: 'Running', conditions: [condition('Ready', ready)] },
  };
}

const bothLost = [operatorOn('a'), operatorOn('b')];

it.each([
  ['both operators are on lost nodes', ['a', 'b'], bothLost, false],
  ['the replacement operator is not ready', ['a', 'b'], [...bothLost, operatorOn('c', 'False')], false],
  ['the replacement operator is ready', ['a', 'b'], [...bothLost, operatorOn('c')], true],
  ['only one node is lost', ['a'], [operatorOn('a')], true],
  ['the pods cannot be listed', ['a', 'b'], null, true],
])('samples a healthy condition when %s', async (_title, lostNodes, operators, isHealthy) => {
  const ending = new AbortController();
  const kubernetes = {
    condition: () => {
      ending.abort();
      return Promise.resolve(condition('Degraded', 'False'));
    },
    pods: () => (operators === null ? Promise.reject(new Error('timeout')) : Promise.resolve(operators)),
    metrics: () => Promise.resolve([]),
  };
  const observer = new Observer(kubernetes, 'client', new Set(lostNodes));
  await observer.sampleStatusUntil(ending.signal);
  expect(observer.statuses).toMatchObject([{ isHealthy }]);
});
