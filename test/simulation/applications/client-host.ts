/** A simulated host that runs one application. It can be paused, suspended and disconnected. */
import type { History } from '../../support/workloads/history.js';
import { Machine } from '../machine.js';
import type { Random } from '../random.js';
import type { World } from '../world.js';
import { isMutated } from './client-mutations.js';
import { VirtualRuntime } from './virtual-runtime.js';

/** The clocks of applications are worse than those of workers. */
const driftMax = 0.05;
const faultMsMax = 5_000;
/** Orders a postponed callback after the event that ends the pause. */
const resumeDelayMs = 0.001;

export class ClientHost {
  readonly runtime: VirtualRuntime;
  private readonly machine: Machine;
  private pausedUntil = 0;
  private cutOffUntil = 0;
  /** Time that the clocks have not counted. Nonzero only under a mutation. */
  private uncountedMs = 0;

  constructor(
    private readonly world: World,
    readonly name: string,
    readonly random: Random,
    private readonly history: History,
  ) {
    const { scheduler, profile } = world;
    const machine = new Machine(name, scheduler, random, { driftMax, clockSetAt: profile.clockSetAt });
    const now = () => machine.now() - this.uncountedMs;
    const wall = () => (isMutated('lock-checks-wall-clock') ? now() : machine.wall() - this.uncountedMs);
    this.machine = machine;
    this.runtime = new VirtualRuntime(scheduler, { now, wall, rate: machine.rate }, random, (run) =>
      this.enter(run),
    );
  }

  get isCutOff(): boolean {
    return this.world.scheduler.now < this.cutOffUntil;
  }

  /** The time at which all faults of this machine have ended. */
  get recoversAt(): number {
    return Math.max(this.pausedUntil, this.cutOffUntil);
  }

  /**
   * Runs a callback in the application, or postpones it while the application is paused. A worker that hangs
   * inside a call also pauses all applications, because promise callbacks cannot run until that call returns.
   */
  enter(callback: () => void): void {
    const { scheduler } = this.world;
    const until = Math.max(this.pausedUntil, scheduler.hangingUntil ?? 0);
    if (scheduler.hangingUntil !== null || scheduler.now < until) {
      this.history.pauses.push({ actor: this.name, start: scheduler.now, end: until + resumeDelayMs });
      return scheduler.schedule(until + resumeDelayMs - scheduler.now, 'application resumes', () =>
        this.enter(callback),
      );
    }
    scheduler.expectMicrotasks();
    this.runtime.run(callback);
  }

  /** Called before the response to a request that was sent at `sentAt` is delivered. */
  receiving(sentAt: number): void {
    if (isMutated('lock-counts-from-request')) this.uncountedMs += this.world.scheduler.now - sentAt;
  }

  /** Pauses the process, or suspends or disconnects the host, for a random time. */
  injectFault(): void {
    const { scheduler, coverage } = this.world;
    if (scheduler.now < this.recoversAt) return;
    const durationMs = this.random.between(10, faultMsMax);
    const kind = this.random.pick(['paused', 'suspended', 'cut off'] as const);
    const end = scheduler.now + durationMs;
    coverage.count(`application ${kind}`);
    if (scheduler.tracing) this.world.note('fault', `${this.name} is ${kind} until ${end.toFixed(3)}`);
    if (kind === 'cut off') {
      this.cutOffUntil = end;
      return;
    }
    this.pausedUntil = end;
    this.history.pauses.push({ actor: this.name, start: scheduler.now, end: end + resumeDelayMs });
    if (kind === 'paused') return;
    this.machine.suspend(false);
    scheduler.schedule(durationMs, 'application wakes', () => this.machine.wakeUp());
  }
}
