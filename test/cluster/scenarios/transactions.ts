/** Scenario: transfers between partitions stay atomic while pods are deleted and the cluster is scaled. */
import { uncachedGetInit } from '../../../cli/connection/http-agent-fetch.js';
import { findCluster } from '../../../cli/connection/kubernetes/cluster-discovery.js';
import { Random } from '../../simulation/random.js';
import { transactionTotals } from '../../support/transaction-metrics.js';
import { Bank } from '../../support/workloads/bank.js';
import { waitFor } from '../commands.js';
import { selectWorker } from '../fault-targets.js';
import { isReady, type Kubernetes } from '../kubernetes.js';
import type { Trial } from '../trial.js';
import { recordScenario } from './installation.js';
import { scaleTo } from './planned-changes.js';

const recoveryTimeoutMs = 300_000;
/** The requests pass through the API server, which shares the host with the cluster. */
const pauseMs = 200;

export function transactions(trial: Trial): Promise<void> {
  return recordScenario(trial, 'cross-partition transfers', 'constant total', async (row) => {
    const { kubernetes } = trial;
    await kubernetes.waitUntilReplicated(recoveryTimeoutMs);
    const { workers } = (await kubernetes.cluster()).spec;
    const { endpoints, fetch } = await connectTo(kubernetes);
    const random = new Random(Date.now(), 'transactions');
    const bank = new Bank({ endpoints, fetch, prefix: `accounts-${random.hex(8)}/`, pauseMs, random });
    const survive = async (fault: string, inject: () => Promise<void>) => {
      const startedAt = performance.now();
      await inject();
      await kubernetes.waitUntilReplicated(recoveryTimeoutMs);
      await bank.waitForProgress();
      row.remarks.push(`${fault}: ${Math.round((performance.now() - startedAt) / 1_000)} s`);
    };
    await bank.start();
    try {
      await bank.waitForProgress();
      await survive('worker and active operator deleted', () => deleteWorkerAndOperator(kubernetes));
      for (const count of [workers + 1, workers])
        await survive(`to ${count} workers`, () => scaleTo(trial, count));
    } finally {
      await bank.stop();
    }
    row.problems.push(...(await bank.audit()).violations);
    row.remarks.push(`${bank.activity.transfers} transfers, ${bank.activity.snapshots} snapshots`);
    await waitFor('the removal of all intents and commit records', 30_000, () => checkMetrics(kubernetes));
  });
}

function connectTo({ namespace, release }: Kubernetes): ReturnType<typeof findCluster> {
  return findCluster({ namespace, cluster: release }, 30_000);
}

/** Force-deletes both pods, and waits until the worker's replacement is ready. */
async function deleteWorkerAndOperator(kubernetes: Kubernetes): Promise<void> {
  const { name, uid } = (await selectWorker(kubernetes)).metadata;
  await Promise.all([name, await kubernetes.activeOperator()].map((pod) => kubernetes.deletePod(pod)));
  await waitFor(`a new pod ${name}`, recoveryTimeoutMs, async () => {
    const pod = (await kubernetes.pods('worker')).find(({ metadata }) => metadata.name === name);
    return pod !== undefined && pod.metadata.uid !== uid && isReady(pod) ? true : undefined;
  });
}

/** Throws unless the workers have committed cross-partition transactions, and have none in progress. */
async function checkMetrics(kubernetes: Kubernetes): Promise<true> {
  const { endpoints, fetch } = await connectTo(kubernetes);
  const scrape = async (url: string) => {
    const signal = AbortSignal.timeout(10_000);
    const response = await fetch(`${url}/metrics`, { ...uncachedGetInit, signal });
    return response.text();
  };
  const totals = transactionTotals(await Promise.all(endpoints.map(scrape)));
  if (totals.commits > 0 && totals.intents === 0 && totals.commitRecords === 0) return true;
  throw new Error(`the workers report ${JSON.stringify(totals)}`);
}
