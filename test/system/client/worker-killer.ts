/** Fault injection for client tests: kills workers and waits for them to restart. */
import type { ProcessCluster } from '../harness/cluster.js';
import { until } from '../../support/until.js';

/** Kills the workers in turn until `isOver` returns true, waiting for the cluster to settle each time. */
export async function killWorkers(
  cluster: ProcessCluster,
  isOver: (kills: number) => boolean,
): Promise<void> {
  for (let kills = 0; !isOver(kills); kills += 1) {
    const worker = `worker-${(kills % 4) + 1}`;
    const pid = await until(`${worker} is connected`, () => cluster.pidOf(worker));
    process.kill(pid, 'SIGKILL');
    await cluster.waitForRestart(worker, pid);
    await cluster.settled();
  }
}
