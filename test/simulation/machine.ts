/**
 * A simulated host and its process. The host owns both clocks, which outlive the process. The monotonic clock
 * drifts slightly and stops while the host is suspended. The wall clock can also jump, and stops too when a
 * hypervisor freezes the host.
 *
 * Every event reaches a process through `enter`. Events queue in order while the process is paused or hangs
 * inside a call. A killed process receives no events, and its remaining actions have no effect.
 */
import { AssertionError } from '../../core/assert.js';
import type { Random } from './random.js';
import { SimulationFailure, type Scheduler } from './scheduler.js';

export interface ClockProfile {
  /** Maximum clock drift, as a fraction of the true rate. */
  driftMax: number;
  /** The initial wall clock time, in milliseconds since the Unix epoch. */
  clockSetAt: number;
}

/** The extent of a pause: only the process, also the monotonic clock, or also both clocks. */
export type PauseKind = 'process' | 'monotonic' | 'bothClocks';

export class Machine {
  /** The speed of the clocks relative to true time. */
  readonly rate: number;
  private readonly base: number;
  private wallOffset: number;
  private stolenMs = 0;
  private suspendedAt: number | null = null;
  private wallStopped = false;

  constructor(
    readonly name: string,
    private readonly scheduler: Scheduler,
    private readonly random: Random,
    { driftMax, clockSetAt }: ClockProfile,
  ) {
    this.rate = 1 + random.between(-driftMax, driftMax);
    this.base = random.between(1_000, 1_000_000);
    this.wallOffset = clockSetAt + random.between(-200, 200);
  }

  now(): number {
    const elapsed = (this.suspendedAt ?? this.scheduler.now) - this.stolenMs;
    return this.base + elapsed * this.rate;
  }

  wall(): number {
    const at = this.wallStopped ? (this.suspendedAt ?? this.scheduler.now) : this.scheduler.now;
    return Math.floor(this.wallOffset + at * this.rate);
  }

  jumpWall(byMs: number): void {
    this.wallOffset += byMs;
  }

  suspend(withWall: boolean): void {
    if (this.suspendedAt !== null) return;
    this.suspendedAt = this.scheduler.now;
    this.wallStopped = withWall;
  }

  /** Resumes the host. A wall clock that was stopped stays behind until it is corrected, if ever. */
  wakeUp(): void {
    if (this.suspendedAt === null) return;
    const stalledMs = this.scheduler.now - this.suspendedAt;
    this.stolenMs += stalledMs;
    this.suspendedAt = null;
    if (!this.wallStopped) return;
    this.wallStopped = false;
    this.wallOffset -= stalledMs * this.rate;
    if (this.random.chance(0.5)) return;
    const setAfterMs = this.random.pick([50, 1_000, 5_000]);
    this.scheduler.schedule(setAfterMs, 'wall clock set', () => this.jumpWall(stalledMs));
  }
}

const deferredMax = 10_000;
const deferMsMax = 0.3;
const backlogMax = 200_000;

export class SimulatedProcess {
  alive = true;
  /** Sends the buffered output of the process. Called after each event. */
  flush: () => void = () => undefined;
  /** Wraps everything that the process executes. */
  runInContext: (run: () => void) => void = (run) => run();
  /**
   * If positive, work that deferred work defers again runs in a later event loop iteration, up to this much later.
   * Other events can then arrive in the middle of a fan-out, as on a busy worker.
   */
  iterationMsMax = 0;
  private running = false;
  private deferredDue = false;
  private pausedUntil = 0;
  private readonly deferred: (() => void)[] = [];
  private backlog: { run: () => void; first: boolean }[] = [];

  constructor(
    readonly name: string,
    readonly machine: Machine,
    private readonly scheduler: Scheduler,
    private readonly random: Random,
  ) {}

  /** Whether the process is on the call stack. */
  get isRunning(): boolean {
    return this.running;
  }

  get paused(): boolean {
    return this.scheduler.now < this.pausedUntil || this.running;
  }

  /** Whether the process is unresponsive, because it is dead or paused. */
  get silent(): boolean {
    return !this.alive || this.scheduler.now < this.pausedUntil;
  }

  /** Runs an event in the process. After a pause, an `unordered` event may overtake earlier ones. */
  enter(run: () => void, unordered = false): void {
    if (!this.alive) return;
    if (this.paused) {
      if (this.backlog.length >= backlogMax)
        throw new SimulationFailure('limit', `the backlog of ${this.name} exceeds ${backlogMax} events`);
      this.backlog.push({ run, first: unordered && this.random.chance(0.3) });
      return;
    }
    this.execute(run);
    this.drainBacklog();
  }

  /** Runs a callback once, after the current event. */
  defer(run: () => void): void {
    this.deferred.push(run);
  }

  /** Schedules an event in the process. It is dropped if the process dies first. */
  later(delayMs: number, label: string, run: () => void): void {
    this.scheduler.schedule(delayMs, label, () => this.enter(run));
  }

  /** Pauses the process, as SIGSTOP does, or suspends the whole host. */
  pause(durationMs: number, pauseKind: PauseKind): void {
    if (!this.alive) return;
    this.pausedUntil = Math.max(this.pausedUntil, this.scheduler.now + durationMs);
    if (pauseKind !== 'process') this.machine.suspend(pauseKind === 'bothClocks');
    this.scheduler.schedule(durationMs, 'resume', () => {
      if (this.scheduler.now >= this.pausedUntil) this.resume();
    });
  }

  resume(): void {
    this.pausedUntil = Math.min(this.pausedUntil, this.scheduler.now);
    this.machine.wakeUp();
    this.backlog = [
      ...this.backlog.filter(({ first }) => first),
      ...this.backlog.filter(({ first }) => !first),
    ];
    if (this.alive && !this.running) this.drainBacklog();
  }

  /** Blocks inside the current call while the rest of the simulation continues. */
  hang(durationMs: number): void {
    if (this.scheduler.hangingUntil !== null || !this.running || !this.alive) return;
    this.scheduler.hangingUntil = this.scheduler.now + durationMs;
    this.pausedUntil = Math.max(this.pausedUntil, this.scheduler.now + durationMs);
    try {
      this.scheduler.runUntil(this.scheduler.now + durationMs);
    } finally {
      this.scheduler.hangingUntil = null;
    }
  }

  kill(): void {
    this.alive = false;
    this.deferred.length = 0;
    this.backlog.length = 0;
  }

  private drainBacklog(): void {
    while (this.alive && !this.paused) {
      const next = this.backlog.shift();
      if (next === undefined) return;
      this.execute(next.run);
    }
  }

  private execute(run: () => void): void {
    this.running = true;
    try {
      this.runInContext(() => {
        run();
        this.runDeferredSoon();
      });
      if (this.alive) this.flush();
    } catch (error) {
      throw this.asFailure(error);
    } finally {
      this.running = false;
    }
  }

  /**
   * Runs deferred work at the end of the event loop iteration, often after other events of that iteration.
   */
  private runDeferredSoon(): void {
    if (this.deferred.length === 0 || this.deferredDue) return;
    if (this.random.chance(0.3)) return this.runDeferred();
    this.runDeferredAfter(this.random.between(0, deferMsMax));
  }

  private runDeferredAfter(delayMs: number): void {
    this.deferredDue = true;
    this.later(delayMs, 'end of tick', () => {
      this.deferredDue = false;
      this.runDeferred();
    });
  }

  private runDeferred(): void {
    const countMax = this.iterationMsMax > 0 ? this.deferred.length : Infinity;
    for (let count = 0; count < countMax && this.deferred.length > 0; count += 1) {
      if (count > deferredMax)
        throw new SimulationFailure('limit', `${this.name} deferred more than ${deferredMax} callbacks`);
      this.deferred.shift()?.();
    }
    if (this.deferred.length > 0) this.runDeferredAfter(this.random.between(0, this.iterationMsMax));
  }

  private asFailure(error: unknown): unknown {
    if (error instanceof SimulationFailure) return error;
    if (error instanceof AssertionError) {
      const details = JSON.stringify(error.details);
      return new SimulationFailure(
        'assert',
        `${this.name}: ${error.message} ${details} ${error.stack ?? ''}`,
      );
    }
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    return new SimulationFailure('exception', `${this.name}: ${text}`);
  }
}
