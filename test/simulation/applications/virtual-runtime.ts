/**
 * Runs unmodified asynchronous code on simulated time and seeded randomness. While a seed runs, the global
 * timers, clocks and random sources are replaced. `AsyncLocalStorage` identifies the simulated process that
 * calls them, also after an `await`; code outside a simulated process still gets the originals.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Machine } from '../machine.js';
import type { Random } from '../random.js';
import type { Scheduler } from '../scheduler.js';

const current = new AsyncLocalStorage<VirtualRuntime>();
/** Ignores rounding errors when a timer is compared with a drifting clock. */
const timerPrecisionMs = 0.001;

class VirtualTimer {
  isCleared = false;

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}

/** The timers, clocks and randomness of one simulated process. */
export class VirtualRuntime {
  /** @param enter - Runs a callback in the process, as soon as the process is not paused. */
  constructor(
    private readonly scheduler: Scheduler,
    readonly clock: Pick<Machine, 'now' | 'wall' | 'rate'>,
    readonly random: Random,
    private readonly enter: (callback: () => void) => void,
  ) {}

  /** Calls `callback` so that it, and all promise callbacks that it registers, use this runtime. */
  run(callback: () => void): void {
    current.run(this, callback);
  }

  /** Starts a timer on the monotonic clock, which stops while the host is suspended. */
  startTimer(callback: () => void, delayMs: number, retryWindow = false): VirtualTimer {
    const timer = new VirtualTimer();
    let dueAt = this.clock.now() + delayMs;
    const fire = () => {
      if (timer.isCleared) return;
      if (dueAt - this.clock.now() > timerPrecisionMs) {
        wait();
        return;
      }
      dueAt = this.clock.now() + delayMs;
      if (retryWindow) wait();
      this.scheduler.expectMicrotasks();
      callback();
    };
    const wait = () =>
      this.scheduler.schedule((dueAt - this.clock.now()) / this.clock.rate, 'timer', () => {
        if (!timer.isCleared) this.enter(fire);
      });
    wait();
    return timer;
  }
}

type Callback = (...parameters: unknown[]) => void;

/** Replaces the global timers, clocks and random sources. Returns a function that restores them. */
export function installVirtualRuntime(): () => void {
  const restorers: (() => void)[] = [];
  const replace = (
    owner: object,
    name: string,
    virtual: (runtime: VirtualRuntime, ...rest: never[]) => unknown,
  ) => {
    const descriptor = Object.getOwnPropertyDescriptor(owner, name);
    const original = Reflect.get(owner, name) as (...parameters: unknown[]) => unknown;
    const value = (...parameters: never[]) => {
      const runtime = current.getStore();
      return runtime === undefined ? original.apply(owner, parameters) : virtual(runtime, ...parameters);
    };
    Object.defineProperty(owner, name, { value, configurable: true, writable: true });
    restorers.push(() => {
      if (descriptor === undefined) Reflect.deleteProperty(owner, name);
      else Object.defineProperty(owner, name, descriptor);
    });
  };
  for (const name of ['setTimeout', 'setInterval']) {
    replace(globalThis, name, (runtime, callback: Callback, ms: number, ...parameters: unknown[]) =>
      runtime.startTimer(() => callback(...parameters), ms >= 1 ? ms : 1, name === 'setInterval'),
    );
  }
  replace(globalThis, 'setImmediate', (runtime, callback: Callback, ...parameters: unknown[]) =>
    runtime.startTimer(() => callback(...parameters), 0),
  );
  for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate']) {
    replace(globalThis, name, (_runtime, timer: unknown) => {
      if (timer instanceof VirtualTimer) timer.isCleared = true;
    });
  }
  replace(performance, 'now', ({ clock }) => clock.now());
  replace(Date, 'now', ({ clock }) => clock.wall());
  replace(Math, 'random', ({ random }) => random.next());
  replace(crypto, 'getRandomValues', ({ random }, array: Uint8Array | Uint32Array) => {
    for (let index = 0; index < array.length; index += 1) array[index] = random.bits();
    return array;
  });
  return () => {
    for (const restore of restorers) restore();
    current.disable();
  };
}
