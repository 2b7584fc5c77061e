/** Selects the nodes and pods into which a scenario injects faults, and waits for nodes to recover. */
import { injectFault, waitFor } from './commands.js';
import { isReady, type Kubernetes, type PodView } from './kubernetes.js';
import type { Trial } from './trial.js';

/**
 * Selects a node that runs workers but not the load generator, with or without the active operator as
 * requested. Prefers the node with the most workers, because its loss has the greatest impact.
 */
export async function selectTargetNode(trial: Trial, withActiveOperator: boolean): Promise<string> {
  const { kubernetes } = trial;
  const spared = await trial.loadNode();
  const operators = await kubernetes.pods('operator');
  const active = await kubernetes.activeOperator();
  const activeNode = operators.find(({ metadata }) => active.startsWith(metadata.name))?.spec.nodeName ?? '';
  const workers = (await kubernetes.pods('worker')).filter(isReady);
  const counts = new Map<string, number>();
  for (const { spec } of workers) {
    const node = spec.nodeName ?? spared;
    if (node !== spared) counts.set(node, (counts.get(node) ?? 0) + 1);
  }
  const candidates = [...counts].sort((a, b) => b[1] - a[1]).map(([node]) => node);
  for (const node of candidates) if ((node === activeNode) === withActiveOperator) return node;
  if (withActiveOperator) await moveActiveOperator(kubernetes, active, spared);
  if (withActiveOperator) return selectTargetNode(trial, true);
  throw new Error('every node with workers also runs the load generator or the active operator');
}

/** Deletes the active operator's pod until an operator that is not on the `spared` node holds the Lease. */
async function moveActiveOperator(kubernetes: Kubernetes, active: string, spared: string): Promise<void> {
  await kubernetes.deletePod(active);
  await waitFor('another active operator', 60_000, async () => {
    const holder = await kubernetes.activeOperator();
    const pods = await kubernetes.pods('operator');
    const pod = pods.find(({ metadata }) => holder.startsWith(metadata.name));
    if (holder === active || pod === undefined || !isReady(pod)) return undefined;
    if (pod.spec.nodeName !== spared) return true;
    await kubernetes.deletePod(pod.metadata.name);
    return undefined;
  });
}

/** Returns a ready worker. It is the first by name, so that test runs are comparable. */
export async function selectWorker(kubernetes: Kubernetes, onNode?: string): Promise<PodView> {
  const pods = (await kubernetes.pods('worker')).filter(isReady);
  const found = pods.find(({ spec }) => onNode === undefined || spec.nodeName === onNode);
  if (found === undefined) throw new Error(`no ready worker${onNode === undefined ? '' : ` on ${onNode}`}`);
  return found;
}

/**
 * Sends SIGKILL to the pod's main process from its node. The kernel ignores SIGKILL for PID 1 when it is sent
 * from inside the container.
 */
export function killPodProcess(pod: PodView, program: 'node' | 'operator' = 'node'): Promise<void> {
  return runOnPodProcess(pod, 'kill -9 $pid', program);
}

/**
 * Runs a bash command on the pod's node. `$pid` is the pod's process, and `/proc/$pid/root` its file system.
 */
export async function runOnPodProcess(
  pod: PodView,
  line: string,
  program: 'node' | 'operator' = 'node',
): Promise<void> {
  const uid = pod.metadata.uid;
  const underscored = uid.replaceAll('-', '_');
  const command =
    `for p in /proc/[0-9]*; do if grep -q -e ${uid} -e ${underscored} $p/cgroup 2>/dev/null && ` +
    `tr '\\0' ' ' <$p/cmdline | grep -q dist/${program}/main.js; then pid=\${p#/proc/}; ${line} && echo done; fi; done`;
  const output = await injectFault('NODE_EXEC', pod.spec.nodeName, command);
  if (!output.includes('done')) throw new Error(`no process of ${pod.metadata.name} found on its node`);
}

export async function waitForNode(kubernetes: Kubernetes, node: string): Promise<void> {
  await waitFor(`node ${node} ready`, 120_000, async () => {
    const { status } = await kubernetes.get<{ status: PodView['status'] }>('node', node);
    return isReady({ status } as PodView) ? true : undefined;
  });
}
