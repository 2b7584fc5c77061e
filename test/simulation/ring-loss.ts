/**
 * Deletes the persisted ring or replaces it with a stale copy, sometimes together with a disk. The ring is
 * usually recoverable: one worker has the latest configurations on disk, and the others can confirm that no
 * later one matters. Otherwise a simulated administrator confirms the possible data loss.
 */
import {
  fenceQuorumSize,
  includesReplica,
  hostsAnyReplica,
  type RingRecord,
} from '../../core/ring/ring-record.js';
import type { Nemesis } from './nemesis.js';
import type { Random } from './random.js';
import type { WorkerNode } from './worker-node.js';
import type { World } from './world.js';

const receiveWindowMs = 60;
const recheckMs = 0.5;
const lateMs = 5_000;

export class RingLoss {
  constructor(
    private readonly world: World,
    private readonly random: Random,
    private readonly nemesis: Nemesis,
  ) {
    if (world.profile.plot !== 'unreceivedRing') return;
    world.onRing = (before, after) => {
      if (hasNewVoters(before, after)) this.injectAfterFirstReceiver(receiveWindowMs);
    };
  }

  /**
   * Loses the ring when exactly one worker knows the new voters, and restarts that worker long after the
   * others.
   */
  private injectAfterFirstReceiver(leftMs: number): void {
    const { ringStore, controllers, nodes, scheduler } = this.world;
    if (!this.nemesis.active || ringStore.isRolledBack || !this.canBeRebuilt(null)) return;
    const holders = nodes.filter((node) => this.holdsLatestRing(node));
    if (holders.length === 0 && leftMs > 0) {
      scheduler.schedule(recheckMs, 'plot', () => this.injectAfterFirstReceiver(leftMs - recheckMs));
    }
    if (holders.length !== 1) return;
    this.loseOrRollBack('newest');
    for (const controller of controllers) controller.stop();
    for (const node of nodes) this.nemesis.kill(node, holders.includes(node) ? lateMs : 50);
    this.nemesis.later(100, () => controllers[0]?.start());
  }

  /** Returns whether the worker has the latest configurations on its disk. */
  private holdsLatestRing({ run, disk }: WorkerNode): boolean {
    return run !== null && !disk.isCommitting && this.world.ringStore.isLatest(run.worker.ring());
  }

  inject(): void {
    const { ringStore, controllers, nodes, coverage } = this.world;
    const holder = nodes.find((node) => this.holdsLatestRing(node));
    if (ringStore.isRolledBack || holder === undefined || nodes.some((node) => node.olderTwin !== null))
      return;
    if (!this.canBeRebuilt(null)) return;
    const wiped = this.random.chance(0.3) ? this.random.pick(nodes) : holder;
    const isCertain = this.canBeRebuilt(wiped);
    const losesDisk =
      !this.world.hasCorruptTable && wiped !== holder && (isCertain || this.random.chance(0.5));
    if (losesDisk) {
      this.nemesis.destroy(wiped, 'wipe');
      if (wiped.run === null) coverage.count('ring lost with a disk');
    }
    const isOlder = this.loseOrRollBack();
    // Reconfigurations attempted on a stale ring before it is detected mask the disks' earlier promises.
    if (losesDisk && (isOlder || !isCertain)) {
      coverage.count('ring lost with a possibly required disk');
      this.nemesis.rest();
      this.world.disaster.watch(this.random.fork('person'));
    }
    for (const controller of controllers) controller.stop();
    if (this.random.chance(0.3)) this.restartOldestFirst();
    this.nemesis.later(this.nemesis.offline(), () => {
      for (const controller of controllers)
        if (this.nemesis.active || controller === controllers[0]) controller.start();
    });
  }

  /** Loses or rolls back the ring. Returns true if it was replaced with a stale copy. */
  private loseOrRollBack(which: 'any' | 'newest' = 'any'): boolean {
    const { ringStore } = this.world;
    const isOlder =
      !this.random.chance(0.5) && ringStore.rollBack((copy) => this.isDistinguishableFromLatest(copy), which);
    if (!isOlder) ringStore.lose();
    return isOlder;
  }

  /**
   * Returns whether the ring is recoverable without the disk of `wiped`: all voters' stores remain, or any
   * pending reconfiguration is among the same voters. At replication factor 2, one voter is not a majority,
   * so all other workers must be in the ring.
   */
  private canBeRebuilt(wiped: WorkerNode | null): boolean {
    const { ring, nodes, profile } = this.world;
    if (ring === null) return false;
    const others = nodes.filter((node) => node !== wiped);
    const stores = others.map(({ disk }) => disk.engine.storeId);
    const isFullyReplicated = ring.partitions.every(({ voters }) =>
      voters.every((voter) => stores.includes(voter.storeId)),
    );
    if (isFullyReplicated) return true;
    if (profile.replicationFactor < 2) return false;
    const areKnown = others.every(({ id, disk }) =>
      hostsAnyReplica(ring, { id, storeId: disk.engine.storeId }),
    );
    if (profile.replicationFactor === 2 && !areKnown) return false;
    return ring.partitions.every(({ epoch, attempt, voters, learners }, partition) => {
      // The ring does not record an attempt in a reserved epoch.
      const promises = nodes.map(({ disk }) => disk.engine.logView(partition)?.promisedEpoch ?? 0);
      if (epoch >= Math.max(1, attempt, ...promises)) return true;
      const outside = others.filter(({ id }) => !voters.some((voter) => voter.id === id));
      const isVoter = wiped === null || voters.some(({ id }) => id === wiped.id);
      return (
        isVoter &&
        voters.length === 3 &&
        // A learner may be becoming a voter at this moment.
        learners.length === 0 &&
        outside.every(({ id, disk: { engine } }) => {
          const promised = engine.logView(partition)?.promisedEpoch ?? 0;
          return promised <= epoch && hostsAnyReplica(ring, { id, storeId: engine.storeId });
        })
      );
    });
  }

  /**
   * Returns whether `copy` is detectably stale: every fence quorum of each changed partition includes a voter
   * that has promised an epoch unknown to the copy.
   */
  private isDistinguishableFromLatest(copy: RingRecord): boolean {
    return copy.partitions.every(({ voters }, partition) => {
      if (this.world.ringStore.isLatest(copy, partition)) return true;
      const unaware = voters.filter(({ id, storeId }) => {
        const engine = this.world.node(id)?.disk.engine;
        const promised = engine?.storeId === storeId ? engine.logView(partition)?.promisedEpoch : undefined;
        return (promised ?? 0) <= copy.epochCounter;
      });
      return unaware.length < fenceQuorumSize(voters.length);
    });
  }

  /** Restarts all workers so that those with the oldest rings return well before the others. */
  private restartOldestFirst(): void {
    const versionOf = ({ run }: WorkerNode) => run?.worker.ring()?.version ?? 0;
    const nodes = [...this.world.nodes].sort((a, b) => versionOf(a) - versionOf(b));
    const early = this.random.integer(1, nodes.length - 1);
    for (const [index, node] of nodes.entries()) this.nemesis.kill(node, index < early ? 50 : 5_000);
  }
}

function hasNewVoters(before: RingRecord | null, after: RingRecord): boolean {
  if (before === null) return false;
  return after.partitions.some(({ voters }, partition) => {
    const known = before.partitions[partition]?.voters ?? [];
    return voters.some((voter) => !includesReplica(known, voter));
  });
}
