/** Scenarios for node failures: power loss, network partition, and permanent loss. */
import { inflict, pause, waitFor } from '../commands.js';
import { someWorker, victimNode, waitForNode } from '../fault-targets.js';
import { isGood, type LoadCall } from '../load-history.js';
import { Load } from '../load.js';
import { operatorLossMsMax, type Trial } from '../trial.js';

const nodeLossMsMax = 5_000;
const downMs = 40_000;

export function powerLost(trial: Trial): Promise<void> {
  return trial.underLoad('node power loss', { unavailableMsMax: nodeLossMsMax }, () => losePower(trial));
}

export function powerLostWithOperator(trial: Trial): Promise<void> {
  const expectation = { unavailableMsMax: operatorLossMsMax };
  return trial.underLoad('node power loss, with active operator', expectation, () => losePower(trial, true));
}

export async function losePower(trial: Trial, withOperator = false) {
  const node = await victimNode(trial, withOperator);
  const workers = await workersOn(trial, node);
  const harmedAt = performance.now();
  await inflict('NODE_KILL', node);
  await pause(downMs);
  await inflict('NODE_START', node);
  await waitForNode(trial.kubernetes, node);
  return { harmedAt, remarks: [`${node} with ${workers} workers, down for ${downMs / 1_000} s`] };
}

/**
 * Partitions a node from the network. A client on that node must get correct responses from its worker, or
 * none.
 */
export function cutOff(trial: Trial): Promise<void> {
  return trial.underLoad(
    'node partitioned, old primary alive',
    { unavailableMsMax: nodeLossMsMax },
    async (plan) => {
      const { kubernetes } = trial;
      const node = await victimNode(trial, false);
      const workers = await workersOn(trial, node);
      const worker = await someWorker(kubernetes, node);
      const inside = await Load.deploy(kubernetes, 'load-inside', node, trial.installation.image);
      const targets = [{ host: worker.status.podIP ?? '', port: 8080 }];
      // Writes the same keys as the main load, with distinct values.
      await inside.start({ ...plan, targets, ratePerSecond: 40, valuePrefix: 'inside' });
      await pause(2_000);
      const harmedAt = performance.now();
      await inflict('NODE_CUT', node);
      await pause(downMs);
      await inflict('NODE_HEAL', node);
      await waitForNode(kubernetes, node);
      const furtherCalls = await waitFor('the history of the partitioned client', 90_000, () =>
        inside.stop(false),
      );
      await kubernetes.kubectl(['delete', 'pod', 'load-inside', '--grace-period=1', '--wait=false']);
      return { harmedAt, furtherCalls, ...told(furtherCalls, `${node} with ${workers} workers`) };
    },
  );
}

async function workersOn({ kubernetes }: Trial, node: string): Promise<number> {
  return (await kubernetes.pods('worker')).filter(({ spec }) => spec.nodeName === node).length;
}

function told(calls: LoadCall[], node: string) {
  const good = calls.filter(isGood).length;
  const problems =
    good === 0 ? ['the partitioned client had no successful request before the partition'] : [];
  return { problems, remarks: [`${node}; inside: ${calls.length} calls, ${good} good`] };
}

export async function goneForGood(trial: Trial): Promise<void> {
  await trial.underLoad('permanent node loss', { unavailableMsMax: nodeLossMsMax }, async () => {
    const node = await victimNode(trial, false);
    const harmedAt = performance.now();
    await inflict('NODE_KILL', node);
    await inflict('NODE_DELETE', node);
    const remarks = [node];
    // Waits on the partition counts, because workers remain missing for as long as the node's disks do.
    await waitFor('full replication on the remaining nodes', 300_000, async () => {
      const { status } = await trial.kubernetes.cluster();
      const { total, fullyReplicated } = status?.partitions ?? {};
      return total !== undefined && total === fullyReplicated && performance.now() - harmedAt > 15_000
        ? true
        : undefined;
    });
    remarks.push(
      `all partitions fully replicated after ${Math.round((performance.now() - harmedAt) / 1_000)} s`,
    );
    await inflict('NODE_START', node);
    await waitForNode(trial.kubernetes, node);
    return { harmedAt, remarks };
  });
}
