/** Tests that evictions are not granted, and volumes not deleted, on the basis of an outdated watch cache. */
import { expect, it } from '@jest/globals';
import { ClusterObjectWriter } from '../../../operator/kubernetes/cluster-object-writer.js';
import { parseKvorumCluster } from '../../../operator/kubernetes/objects/cluster-spec.js';
import { desiredPodDisruptionBudget } from '../../../operator/kubernetes/objects/desired-objects.js';
import { observeCluster } from '../../../operator/kubernetes/objects/observed-state.js';
import { MemoryTransport } from '../../support/fake-api/memory-transport.js';
import { buildObservedState } from '../../unit/kubernetes/observed-state-builder.js';
import { ModelCluster, namespace } from './model-cluster.js';

/** Creates a cluster, stops its operator, and returns a writer and an observation of the current objects. */
async function observe() {
  const model = new ModelCluster();
  const { api, time } = model;
  model.createCluster({});
  const operator = model.startOperator();
  await time.runUntil(() => model.condition('Ready') === 'True', 60_000);
  operator.kill();
  const record = model.ring();
  if (record === null) throw new Error('there is no ring');
  const ignore = () => undefined;
  const writer = new ClusterObjectWriter({
    ...{ namespace, cluster: 'kv', info: ignore, warn: ignore },
    transport: new MemoryTransport(api, time, {}),
    timers: { now: () => 0, wall: () => 0, after: () => ignore },
    loadRing: () => Promise.resolve(record),
  });
  const observation = {
    ...buildObservedState({ workers: [{ holds: false }, {}, {}, {}] }),
    cluster: parseKvorumCluster(api.find('apis/kvorum.dev/v1alpha1/kvorumclusters', 'kv') ?? {}, null),
    pods: model.pods(),
    claims: api.all('api/v1/persistentvolumeclaims'),
    budgets: api.all('apis/policy/v1/poddisruptionbudgets'),
  };
  return { api, time, writer, observation };
}

it.each([
  ['nothing', 'done'],
  ['the budget', 'retry'],
  ['a pod', 'retry'],
])(
  'granting evictions after %s has changed results in %s',
  async (changed, expected) => {
    const { api, time, writer, observation } = await observe();
    const [[pod], [budget]] = [observation.pods, observation.budgets];
    if (changed === 'a pod' && pod) api.terminate(pod, null);
    if (changed === 'the budget' && budget)
      api.update(budget, (copy) => (copy.status = { disruptionsAllowed: 0 }));
    const result = writer.grantEvictions(desiredPodDisruptionBudget(observation.cluster, [], 0), observation);
    await time.run(100);
    expect((await result).type).toBe(expected);
  },
  60_000,
);

it('a volume is kept if the persisted ring still uses it', async () => {
  const { time, writer, observation } = await observe();
  const [worker] = observeCluster(observation).workers;
  const result = worker && writer.replaceWorker({ worker, keepsVolume: false, reason: '' }, observation);
  await time.run(100);
  expect(await result).toEqual({ type: 'retry', reason: 'kv-worker-0 is still in use' });
}, 60_000);
