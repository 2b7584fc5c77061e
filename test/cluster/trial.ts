/**
 * The installation under test, and the steps that all scenarios share: wait for full replication, start the
 * load, inject the fault, wait for full replication again, and check the client history.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { checkVersions } from '../simulation/checkers/version-witness.js';
import { helm, pause } from './commands.js';
import { historyOf, measure, type LoadCall } from './load-history.js';
import type { Kubernetes } from './kubernetes.js';
import { Load, type LoadPlan } from './load.js';

/** Result of one scenario. A null measurement was not taken. */
export interface Row {
  scenario: string;
  requests: number | null;
  failed: number | null;
  unavailableMs: number | null;
  replicatedAfterS: number | null;
  /** Human-readable target of the scenario, such as '≤ 2000 ms' or '0 failed'. */
  promise: string;
  isPromiseKept: boolean;
  /** Any entry fails the test run. */
  problems: string[];
  /** Informational notes for the output. */
  remarks: string[];
}

export interface Expectation {
  /** Requests per second that the load generator sends. Defaults to 300, or to 100 with `failsNothing`. */
  ratePerSecond?: number;
  /**
   * No request may fail. During a `Disturbance`, requests may time out but must not fail earlier, because the
   * time to complete interrupted work depends on the host.
   */
  failsNothing?: boolean;
  /** Whether 429 responses are tolerated, because other clients keep the workers busy. */
  mayBeRefused?: boolean;
  /**
   * Target for the longest outage. Missing it is reported but does not fail the test, because hosts differ in
   * speed.
   */
  unavailableMsMax?: number;
  /** Maximum number of retries after a connection error. */
  retries?: number;
  /** The endpoints to which the load is sent. Defaults to the Service. */
  targets?: LoadPlan['targets'];
}

/** An additional source of faults that runs concurrently with a scenario. */
export interface Disturbance {
  /** Stops the disturbance and returns a summary for the scenario's row. */
  stop: () => Promise<string>;
}

export interface Action {
  /** Time of the fault injection, from `performance.now()`. */
  faultAt: number;
  /** Calls of other clients, which are checked together with those of the load generator. */
  furtherCalls?: LoadCall[];
  problems?: string[];
  remarks?: string[];
}

export interface Installation {
  image: string;
  /** Image that upgrade scenarios upgrade to. */
  nextImage: string;
  chart: string;
  values: string[];
  /** Names of the rows that the scenario `spec-changes` tests. Empty for all rows. */
  fields: string[];
  /** Minimum time for which the misbehaving clients run. */
  misbehavingMinutes: number;
  /** Minimum time for which the soak scenario injects faults. */
  soakMinutes: number;
  /** Settings of the disaster recovery scenario. `target` is a bucket URL, or '' for a PVC. */
  disaster: { keys: number; logEverySeconds: number; target: string };
  /** Directory for the client histories, with one file per scenario. Empty to discard them. */
  histories: string;
}

const loadPlan = { ratePerSecond: 300, keys: 96, timeoutMs: 6_000 };
/**
 * While pods start, the full rate and Kubernetes need more than two cores. Starved workers then become degraded, which
 * fails requests.
 */
const gentleRatePerSecond = 100;
const warmUpMs = 2_000;
const replicationTimeoutMs = 300_000;
const loadPod = 'load';
/**
 * Time allowed for a standby operator to detect the loss of the active one, take over, and complete its work.
 */
const operatorLossMsMax = 15_000;

export const insecureClientValues = [
  '--set',
  'cluster.clients.auth=disabled',
  '--set',
  'cluster.clients.tls=none',
];

export const settings = (...values: string[]) => values.flatMap((value) => ['--set', value]);

export function imageValues(image: string): string[] {
  const at = image.lastIndexOf(':');
  return ['--set', `image.repository=${image.slice(0, at)}`, '--set', `image.tag=${image.slice(at + 1)}`];
}

export class Trial {
  /** Starts a disturbance alongside each scenario, such as killing operators. Null for none. */
  disturb: (() => Disturbance) | null = null;
  private load: Load | null = null;
  private runs = 0;
  /** Unique ID that keeps test runs against the same cluster from writing the same keys. */
  private readonly id = `run-${Date.now().toString(36)}`;

  constructor(
    readonly kubernetes: Kubernetes,
    readonly installation: Installation,
    readonly log: (line: string) => void,
    readonly rows: Row[] = [],
  ) {}

  /**
   * Installs or upgrades the release.
   *
   * @param entry - Helm options for client access. The default allows the anonymous plaintext load generator.
   */
  async helmUpgrade(
    options: string[],
    image = this.installation.image,
    chart = this.installation.chart,
    entry = insecureClientValues,
  ): Promise<void> {
    const { namespace, release } = this.kubernetes;
    const { values } = this.installation;
    const where = ['--namespace', namespace, '--create-namespace'];
    const images = [...imageValues(image), '--set', 'image.pullPolicy=IfNotPresent'];
    await helm([
      ...['upgrade', '--install', release, chart, ...where, ...images],
      ...[...entry, ...values, ...options],
    ]);
  }

  /** Installs or updates the CRDs, as the upgrade guide does. */
  async applyCrds(): Promise<void> {
    const crds = `--filename=${this.installation.chart}/crds`;
    await this.kubernetes.kubectl([
      'apply',
      '--server-side',
      '--force-conflicts',
      '--field-manager=helm',
      crds,
    ]);
  }

  /** Returns a trial for a second release or namespace. Its results are added to those of this one. */
  with(kubernetes: Kubernetes): Trial {
    return new Trial(kubernetes, this.installation, this.log, this.rows);
  }

  /**
   * Returns the load generator's node, which scenarios must spare. It is preferably a node that runs cluster
   * DNS.
   */
  async loadNode(): Promise<string> {
    return (await this.loadOnSomeNode()).nodeName;
  }

  /** Returns a node for a client pod, preferably one that runs cluster DNS. */
  async selectClientNode(): Promise<string> {
    const nodes = await this.kubernetes.nodeNames();
    const ofNames = await this.kubernetes.nodesOfNames();
    const node = nodes.find((name) => ofNames.includes(name)) ?? nodes[0];
    if (node === undefined) throw new Error('there is no node');
    return node;
  }

  async loadOnSomeNode(preferred?: string): Promise<Load> {
    if (this.load !== null) return this.load;
    const node = preferred ?? (await this.selectClientNode());
    this.load = await Load.deploy(this.kubernetes, loadPod, node, this.installation.image);
    return this.load;
  }

  /** Discards the reference to the load generator when its node is about to fail. */
  resetLoad(): void {
    this.load = null;
  }

  /** Returns the Service's IP address and port. DNS is avoided because its pods may fail too. */
  async serviceTarget(): Promise<{ host: string; port: number }> {
    const { kubernetes } = this;
    const service = await kubernetes.get<{ spec: { clusterIP: string } }>('service', kubernetes.release);
    return { host: service.spec.clusterIP, port: 80 };
  }

  async plan(retries = 0): Promise<LoadPlan> {
    this.runs += 1;
    return { ...loadPlan, name: `${this.id}-${this.runs}`, targets: [await this.serviceTarget()], retries };
  }

  /** Runs one scenario under load and adds its row. */
  async underLoad(
    scenario: string,
    expectation: Expectation,
    act: (plan: LoadPlan) => Promise<Action>,
  ): Promise<void> {
    if (this.disturb !== null) scenario += ', operators killed';
    this.log(`${scenario} …`);
    const { unavailableMsMax } = expectation;
    if (this.disturb !== null && unavailableMsMax !== undefined) {
      expectation = { ...expectation, unavailableMsMax: Math.max(unavailableMsMax, operatorLossMsMax) };
    }
    const row = newRow(scenario, promiseOf(expectation));
    this.rows.push(row);
    try {
      await this.kubernetes.waitUntilReplicated(replicationTimeoutMs);
      const load = await this.loadOnSomeNode();
      const defaultRate = expectation.failsNothing === true ? gentleRatePerSecond : loadPlan.ratePerSecond;
      const { retries, ratePerSecond = defaultRate } = expectation;
      const plan = { ...(await this.plan(retries)), ratePerSecond };
      plan.targets = expectation.targets ?? plan.targets;
      await load.start(plan);
      try {
        await this.execute(row, plan, expectation, act, load);
      } catch (error) {
        await load.stop(false).catch(() => []);
        throw error;
      }
    } catch (error) {
      row.problems.push(error instanceof Error ? error.message : String(error));
    }
    await this.printRow(row);
  }

  /** Prints the result of a scenario and, if it failed, the current state of the cluster. */
  async printRow(row: Row): Promise<void> {
    this.log(formatRow(row));
    if (row.problems.length === 0) return;
    for (const line of await this.kubernetes.view()) this.log(`    ${line}`);
  }

  private async execute(
    row: Row,
    plan: LoadPlan,
    expectation: Expectation,
    act: (plan: LoadPlan) => Promise<Action>,
    load: Load,
  ): Promise<void> {
    await pause(warmUpMs);
    const before = await load.counts();
    if (before.good === 0) throw new Error('no request succeeded before the fault was injected');
    const disturbance = this.disturb?.();
    const action = await act(plan).finally(() =>
      disturbance?.stop().then((summary) => row.remarks.push(summary)),
    );
    const { faultAt, furtherCalls = [], problems = [], remarks = [] } = action;
    row.problems.push(...problems);
    row.remarks.push(...remarks);
    row.replicatedAfterS = await this.replicatedAfterS(faultAt);
    const calls = await load.stop();
    const rejected = expectation.mayBeRefused === true ? calls.filter(({ status }) => status === 429) : [];
    if (rejected.length > 0) row.remarks.push(`${rejected.length} × 429`);
    const measures = measure(calls.filter((call) => !rejected.includes(call)));
    Object.assign(row, {
      requests: measures.requests,
      failed: measures.failed,
      unavailableMs: measures.unavailableMs,
    });
    if (measures.failures !== '') row.remarks.push(measures.failures);
    await this.keep(row.scenario, [...calls, ...furtherCalls]);
    const finding = checkVersions(historyOf([...calls, ...furtherCalls]));
    if (finding !== undefined) row.problems.push(`not linearizable: ${finding}`);
    const failed = this.disturb === null ? measures.failed : measures.failedEarly;
    if (expectation.failsNothing === true && failed > 0) {
      const early = this.disturb === null ? '' : ' before their deadline';
      row.problems.push(`${failed} requests failed${early}, expected 0`);
    }
    if (expectation.failsNothing === true && measures.unavailableMs > operatorLossMsMax) {
      row.problems.push(`a key was unavailable for more than ${operatorLossMsMax} ms`);
    }
    if (measures.unavailableMs === Infinity) row.problems.push('a key never became available again');
    const isInvalid = expectation.failsNothing === true && measures.failed > 0;
    row.isPromiseKept = !isInvalid && measures.unavailableMs <= (expectation.unavailableMsMax ?? Infinity);
  }

  private async keep(scenario: string, calls: readonly LoadCall[]): Promise<void> {
    const directory = this.installation.histories;
    if (directory === '') return;
    await mkdir(directory, { recursive: true });
    const name = `${this.runs}-${scenario.replaceAll(/[^a-z0-9]+/gi, '-')}.jsonl`;
    // Converts the load generator's monotonic times to wall-clock times. This is only valid on the same host.
    const zeroMs = Date.now() - Number(process.hrtime.bigint() / 1_000n) / 1_000;
    const lines = calls.map((call) =>
      JSON.stringify({ at: new Date(zeroMs + call.startMs).toISOString(), ...call }),
    );
    await writeFile(path.join(directory, name), `${lines.join('\n')}\n`);
  }

  /**
   * Returns the seconds from the fault until full replication, or 0 if replication never degraded. The state
   * must be stable for a while, because the fault may not have been detected yet.
   */
  private async replicatedAfterS(faultAt: number): Promise<number> {
    const steadyMs = 6_000;
    const deadline = performance.now() + replicationTimeoutMs;
    let since: number | null = null;
    let faultInjected = false;
    while (performance.now() < deadline) {
      const whole = await this.kubernetes.isFullyReplicated().catch(() => false);
      if (!whole) [since, faultInjected] = [null, true];
      else since ??= performance.now();
      if (since !== null && performance.now() - since > steadyMs) {
        return faultInjected ? Math.round((since - faultAt) / 100) / 10 : 0;
      }
      await pause(700);
    }
    const { status } = await this.kubernetes.cluster();
    throw new Error(`not fully replicated again: ${status?.phase ?? '?'}: ${status?.message ?? ''}`);
  }
}

export function newRow(scenario: string, promise = ''): Row {
  const measured = { requests: null, failed: null, unavailableMs: null, replicatedAfterS: null };
  return { scenario, ...measured, promise, isPromiseKept: true, problems: [], remarks: [] };
}

function promiseOf({ failsNothing, unavailableMsMax }: Expectation): string {
  if (failsNothing === true) return '0 failed';
  return unavailableMsMax === undefined ? '' : `≤ ${unavailableMsMax} ms`;
}

export function formatRow(row: Row): string {
  const passed = row.isPromiseKept ? 'ok' : `missed its target (${row.promise})`;
  const verdict = row.problems.length > 0 ? `FAILED: ${row.problems.join('; ')}` : passed;
  const { requests, failed, unavailableMs, replicatedAfterS } = row;
  const numbers =
    requests === null
      ? ''
      : `${requests} requests, ${failed ?? '?'} failed, unavailable ${unavailableMs ?? '?'} ms, ` +
        `replicated after ${replicatedAfterS ?? '?'} s — `;
  return `  ${numbers}${verdict}${row.remarks.map((note) => `\n    ${note}`).join('')}`;
}
