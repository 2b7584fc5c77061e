/**
 * Runs applications on the real client and records their history. The simulation and the soak test share this
 * code; they differ only in the {@link Environment}.
 */
import { setMaxListeners } from 'node:events';
import { watch } from '../../../client/src/index.js';
import type { Random } from '../../simulation/random.js';
import { Actor, type ActorOptions } from './actor.js';
import { checkFinalViews, deliveryMsMax, undelivered } from './checkers/watch.js';
import { streamChanges } from './event-stream.js';
import { exportAndImport } from './exports.js';
import { History, type Write } from './history.js';
import { prefixes, registerGroups } from './keys.js';
import { useLease, useLock } from './locks.js';
import { claimManually, consumeJobs, produce } from './queues.js';
import { readExpiry, useSession } from './sessions.js';
import { takeSnapshot, useSharedKeys, useTransactions } from './transactions.js';
import { follow, keepMirror, type View } from './watchers.js';
import {
  callConcurrently,
  incrementCounter,
  incrementRateLimit,
  listAndRecord,
  transfer,
  useCache,
  useRegister,
} from './writers.js';

export interface Environment {
  /** Returns the true time in milliseconds. */
  now: () => number;
  /** Runs `main` as an application process, and settles when it does. */
  spawn(
    name: string,
    main: (network: Pick<ActorOptions, 'endpoints' | 'fetch'>) => Promise<void>,
  ): Promise<void>;
}

/** The step that each kind of writer repeats, and its mean pause as a multiple of `Mix.pauseMs`. */
const writers = {
  register: [useRegister, 1],
  cache: [useCache, 1],
  counter: [incrementCounter, 2],
  rateLimit: [incrementRateLimit, 1],
  transfer: [transfer, 4],
  session: [useSession, 1],
  exporter: [exportAndImport, 3],
  lock: [useLock, 1],
  lease: [useLease, 2],
  producer: [produce, 2],
  consumer: [consumeJobs, 1],
  claimer: [claimManually, 2],
  batcher: [callConcurrently, 3],
  transactor: [useTransactions, 2],
  snapshotter: [takeSnapshot, 1],
  bystander: [useSharedKeys, 1],
} as const;

/** The number of processes of each kind. */
export type Processes = Partial<Record<keyof typeof writers | 'watcher', number>>;

export interface Mix {
  processes: Processes;
  /** The mean pause between two calls of the busiest writers. */
  pauseMs: number;
  /** The prefix of all watchers. By default each picks its own. */
  watched?: string;
}

/** A prefix that is listed several times is watched more often. */
const watchedPrefixes = [
  ...registerGroups,
  ...registerGroups,
  prefixes.registers,
  prefixes.cache,
  prefixes.shared,
  prefixes.all,
];
/** No key under these prefixes is permanent. */
const expiringPrefixes = [prefixes.sessions, prefixes.locks, prefixes.cache, prefixes.rateLimits];
const pollMs = 500;
const reconnectMs = 100;

export class Workloads {
  readonly history = new History();
  private readonly writing = new AbortController();
  private readonly watching = new AbortController();
  private readonly writers: Promise<void>[] = [];
  private readonly watchers: Promise<void>[] = [];
  private readonly views: View[] = [];
  private audits = 0;

  constructor(
    private readonly environment: Environment,
    private readonly mix: Mix,
    private readonly random: Random,
  ) {
    setMaxListeners(0, this.writing.signal, this.watching.signal);
  }

  start(): void {
    const { processes, pauseMs } = this.mix;
    for (let index = 1; index <= (processes.watcher ?? 0); index += 1)
      this.watchers.push(this.spawn(`watcher${index}`, this.watching, (actor) => this.watch(actor)));
    for (const [kind, [step, pause]] of Object.entries(writers)) {
      const run = (actor: Actor) => actor.repeat(pause * pauseMs, () => step(actor));
      for (let index = 1; index <= (processes[kind as keyof Processes] ?? 0); index += 1)
        this.writers.push(this.spawn(`${kind}${index}`, this.writing, run));
    }
  }

  /** Stops all processes except the watchers, and resolves when their calls have returned. */
  async stopWriters(): Promise<void> {
    await this.abort(this.writing);
    await Promise.all(this.writers);
  }

  async stopWatchers(): Promise<void> {
    await this.abort(this.watching);
    await Promise.all(this.watchers);
  }

  /** Writes to each group of registers, and waits until all watchers have the writes or are overdue. */
  probeWatchers(): Promise<void> {
    if (this.watchers.length === 0) return Promise.resolve();
    return this.audit(async (actor) => {
      const probes: Write[] = await Promise.all(registerGroups.map((group) => actor.put(`${group}probe`)));
      await poll(actor, () => Promise.resolve(undelivered(this.history, probes) === 0));
    });
  }

  /** Writes a key with a TTL in seconds. */
  writeWithTtl(key: string, ttl: number): Promise<void> {
    return this.audit(async (actor) => {
      await actor.put(key, { ttl });
    });
  }

  /** Records the remaining TTL of a key. */
  readTtl(key: string): Promise<void> {
    return this.audit((actor) => poll(actor, () => readExpiry(actor, key).then(() => true)));
  }

  /** Reads all keys until every TTL has expired and every view has caught up, or until that is overdue. */
  readFinalState(): Promise<void> {
    const { history } = this;
    return this.audit((actor) =>
      poll(actor, async () => {
        const rows = await listAndRecord(actor, prefixes.all);
        history.finalState = new Map([...rows].map(([key, { value }]) => [key, value]));
        history.finalViews = this.views.map((view) => ({ ...view, values: new Map(view.values) }));
        const mayExpire = (key: string) => expiringPrefixes.some((prefix) => key.startsWith(prefix));
        return ![...rows.keys()].some(mayExpire) && checkFinalViews(history) === undefined;
      }),
    );
  }

  private watch(actor: Actor): Promise<void> {
    const { random, kv, signal } = actor;
    const prefix = this.mix.watched ?? random.pick(watchedPrefixes);
    const kind = random.pick(['changes', 'mirror', 'stream', 'initial', 'initial'] as const);
    const view = { watcher: actor.name, prefix, values: new Map<string, string>() };
    if (kind !== 'changes') this.views.push(view);
    return actor.repeat(reconnectMs, () => {
      if (kind === 'mirror') return keepMirror(actor, view);
      if (kind === 'stream') return follow(actor, prefix, streamChanges(actor, prefix), view);
      const options = { prefix, signal, onError: () => undefined };
      if (kind === 'changes') return follow(actor, prefix, watch(kv, options));
      return follow(actor, prefix, watch(kv, { ...options, initial: true }), view);
    });
  }

  /** Aborts inside a process, because the listeners of the signal use its timers. */
  private abort(controller: AbortController): Promise<void> {
    return this.audit(() => {
      controller.abort();
      return Promise.resolve();
    });
  }

  private audit(main: (actor: Actor) => Promise<void>): Promise<void> {
    this.audits += 1;
    return this.spawn(`auditor${this.audits}`, new AbortController(), main);
  }

  private spawn(
    name: string,
    { signal }: AbortController,
    main: (actor: Actor) => Promise<void>,
  ): Promise<void> {
    const { history, environment } = this;
    const random = this.random.derive(name);
    return environment.spawn(name, (network) =>
      main(new Actor({ ...network, name, random, history, signal, now: environment.now })),
    );
  }
}

/** Calls `isDone` until it returns true, or until every time bound of the checkers has passed. */
async function poll(actor: Actor, isDone: () => Promise<boolean>): Promise<void> {
  const deadline = actor.now() + deliveryMsMax + 2 * pollMs;
  for (let pauseMs = pollMs / 4; ; pauseMs = Math.min(2 * pauseMs, 4 * pollMs)) {
    const isLast = actor.now() >= deadline;
    if ((await isDone().catch((error: unknown) => actor.recordError(error))) === true || isLast) return;
    await actor.sleep(pauseMs);
  }
}
