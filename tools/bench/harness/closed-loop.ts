/** Closed-loop load generator: each client sends its next request after the previous response. */
import { times } from './indexing.js';
import { secondsSince, sleep } from './timing.js';
import { LatencyHistogram } from './latency-histogram.js';

type Step = () => Promise<void>;

export interface Load<Client extends { close(): void }> {
  clients: number;
  /** Number of operations in one step. The default is 1. */
  operationsPerStep?: number;
  connect(index: number): Promise<Client>;
  /** Sets up one client and returns the step that it repeats. */
  prepare(client: Client, index: number): Step | Promise<Step>;
}

/** Source of the servers' cumulative CPU time. */
export interface CpuMeter {
  cpuMicros(): number;
}

/** Results of one measurement interval. Failed steps count only toward `failed`. */
export interface Sample {
  seconds: number;
  operations: number;
  perSecond: number;
  /** Steps of the client that completed the fewest. Steps that complete after the load stops do not count. */
  slowestClientSteps: number;
  /** Latency quantiles of a step. */
  p50Ms: number;
  p99Ms: number;
  p999Ms: number;
  /** CPU time per operation, in microseconds. */
  serverCpuMicros: number;
  generatorCpuMicros: number;
  /** Percentage of one core used by the load generator. Near 100, the generator is the bottleneck. */
  generatorCpuPercent: number;
  failed: number;
  firstError: string | null;
}

/** Pause after a failed step, so that a broken system is not called in a tight loop. */
const backoffSeconds = 0.1;

/** Results of the current interval, and the counter readings at its start. */
class Interval {
  readonly startedAt = performance.now();
  readonly generatorCpu = process.cpuUsage();
  readonly latencies = new LatencyHistogram();
  readonly stepsByClient: number[] = [];
  failed = 0;
  firstError: string | null = null;

  constructor(readonly serverCpuMicros: number) {}
}

export class ClosedLoop {
  private interval: Interval;
  private isStopped = false;
  private readonly finished: Promise<unknown>;

  private constructor(
    private readonly servers: CpuMeter,
    private readonly operationsPerStep: number,
    private readonly steps: readonly Step[],
    closeClients: () => void,
  ) {
    this.interval = new Interval(servers.cpuMicros());
    this.finished = Promise.all(steps.map((step, client) => this.repeat(step, client))).then(closeClients);
  }

  /** Connects and prepares all clients, then starts them together. */
  static async start<Client extends { close(): void }>(
    servers: CpuMeter,
    load: Load<Client>,
  ): Promise<ClosedLoop> {
    const clients = await Promise.all(times(load.clients, (index) => load.connect(index)));
    const steps = await Promise.all(clients.map(async (client, index) => load.prepare(client, index)));
    const closeClients = () => clients.forEach((client) => client.close());
    return new ClosedLoop(servers, load.operationsPerStep ?? 1, steps, closeClients);
  }

  /**
   * Returns the results since the previous call and starts a new interval.
   *
   * @param total - A histogram to which the latencies of the interval are added.
   */
  sample(total?: LatencyHistogram): Sample {
    const { latencies, stepsByClient, failed, firstError, ...start } = this.interval;
    const seconds = secondsSince(start.startedAt);
    const { user, system } = process.cpuUsage(start.generatorCpu);
    const operations = latencies.count * this.operationsPerStep;
    this.interval = new Interval(this.servers.cpuMicros());
    total?.addAll(latencies);
    return {
      seconds,
      operations,
      perSecond: operations / seconds,
      slowestClientSteps: Math.min(...this.steps.map((_, client) => stepsByClient[client] ?? 0)),
      p50Ms: latencies.quantileMs(0.5),
      p99Ms: latencies.quantileMs(0.99),
      p999Ms: latencies.quantileMs(0.999),
      serverCpuMicros: (this.interval.serverCpuMicros - start.serverCpuMicros) / Math.max(1, operations),
      generatorCpuMicros: (user + system) / Math.max(1, operations),
      generatorCpuPercent: (user + system) / seconds / 10_000,
      failed,
      firstError,
    };
  }

  /** Waits for the steps in flight, which count toward the current interval, and closes the clients. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await this.finished;
  }

  private async repeat(step: Step, client: number): Promise<void> {
    while (!this.isStopped) {
      const startedAt = performance.now();
      try {
        await step();
        this.recordStep(client, performance.now() - startedAt);
      } catch (error) {
        this.interval.failed += 1;
        this.interval.firstError ??= String(error);
        await sleep(backoffSeconds);
      }
    }
  }

  private recordStep(client: number, durationMs: number): void {
    const { latencies, stepsByClient } = this.interval;
    latencies.add(durationMs);
    // A starved client completes its step as soon as the other clients stop.
    if (!this.isStopped) stepsByClient[client] = (stepsByClient[client] ?? 0) + 1;
  }
}

/**
 * Runs `load` for `seconds` and returns the results. Throws if every step failed.
 *
 * @param leadInSeconds - Initial period of which only the failures are reported. The default excludes the
 *   first requests on new connections.
 */
export async function measure<Client extends { close(): void }>(
  servers: CpuMeter,
  load: Load<Client>,
  seconds: number,
  leadInSeconds = 0.2,
): Promise<Sample> {
  const loop = await ClosedLoop.start(servers, load);
  if (leadInSeconds > 0) await sleep(leadInSeconds);
  const leadIn = loop.sample();
  await sleep(seconds);
  await loop.stop();
  const sample = loop.sample();
  const firstError = leadIn.firstError ?? sample.firstError;
  if (sample.operations === 0) throw new Error(`no operation succeeded: ${String(firstError)}`);
  return { ...sample, failed: leadIn.failed + sample.failed, firstError };
}
