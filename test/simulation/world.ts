/**
 * The simulated cluster of one seed: workers, controllers, ring store, network and clients on one scheduler.
 * It injects no faults itself; those come from `Nemesis` or a scenario.
 */
import { mergeElections } from '../../core/ring/elections.js';
import type { RingRecord } from '../../core/ring/ring-record.js';
import type { QuarantineKind } from '../../node/storage/quarantine.js';
import type { ExpectedWorker } from '../../operator/ports.js';
import { AccessChanges } from './access-changes.js';
import { Applications } from './applications/applications.js';
import { SimulatedLogArchive } from './log-archive.js';
import { SimulatedClient } from './client.js';
import { ControllerNode } from './controller-node.js';
import type { Coverage } from './coverage.js';
import { Disaster } from './disaster.js';
import type { HistoryCall } from './checkers/history.js';
import { ConsistentCuts } from './consistent-cuts.js';
import { ProtocolInvariants } from './checkers/protocol-invariants.js';
import { TransactionInvariants } from './checkers/transaction-invariants.js';
import { Machine } from './machine.js';
import { Network } from './network.js';
import type { SentMessage } from './targeted-faults.js';
import type { Profile } from './profile.js';
import type { Random } from './random.js';
import { RetryWindow } from './retry-window.js';
import { SimulatedRingStore } from './ring-store.js';
import { BackupRestore } from './backup-restore.js';
import { ClusterRollback } from './cluster-rollback.js';
import { Scheduler, SimulationFailure } from './scheduler.js';
import { ModelEngine } from './storage/model-engine.js';
import { SqliteEngine } from './storage/sqlite-engine.js';
import { SimulatedDisk } from './storage/simulated-disk.js';
import type { StorageEngine } from './storage/storage-engine.js';
import { Upgrade } from './upgrade.js';
import { WorkerNode, type WorkerRun } from './worker-node.js';
import { setNextFormatSupported } from '../support/next-format.js';

export interface WorldOptions {
  profile: Profile;
  random: Random;
  coverage: Coverage;
  trace: ((line: string) => void) | null;
}

export class World {
  readonly clusterId = 'simulated';
  readonly deploymentId = 'home';
  readonly profile: Profile;
  readonly random: Random;
  readonly coverage: Coverage;
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly ringStore: SimulatedRingStore;
  readonly retryWindow = new RetryWindow(this);
  readonly invariants = new ProtocolInvariants((request) => this.retryWindow.mayBeCommittedAgain(request));
  /** Called for every message that a worker sends. */
  onMessageSent: (run: WorkerRun, message: SentMessage) => void = () => undefined;
  /** Called for every change of the persisted ring. */
  onRing: (before: RingRecord | null, after: RingRecord) => void = () => undefined;
  readonly nodes: WorkerNode[] = [];
  readonly controllers: ControllerNode[] = [];
  readonly clients: SimulatedClient[] = [];
  /** The workers to which clients send requests. */
  entrances: readonly WorkerNode[] = this.nodes;
  readonly history: HistoryCall[] = [];
  readonly restoration: ClusterRollback;
  readonly applications: Applications;
  readonly disaster = new Disaster(this);
  readonly upgrade = new Upgrade(this);
  readonly transactions: TransactionInvariants;
  readonly access: AccessChanges;
  readonly cuts: ConsistentCuts;
  readonly logArchive = new SimulatedLogArchive(this);
  /** IDs of the local stores whose disks were wiped or rolled back. */
  readonly lostStores = new Set<string>();
  /**
   * Suppresses the clock checkpoint before each consistent cut. With a short log archive interval, these entries
   * can keep the replicas from ever having applied their entire logs at the same time.
   */
  isQuiescing = false;
  /** IDs of the stale local stores, each of which must be quarantined. */
  readonly staleStores = new Set<string>();
  /**
   * IDs of the local stores quarantined for manual review, because they may hold the only copy of some data.
   */
  readonly retainedStores = new Set<string>();
  /** Incremented whenever the desired state of a worker changes. */
  desiredStateVersion = 0;
  private nextCallId = 1;

  constructor({ profile, random, coverage, trace }: WorldOptions) {
    this.profile = profile;
    setNextFormatSupported(this.profile.upgrades);
    this.random = random;
    this.coverage = coverage;
    this.scheduler = new Scheduler(3_000_000, trace);
    this.transactions = new TransactionInvariants(this);
    this.cuts = new ConsistentCuts(this);
    this.restoration = profile.fromBackup ? new BackupRestore(this) : new ClusterRollback(this);
    this.network = new Network(this.scheduler, random.fork('network'), coverage, profile.network);
    this.ringStore = new SimulatedRingStore(
      this.scheduler,
      random.fork('ring store'),
      coverage,
      profile.ringStore,
      (before, after) => this.ringSwapped(before, after),
    );
    this.access = new AccessChanges(this);
    for (let index = 1; index <= profile.workers; index += 1) this.addWorker(index);
    for (let index = 1; index <= profile.controllers; index += 1) {
      const id = `c${index}`;
      this.controllers.push(new ControllerNode(this, id, this.newMachine(id)));
    }
    for (let index = 1; index <= profile.clients.count; index += 1) {
      this.clients.push(new SimulatedClient(this, index, random.fork(`client ${index}`)));
    }
    this.applications = new Applications(this, random.derive('applications'));
  }

  private addWorker(index: number): void {
    const id = `w${index}`;
    const zone = `zone-${(index % this.profile.zones) + 1}`;
    const disk = this.newDisk(this.newEngine());
    this.nodes.push(new WorkerNode(this, id, zone, this.newMachine(id), disk));
  }

  newMachine(id: string): Machine {
    const { driftMax, clockSetAt } = this.profile;
    return new Machine(id, this.scheduler, this.random.fork(`machine ${id}`), { driftMax, clockSetAt });
  }

  newBootId(): string {
    return this.random.hex(16);
  }

  newEngine(): StorageEngine {
    const newStoreId = () => this.random.hex(12);
    const { limits, storage } = this.profile;
    if (storage === 'model') return new ModelEngine(limits, newStoreId);
    return new SqliteEngine(limits, this.clusterId, newStoreId);
  }

  newDisk(engine: StorageEngine): SimulatedDisk {
    const { disk } = this.profile;
    return new SimulatedDisk(this.scheduler, engine, disk, this.random.fork('disk'), this.coverage);
  }

  start(): void {
    for (const node of this.nodes) node.start();
    for (const controller of this.controllers) controller.start();
    this.retryWindow.start();
    this.access.start();
    this.cuts.start();
  }

  node(id: string): WorkerNode | undefined {
    return this.nodes.find((node) => node.id === id);
  }

  /** The stored ring, with the unrecorded elections of the running controllers. */
  get ring(): RingRecord | null {
    const { record, isRolledBack } = this.ringStore;
    if (record === null || isRolledBack) return record;
    return this.controllers.reduce(
      (ring, { run }) => mergeElections(ring, run?.controller.ring()?.partitions),
      record,
    );
  }

  /** Reports the elections in a controller's ring to the checkers, before any worker receives it. */
  observeElections({ partitions }: RingRecord): void {
    for (const [partition, record] of partitions.entries()) {
      if (!this.invariants.elected(partition, record)) continue;
      this.coverage.count(this.ringStore.unreachable ? 'election without the ring store' : 'election');
      this.note('ring', `p${partition} elected ${record.primary.id} in epoch ${record.epoch}`);
    }
    this.transactions.recordCommits();
  }

  nextId(): number {
    this.nextCallId += 1;
    return this.nextCallId - 1;
  }

  note(who: string, text: string): void {
    this.scheduler.trace(`${who.padEnd(6)} ${text}`);
  }

  setDesiredState(node: WorkerNode, desiredState: 'stay' | 'restart' | 'remove'): void {
    node.desiredState = desiredState;
    this.desiredStateVersion += 1;
  }

  expectedWorkers(): ExpectedWorker[] {
    return this.nodes.map(({ id, zone, desiredState }, index) => ({
      id,
      host: id,
      peerPort: 7_000 + index,
      clientPort: 8_000 + index,
      zone,
      node: id,
      ready: null,
      desiredState,
    }));
  }

  /**
   * Handles a process that exited on its own. A non-null `word` means that it quarantined its local store.
   */
  crashed(run: WorkerRun, reason: string, word: QuarantineKind | null): void {
    const { node } = run;
    this.note(node.id, `ends: ${reason}`);
    if (node.olderTwin === run) return node.endTwin();
    if (node.run !== run) return;
    node.stop('killed');
    if (word !== null) {
      this.coverage.count('store quarantined');
      if (word === 'kept') this.retainedStores.add(node.disk.engine.storeId);
      this.onQuarantined(node, reason);
    }
    this.restartLater(node, this.random.between(50, 1_000));
  }

  /** Quarantines a local store by wiping it. Quarantining a healthy store is data loss and fails the seed. */
  onQuarantined({ id, disk }: WorkerNode, reason: string): void {
    const { storeId } = disk.engine;
    if (!this.lostStores.has(storeId))
      throw new SimulationFailure('healthy store quarantined', `${storeId} of ${id}: ${reason}`);
    disk.engine.wipe();
  }

  restartLater(node: WorkerNode, delayMs: number): void {
    this.scheduler.schedule(delayMs, 'restart', () => node.start());
  }

  controllerStopped(id: string, reason: string): void {
    throw new SimulationFailure('controller halted', `${id}: ${reason}`);
  }

  /** Reports every durable write on the worker's disk to the invariant checker. */
  observeDisk({ disk }: WorkerNode): void {
    const { engine } = disk;
    disk.onCommit = (commands, results) => {
      const touched = new Map<number, Parameters<ProtocolInvariants['logWritten']>[3][number][]>();
      for (const [index, command] of commands.entries()) {
        if (!('partition' in command) || results[index]?.status !== 'done') continue;
        const entries = touched.get(command.partition) ?? [];
        touched.set(command.partition, entries);
        if ('entries' in command) entries.push(...command.entries);
        if (command.type === 'delete') {
          this.invariants.deleted(engine.storeId, command.partition, command.recordEpoch);
        }
      }
      for (const [partition, entries] of touched) {
        this.invariants.logWritten(engine.storeId, partition, engine.logView(partition), entries);
        this.transactions.entriesWritten(partition, entries);
      }
      this.transactions.recordCommits();
    };
    disk.onApply = (batches) => {
      for (const { partition, entries } of batches) {
        this.invariants.applied(engine.storeId, partition, entries);
        this.restoration.applied(partition, entries);
      }
    };
  }

  /**
   * Whether any disk is corrupt. A corrupt table cannot be a snapshot source, yet might be a disaster's only
   * survivor.
   */
  get hasCorruptTable(): boolean {
    return this.nodes.some((node) => node.unrepairedPartitions().length > 0);
  }

  /** Returns whether a replica in a configuration has lost its local store or its data for the partition. */
  isLost(id: string, storeId: string, partition: number): boolean {
    const node = this.node(id);
    if (this.lostStores.has(storeId) || node?.disk.engine.storeId !== storeId) return true;
    const hasLostLog = node.disk.engine.logView(partition)?.lostLog === true;
    return hasLostLog || node.unrepairedPartitions().includes(partition);
  }

  /** Ends all faults and restarts the processes that are down. */
  heal(): void {
    this.access.stop();
    const quiet = { lossChance: 0, duplicateChance: 0, reorderChance: 0 };
    Object.assign(this.network.profile, quiet);
    Object.assign(this.ringStore.profile, { unknownChance: 0, conflictChance: 0 });
    this.profile.disk.hangChance = 0;
    this.network.heal();
    this.ringStore.setUnreachable(false);
    for (const node of this.nodes) {
      node.endTwin();
      node.run?.process.resume();
      node.disk.heal();
      node.staysDown = this.disaster.abandonedDisks.isOffline(node);
      if (node.desiredState !== 'stay') this.setDesiredState(node, 'stay');
      this.restartLater(node, 100);
    }
    // Two Lease holders overlap only briefly, but a standby stays.
    const hasStandby = this.profile.leasePollMs !== undefined;
    this.controllers.forEach((controller, index) =>
      index === 0 || hasStandby ? controller.start() : controller.stop(),
    );
    this.note('run', 'healed');
  }

  /** Stops all processes and releases the disks at the end of the run. */
  end(): void {
    for (const node of this.nodes) {
      node.disk.onCommit = () => undefined;
      node.endTwin();
      node.stop('killed');
      node.disk.engine.wipe();
    }
    for (const controller of this.controllers) controller.stop();
  }

  private ringSwapped(before: RingRecord | null, after: RingRecord): void {
    if (before === null) this.restoration.onRingCreated(after);
    this.invariants.ringSwapped(before, after);
    this.transactions.recordCommits();
    this.upgrade.ringChanged(before, after);
    this.onRing(before, after);
    this.disaster.ringChanged(before, after);
    this.restoration.ringChanged(before, after);
    if (!this.scheduler.tracing) return;
    for (const [partition, record] of after.partitions.entries()) {
      const known = before?.partitions[partition];
      if (known?.epoch === record.epoch && known.attempt === record.attempt) continue;
      const voters = record.voters.map(({ id }) => id).join();
      const { epoch, attempt, primary } = record;
      this.note(
        'ring',
        `v${after.version} p${partition} epoch ${epoch} attempt ${attempt} ${primary.id} of ${voters}`,
      );
    }
  }
}
