/**
 * Injects the faults of a seed at random times. It injects only faults that the cluster must tolerate: every
 * commit quorum keeps at least one intact disk, and a disk is rolled back only if other workers have seen a
 * later boot of it.
 */
import { mayLose } from './tolerated-loss.js';
import { present } from './present.js';
import type { PartitionRecord } from '../../core/ring/ring-record.js';
import { WrongDisks } from './wrong-disks.js';
import { HostilePeer } from './hostile-peer.js';
import { NetworkFaults } from './network-faults.js';
import { TargetedFaults } from './targeted-faults.js';
import type { FaultKind } from './profile.js';
import type { Random } from './random.js';
import { RingLoss } from './ring-loss.js';
import type { DiskSnapshot } from './storage/storage-engine.js';
import type { WorkerNode, WorkerRun } from './worker-node.js';
import type { World } from './world.js';

export class Nemesis {
  active = false;
  private resting = false;
  private readonly leaving = new Set<WorkerRun>();
  private readonly images = new Map<WorkerNode, DiskSnapshot>();
  /** Callbacks that end the currently active faults. */
  private readonly ends = new Set<() => void>();
  private readonly kinds: FaultKind[];
  private readonly places: string[];
  private readonly plot: TargetedFaults;
  private readonly wrongDisks: WrongDisks;
  private readonly networkFaults: NetworkFaults;
  private readonly ringLoss: RingLoss;
  private readonly hostilePeer: HostilePeer;

  constructor(
    private readonly world: World,
    private readonly random: Random,
  ) {
    this.kinds = Object.keys(world.profile.faultWeights) as FaultKind[];
    this.plot = new TargetedFaults(world, (node) => this.twin(node));
    this.wrongDisks = new WrongDisks(world, random);
    this.ringLoss = new RingLoss(world, random, this);
    this.hostilePeer = new HostilePeer(world, random.fork('hostile peer'));
    this.places = [...world.nodes, ...world.controllers].map(({ id }) => id);
    this.networkFaults = new NetworkFaults(world, random, this.places, {
      later: (run) => this.later(this.offline(), run),
      cutOff: (place) => this.freezeSoon(world.node(place)?.run ?? null),
    });
  }

  start(): void {
    this.active = true;
    this.plot.setActive(true);
    const { network, profile } = this.world;
    for (const from of profile.slowLinkChance > 0 ? this.places : []) {
      for (const to of this.places) {
        if (this.random.chance(profile.slowLinkChance))
          network.slowDown(from, to, this.random.between(0, 700));
      }
    }
    if (profile.clocksJump) this.world.nodes.forEach((node) => this.jumpLater(node));
    this.scheduleNext();
  }

  private jumpLater(node: WorkerNode): void {
    const { scheduler, profile } = this.world;
    const hours = this.random.pick([-1, 1]) * this.random.integer(1, 12);
    scheduler.schedule(this.random.between(0, profile.chaosMs), 'fault', () => {
      this.count('wall clock jump of hours');
      node.machine.jumpWall(hours * 3_600_000);
    });
  }

  /** Stops injecting new faults. Active faults end on schedule. */
  rest(): void {
    this.resting = true;
  }

  stop(): void {
    this.active = false;
    this.wrongDisks.undoSwap();
    this.plot.setActive(false);
    // A worker that is shutting down must exit before it can rejoin.
    for (const run of this.leaving) if (run.node.run === run) this.kill(run.node, 50);
    for (const end of this.ends) end();
    this.ends.clear();
  }

  private scheduleNext(): void {
    if (this.kinds.length === 0) return;
    const pause = -Math.log(1 - this.random.next()) * this.world.profile.faultEveryMs;
    this.world.scheduler.schedule(pause, 'fault', () => {
      if (!this.active) return;
      if (!this.resting) {
        this.keepImage();
        this.inject(this.choose());
      }
      this.scheduleNext();
    });
  }

  private choose(): FaultKind {
    const weights = this.world.profile.faultWeights;
    const total = this.kinds.reduce((sum, kind) => sum + (weights[kind] ?? 0), 0);
    let at = this.random.next() * total;
    for (const kind of this.kinds) {
      at -= weights[kind] ?? 0;
      if (at <= 0) return kind;
    }
    return present(this.kinds[0]);
  }

  /** Injects one fault now. Does nothing if the fault is not currently possible. */
  inject(kind: FaultKind): void {
    if (this.world.scheduler.tracing) this.world.note('fault', kind);
    const node = this.random.pick(this.world.nodes);
    switch (kind) {
      case 'kill':
        return this.kill(this.random.chance(0.5) ? (this.primaryNode() ?? node) : node);
      case 'killSeveral':
        return this.random
          .shuffled(this.world.nodes)
          .slice(0, 2)
          .forEach((each) => this.kill(each));
      case 'killAll':
        this.count('all workers killed');
        return this.world.nodes.forEach((each) => this.kill(each, 200));
      case 'powerLoss':
        return this.losePower(node);
      case 'blackout':
        this.count('power lost everywhere');
        return this.world.nodes.forEach((each) => this.losePower(each));
      case 'pause':
      case 'suspend':
        return this.pause(this.random.chance(0.6) ? (this.primaryNode() ?? node) : node, kind === 'suspend');
      case 'wallJump':
        this.count('wall clock jump');
        return node.machine.jumpWall(this.random.pick([-1, 1]) * this.random.pick([50, 500, 60_000]));
      case 'partition':
      case 'isolate':
      case 'oneWay':
      case 'partial':
      case 'slowLink':
      case 'breakStream':
        return this.networkFaults.inject(kind);
      case 'twin':
        return this.twin(this.primaryNode() ?? node);
      case 'diskFull':
      case 'diskError':
        return this.failDisk(node, kind);
      case 'wipe':
      case 'rollBack':
      case 'forgetRun':
        return this.destroy(node, kind);
      case 'olderImage':
        return this.mayLose(node) ? this.wrongDisks.staleDisk(node) : undefined;
      case 'clonedDisk':
        return this.mayLose(node) ? this.wrongDisks.clonedDisk(node) : undefined;
      case 'swapDisks':
        return this.wrongDisks.swap(node, this.random.pick(this.world.nodes), this.offline());
      case 'damage':
        return this.damage(node);
      case 'corruptLog':
        return this.corruptLog(node);
      case 'ringOutage':
        this.world.ringStore.setUnreachable(true);
        return this.later(this.offline(), () => this.world.ringStore.setUnreachable(false));
      case 'ringLost':
        return this.ringLoss.inject();
      case 'hostilePeer':
        return this.hostilePeer.inject(node.run);
      case 'killController':
        return this.killController();
      case 'drain':
      case 'leave':
        return this.drain(node, kind);
    }
  }

  private count(name: string): void {
    this.world.coverage.count(name);
  }

  later(delayMs: number, run: () => void): void {
    this.ends.add(run);
    this.world.scheduler.schedule(delayMs, 'fault ends', () => {
      if (this.ends.delete(run)) run();
    });
  }

  /** Returns a random outage duration, in milliseconds. */
  offline(): number {
    return 20 - Math.log(1 - this.random.next()) * this.world.profile.awayMs;
  }

  private primaryNode(): WorkerNode | undefined {
    const { ring } = this.world;
    if (ring === null) return undefined;
    return this.world.node(this.random.pick(ring.partitions).primary.id);
  }

  kill(node: WorkerNode, downtimeMs = this.offline()): void {
    if (node.run === null) return;
    this.count('process killed');
    node.stop('killed');
    this.world.restartLater(node, downtimeMs);
  }

  private losePower(node: WorkerNode): void {
    if (node.run === null) return;
    this.count('power lost');
    node.stop('power');
    this.world.restartLater(node, this.offline());
  }

  private pause(node: WorkerNode, suspend: boolean): void {
    this.count(suspend ? 'machine suspended' : 'process paused');
    // Short suspensions model a live migration or snapshot of a virtual machine.
    const isShort = suspend && this.random.chance(0.5);
    const durationMs = isShort
      ? this.random.between(20, 300)
      : suspend
        ? 300 + this.offline()
        : this.offline();
    if (suspend) this.suspend(node.run, durationMs);
    else node.run?.process.pause(durationMs, 'process');
  }

  /** May suspend a just-partitioned worker while it still has read leases, which a stopped clock prolongs. */
  private freezeSoon(run: WorkerRun | null): void {
    if (run === null || !this.random.chance(0.3)) return;
    const { scheduler, profile } = this.world;
    scheduler.schedule(this.random.between(0, profile.limits.readLeaseDurationMs), 'fault', () => {
      if (!this.active) return;
      this.count('machine suspended while partitioned');
      this.suspend(run, this.random.between(20, 300));
    });
  }

  /**
   * Suspends a host. A hypervisor may freeze it undetectably, stopping both clocks. Quorum reads tolerate
   * that; read leases tolerate it only within their drift margin.
   */
  private suspend(run: WorkerRun | null, durationMs: number): void {
    const { reads, leasesMeetStoppedClocks, limits } = this.world.profile;
    const isForLong = reads === 'quorum' || leasesMeetStoppedClocks;
    if (!this.random.chance(isForLong ? 0.5 : 0.2)) return run?.process.pause(durationMs, 'monotonic');
    this.count('both clocks stopped');
    run?.process.pause(isForLong ? durationMs : limits.readLeaseMarginMs / 4, 'bothClocks');
  }

  /**
   * Starts a second process on a copy of the disk. Skipped at replication factor 1, where nothing would stop
   * the old process from writing to its detached volume.
   */
  private twin(node: WorkerNode): void {
    if (node.run === null || node.olderTwin !== null || this.world.profile.replicationFactor === 1) return;
    // A copy made during a commit would lack data that the original then reports as durable, making it stale.
    if (node.disk.isCommitting) return;
    this.count('duplicate worker process');
    const engine = this.world.newEngine();
    engine.restore(node.disk.engine.image());
    this.freezeSoon(node.run);
    node.startTwin(this.world.newDisk(engine));
    this.later(this.offline() + 2_000, () => node.endTwin());
  }

  private failDisk(node: WorkerNode, kind: 'diskFull' | 'diskError'): void {
    const { disk } = node;
    if (kind === 'diskError') {
      disk.failNextCommit = true;
      return;
    }
    this.count('disk full');
    // The disk fills gradually, so that the worker notices, or instantly. It may stop short of being full.
    const watched = this.random.chance(0.5);
    const afterMs = watched ? this.random.between(0, 2_000) : 0;
    disk.low = watched;
    if (!watched || this.random.chance(0.5)) this.later(afterMs, () => (disk.full = this.active));
    this.later(afterMs + this.offline(), () => (disk.low = disk.full = false));
  }

  /**
   * Corrupts a table row, which stays undetected until it is read or scrubbed. With a replication factor of 1, a move
   * can delete the only intact copy before then, so the fault is not tolerated even while a second replica exists.
   */
  private damage(node: WorkerNode): void {
    if (this.world.profile.replicationFactor === 1 || !this.mayLose(node)) return;
    if (node.disk.engine.corruptRow(this.random)) this.count('row corrupted');
  }

  /** Corrupts a log entry while the host is off. The next start detects it. */
  private corruptLog(node: WorkerNode): void {
    if (node.run === null || !this.mayLose(node)) return;
    const { engine } = node.disk;
    node.stop('power');
    const partition = engine.corruptLog(this.random);
    if (partition !== null) {
      this.count('log corrupted');
      this.world.invariants.logCorrupted(engine.storeId, partition);
    }
    this.world.restartLater(node, this.offline());
  }

  private killController(): void {
    const controller = this.random.pick(this.world.controllers);
    this.count('controller killed');
    controller.stop();
    this.later(this.offline(), () => {
      if (this.active || controller === this.world.controllers[0]) controller.start();
    });
  }

  private drain(node: WorkerNode, kind: 'drain' | 'leave'): void {
    if (kind === 'leave') {
      const { run } = node;
      if (run === null) return;
      run.process.enter(() => run.worker.leave());
      this.leaving.add(run);
      return this.later(500 + this.offline(), () => {
        if (this.active && node.run === run) this.kill(node);
        this.leaving.delete(run);
      });
    }
    if (this.world.nodes.some(({ desiredState }) => desiredState !== 'stay')) return;
    this.count('drain');
    this.world.setDesiredState(node, this.random.pick(['restart', 'remove']));
    this.later(1_000 + 2 * this.offline(), () => this.world.setDesiredState(node, 'stay'));
  }

  /** Discards the disk snapshots, which belong to an abandoned timeline. */
  forgetImages(): void {
    this.wrongDisks.forgetImages();
    this.images.clear();
  }

  /** Occasionally takes a disk snapshot for a later rollback. */
  private keepImage(): void {
    const { rollBack, forgetRun, olderImage } = this.world.profile.faultWeights;
    const desired = rollBack !== undefined || forgetRun !== undefined;
    const node = this.random.pick(this.world.nodes);
    if (olderImage !== undefined && this.random.chance(0.3)) this.wrongDisks.keepImage(node);
    if (!desired || node.run === null || !this.random.chance(0.3)) return;
    const { engine } = node.disk;
    this.images.set(node, { image: engine.image(), storeId: engine.storeId, starts: node.starts });
  }

  destroy(node: WorkerNode, kind: 'wipe' | 'rollBack' | 'forgetRun'): void {
    if (node.run === null || !this.mayLose(node)) return;
    const { engine } = node.disk;
    if (kind === 'wipe') {
      this.count('disk wiped');
      node.stop('power');
      this.world.lostStores.add(engine.storeId);
      engine.wipe();
      return this.world.restartLater(node, this.offline());
    }
    const kept = this.images.get(node);
    if (kept?.storeId !== engine.storeId || !this.isKnownToAll(node)) return;
    // The boot count reveals a snapshot from an earlier boot. Only the acknowledgements that peers have seen
    // reveal one from the current boot.
    const earlierRun = kept.starts < node.starts;
    if (earlierRun !== (kind === 'rollBack')) return;
    this.images.delete(node);
    this.count(kind === 'rollBack' ? 'disk rolled back' : 'disk rolled back within a boot');
    node.stop('power');
    this.world.lostStores.add(engine.storeId);
    if (earlierRun) this.world.staleStores.add(engine.storeId);
    this.world.invariants.storeRestored(engine.storeId);
    engine.restore(kept.image);
    this.world.restartLater(node, 20);
    // An undetectable rollback is outside the guarantees, so keep the other workers up for a moment.
    this.resting = true;
    this.later(1_500, () => (this.resting = false));
  }

  /** Returns whether every other worker is up and has recorded the current boot of `node`. */
  private isKnownToAll(node: WorkerNode): boolean {
    const bootCount = node.run?.identity.bootCount ?? 0;
    if (!this.world.network.isFullyConnected || !(this.world.ring?.partitions ?? []).every(isSettled))
      return false;
    return this.world.nodes.every((other) => {
      if (other === node) return true;
      const { run } = other;
      return (
        run !== null && !run.process.paused && (run.worker.recordedBoot(node.id)?.bootCount ?? 0) >= bootCount
      );
    });
  }

  private mayLose(node: WorkerNode): boolean {
    // While disks are swapped, a worker's name does not determine the data on its disk.
    return !this.wrongDisks.isSwapped && mayLose(this.world, node);
  }
}

function isSettled(record: PartitionRecord): boolean {
  return record.epoch === record.attempt;
}
