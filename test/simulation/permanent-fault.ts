/**
 * Injects one permanent fault into an otherwise healthy cluster, which must still make progress: every
 * partition is available, requests through unaffected workers succeed, and the replicas of a dead worker are
 * rebuilt if enough workers remain.
 */
import type { PermanentFault } from './profile.js';
import type { Random } from './random.js';
import type { WorkerNode } from './worker-node.js';
import type { World } from './world.js';

const forEver = 1e9;

export class PermanentFaultInjector {
  /** The dead worker, if any. It must not remain a primary, nor a voter if it can be replaced. */
  private readonly lost: WorkerNode | null;
  /** Workers that the fault does not affect. */
  readonly others: WorkerNode[];

  constructor(
    private readonly world: World,
    random: Random,
    private readonly fault: PermanentFault,
  ) {
    const [one, other] = random.shuffled(world.nodes);
    if (one === undefined || other === undefined)
      throw new Error('a permanent fault requires at least two workers');
    const isLost = fault === 'down' || fault === 'cutOff' || fault === 'frozen';
    this.lost = isLost ? one : null;
    const affected = fault === 'parted' || fault === 'deaf' ? [one, other] : [one];
    this.others = world.nodes.filter((node) => !affected.includes(node));
    this.begin(one, other);
  }

  private begin(one: WorkerNode, other: WorkerNode): void {
    const { network, nodes, controllers, coverage } = this.world;
    coverage.count(`permanent fault: ${this.fault}`);
    if (this.world.scheduler.tracing)
      this.world.note('fault', `lasting: ${this.fault} ${one.id} ${other.id}`);
    switch (this.fault) {
      case 'down':
        one.staysDown = true;
        return one.stop('power');
      case 'cutOff':
        for (const { id } of [...nodes, ...controllers]) {
          if (id === one.id) continue;
          network.block(one.id, id);
          network.block(id, one.id);
        }
        return;
      case 'frozen':
        return one.run?.process.pause(forEver, 'process');
      case 'full':
        one.disk.full = true;
        return;
      case 'parted':
        network.block(one.id, other.id);
        return network.block(other.id, one.id);
      case 'deaf':
        return network.block(other.id, one.id);
    }
  }

  /** Describes the first obstacle to recovery, or returns undefined if the rest of the cluster is healthy. */
  difference(): string | undefined {
    const { ring, nodes, profile } = this.world;
    for (const [partition, record] of (ring?.partitions ?? []).entries()) {
      const name = `partition ${partition}`;
      const { id } = record.primary;
      const replica = this.world
        .node(id)
        ?.run?.worker.inspect()
        .find((found) => found.partition === partition);
      if (record.attempt !== record.epoch)
        return `${name}: reconfiguration to epoch ${record.attempt} is pending`;
      if (id === this.lost?.id || replica?.leader?.active !== true) return `${name}: ${id} is not serving`;
      if (this.lost === null || nodes.length <= profile.replicationFactor) continue;
      if (record.learners.length > 0) return `${name}: a replica is being rebuilt`;
      if (record.voters.some((voter) => voter.id === this.lost?.id))
        return `${name}: ${this.lost.id} is still a voter`;
      if (record.voters.length !== profile.replicationFactor)
        return `${name}: ${record.voters.length} voters`;
    }
    return undefined;
  }
}
