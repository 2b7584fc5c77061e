/** The applications of one seed, their faults, and the internal thresholds of the workers. */
import { defaultThresholds, type Thresholds } from '../../../core/performance-thresholds.js';
import type { Mix, Processes } from '../../support/workloads/workloads.js';
import type { Random } from '../random.js';

export interface ApplicationProfile extends Mix {
  /** The probability that a response is lost, or that a request is delayed until after its retry. */
  lossChance: number;
  /** The probability that an application is paused, suspended or disconnected while it awaits a response. */
  hostFaultChance: number;
  /** The probability that a connection is so slow that the server has to wait for each write. */
  congestionChance: number;
  /** The duration of a single proxy outage (502 responses), in milliseconds; 0 for no outage. */
  proxyOutageMs: number;
  /** Whether all workers restart while a TTL runs in an idle partition. */
  restartsWhenIdle: boolean;
  /** Whether workers pass their readiness probe regardless of faults, so that clients do not avoid them. */
  isAlwaysReady?: boolean;
  /** The longest event loop iteration of a busy worker; 0 if deferred work runs without interruption. */
  iterationMsMax: number;
  /** Upper bounds for each page of a listing, export or range delete. */
  pageRows: number;
  pageBytes: number;
  thresholds: Partial<Thresholds>;
}

/** Returns a profile without applications or faults, and with the default thresholds. */
export function noApplications(): ApplicationProfile {
  return {
    ...{ processes: {}, pauseMs: 200, lossChance: 0, hostFaultChance: 0, congestionChance: 0 },
    ...{
      proxyOutageMs: 0,
      restartsWhenIdle: false,
      iterationMsMax: 0,
      pageRows: Infinity,
      pageBytes: Infinity,
      thresholds: {},
    },
  };
}

/** Workloads that exercise one feature together. */
const features: Processes[] = [
  { watcher: 4, register: 1 },
  { watcher: 2, cache: 2 },
  { lock: 3 },
  { producer: 1, consumer: 2, claimer: 1 },
  { session: 3 },
  { batcher: 2, watcher: 1 },
  { counter: 2, transfer: 2 },
  { transactor: 3, bystander: 1 },
  { exporter: 1, rateLimit: 2, register: 1 },
];

export function randomApplications(random: Random): ApplicationProfile {
  const processes: Processes = {};
  for (const feature of random.shuffled(features).slice(0, random.integer(2, 3))) {
    for (const [kind, count] of Object.entries(feature) as [keyof Processes, number][])
      processes[kind] = Math.max(count, processes[kind] ?? 0);
  }
  const thresholds: Partial<Thresholds> = {};
  for (const [name, defaults] of Object.entries(defaultThresholds) as [keyof Thresholds, number][])
    thresholds[name] = random.pick([1, 1, 2, Math.ceil(defaults ** random.next()), defaults]);
  return {
    processes,
    pauseMs: random.pick([150, 300]),
    lossChance: random.pick([0, 0.02, 0.1]),
    hostFaultChance: random.pick([0, 0, 0.02]),
    congestionChance: random.pick([0, 0.1]),
    proxyOutageMs: random.pick([0, 0, 0, 0, 1_000, 8_000]),
    restartsWhenIdle: random.chance(0.1),
    iterationMsMax: random.pick([0, 1, 5]),
    pageRows: random.pick([1, 2, 7, Infinity]),
    pageBytes: random.pick([1, 50, Infinity, Infinity]),
    thresholds,
  };
}
