/**
 * Tests that the active operator separates operator pods that share a failure domain.
 *
 * @level gate
 */
import { expect, it, jest } from '@jest/globals';
import { isTerminating } from '../../../operator/kubernetes/api/api-objects.js';
import { workerSelector } from '../../../operator/kubernetes/objects/object-names.js';
import { ModelCluster, namespace } from './model-cluster.js';

jest.setTimeout(120_000);

const [hostLabel, zoneLabel] = ['kubernetes.io/hostname', 'topology.kubernetes.io/zone'];

function antiAffinity(...labels: string[]) {
  const terms = labels.map((topologyKey) => ({ weight: 1, podAffinityTerm: { topologyKey } }));
  return { affinity: { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: terms } } };
}

async function start(spec: object = {}) {
  const cluster = new ModelCluster(['a', 'b', 'c']);
  const addPod = (name: string, podSpec: object, template = '1') => {
    const own = { 'app.kubernetes.io/component': 'operator', 'pod-template-hash': template };
    const metadata = { name, labels: { ...workerSelector('kv'), ...own } };
    const body = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: { ...antiAffinity(hostLabel, zoneLabel), ...podSpec },
    };
    const path = `/api/v1/namespaces/${namespace}/pods`;
    expect(cluster.api.handle({ method: 'POST', path, query: {}, body }).status).toBe(201);
  };
  const updateNodes = (names: string[], change: Parameters<ModelCluster['api']['update']>[1]) => {
    for (const node of cluster.api.all('api/v1/nodes'))
      if (names.includes(node.metadata.name)) cluster.api.update(node, change);
  };
  const operatorsAfter = async (delayMs: number) => {
    await cluster.time.run(delayMs);
    const names = cluster.pods().flatMap((pod) => (isTerminating(pod) ? [] : pod.metadata.name));
    return names.filter((name) => name.startsWith('operator-'));
  };
  cluster.createCluster(spec);
  cluster.startOperator();
  await cluster.time.run(20_000);
  addPod('operator-1', { nodeName: 'a' });
  return { cluster, addPod, updateNodes, operatorsAfter };
}

it('deletes a standby on its own node once another node is eligible', async () => {
  const { addPod, updateNodes, operatorsAfter } = await start();
  const taints = [{ key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' }];
  updateNodes(['b', 'c'], (node) => (node.spec = { taints }));
  addPod('operator-2', { nodeName: 'a' });
  expect(await operatorsAfter(10_000)).toHaveLength(2);
  updateNodes(['b'], (node) => (node.spec = {}));
  expect(await operatorsAfter(1_000)).toEqual(['operator-1']);
});

it.each([
  ['deletes', 'an anti-affinity for zones', {}, []],
  ['deletes', 'a zone spread', { affinity: {}, topologySpreadConstraints: [{ topologyKey: zoneLabel }] }, []],
  ['keeps', 'an anti-affinity for nodes only', antiAffinity(hostLabel), ['operator-2']],
])('%s a standby with %s in its own zone once another zone has a node', async (_verb, _rule, spec, kept) => {
  const { addPod, updateNodes, operatorsAfter } = await start();
  const setZone = (names: string[], zone: string) =>
    updateNodes(names, (node) => (node.metadata.labels = { [zoneLabel]: zone }));
  setZone(['a', 'b'], 'east');
  addPod('operator-2', { nodeName: 'b', ...spec });
  expect(await operatorsAfter(10_000)).toHaveLength(2);
  setZone(['c'], 'west');
  expect(await operatorsAfter(1_000)).toEqual(['operator-1', ...kept]);
});

it.each([
  ['on another node', {}, { nodeName: 'b' }, '1'],
  ['whose node selector matches no other node', {}, { nodeName: 'a', nodeSelector: { pool: 'system' } }, '1'],
  ['without an anti-affinity', {}, { nodeName: 'a', affinity: {} }, '1'],
  ['during a rollout', {}, { nodeName: 'a' }, '2'],
  ['while the cluster is paused', { paused: true }, { nodeName: 'a' }, '1'],
])('keeps a standby %s', async (_title, spec, podSpec, template) => {
  const { addPod, operatorsAfter } = await start(spec);
  addPod('operator-2', podSpec, template);
  expect(await operatorsAfter(10_000)).toHaveLength(2);
});

it('keeps a standby while a drain may evict the active operator', async () => {
  const { addPod, updateNodes, operatorsAfter } = await start();
  updateNodes(['a'], (node) => (node.spec = { unschedulable: true }));
  addPod('operator-2', { nodeName: 'a' });
  expect(await operatorsAfter(10_000)).toHaveLength(2);
});

it('keeps a standby while the active operator receives nothing from the workers', async () => {
  const { cluster, addPod, operatorsAfter } = await start();
  cluster.controllers.clear();
  await cluster.time.run(10_000);
  addPod('operator-2', { nodeName: 'a' });
  expect(await operatorsAfter(10_000)).toHaveLength(2);
});

it('does not count a failed pod on another node as a standby', async () => {
  const { cluster, addPod, operatorsAfter } = await start();
  addPod('evicted', { nodeName: 'b' });
  for (const pod of cluster.pods().filter(({ metadata }) => metadata.name === 'evicted'))
    cluster.api.update(pod, (copy) => (copy.status = { phase: 'Failed' }));
  addPod('operator-2', { nodeName: 'a' });
  expect(await operatorsAfter(1_000)).toEqual(['operator-1']);
});

it('backs off if the scheduler keeps selecting the same node', async () => {
  const { addPod, operatorsAfter } = await start();
  const deletedAt: number[] = [];
  addPod('operator-2', { nodeName: 'a' });
  for (let seconds = 0; seconds < 240; seconds += 10) {
    if ((await operatorsAfter(10_000)).length === 2) continue;
    deletedAt.push(seconds);
    addPod(`operator-${deletedAt.length + 2}`, { nodeName: 'a' });
  }
  expect(deletedAt).toEqual([0, 30, 90, 210]);
});
