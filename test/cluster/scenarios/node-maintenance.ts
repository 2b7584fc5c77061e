/** Scenarios for node drains, node replacement, worker replacement and hibernation. */
import { injectFault, run, waitFor } from '../commands.js';
import { selectTargetNode, waitForNode } from '../fault-targets.js';
import { isReady, type Kubernetes, type PodView } from '../kubernetes.js';
import { checkPlacement } from '../placement-check.js';
import { settings, type Trial } from '../trial.js';
import { recordScenario } from './installation.js';

const timeoutMs = 300_000;
const zoneLabel = 'topology.kubernetes.io/zone';

/** Drains and uncordons the node with the most workers. */
export async function drainOne(trial: Trial): Promise<void> {
  await drainInTurn(trial, 'drain', (await nodesByWorkers(trial.kubernetes)).slice(0, 1));
}

export async function drainEach(trial: Trial): Promise<void> {
  await drainInTurn(trial, 'drain each node', await nodesByWorkers(trial.kubernetes));
}

/** Drains each node of a release whose volumes follow their pods. */
export async function drainEachWithNetworkVolumes(trial: Trial): Promise<void> {
  await trial.helmUpgrade(settings('cluster.partitions=16', 'cluster.storage.className=network'));
  await drainInTurn(trial, 'drain each node, network volumes', await trial.kubernetes.nodeNames());
}

function drainInTurn(trial: Trial, name: string, nodes: string[]): Promise<void> {
  const { kubernetes } = trial;
  return withoutFailures(trial, name, async () => {
    const before = await claimUids(kubernetes);
    for (const node of nodes) await drain(trial, node).finally(() => kubernetes.kubectl(['uncordon', node]));
    await checkPlacement(kubernetes);
    if ((await claimUids(kubernetes)).join() !== before.join()) throw new Error('a volume was replaced');
  });
}

/** Drains two of three nodes at once. One drain must wait, with a reason, until the other node has returned. */
export function concurrentDrains(trial: Trial): Promise<void> {
  const { kubernetes } = trial;
  return withoutFailures(trial, 'two concurrent drains', async () => {
    const nodes = (await nodesByWorkers(kubernetes)).slice(0, 2);
    const drains = nodes.map((node) => drain(trial, node).then(() => node));
    try {
      const first = await Promise.race(drains);
      await waitForMessage(
        kubernetes,
        `The drain of ${nodes.find((node) => node !== first) ?? ''} is blocked`,
      );
      await kubernetes.kubectl(['uncordon', first]);
      await Promise.all(drains);
    } finally {
      await kubernetes.kubectl(['uncordon', ...nodes]);
    }
  });
}

/**
 * Replaces every node by an empty one of the same name, without waiting for the repair in between. The node
 * KVORUM_SPARE_NODE, if set, is added first and removed last, as in a surge upgrade.
 */
export async function nodePoolUpgrade(trial: Trial): Promise<void> {
  const { kubernetes } = trial;
  const spare = process.env.KVORUM_SPARE_NODE ?? '';
  const last = await trial.loadNode();
  const others = (await kubernetes.nodeNames()).filter((node) => node !== last);
  const replace = async (node: string) => {
    await drain(trial, node);
    await deleteNode(kubernetes, node);
    if (node !== spare) await startNode(kubernetes, node);
  };
  await accessKeys(kubernetes, 'PUT');
  await withoutFailures(trial, 'node pool upgrade, first nodes', async () => {
    if (spare !== '') await startNode(kubernetes, spare);
    for (const node of others) await replace(node);
  });
  trial.resetLoad();
  await trial.loadOnSomeNode(others[0]);
  await withoutFailures(trial, 'node pool upgrade, last nodes', async () => {
    await replace(last);
    if (spare !== '') await replace(spare);
  });
  await recordScenario(trial, 'node pool upgrade, then power loss', 'all keys available', () =>
    powerOffEach(trial),
  );
}

/** Runs all workers in one zone of a Kubernetes cluster that has three. */
export function unusedZones(trial: Trial): Promise<void> {
  const { kubernetes } = trial;
  return recordScenario(trial, 'unused zones, then power loss', 'all keys available', async () => {
    const nodes = await kubernetes.nodeNames();
    const items = [2, 3].map((zone) => ({
      ...{ apiVersion: 'v1', kind: 'Node', spec: { unschedulable: true } },
      metadata: { name: `unused-${zone}`, labels: { [zoneLabel]: `zone-${zone}` } },
    }));
    const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
    const before = await kubernetes.get<{ items: Pick<PodView, 'metadata'>[] }>('nodes');
    // A kubelet restores its own zone label when it starts.
    const relabel = () =>
      kubernetes.kubectl(['label', '--overwrite', 'node', ...nodes, `${zoneLabel}=zone-1`]);
    try {
      await kubernetes.kubectl(['apply', '--filename=-'], { input });
      await accessKeys(kubernetes, 'PUT');
      await powerOffEach(trial, relabel);
    } finally {
      await kubernetes.kubectl(['delete', '--filename=-', '--ignore-not-found'], { input });
      for (const { metadata } of before.items) {
        const zone = metadata.labels[zoneLabel];
        await kubernetes.kubectl([
          'label',
          '--overwrite',
          'node',
          metadata.name,
          zoneLabel + (zone === undefined ? '-' : `=${zone}`),
        ]);
      }
    }
  });
}

/** Adds a new node only after the workers of a failed node have been rebuilt on the remaining ones. */
export function lateNodeReplacement(trial: Trial): Promise<void> {
  const { kubernetes } = trial;
  return recordScenario(trial, 'late node replacement, then power loss', 'all keys available', async () => {
    await accessKeys(kubernetes, 'PUT');
    const node = await selectTargetNode(trial, false);
    try {
      await deleteNode(kubernetes, node);
      await kubernetes.waitUntilReplicated(timeoutMs);
      if ((await kubernetes.condition('FaultTolerant'))?.status !== 'False')
        throw new Error('the status does not report the reduced fault tolerance');
    } finally {
      await startNode(kubernetes, node);
    }
    await powerOffEach(trial);
  });
}

/** Replaces a worker that has a node to itself, which takes a temporary worker on three nodes. */
export function replaceWorker(trial: Trial): Promise<void> {
  const { kubernetes } = trial;
  return withoutFailures(trial, 'kubectl kvorum replace', async () => {
    const node = (await nodesByWorkers(kubernetes)).at(-1);
    const pod = (await kubernetes.pods('worker')).find(({ spec }) => spec.nodeName === node);
    const before = await claimUids(kubernetes);
    const target = ['--kube', '--namespace', kubernetes.namespace, '--cluster', kubernetes.release];
    await run(
      process.execPath,
      ['dist/cli/main.js', 'replace', pod?.metadata.name ?? '', '--wait', ...target],
      { timeoutMs: 2 * timeoutMs },
    );
    await waitFor('exactly one new PVC', 60_000, async () => {
      const added = (await claimUids(kubernetes)).filter((uid) => !before.includes(uid));
      return added.length === 1 ? true : undefined;
    });
  });
}

export function hibernation(trial: Trial): Promise<void> {
  const { kubernetes } = trial;
  return recordScenario(trial, 'hibernation', 'all keys kept', async () => {
    await accessKeys(kubernetes, 'PUT');
    try {
      await trial.helmUpgrade(settings('cluster.hibernate=true'));
      await waitForMessage(kubernetes, 'All workers are stopped');
      if ((await kubernetes.pods('worker')).length > 0) throw new Error('worker pods remain');
    } finally {
      await trial.helmUpgrade(settings('cluster.hibernate=false'));
    }
    await kubernetes.waitUntilReplicated(timeoutMs);
    await accessKeys(kubernetes, 'GET');
  });
}

/** Runs `act` under a load that, like the client library, sends idempotency keys and retries a broken connection. */
function withoutFailures(trial: Trial, name: string, act: () => Promise<void>): Promise<void> {
  return trial.underLoad(name, { failsNothing: true, retries: 1 }, async () => {
    const faultAt = performance.now();
    await act();
    return { faultAt };
  });
}

/** Evicts the workers and operators of the release. The load generator stays on its node. */
async function drain({ kubernetes, log }: Trial, node: string): Promise<void> {
  const startedAt = performance.now();
  const selector = `app.kubernetes.io/instance=${kubernetes.release},app.kubernetes.io/component in (worker,operator)`;
  await kubernetes.kubectl(['drain', node, '--delete-emptydir-data', `--pod-selector=${selector}`], {
    timeoutMs,
  });
  log(`    drained ${node} in ${Math.round((performance.now() - startedAt) / 1_000)} s`);
}

/** Deletes a node with its disks, and waits until no PVC refers to it, so that its name can be reused. */
async function deleteNode(kubernetes: Kubernetes, node: string): Promise<void> {
  await injectFault('NODE_KILL', node);
  await injectFault('NODE_DELETE', node);
  const { workers } = (await kubernetes.cluster()).spec;
  const claims = Array.from(
    { length: workers },
    (_, ordinal) => `data-${kubernetes.release}-worker-${ordinal}`,
  );
  const isReplaced = async () =>
    JSON.stringify(await kubernetes.get('pvc', ...claims)).includes(`"${node}"`) ? undefined : true;
  await waitFor(`the replacement of the volumes on ${node}`, timeoutMs, isReplaced, 2_000);
}

async function startNode(kubernetes: Kubernetes, node: string): Promise<void> {
  await injectFault('NODE_START', node);
  await waitForNode(kubernetes, node);
}

/** Powers off each node in turn, and reads and writes the keys of {@link accessKeys} while it is down. */
async function powerOffEach(trial: Trial, prepare?: () => Promise<unknown>): Promise<void> {
  const { kubernetes } = trial;
  trial.resetLoad();
  await checkPlacement(kubernetes);
  for (const node of await nodesByWorkers(kubernetes)) {
    await prepare?.();
    await kubernetes.waitUntilSettled(timeoutMs);
    await injectFault('NODE_KILL', node);
    try {
      await waitFor(`under-replicated but available partitions without ${node}`, 120_000, async () => {
        const { underReplicated = 0, withoutQuorum } = (await kubernetes.cluster()).status?.partitions ?? {};
        return underReplicated > 0 && withoutQuorum === 0 ? true : undefined;
      });
      await accessKeys(kubernetes, 'GET', node);
      await accessKeys(kubernetes, 'PUT', node);
      trial.log(`    all keys are available without ${node}`);
    } finally {
      await startNode(kubernetes, node);
    }
  }
  await kubernetes.waitUntilReplicated(timeoutMs);
}

/** Writes or verifies 2,048 keys, through a worker that is not on `failedNode`. */
async function accessKeys(kubernetes: Kubernetes, method: 'PUT' | 'GET', failedNode = ''): Promise<void> {
  const program = `
    await Promise.all(Array.from({ length: 16 }, async (_, first) => {
      for (let i = first; i < 2048; i += 16) {
        const body = '${method}' === 'PUT' ? 'value-' + i : undefined;
        const response = await fetch('http://127.0.0.1:8081/v1/kv/maintenance/' + i, { method: '${method}', body });
        const text = await response.text();
        if (!response.ok || (!body && text !== 'value-' + i)) throw new Error('key ' + i + ': ' + text);
      }
    }))`;
  await waitFor(`${method} of all keys`, 45_000, async () => {
    const pod = (await kubernetes.pods('worker')).find(
      (one) => isReady(one) && one.spec.nodeName !== failedNode,
    );
    return kubernetes.kubectl([
      'exec',
      pod?.metadata.name ?? '',
      '--',
      'node',
      '--input-type=module',
      '--eval',
      program,
    ]);
  });
}

function waitForMessage(kubernetes: Kubernetes, text: string): Promise<true> {
  return waitFor(`the status "${text}"`, 60_000, async () => {
    const { message = '' } = (await kubernetes.cluster()).status ?? {};
    if (!message.includes(text)) throw new Error(message);
    return true as const;
  });
}

/** Returns the nodes that run workers, starting with the one that runs the most. */
async function nodesByWorkers(kubernetes: Kubernetes): Promise<string[]> {
  const nodes = (await kubernetes.pods('worker')).flatMap(({ spec }) => spec.nodeName ?? []);
  const count = (node: string) => nodes.filter((other) => other === node).length;
  return [...new Set(nodes)].sort((a, b) => count(b) - count(a));
}

async function claimUids(kubernetes: Kubernetes): Promise<string[]> {
  const { items } = await kubernetes.get<{ items: { metadata: { uid: string } }[] }>('pvc');
  return items.map(({ metadata }) => metadata.uid);
}
