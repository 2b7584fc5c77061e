/** Fault injection for client tests: kills workers and waits for them to restart. */
import { eventually, sleep, type ProcessCluster } from '../process/cluster.js';

/** Pause between kills, during which clients use all workers. */
const betweenKillsMs = 1_000;

/** Kills the workers in turn until `isOver` returns true, waiting for full replication after each kill. */
export async function killWorkers(
  cluster: ProcessCluster,
  isOver: (kills: number) => boolean,
): Promise<void> {
  for (let kills = 0; !isOver(kills); kills += 1) {
    const worker = `worker-${(kills % 4) + 1}`;
    const pid = await eventually(`${worker} is connected`, () => cluster.pidOf(worker));
    process.kill(pid, 'SIGKILL');
    const isBack = async () => (await cluster.pidOf(worker)) !== pid || undefined;
    await eventually(`${worker} is back`, isBack, 240_000);
    await cluster.fullyReplicated();
    await sleep(betweenKillsMs);
  }
}
