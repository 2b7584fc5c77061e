/**
 * A worker of the simulated cluster: a host, a disk, and successive processes that run the production
 * `Worker` and `Gateway`. It wires them to simulated adapters, as the worker's entry point does to real ones.
 */
import { decode, encode } from '../../core/protocol/wire/wire.js';
import {
  controlRequestFrameCodec,
  workerReportFrameCodec,
  type WorkerReport,
} from '../../core/protocol/messages/control-message.js';
import type { PeerBootRecord, RecoveredLocalStore } from '../../core/protocol/messages/log-writer-command.js';
import { peerFrameCodec, type PeerMessage } from '../../core/protocol/messages/peer-message.js';
import { isServingPrimary } from '../../core/replication/primary/read-lease.js';
import { Gateway } from '../../node/cluster/coordinator/gateway.js';
import { checksum } from '../../platform/checksum.js';
import type { WorkerLogEvent } from '../../node/ports.js';
import { Worker } from '../../node/replica/worker.js';
import { WorkerApi } from './applications/worker-api.js';
import { checkControllerMessage, checkPeerMessage } from './checkers/message-invariants.js';
import { SimulatedProcess, type Machine } from './machine.js';
import type { Endpoint, Frame } from './network.js';
import type { SimulatedDisk } from './storage/simulated-disk.js';
import type { Ending } from './storage/storage-engine.js';
import type { World } from './world.js';

const forwarded = new Set<PeerMessage['type']>([
  'forwardWrite',
  'forwardRead',
  'writeReply',
  'transactionReply',
  'readReply',
  'rpcRequest',
  'rpcResponse',
]);

const scrubEveryMs = 4_000;
const measureEveryMs = 500;

export class WorkerNode {
  run: WorkerRun | null = null;
  /** An earlier process of this worker that is partitioned from the cluster but still running. */
  olderTwin: WorkerRun | null = null;
  machineUp = true;
  /** Whether restarts are suppressed. */
  staysDown = false;
  desiredState: 'stay' | 'restart' | 'remove' = 'stay';
  /** The ID of the local store that was rolled back. */
  rolledBackStoreId = '';
  starts = 0;
  /** The CPU time that the worker reports. Only an injected load consumes any. */
  cpuMs = 0;
  lagMs = 0;

  constructor(
    private readonly world: World,
    readonly id: string,
    readonly zone: string,
    public machine: Machine,
    public disk: SimulatedDisk,
  ) {}

  /**
   * Returns the partitions whose replica needs a repair. Once the worker has found a corrupt row, it waits for a
   * snapshot even if that row has been overwritten since.
   */
  unrepairedPartitions(): number[] {
    const detected = this.run?.worker.inspect().filter(({ corrupt }) => corrupt) ?? [];
    return [...this.disk.engine.corruptPartitions(), ...detected.map(({ partition }) => partition)];
  }

  start(): void {
    if (this.run !== null || this.staysDown) return;
    this.machineUp = true;
    this.machine.wakeUp();
    const run = { worker: this.id, bootId: this.world.newBootId() };
    let opened = this.disk.engine.open(run);
    if (opened.status === 'foreign') {
      this.world.coverage.count('store of another worker rejected');
      return this.world.note(this.id, opened.reason);
    }
    if (opened.status === 'lostData') {
      this.world.coverage.count('store quarantined at startup');
      this.world.note(this.id, `store quarantined: ${opened.reason}`);
      this.world.onQuarantined(this, opened.reason);
      opened = this.disk.engine.open(run);
    }
    if (opened.status !== 'open') throw new Error('a new local store must open');
    if (opened.store.replicas.some(({ lostLog }) => lostLog))
      this.world.coverage.count('corrupt log discarded at startup');
    this.starts += 1;
    this.world.observeDisk(this);
    this.run = new WorkerRun(this.world, this, run.bootId, opened.store);
    this.run.begin();
  }

  /**
   * Stops the process. With `killed`, the host resets its connections; with `power`, it is unresponsive until
   * restarted.
   */
  stop(ending: Ending): void {
    const { run } = this;
    if (run === null) return;
    this.run = null;
    run.end(ending === 'killed');
    if (ending === 'power') this.machineUp = false;
    this.disk.end(ending);
  }

  /**
   * Starts a second process on another host with a copy of the disk. The old process keeps running, reachable
   * only by clients.
   */
  startTwin(disk: SimulatedDisk): void {
    const { run } = this;
    if (run === null || this.olderTwin !== null) return;
    this.olderTwin = run;
    this.world.network.detach(run, false);
    this.disk.detach();
    this.disk = disk;
    this.machine = this.world.newMachine(this.id);
    this.run = null;
    this.start();
  }

  endTwin(): void {
    this.olderTwin?.end(false);
    this.olderTwin = null;
  }
}

export class WorkerRun implements Endpoint {
  readonly name: string;
  readonly place: string;
  readonly process: SimulatedProcess;
  readonly wanted = new Set<string>();
  readonly identity: PeerBootRecord;
  readonly capabilities: readonly string[];
  readonly worker: Worker;
  readonly gateway: Gateway;
  /** The serialized restore command in progress; '' if there is none. */
  loading = '';
  /** The disk that this process started on. A twin has a different one. */
  private readonly disk: SimulatedDisk;
  private startedApi: WorkerApi | undefined;
  private readonly staleFences = new Set<string>();
  private readonly freshFences = new Set<string>();
  private readonly peerOutbox = new Map<string, PeerMessage[]>();
  private readonly reportOutbox = new Map<string, WorkerReport[]>();

  constructor(
    private readonly world: World,
    readonly node: WorkerNode,
    bootId: string,
    recovered: RecoveredLocalStore,
  ) {
    this.name = node.id;
    this.place = node.id;
    this.process = new SimulatedProcess(node.id, node.machine, world.scheduler, world.random.fork('process'));
    this.process.iterationMsMax = world.profile.applications.iterationMsMax;
    const { storeId, bootCount } = recovered;
    this.capabilities = world.upgrade.capabilities;
    this.identity = { id: node.id, storeId, bootCount, bootId };
    const { disk } = node;
    this.disk = disk;
    const clock = node.machine;
    const restorer = world.restoration.restorerOf(this);
    this.worker = new Worker({
      ...(restorer === undefined ? {} : { restorer }),
      id: node.id,
      clusterId: world.clusterId,
      deploymentId: world.deploymentId,
      bootId: this.identity.bootId,
      limits: world.profile.limits,
      recovered,
      reads: world.profile.reads,
      clock,
      log: disk.log(this.process, () => world.crashed(this, 'I/O error', null)),
      table: disk.table(this.process),
      peers: {
        send: (peer, message) => queue(this.peerOutbox, peer, message),
        connect: (members) => {
          this.wanted.clear();
          for (const id of members.keys()) if (id !== node.id) this.wanted.add(id);
        },
      },
      controllers: { send: (controller, report) => queue(this.reportOutbox, controller, report) },
      backups: world.logArchive.hostOf(this, (controller, report) =>
        queue(this.reportOutbox, controller, report),
      ),
      access: world.access.policyStoreOf(this),
      checksum,
      defer: (run) => this.process.defer(run),
      observe: (note) => this.observed(note),
      resourceUsage: () => ({ cpuMs: node.cpuMs, peerBytes: 0, lagMs: node.lagMs }),
      deleteQuarantined: () => undefined,
      stop: (reason, isKept) => world.crashed(this, reason, isKept ? 'kept' : 'disowned'),
    });
    this.gateway = new Gateway({
      bootId,
      id: node.id,
      limits: world.profile.limits,
      clock,
      local: this.worker,
      memory: this.worker.memory,
      send: (peer, message) => queue(this.peerOutbox, peer, message),
      isConnected: (peer) => this.worker.connectedPeers().includes(peer),
      isDegraded: (peer) => this.worker.degradedWorkers().some(({ id }) => id === peer),
      defer: (run) => this.process.defer(run),
      checksum,
    });
    this.worker.onRingChange((ring) => {
      world.restoration.onRingReceived(this, ring);
      this.gateway.ringChanged();
    });
    this.worker.onBeforeCut(() => {
      if (!world.isQuiescing) this.gateway.checkpointClocks();
    });
    this.process.flush = () => this.flush();
  }

  /** The HTTP server, which is created when the first request arrives. */
  get api(): WorkerApi {
    return (this.startedApi ??= new WorkerApi(this.world, this));
  }

  begin(): void {
    this.world.network.attach(this);
    this.process.enter(() => this.worker.start());
    this.tickLater();
    this.scrubLater();
    this.measureLater();
  }

  /** Terminates the process. With `reset`, peers notice immediately. */
  end(reset: boolean): void {
    this.world.transactions.processEnded(this.worker.stats.transactions);
    this.process.kill();
    this.worker.end();
    this.world.network.detach(this, reset);
    this.world.applications.transport.processEnded(this, reset);
  }

  /** Simulates the background scrub, which finds corruption in data that is never read. */
  private scrubLater(): void {
    this.process.later(scrubEveryMs, 'scrub', () => {
      for (const partition of this.node.disk.engine.corruptPartitions())
        this.worker.foundCorruption(partition);
      this.scrubLater();
    });
  }

  private measureLater(): void {
    this.process.later(measureEveryMs, 'disk measured', () => {
      this.worker.diskMeasured(this.disk.space());
      this.measureLater();
    });
  }

  private tickLater(): void {
    const { tickIntervalMs } = this.world.profile.limits;
    this.process.later(tickIntervalMs, 'tick', () => {
      this.worker.tick();
      this.gateway.tick();
      this.tickLater();
    });
  }

  connected(peer: Endpoint): void {
    if (!(peer instanceof WorkerRun)) return this.worker.controllerConnected(peer.name);
    this.worker.peerConnected({ ...peer.identity });
    // The peer's handshake includes the last boot of this worker that it has recorded.
    const seen = peer.worker.recordedBoot(this.name, this.identity.storeId);
    if (seen !== null) {
      const { storeId, bootCount, bootId } = seen;
      this.worker.peerMessages(peer.name, [{ type: 'remembered', storeId, bootCount, bootId }]);
    }
    this.gateway.peerConnected(peer.name);
  }

  disconnected(peer: Endpoint): void {
    if (!(peer instanceof WorkerRun)) return this.worker.controllerDisconnected(peer.name);
    this.worker.peerDisconnected(peer.name);
    this.gateway.peerDisconnected(peer.name);
  }

  frame(peer: Endpoint, { bytes }: Frame): void {
    if (!(peer instanceof WorkerRun)) {
      for (const request of decode(controlRequestFrameCodec, bytes)) {
        const known = this.worker.ring()?.version ?? 0;
        if (request.type === 'fence') {
          const name = `${peer.name} ${request.requestId}`;
          if (request.ringVersion >= known) {
            this.freshFences.add(name);
            this.staleFences.delete(name);
          } else if (!this.freshFences.has(name)) {
            this.staleFences.add(name);
          }
        }
        this.worker.controllerRequest(peer.name, request);
      }
      return;
    }
    const messages = decode(peerFrameCodec, bytes);
    for (const message of messages) this.gateway.peerMessage(peer.name, message);
    this.worker.peerMessages(peer.name, messages);
  }

  private flush(): void {
    const { network } = this.world;
    this.checkSentMessages();
    for (const [peer, messages] of this.peerOutbox) {
      const replication = messages.filter(({ type }) => !forwarded.has(type));
      const requests = messages.filter(({ type }) => forwarded.has(type));
      if (replication.length > 0) {
        network.send(this, peer, { bytes: encode(peerFrameCodec, replication), repeatable: true });
      }
      if (requests.length > 0) {
        network.send(this, peer, { bytes: encode(peerFrameCodec, requests), repeatable: false });
      }
    }
    this.peerOutbox.clear();
    for (const [controller, reports] of this.reportOutbox) {
      network.send(this, controller, { bytes: encode(workerReportFrameCodec, reports), repeatable: true });
    }
    this.reportOutbox.clear();
    this.checkMemoryState();
  }

  private checkSentMessages(): void {
    const logView = (partition: number) => this.disk.engine.logView(partition);
    for (const messages of this.peerOutbox.values()) {
      for (const message of messages) {
        checkPeerMessage(this.name, message, logView);
        this.world.transactions.messageSent(message);
        this.world.onMessageSent(this, message);
      }
    }
    for (const [controller, reports] of this.reportOutbox) {
      const isStale = (requestId: number) => this.staleFences.has(`${controller} ${requestId}`);
      for (const report of reports) {
        checkControllerMessage(this.name, report, logView, isStale);
        this.world.onMessageSent(this, report);
      }
    }
  }

  private checkMemoryState(): void {
    for (const replica of this.worker.inspect()) {
      this.world.invariants.observeMemoryState(this.identity, {
        partition: replica.partition,
        servingEpoch: isServingPrimary(replica) ? (replica.leader?.epoch ?? 0) : 0,
        promisedEpoch: replica.promisedEpoch,
        syncedEpoch: replica.log.syncedEpoch,
        lastSeq: replica.log.lastSeq,
        commitSeq: replica.log.commitSeq,
        appliedSeq: replica.log.appliedSeq,
      });
    }
  }

  private observed({ message, fields }: WorkerLogEvent): void {
    this.world.coverage.count(`worker: ${fields.event ?? message}`);
    if (this.world.scheduler.tracing) this.world.note(this.name, `${message} ${JSON.stringify(fields)}`);
  }
}

function queue<T>(outbox: Map<string, T[]>, to: string, message: T): void {
  const waiting = outbox.get(to);
  if (waiting === undefined) outbox.set(to, [message]);
  else waiting.push(message);
}
