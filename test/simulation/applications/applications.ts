/** Runs the shared workloads on the real client against the simulated cluster, and injects client-side faults. */
import { findViolations } from '../../support/workloads/checkers/index.js';
import { guardedPrefixes } from '../../support/workloads/keys.js';
import { Workloads, type Environment } from '../../support/workloads/workloads.js';
import type { Random } from '../random.js';
import { SimulationFailure } from '../scheduler.js';
import type { World } from '../world.js';
import { ClientHost } from './client-host.js';
import { Transport } from './transport.js';

export class Applications implements Environment {
  readonly workloads: Workloads;
  readonly transport: Transport;
  private readonly hosts: ClientHost[] = [];

  constructor(
    private readonly world: World,
    private readonly random: Random,
  ) {
    this.workloads = new Workloads(this, world.profile.applications, random.fork('workloads'));
    this.transport = new Transport(world, random.fork('transport'));
  }

  readonly now = (): number => this.world.scheduler.now;

  spawn(...[name, main]: Parameters<Environment['spawn']>): Promise<void> {
    const { world, transport } = this;
    const host = new ClientHost(world, name, this.random.derive(`host of ${name}`), this.workloads.history);
    this.hosts.push(host);
    const network = { endpoints: transport.endpoints, fetch: transport.fetchOf(host) };
    return new Promise((resolve) => {
      const start = () => void main(network).then(resolve, (error: unknown) => world.scheduler.abort(error));
      world.scheduler.schedule(0, 'application starts', () => host.enter(start));
    });
  }

  /** Injects faults from now until {@link endFaults}, which must be called within `chaosMs`. */
  startFaults(): void {
    const { scheduler, profile } = this.world;
    const { proxyOutageMs, hostFaultChance } = profile.applications;
    const { transport, random } = this;
    transport.isFaulty = true;
    if (proxyOutageMs > 0) {
      const startsInMs = random.between(500, Math.max(500, profile.chaosMs - proxyOutageMs));
      scheduler.schedule(startsInMs, 'fault', () => transport.setProxyDown(transport.isFaulty));
      scheduler.schedule(startsInMs + proxyOutageMs, 'fault ends', () => transport.setProxyDown(false));
    }
    for (const host of hostFaultChance > 0 ? this.hosts : []) {
      const inject = () => (transport.isFaulty ? host.injectFault() : undefined);
      scheduler.schedule(random.between(0, 2 * profile.chaosMs), 'application fault', inject);
    }
  }

  /** Stops injecting faults, and returns the time at which the last one ends. */
  endFaults(): number {
    this.transport.isFaulty = false;
    this.transport.setProxyDown(false);
    return Math.max(this.now(), ...this.hosts.map((host) => host.recoversAt));
  }

  setHealthy(isHealthy: boolean): void {
    this.workloads.history.setHealthy(isHealthy, this.now());
    // In the other seeds, clients have to time out.
    if (isHealthy && this.random.chance(0.9)) this.transport.resetSilentConnections();
  }

  /**
   * Whether the guarantees apply to the history: the seed runs applications, discards no acknowledged data,
   * and no retry has outlived its idempotency key.
   */
  get isCheckable(): boolean {
    const { profile, retryWindow } = this.world;
    const hasProcesses = Object.values(profile.applications.processes).some((count) => count > 0);
    return hasProcesses && !profile.restoresAll && !profile.losesMost && !retryWindow.hasLateRetry;
  }

  /** @throws SimulationFailure for the first violation in the history. */
  check(): void {
    const { history } = this.workloads;
    const { coverage, profile } = this.world;
    const [error] = history.unexpectedErrors;
    if (error !== undefined) throw new SimulationFailure('client error', error);
    const accepted = history.writes.filter(({ outcome }) => outcome === 'applied');
    if (profile.changesAccess && accepted.some(({ key }) => key.startsWith(guardedPrefixes.forbidden)))
      throw new SimulationFailure('authorization', 'a transaction wrote a key that no policy allows');
    for (const { outcome, writes } of history.transactions)
      coverage.count(`transaction ${writes.length === 0 ? 'without writes' : 'with writes'}: ${outcome}`);
    if (!this.isCheckable) return;
    coverage.count('application history checked');
    coverage.count('lock or claim held', history.holds.length);
    coverage.count('job delivered', history.deliveries.length);
    for (const { events } of history.watches) coverage.count('watch event', events.length);
    const [violation] = findViolations(history, this.now());
    if (violation !== undefined) throw new SimulationFailure(violation.checker, violation.reason);
  }
}
