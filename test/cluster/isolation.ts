/** Returns the Kubernetes cluster to its initial state between scenarios. */
import { injectFault, run } from './commands.js';
import { waitForNode } from './fault-targets.js';
import type { Kubernetes } from './kubernetes.js';
import type { Scenario } from './scenario.js';

/** Ends the faults that a failed scenario may have left, and waits until all of `nodes` accept pods. */
export async function undoFaults(
  kubernetes: Kubernetes,
  { needs = [] }: Scenario,
  nodes: string[],
): Promise<void> {
  // A command may fail if its fault is not in effect. A fault that remains fails the wait below.
  const ignore = () => undefined;
  if (needs.includes('API_START')) await injectFault('API_START').catch(ignore);
  for (const node of nodes) {
    for (const undo of ['NODE_HEAL', 'NODE_START'] as const)
      if (needs.includes(undo)) await injectFault(undo, node).catch(ignore);
    await waitForNode(kubernetes, node);
  }
  await kubernetes.kubectl(['uncordon', ...nodes]);
}

/**
 * Deletes the namespaces `PREFIX-NUMBER` and `PREFIX-NUMBER-*`, and the cluster roles of their releases. Their pods are
 * killed at once.
 *
 * @param wait - Whether to wait until the names can be used again.
 */
export async function deleteNamespaces(prefix: string, { wait = false } = {}): Promise<void> {
  const isOwn = new RegExp(`^[^/]+/(kvorum:)?${RegExp.escape(prefix)}-\\d+([-:]|$)`);
  const list = async (kinds: string) =>
    (await run('kubectl', ['get', kinds, '--output=name'])).split('\n').filter((name) => isOwn.test(name));
  const namespaces = await list('namespaces');
  const objects = [...namespaces, ...(await list('clusterroles,clusterrolebindings'))];
  if (objects.length === 0) return;
  await run('kubectl', ['delete', ...objects, '--ignore-not-found', '--wait=false']);
  for (const name of namespaces) {
    const where = `--namespace=${name.slice('namespace/'.length)}`;
    await run('kubectl', ['delete', 'pods', '--all', '--force', '--grace-period=0', '--wait=false', where]);
  }
  if (wait) await run('kubectl', ['delete', ...objects, '--ignore-not-found']);
}
