/** Scenarios for node failures: power loss, network partition, and permanent loss. */
import { injectFault, pause, waitFor } from '../commands.js';
import { selectWorker, selectTargetNode, waitForNode } from '../fault-targets.js';
import { isReady } from '../kubernetes.js';
import { isSuccessful, type LoadCall } from '../load-history.js';
import { Load } from '../load.js';
import { checkPlacement } from '../placement-check.js';
import type { Trial } from '../trial.js';

const nodeLossMsMax = 5_000;
const downMs = 40_000;

export function powerLoss(trial: Trial): Promise<void> {
  return trial.underLoad('node power loss', { unavailableMsMax: nodeLossMsMax }, () => losePower(trial));
}

/** Starts all operators while only one node is schedulable. Later, the active operator's node fails. */
export async function colocatedOperators(trial: Trial): Promise<void> {
  const { kubernetes } = trial;
  const node = await selectTargetNode(trial, false);
  const others = (await kubernetes.nodeNames()).filter((name) => name !== node);
  await kubernetes.kubectl(['cordon', ...others]);
  try {
    const names = (await kubernetes.pods('operator')).map(({ metadata }) => metadata.name);
    await kubernetes.kubectl(['delete', 'pod', ...names]);
    await waitFor(`two operators on ${node}`, 120_000, async () => {
      const pods = (await kubernetes.pods('operator')).filter(isReady);
      if (pods.filter(({ spec }) => spec.nodeName === node).length < 2) throw new Error('not ready');
      return true;
    });
  } finally {
    await kubernetes.kubectl(['uncordon', ...others]);
  }
  await kubernetes.waitUntilSettled(120_000);
  await checkPlacement(kubernetes);
  const expectation = { unavailableMsMax: nodeLossMsMax };
  await trial.underLoad('node power loss after the operators shared a node', expectation, () =>
    losePower(trial, true),
  );
}

export async function losePower(trial: Trial, withOperator = false) {
  const node = await selectTargetNode(trial, withOperator);
  const workers = await workersOn(trial, node);
  const faultAt = performance.now();
  await injectFault('NODE_KILL', node);
  await pause(downMs);
  await injectFault('NODE_START', node);
  await waitForNode(trial.kubernetes, node);
  return { faultAt, remarks: [`${node} with ${workers} workers, down for ${downMs / 1_000} s`] };
}

/**
 * Partitions a node from the network. A client on that node must get correct responses from its worker, or
 * none.
 */
export function networkPartition(trial: Trial): Promise<void> {
  return trial.underLoad(
    'node partitioned, old primary alive',
    { unavailableMsMax: nodeLossMsMax },
    async (plan) => {
      const { kubernetes } = trial;
      const node = await selectTargetNode(trial, false);
      const workers = await workersOn(trial, node);
      const worker = await selectWorker(kubernetes, node);
      const inside = await Load.deploy(kubernetes, 'load-inside', node, trial.installation.image);
      const targets = [{ host: worker.status.podIP ?? '', port: 8080 }];
      // Writes the same keys as the main load, with distinct values.
      await inside.start({ ...plan, targets, ratePerSecond: 40, valuePrefix: 'inside' });
      await pause(2_000);
      const faultAt = performance.now();
      await injectFault('NODE_CUT', node);
      await pause(downMs);
      await injectFault('NODE_HEAL', node);
      await waitForNode(kubernetes, node);
      const furtherCalls = await waitFor('the history of the partitioned client', 90_000, () =>
        inside.stop(false),
      );
      await kubernetes.kubectl(['delete', 'pod', 'load-inside', '--grace-period=1', '--wait=false']);
      return { faultAt, furtherCalls, ...summary(furtherCalls, `${node} with ${workers} workers`) };
    },
  );
}

async function workersOn({ kubernetes }: Trial, node: string): Promise<number> {
  return (await kubernetes.pods('worker')).filter(({ spec }) => spec.nodeName === node).length;
}

function summary(calls: LoadCall[], node: string) {
  const good = calls.filter(isSuccessful).length;
  const problems =
    good === 0 ? ['the partitioned client had no successful request before the partition'] : [];
  return { problems, remarks: [`${node}; inside: ${calls.length} calls, ${good} good`] };
}

export async function permanentNodeLoss(trial: Trial): Promise<void> {
  await trial.underLoad('permanent node loss', { unavailableMsMax: nodeLossMsMax }, async () => {
    const node = await selectTargetNode(trial, false);
    const faultAt = performance.now();
    await injectFault('NODE_KILL', node);
    await injectFault('NODE_DELETE', node);
    const notes = [node];
    // Waits on the partition counts, because workers remain missing for as long as the node's disks do.
    await waitFor('full replication on the remaining nodes', 300_000, async () => {
      const { status } = await trial.kubernetes.cluster();
      const { total, fullyReplicated } = status?.partitions ?? {};
      return total !== undefined && total === fullyReplicated && performance.now() - faultAt > 15_000
        ? true
        : undefined;
    });
    notes.push(
      `all partitions fully replicated after ${Math.round((performance.now() - faultAt) / 1_000)} s`,
    );
    await injectFault('NODE_START', node);
    await waitForNode(trial.kubernetes, node);
    return { faultAt, remarks: notes };
  });
}
