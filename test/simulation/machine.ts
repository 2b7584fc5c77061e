/**
 * A simulated machine and the process on it. The machine has the clocks, and both outlive the process: the
 * monotonic one runs at nearly the right rate and stands still while the machine is suspended, the wall clock
 * also jumps. Where a hypervisor stops the machine, the wall clock stands still too.
 *
 * A process is entered for everything that happens to it. While it is paused, or hangs in the middle of a
 * call, what should have entered it waits in order; once it was killed nothing enters it and nothing it still
 * does has an effect.
 */
import { AssertionError } from '../../core/assert.js';
import type { Random } from './random.js';
import { SimulationFailure } from './scheduler.js';
import type { Scheduler } from './scheduler.js';

export interface ClockProfile {
  /** Clock rates differ from the true one by at most this part. */
  driftMax: number;
  /** What wall clocks show at the beginning, in milliseconds since 1970. */
  clockSetAt: number;
}

/** What stands still: nothing but the process, the monotonic clock with it, or both clocks. */
export type Standstill = 'process' | 'monotonic' | 'bothClocks';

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

  /** A wall clock that stood still is late from then on, until somebody sets it. */
  wakeUp(): void {
    if (this.suspendedAt === null) return;
    const stoodMs = this.scheduler.now - this.suspendedAt;
    this.stolenMs += stoodMs;
    this.suspendedAt = null;
    if (!this.wallStopped) return;
    this.wallStopped = false;
    this.wallOffset -= stoodMs * this.rate;
    if (this.random.chance(0.5)) return;
    const setAfterMs = this.random.pick([50, 1_000, 5_000]);
    this.scheduler.schedule(setAfterMs, 'wall clock set', () => this.jumpWall(stoodMs));
  }
}

const deferredMax = 10_000;
const deferMsMax = 0.3;
const backlogMax = 200_000;

export class SimulatedProcess {
  alive = true;
  /** Called after everything that entered the process: what it has to say goes out. */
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

  /** Nothing has come out of the process since then, because it was paused. */
  get silent(): boolean {
    return !this.alive || this.scheduler.now < this.pausedUntil;
  }

  /** `unordered`: after a pause it may come before what had arrived earlier on other connections. */
  enter(run: () => void, unordered = false): void {
    if (!this.alive) return;
    if (this.paused) {
      if (this.backlog.length >= backlogMax) throw new SimulationFailure('bound', `backlog of ${this.name}`);
      this.backlog.push({ run, first: unordered && this.random.chance(0.3) });
      return;
    }
    this.execute(run);
    this.drainBacklog();
  }

  /** For once, after what has entered the process now. */
  defer(run: () => void): void {
    this.deferred.push(run);
  }

  /** An event on the process's own behalf; lost with the process. */
  later(delayMs: number, label: string, run: () => void): void {
    this.scheduler.schedule(delayMs, label, () => this.enter(run));
  }

  /** SIGSTOP, or the whole machine. */
  pause(durationMs: number, standstill: Standstill): void {
    if (!this.alive) return;
    this.pausedUntil = Math.max(this.pausedUntil, this.scheduler.now + durationMs);
    if (standstill !== 'process') this.machine.suspend(standstill === 'bothClocks');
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

  /** Stops in the middle of the call that is being made; the rest of the world goes on. */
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

  /** The end of a tick of the event loop: often other events of the same tick come before it. */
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
      if (count > deferredMax) throw new SimulationFailure('bound', `deferred work of ${this.name}`);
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
