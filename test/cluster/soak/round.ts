/**
 * One round of the applications, inside their pod. Each round has its own history, because the time of some
 * checkers grows with the square of its length.
 */
import { readFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { createAgentFetch, uncachedGetInit } from '../../../cli/connection/http-agent-fetch.js';
import { connect, deleteKeys } from '../../../client/src/index.js';
import { sharedLookup } from '../../../client/src/runtime/shared-lookup.js';
import { Random } from '../../simulation/random.js';
import { Bank } from '../../support/workloads/bank.js';
import { findViolations } from '../../support/workloads/checkers/index.js';
import type { Interval } from '../../support/workloads/history.js';
import { prefixes } from '../../support/workloads/keys.js';
import { countActivity, now, recordStalls } from '../../support/workloads/soak.js';
import { Workloads, type Mix } from '../../support/workloads/workloads.js';
import type { StatusSample } from './checks.js';

export interface RoundPlan {
  /** URL of the client Service. */
  url: string;
  seed: number;
}

export interface Outage extends Interval {
  /** The error of the last failed write. */
  error: string;
}

export interface RoundResult {
  violations: string[];
  activity: Record<string, number>;
  /** Periods in which all writes of one key failed, until the start of the last of them. */
  outages: Outage[];
  /** Samples of `/v1/status`. */
  statuses: StatusSample[];
}

const mix: Mix = {
  processes: {
    ...{ watcher: 8, register: 2, cache: 1, session: 3, rateLimit: 1, counter: 1, transfer: 1 },
    ...{ lock: 2, lease: 2, producer: 1, consumer: 2, claimer: 1, batcher: 1 },
  },
  pauseMs: 800,
};
const probeCount = 32;
const probeIntervalMs = 2_000;
const probeTimeoutMs = 3_000;
/** At this size, the probes fill the log's retention for history within the first third of an hour. */
const probeValue = 'x'.repeat(16 * 1024);
const tokenFile = '/identity/token';
const caFile = '/identity/ca.crt';

/** Returns a `fetch` with its own connections, as a separate process would have. */
function createFetch(keepAlive = true) {
  const agent = new Agent({ ca: readFileSync(caFile), keepAlive, lookup: sharedLookup });
  return createAgentFetch((url, options) => {
    const authorization = `Bearer ${readFileSync(tokenFile, 'utf8')}`;
    return request(url, { ...options, agent, headers: { ...options.headers, authorization } });
  });
}

export class Round {
  private readonly kv;
  private readonly workloads: Workloads;
  private readonly bank: Bank;
  private readonly outages: Outage[] = [];
  private readonly statuses: StatusSample[] = [];
  private readonly stopRecording: () => void;
  private loops: Promise<void>[] = [];
  private isRunning = true;

  constructor(private readonly plan: RoundPlan) {
    const { url, seed } = plan;
    const random = new Random(seed, 'applications');
    const network = () => ({ endpoints: [url], fetch: createFetch() });
    this.kv = connect(url, { tokenFile, caFile });
    this.workloads = new Workloads({ now, spawn: (_name, main) => main(network()) }, mix, random);
    this.bank = new Bank({ ...network(), prefix: `bank/${seed}/`, pauseMs: 4_000, random });
    this.stopRecording = recordStalls(this.workloads.history);
  }

  async start(): Promise<void> {
    await deleteKeys(this.kv, { prefix: prefixes.all });
    await this.bank.start();
    this.workloads.start();
    this.loops = [
      this.sampleStatus(),
      ...Array.from({ length: probeCount }, (_, index) => this.probe(index)),
    ];
  }

  /** Records whether a fault may be in effect. Throws if the transfers do not resume after one. */
  async setHealthy(isHealthy: boolean): Promise<void> {
    if (isHealthy) await this.bank.waitForProgress();
    this.workloads.history.setHealthy(isHealthy, now());
  }

  /** Stops the applications and runs the checkers. */
  async finish(): Promise<RoundResult> {
    const { workloads, bank, outages, statuses } = this;
    this.isRunning = false;
    await Promise.all([workloads.stopWriters(), bank.stop(), ...this.loops]);
    await workloads.probeWatchers();
    await workloads.readFinalState();
    await workloads.stopWatchers();
    this.stopRecording();
    const endedAt = now();
    const { violations } = await bank.audit();
    for (const { checker, reason } of findViolations(workloads.history, endedAt))
      violations.push(`${checker}: ${reason}`);
    const activity = { ...countActivity(workloads.history), ...bank.activity };
    return { violations, activity, outages, statuses };
  }

  private async probe(index: number): Promise<void> {
    let outage: Outage | undefined;
    await sleep((index * probeIntervalMs) / probeCount);
    while (this.isRunning) {
      const start = now();
      try {
        await this.kv.put(`probes/${index}`, `${start} ${probeValue}`, { timeoutMs: probeTimeoutMs });
        outage = undefined;
      } catch (error) {
        if (outage === undefined) this.outages.push((outage = { start, end: start, error: '' }));
        Object.assign(outage, { end: start, error: String(error) });
      }
      await sleep(Math.max(0, start + probeIntervalMs - now()));
    }
  }

  /** Uses a new connection for each sample, so that the Service selects among all of its workers. */
  private async sampleStatus(): Promise<void> {
    const fetch = createFetch(false);
    const read = async () => {
      const signal = AbortSignal.timeout(probeIntervalMs);
      const response = await fetch(`${this.plan.url}/v1/status`, { ...uncachedGetInit, signal });
      return ((await response.json()) as { phase?: string }).phase === 'ready';
    };
    while (this.isRunning) {
      this.statuses.push({ at: now(), isHealthy: await read().catch(() => false) });
      await sleep(probeIntervalMs / 2);
    }
  }
}
