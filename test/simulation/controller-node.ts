/**
 * A controller of the simulated cluster: the production `Controller` with a simulated network, ring store and
 * clock.
 */
import {
  controlRequestCodec,
  controlRequestFrameCodec,
  workerReportCodec,
  workerReportFrameCodec,
  type ControlRequest,
  type WorkerReportOf,
} from '../../core/protocol/messages/control-message.js';
import { decode, encode } from '../../core/protocol/wire/wire.js';
import type { RingRecord } from '../../core/ring/ring-record.js';
import { Controller } from '../../operator/controller.js';
import type { WorkerConnections } from '../../operator/ports.js';
import { SimulatedProcess, type Machine } from './machine.js';
import type { Endpoint, Frame } from './network.js';
import { WorkerRun } from './worker-node.js';
import type { World } from './world.js';

export class ControllerNode {
  run: ControllerRun | null = null;

  constructor(
    private readonly world: World,
    readonly id: string,
    readonly machine: Machine,
  ) {}

  start(): void {
    if (this.run !== null) return;
    this.run = new ControllerRun(this.world, this);
    this.run.begin();
  }

  stop(): void {
    this.run?.end();
    this.run = null;
  }
}

export class ControllerRun implements Endpoint {
  readonly name: string;
  readonly place: string;
  readonly process: SimulatedProcess;
  readonly wanted = new Set<string>();
  readonly controller: Controller;
  /** The last position reported to this controller, by store ID. */
  readonly reportedPositions = new Map<string, number>();
  /** Whether relayed heartbeats and store reports are lost, while relayed responses arrive. */
  losesRelayedReports = false;
  /** IDs of the local stores that reported being ineligible to vote. */
  readonly distrusted = new Set<string>();
  private observedRing: RingRecord | null = null;
  private reportedStateVersion = -1;
  private readonly outbox = new Map<string, ControlRequest[]>();

  constructor(
    private readonly world: World,
    node: ControllerNode,
  ) {
    this.place = node.id;
    this.name = `${node.id}-${world.random.hex(6)}`;
    this.process = new SimulatedProcess(node.id, node.machine, world.scheduler, world.random.fork('process'));
    const { profile, clusterId } = world;
    this.controller = new Controller({
      id: this.name,
      clusterId,
      reservedEpochs: profile.reservedEpochs,
      deploymentId: world.deploymentId,
      limits: profile.limits,
      partitionCount: profile.partitions,
      replicationFactor: profile.replicationFactor,
      confirmedLossToken: () => world.disaster.code,
      restore: world.restoration.wanted(),
      clock: node.machine,
      ringStore: world.ringStore.port(this.process),
      connections: this.links(),
      observe: ({ message, fields }) => {
        world.coverage.count(`controller: ${fields.event ?? message}`);
        if (world.scheduler.tracing) world.note(node.id, `${message} ${JSON.stringify(fields)}`);
      },
      stop: (reason) => world.controllerStopped(node.id, reason),
    });
    this.controller.log.configure(world.logArchive.spec);
    this.process.flush = () => this.flush();
  }

  begin(): void {
    this.world.network.attach(this);
    this.process.enter(() => {
      this.reportExpectedWorkers();
      this.followLease();
      this.controller.start();
    });
    this.tickLater();
  }

  end(): void {
    this.process.kill();
    this.world.network.detach(this, true);
  }

  /** Gives the Lease to the first running controller while the ring store is up. Each controller notices a change late. */
  private followLease(): void {
    const { profile, ringStore, controllers } = this.world;
    if (profile.leasePollMs === undefined) return;
    this.controller.setLease(
      !ringStore.unreachable && controllers.find(({ run }) => run !== null)?.run === this,
    );
    this.process.later(profile.leasePollMs, 'lease', () => this.followLease());
  }

  private tickLater(): void {
    this.process.later(this.world.profile.limits.tickIntervalMs, 'controller tick', () => {
      if (this.reportedStateVersion !== this.world.desiredStateVersion) this.reportExpectedWorkers();
      this.controller.tick();
      this.tickLater();
    });
  }

  private reportExpectedWorkers(): void {
    this.reportedStateVersion = this.world.desiredStateVersion;
    this.controller.workersExpected(this.world.expectedWorkers());
  }

  private links(): WorkerConnections {
    return {
      connect: (workers) => {
        this.wanted.clear();
        for (const id of workers.keys()) this.wanted.add(id);
      },
      send: (worker, request) => this.queue(worker, request),
      sendThrough: (via, worker, request) => {
        this.world.coverage.count('controller: sent through another worker');
        this.queue(via, { type: 'relay', worker, payload: encode(controlRequestCodec, request) });
      },
      probe: (worker, timeoutMs, done) => this.probe(worker, timeoutMs, done),
    };
  }

  private queue(worker: string, request: ControlRequest): void {
    const { ringStore } = this.world;
    ringStore.epochs.requestSent(this.name, request, (epoch) => ringStore.isAllocatedBy(this.process, epoch));
    const waiting = this.outbox.get(worker);
    if (waiting === undefined) this.outbox.set(worker, [request]);
    else waiting.push(request);
  }

  private probe(
    worker: string,
    timeoutMs: number,
    done: (outcome: 'answered' | 'refused' | 'silent') => void,
  ): void {
    const { network } = this.world;
    const reaches = !network.isBlocked(this.place, worker) && !network.isBlocked(worker, this.place);
    const machineUp = this.world.node(worker)?.machineUp ?? false;
    const roundTripMs = network.delay(this.place, worker) + network.delay(worker, this.place);
    if (!reaches && network.refusesBlocked) {
      this.process.later(network.delay(this.place, worker), 'probe refused', () => done('refused'));
      return;
    }
    if (!reaches || !machineUp || roundTripMs > timeoutMs) {
      this.process.later(timeoutMs, 'probe silent', () => done('silent'));
      return;
    }
    this.process.later(roundTripMs, 'probe', () => {
      const target = network.endpoint(worker);
      if (target === undefined) done('refused');
      else if (target.process.silent) this.process.later(timeoutMs, 'probe silent', () => done('silent'));
      else done('answered');
    });
  }

  connected(peer: Endpoint): void {
    if (!(peer instanceof WorkerRun)) return;
    const { storeId, bootCount } = peer.identity;
    this.controller.workerConnected(peer.name, { storeId, bootCount, capabilities: peer.capabilities });
  }

  disconnected(peer: Endpoint): void {
    this.controller.workerDisconnected(peer.name);
  }

  frame(peer: Endpoint, { bytes }: Frame): void {
    for (const report of decode(workerReportFrameCodec, bytes)) {
      if (report.type === 'store') this.onStoreReport(report);
      if (report.type !== 'relayed') {
        this.controller.workerReport(peer.name, report, null);
        continue;
      }
      const relayed = decode(workerReportCodec, report.payload);
      if (this.losesRelayedReports && (relayed.type === 'store' || relayed.type === 'heartbeat')) continue;
      if (relayed.type === 'store') this.onStoreReport(relayed);
      if (relayed.type !== 'relayed') this.controller.workerReport(report.worker, relayed, peer.name);
    }
  }

  private onStoreReport({
    storeId,
    votes,
    distrustReason,
    retirement,
    position,
  }: WorkerReportOf<'store'>): void {
    if (votes) this.reportedPositions.set(storeId, position);
    if (distrustReason !== '' || retirement !== '') this.distrusted.add(storeId);
  }

  private flush(): void {
    const ring = this.controller.ring();
    if (ring !== null && ring !== this.observedRing) this.world.observeElections(ring);
    this.observedRing = ring;
    for (const [worker, requests] of this.outbox) {
      const bytes = encode(controlRequestFrameCodec, requests);
      this.world.network.send(this, worker, { bytes, repeatable: true, outlivesRun: true });
    }
    this.outbox.clear();
  }
}
