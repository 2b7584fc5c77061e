/**
 * Simulates disks that stay offline until an administrator confirms their loss, and then return. They may
 * hold the only copy of the last acknowledged writes, which must never be deleted automatically.
 */
import type { Version } from '../../core/protocol/model/operation.js';
import { epochAtLogPosition } from '../../core/replication/state/partition-log.js';
import { formatVersion, type Finding, type HistoryCall } from './checkers/history.js';
import type { LogView } from './storage/storage-engine.js';
import type { WorkerNode } from './worker-node.js';
import type { World } from './world.js';

const missedMs = 1_500;

interface GivenUp {
  storeId: string;
  logs: (LogView | null)[];
}

export class AbandonedDisks {
  /** Whether disks are about to go offline. In a short run, that can happen after the other faults have ended. */
  isPending = false;
  private readonly offline = new Set<WorkerNode>();
  private readonly disks: GivenUp[] = [];

  constructor(private readonly world: World) {}

  isOffline(node: WorkerNode): boolean {
    return this.offline.has(node);
  }

  /** Stops the first voter so that it falls behind, then takes the others offline and restarts it. */
  begin([left, ...others]: readonly WorkerNode[]): void {
    if (left === undefined) return;
    this.isPending = true;
    left.stop('killed');
    left.staysDown = true;
    this.world.scheduler.schedule(missedMs, 'abandoned disks', () => {
      this.isPending = false;
      this.world.note('run', 'disks abandoned');
      this.leave(others);
      left.staysDown = false;
      this.world.restartLater(left, 20);
    });
  }

  private leave(nodes: readonly WorkerNode[]): void {
    const { partitions } = this.world.profile;
    for (const node of nodes) {
      node.stop('power');
      node.staysDown = true;
      this.offline.add(node);
      const { engine } = node.disk;
      const logs = Array.from({ length: partitions }, (_, partition) => engine.logView(partition));
      this.disks.push({ storeId: engine.storeId, logs });
    }
  }

  reconnect(): void {
    for (const node of this.offline) {
      node.staysDown = false;
      this.world.restartLater(node, this.world.random.between(20, 3_000));
    }
    this.offline.clear();
  }

  /**
   * Checks that lost writes held by a returning disk were retained. `lost` lists the calls whose effects are
   * gone.
   */
  check(lost: readonly HistoryCall[]): Finding {
    for (const { partition, result } of lost) {
      if (result.type !== 'applied') continue;
      const holders = this.disks.filter(({ logs }) => holds(logs[partition], result.version));
      if (!holders.every(({ storeId }) => this.world.retainedStores.has(storeId)))
        return `partition ${partition}: ${formatVersion(result.version)} was deleted from a disk that had returned`;
    }
    return undefined;
  }
}

function holds(log: LogView | null | undefined, { epoch, seq }: Version): boolean {
  return (
    log !== null &&
    log !== undefined &&
    seq <= log.lastSeq &&
    epochAtLogPosition(log.epochStarts, seq) === epoch
  );
}
