/** Faults that last until the run ends them, and the reaction that each one requires from the cluster. */
import type { Suspect } from '../../core/protocol/model/degradation.js';
import type { PartitionRecord } from '../../core/ring/ring-record.js';
import { present } from './present.js';
import type { WorkerNode } from './worker-node.js';
import type { World } from './world.js';

export interface FaultDefinition {
  inject(fault: PermanentFaultInjector): unknown;
  /** The faulty component: one worker (the default), the link between two workers, or none. */
  scope?: 'pair' | 'none';
  /** The correct diagnoses. `healthy` means that the controller may tolerate the fault. */
  reports: readonly (Suspect | 'unreachable' | 'healthy')[];
  /** The operations that a quorum still serves, possibly slowly, if it needs the faulty worker. */
  serves?: 'reads' | 'all';
  /** Whether the fault has no effect until the worker reads from its disk. */
  isLatent?: boolean;
}

const forEver = 1e9;
const unreachable = ['unreachable'] as const;
const badNetwork = ['network', 'unreachable'] as const;
/** A process that stalls as a whole delays both its disk and its connections. */
const badProcess = ['disk', ...badNetwork] as const;
const control = { scope: 'none', reports: ['healthy'], serves: 'all' } as const;

export const permanentFaults = {
  down: { reports: unreachable, inject: ({ victim }) => keepDown(victim, 'power') },
  crash: { reports: unreachable, inject: ({ victim }) => keepDown(victim, 'killed') },
  crashLoop: {
    reports: [...badProcess, 'healthy'],
    inject: (fault) =>
      fault.every(6_000, () => {
        fault.victim.stop('killed');
        fault.world.restartLater(fault.victim, 500);
      }),
  },
  frozen: { reports: unreachable, inject: ({ victim }) => victim.run?.process.pause(forEver, 'process') },
  stutter: {
    reports: badProcess,
    inject: (fault) => fault.every(1_300, () => fault.victim.run?.process.pause(1_200, 'process')),
  },
  starved: { reports: badProcess, serves: 'all', inject: (fault) => fault.delayEvents(150) },
  syncErrors: {
    reports: unreachable,
    // A worker cannot start without a successful sync.
    inject: ({ victim }) => (victim.disk.failNextCommit = victim.staysDown = true),
  },
  full: { reports: ['disk', 'healthy'], inject: ({ victim }) => (victim.disk.full = true) },
  slowSyncs: { reports: ['disk'], serves: 'all', inject: ({ victim }) => (victim.disk.syncDelayMs = 200) },
  verySlowSyncs: {
    reports: ['disk'],
    serves: 'reads',
    inject: ({ victim }) => (victim.disk.syncDelayMs = 2_000),
  },
  stalledSyncs: {
    reports: ['disk'],
    serves: 'reads',
    inject: ({ victim }) => (victim.disk.stalled = 'syncs'),
  },
  stalledTable: {
    reports: ['disk'],
    serves: 'reads',
    inject: ({ victim }) => (victim.disk.stalled = 'table'),
  },
  stalledLogReads: {
    reports: ['disk'],
    serves: 'reads',
    isLatent: true,
    inject: ({ victim }) => (victim.disk.stalled = 'logReads'),
  },
  stalledTableReads: {
    reports: unreachable,
    isLatent: true,
    inject: ({ victim }) => (victim.disk.stalled = 'tableReads'),
  },
  cutOff: { reports: unreachable, inject: (fault) => fault.block(fault.links()) },
  receivesNothing: {
    reports: badNetwork,
    inject: (fault) => fault.block(fault.links().filter(([, to]) => to === fault.victim.id)),
  },
  sendsNothing: {
    reports: badNetwork,
    inject: (fault) => fault.block(fault.links().filter(([from]) => from === fault.victim.id)),
  },
  cutFromPeers: { reports: ['network'], inject: (fault) => fault.block(fault.links(fault.world.nodes)) },
  // `parted` blocks the link between two workers both ways, and `deaf` one way.
  parted: {
    scope: 'pair',
    reports: ['network'],
    inject: (fault) => fault.block(fault.links([fault.partner])),
  },
  deaf: {
    scope: 'pair',
    reports: ['network'],
    inject: (fault) => fault.block([[fault.partner.id, fault.victim.id]]),
  },
  lightLoss: { reports: [...badNetwork, 'healthy'], inject: (fault) => fault.dropPackets(() => 0.05) },
  heavyLoss: { reports: badNetwork, inject: (fault) => fault.dropPackets(() => 0.2) },
  mtuBlackHole: {
    reports: badNetwork,
    inject: (fault) => fault.dropPackets((bytes) => (bytes > 1_400 ? 1 : 0)),
  },
  flapping: {
    reports: badNetwork,
    inject: (fault) =>
      fault.every(3_000, () => {
        const { network } = fault.world;
        if (network.isFullyConnected) fault.block(fault.links());
        else network.heal();
      }),
  },
  allDisksSlow: {
    ...control,
    inject: ({ world }) => world.nodes.forEach(({ disk }) => (disk.syncDelayMs = 200)),
  },
  distantZones: {
    ...control,
    inject: ({ world: { nodes, network } }) => {
      for (const a of nodes) for (const b of nodes) if (a.zone !== b.zone) network.slowDown(a.id, b.id, 20);
    },
  },
  // Simulated work takes no time, so this injects the effects of the load: a busy CPU and queueing.
  hotPartition: {
    ...control,
    inject: (fault) => {
      fault.delayEvents(150);
      fault.every(100, () => (fault.victim.cpuMs += 100));
    },
  },
} satisfies Record<string, FaultDefinition>;

export type PermanentFault = keyof typeof permanentFaults;

type Link = [from: string, to: string];

function keepDown(node: WorkerNode, ending: 'power' | 'killed'): void {
  node.staysDown = true;
  node.stop(ending);
}

export class PermanentFaultInjector {
  readonly definition: FaultDefinition;
  readonly victim: WorkerNode;
  /** The other end of a faulty link. */
  readonly partner: WorkerNode;
  /** The workers that the controller may blame. */
  readonly affected: WorkerNode[];
  private isOver = false;

  /** @param candidates - At least two workers, of which the first becomes the victim. */
  constructor(
    readonly world: World,
    candidates: readonly WorkerNode[],
    private readonly name: PermanentFault,
  ) {
    this.definition = permanentFaults[name];
    this.victim = present(candidates[0]);
    this.partner = present(candidates[1]);
    this.affected = candidates.slice(0, { none: 0, worker: 1, pair: 2 }[this.definition.scope ?? 'worker']);
  }

  begin(): void {
    this.world.coverage.count(`permanent fault: ${this.name}`);
    this.world.note('fault', `lasting: ${this.name} ${this.victim.id} ${this.partner.id}`);
    this.definition.inject(this);
  }

  /** Ends this fault and all others. */
  end(): void {
    this.isOver = true;
    this.world.heal();
  }

  /** Runs `act` now, and then periodically while the fault lasts. */
  every(periodMs: number, act: () => unknown): void {
    if (this.isOver) return;
    act();
    this.world.scheduler.schedule(periodMs, 'fault', () => this.every(periodMs, act));
  }

  /** Returns both directions of the links between the victim and `hosts`. */
  links(hosts: readonly { id: string }[] = [...this.world.nodes, ...this.world.controllers]): Link[] {
    const own = this.victim.id;
    return hosts.flatMap(({ id }): Link[] =>
      id === own
        ? []
        : [
            [own, id],
            [id, own],
          ],
    );
  }

  block(links: readonly Link[]): void {
    for (const link of links) this.world.network.block(...link);
  }

  dropPackets(chanceOf: (packetBytes: number) => number): void {
    for (const link of this.links()) this.world.network.dropPackets(...link, chanceOf);
  }

  /** Delays the messages and the completed syncs that the victim receives, as a slow event loop does. */
  delayEvents(delayMs: number): void {
    this.victim.disk.syncDelayMs = delayMs;
    this.victim.lagMs = delayMs;
    for (const [from, to] of this.links())
      if (to === this.victim.id) this.world.network.slowDown(from, to, delayMs);
  }

  /** Returns whether a majority of a partition's voters is running and does not depend on the faulty component. */
  sparesQuorum({ voters }: PartitionRecord): boolean {
    const running = this.world.nodes.filter(
      (node) => node.run !== null && voters.some(({ id }) => id === node.id),
    );
    const isHit = this.affected.length > 0 && this.affected.every((node) => running.includes(node));
    return running.length - (isHit ? 1 : 0) > voters.length / 2;
  }

  /**
   * Describes the first obstacle to recovery, or returns undefined if the rest of the cluster is healthy.
   *
   * @param lost - Workers that must not remain primaries, nor voters if they can be replaced.
   */
  difference(lost = this.definition.reports === unreachable ? this.affected : []): string | undefined {
    const { ring, nodes, profile } = this.world;
    const isLost = ({ id }: { id: string }) => lost.some((node) => node.id === id);
    for (const [partition, record] of (ring?.partitions ?? []).entries()) {
      const name = `partition ${partition}`;
      const { id } = record.primary;
      const replica = this.world
        .node(id)
        ?.run?.worker.inspect()
        .find((found) => found.partition === partition);
      if (record.attempt !== record.epoch)
        return `${name}: reconfiguration to epoch ${record.attempt} is pending`;
      if (isLost(record.primary) || replica?.leader?.active !== true) return `${name}: ${id} is not serving`;
      if (lost.length === 0 || nodes.length - lost.length < profile.replicationFactor) continue;
      if (record.learners.length > 0) return `${name}: a replica is being rebuilt`;
      const voter = record.voters.find(isLost);
      if (voter !== undefined) return `${name}: ${voter.id} is still a voter`;
      if (record.voters.length !== profile.replicationFactor)
        return `${name}: ${record.voters.length} voters`;
    }
    return undefined;
  }
}
