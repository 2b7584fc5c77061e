/** Holds one fault, and checks that service returns within a bound and that the controller blames the right worker. */
import type { Fetch } from '../../../client/src/transport/fetch.js';
import { PermanentFaultInjector, type FaultDefinition } from '../permanent-fault.js';
import { present } from '../present.js';
import type { Random } from '../random.js';
import { SimulationFailure } from '../scheduler.js';
import type { WorkerNode, WorkerRun } from '../worker-node.js';
import type { World } from '../world.js';
import type { AvailabilityCase } from './availability-profile.js';
import { Probes, type ProbeOptions } from './probes.js';

/** Time after the start of the fault from which every request must succeed. */
const recoveryBoundMs = 5_000;
const diagnosisBoundMs = 10_000;
/** Maximum duration of a backup, including one that the fault interrupts. */
const backupBoundMs = 15_000;
/** Bound for a rebuild, for the return of a worker, and for the steps that prepare a case. */
const settleBoundMs = 60_000;
const requestTimeoutMs = 1_000;
/** Includes the third outage of a periodic fault. */
const holdMs = 15_000;
const warmUpMs = 5_000;
const roundEveryMs = 500;
const backupEveryMs = 3_000;
const stepMs = 50;

export class AvailabilityCheck {
  private readonly fault: PermanentFaultInjector;
  /** The fault of the worker that is already down, if any. */
  private readonly earlier: PermanentFaultInjector | null;
  private beganAt = Infinity;
  private isProbing = true;
  /** Total time for which two controllers were acting while the diagnosis was checked. */
  private contestedMs = 0;

  constructor(
    private readonly world: World,
    private readonly random: Random,
    private readonly chosen: AvailabilityCase,
  ) {
    const nodes = random.shuffled(world.nodes);
    this.fault = new PermanentFaultInjector(world, nodes, chosen.fault);
    this.earlier = chosen.isAnotherDown
      ? new PermanentFaultInjector(world, nodes.toReversed(), 'down')
      : null;
  }

  /** Runs the case and ends its faults. @throws SimulationFailure for the first violation. */
  async run(): Promise<void> {
    const { world, fault, earlier, chosen } = this;
    for (const client of world.clients) client.start(Infinity);
    earlier?.begin();
    await this.pass(warmUpMs);
    if (chosen.ending === 'rebuild') await this.waitFor('rebuild', () => earlier?.difference());
    const healthy = this.partitions().flatMap((record, index) => (fault.sparesQuorum(record) ? [index] : []));
    const options = this.probeOptions(healthy);
    const tasks = [world.applications.spawn('probe', ({ fetch }) => this.probe(present(fetch), options))];
    if (options.available.length === world.profile.partitions && chosen.controlPlane !== 'outage')
      tasks.push(world.applications.spawn('backup', () => this.backUp()));
    let unfinished: string | undefined = 'a probe has not returned';
    void Promise.all(tasks).then(() => (unfinished = undefined));
    await this.pass(this.random.between(500, 500 + backupEveryMs));
    if (chosen.controlPlane === 'outage') await this.awaitReservation();
    world.ringStore.setUnreachable(chosen.controlPlane === 'outage');
    await this.hold(healthy);
    world.ringStore.setUnreachable(false);
    if (chosen.ending === 'rebuild') await this.awaitRebuild();
    this.isProbing = false;
    for (const client of world.clients) client.start(0);
    await this.waitFor('availability', () => unfinished);
    fault.end();
    if (chosen.ending === 'return') await this.awaitReturn();
  }

  private async hold(healthy: readonly number[]): Promise<void> {
    const { fault, world } = this;
    fault.begin();
    // A worker may have no reason to read, for example if none of its partitions is probed.
    const isLatent = () => fault.definition.isLatent === true && !fault.victim.disk.hasStalledOperation;
    for (let waitedMs = 0; isLatent(); waitedMs += stepMs) {
      if (waitedMs >= holdMs) {
        world.coverage.count('availability: fault without effect');
        return;
      }
      await this.pass(stepMs);
    }
    this.beganAt = world.scheduler.now;
    await this.pass(diagnosisBoundMs);
    await this.pass(holdMs - diagnosisBoundMs, () => this.checkDiagnosis(healthy));
    this.checkStatus();
  }

  private probeOptions(healthy: readonly number[]): ProbeOptions {
    const { serves, reports } = this.fault.definition;
    const all = [...this.partitions().keys()];
    const available = serves === 'all' ? all : healthy;
    // Requests may be slow if the cluster cannot avoid the slow component, or is not required to.
    const mayBeSlow = available.length > healthy.length || reports.includes('healthy');
    return {
      available,
      readable: serves === 'reads' ? all.filter((partition) => !healthy.includes(partition)) : [],
      timeoutMs: mayBeSlow ? this.world.profile.limits.requestDeadlineMs : requestTimeoutMs,
      onFailure: (run, startedAt, reason) => {
        // A crash necessarily fails the requests that the process was handling.
        if (run.process.alive && !this.isExcused(startedAt)) this.fail('availability', reason, startedAt);
      },
    };
  }

  /** Returns whether an operation that ends now overlaps the time that the cluster has for its recovery. */
  private isExcused(startedAt: number): boolean {
    return (
      this.fault.affected.length > 0 && this.beganAt < Infinity && startedAt < this.beganAt + recoveryBoundMs
    );
  }

  private async probe(fetch: Fetch, options: ProbeOptions): Promise<void> {
    const probes = new Probes(this.world, fetch, options);
    await probes.acquireLocks(present(this.routed()[0]));
    const rounds: Promise<void>[] = [];
    while (this.isProbing) {
      const routed = this.routed();
      const run = routed[rounds.length % routed.length];
      if (run !== undefined) rounds.push(probes.round(run));
      else if (
        options.available.length + options.readable.length > 0 &&
        !this.isExcused(this.world.scheduler.now)
      )
        this.fail('availability', 'no worker is ready');
      await sleep(roundEveryMs);
    }
    await Promise.all(rounds);
    probes.closeWatches();
  }

  private async backUp(): Promise<void> {
    const { backups } = this.controller;
    while (this.isProbing) {
      const startedAt = this.world.scheduler.now;
      const started = backups.start({
        target: { folder: 'backups' },
        timeoutMs: backupBoundMs,
        keepUntilMs: 0,
      });
      if ('refused' in started) {
        this.fail('backup', started.refused);
        return;
      }
      await sleep(backupEveryMs);
      while (!backups.isIdle) await sleep(roundEveryMs);
      const { phase, reason } = present(backups.recent[0]);
      this.world.coverage.count(`availability: backup ${phase}`);
      if (phase !== 'Completed' && !(phase === 'Partial' && this.isExcused(startedAt)))
        this.fail('backup', `${phase}: ${reason}`, startedAt);
    }
  }

  private checkDiagnosis(healthy: readonly number[]): void {
    const { definition, victim } = this.fault;
    const [blamed = victim, second] = this.blamed();
    const report = this.reportOf(blamed);
    // Between the last two workers, a network delay cannot be attributed to either.
    const isAmbiguous =
      this.chosen.workers === 3 && this.chosen.isAnotherDown && definition.reports.includes('network');
    if (!definition.reports.includes(report) && !isAmbiguous)
      this.fail('diagnosis', `${blamed.id} is reported as ${report}, not ${definition.reports.join(' or ')}`);
    // Only the worker itself can close its open connections. It learns its state if the controller reaches it.
    if (
      (report === 'disk' || report === 'network') &&
      !definition.reports.includes('unreachable') &&
      blamed.run?.worker.unfitReason() === null
    )
      this.fail('eviction', `${blamed.id} reports that it is ready`);
    // Controllers that start acting at the same time learn of each other only through the next heartbeats.
    if (this.actingControllers().length > 1) this.contestedMs += stepMs;
    if (this.contestedMs > this.world.profile.limits.heartbeatTimeoutMs)
      this.fail('standby', `two controllers have been acting for ${this.contestedMs} ms`);
    if (second !== undefined) this.fail('false eviction', 'both ends of the link are evicted');
    const mayLead = definition.reports.includes('healthy') && this.chosen.fault !== 'crashLoop';
    const led = healthy.find((partition) => this.partitions()[partition]?.primary.id === blamed.id);
    if (led !== undefined && !mayLead)
      this.fail('eviction', `${blamed.id} is the primary of partition ${led}`);
  }

  /** Checks that the status shows the diagnosis. Building it after every step would be too slow. */
  private checkStatus(): void {
    const { workers } = this.controller.status();
    for (const node of this.blamed()) {
      const { state, suspect = state } = present(workers.find(({ id }) => id === node.id));
      if (suspect !== this.reportOf(node)) this.fail('diagnosis', `the status of ${node.id} is ${suspect}`);
    }
  }

  /** Waits until every partition can fail over without the ring store, which is guaranteed only from then on. */
  private async awaitReservation(): Promise<void> {
    await this.waitFor('reservation', () => {
      // The status does not count the partitions that have a pending attempt.
      if (this.partitions().some(({ attempt, epoch }) => attempt > epoch)) return 'an attempt is pending';
      return (this.controller.status().ringStore?.reservedEpochs ?? 0) > 0
        ? undefined
        : 'no epochs are reserved';
    });
  }

  private async awaitRebuild(): Promise<void> {
    const { world, fault, earlier } = this;
    const blamed = this.blamed();
    const lost = [...blamed, ...(earlier?.affected ?? [])];
    const hasSpare = world.nodes.length - lost.length >= world.profile.replicationFactor;
    if (!hasSpare || blamed.length === 0 || fault.definition.reports.includes('healthy')) return;
    await this.waitFor('rebuild', () => fault.difference(lost));
    world.coverage.count('availability: replicas rebuilt');
  }

  private async awaitReturn(): Promise<void> {
    const isBack = (node: WorkerNode) =>
      this.routed().some((run) => run.node === node) &&
      this.partitions().some(({ primary }) => primary.id === node.id);
    await this.waitFor('return', () =>
      this.fault.affected.every(isBack) ? undefined : 'the worker is not ready or has no primary',
    );
    this.world.coverage.count('availability: worker returned');
  }

  private actingControllers() {
    return this.world.controllers.flatMap(({ run }) =>
      run?.controller.isActing === true ? run.controller : [],
    );
  }

  /** The controller whose diagnosis takes effect. During an outage, that can be the standby. */
  private get controller() {
    return present(this.actingControllers()[0] ?? this.world.controllers[0]?.run?.controller);
  }

  private partitions() {
    return present(this.world.ring?.partitions);
  }

  private reportOf({ id }: WorkerNode): FaultDefinition['reports'][number] {
    const { liveness, degraded } = present(this.controller.controllerView().workers.get(id));
    return liveness === 'dead' ? 'unreachable' : (degraded?.suspect ?? 'healthy');
  }

  private blamed(): WorkerNode[] {
    return this.fault.affected.filter((node) => this.reportOf(node) !== 'healthy');
  }

  /** Returns the processes to which a Service would send requests. */
  private routed(): WorkerRun[] {
    const runs = this.world.nodes.flatMap(({ run }) => run ?? []);
    return runs.filter(
      ({ worker, node }) => worker.unfitReason() === null && this.reportOf(node) === 'healthy',
    );
  }

  /** Advances time. After each step, it runs `check` and verifies that no healthy worker is blamed. */
  private async pass(durationMs: number, check?: () => void): Promise<void> {
    const { scheduler, nodes } = this.world;
    const innocent = nodes.filter(
      (node) => !this.fault.affected.includes(node) && node !== this.earlier?.victim,
    );
    for (const until = scheduler.now + durationMs; scheduler.now < until;) {
      await scheduler.advanceTo(Math.min(until, scheduler.now + stepMs));
      const evicted = innocent.find((node) => this.reportOf(node) !== 'healthy');
      if (evicted !== undefined)
        this.fail('false eviction', `${evicted.id} is reported as ${this.reportOf(evicted)}`);
      check?.();
    }
  }

  private async waitFor(checker: string, findObstacle: () => string | undefined): Promise<void> {
    const until = this.world.scheduler.now + settleBoundMs;
    for (let obstacle = findObstacle(); obstacle !== undefined; obstacle = findObstacle()) {
      if (this.world.scheduler.now >= until) this.fail(checker, obstacle);
      await this.pass(stepMs);
    }
  }

  /** Fails the seed before its next event. */
  private fail(checker: string, reason: string, at = this.world.scheduler.now): void {
    const { chosen, fault, earlier, beganAt } = this;
    const where = fault.affected.map(({ id }) => id).join(' and ') || 'none';
    const cluster = `${chosen.workers} workers${earlier === null ? '' : `, ${earlier.victim.id} down`}`;
    const when = beganAt === Infinity ? 'before the fault' : `at ${Math.round(at - beganAt)} ms`;
    this.world.scheduler.abort(
      new SimulationFailure(checker, `${chosen.fault} (${where} of ${cluster}) ${when}: ${reason}`),
    );
  }
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
