/** An operator that cannot create the cluster key Secret starts no workers until it can. */
import { waitFor } from '../commands.js';
import { settings, type Trial } from '../trial.js';
import { recordScenario } from './installation.js';

const timeoutMs = 180_000;

export function noClusterKey(trial: Trial): Promise<void> {
  return recordScenario(trial, 'no cluster key', 'no workers', async (row) => {
    const { kubernetes } = trial;
    // The only Secret that fits is the one in which Helm stores the release.
    await kubernetes.kubectl(['create', 'quota', 'secrets', '--hard=secrets=1']);
    await trial.helmUpgrade(settings('cluster.workers=1', 'cluster.partitions=1', 'operator.replicas=1'));
    const message = await waitFor('the phase Blocked', timeoutMs, async () => {
      const { status } = await kubernetes.cluster();
      return status?.phase === 'Blocked' ? status.message : undefined;
    });
    row.remarks.push(message);
    if (!message.includes('exceeded quota')) row.problems.push('the status does not give the reason');
    const { items } = await kubernetes.get<{ items: unknown[] }>('statefulsets');
    if (items.length > 0) row.problems.push('workers were started without a cluster key');
    await kubernetes.kubectl(['delete', 'quota', 'secrets']);
    await kubernetes.waitUntilReplicated(timeoutMs);
  });
}
