/**
 * Soak test with misbehaving clients. Measures one well-behaved client first under misbehaving load, then
 * under ordinary load with the same CPU usage. In both phases one worker is paused periodically to simulate a
 * disk stall.
 */
import path from 'node:path';
import { startLauncher, whenReplicated } from '../systems/kvorum.js';
import type { KvorumStatus } from '../systems/kvorum.js';
import { ClusterWatch } from './cluster-watch.js';
import type { ClusterHarm } from './cluster-watch.js';
import { Crowd, ProcessorLoad } from './crowd.js';
import type { Answers } from './crowd.js';
import { nothingSeen, SteadyClient } from './steady-client.js';
import type { Seen } from './steady-client.js';

export interface CarelessOptions {
  seconds: number;
  folder: string;
  port: number;
  say: (line: string) => void;
}

export interface Phase {
  seen: Seen;
  /** Host-wide CPU utilization, from 0 to 1. */
  busy: number;
  answers: Answers;
}

export interface CarelessRun {
  careless: Phase;
  ordinary: Phase;
  harm: ClusterHarm;
}

const sayEveryMs = 10_000;
/** Schedule of worker pauses. They affect too few requests to determine the p99. */
const standStill = { everyMs: 15_000, forMs: 300 };

export async function beCareless(options: CarelessOptions): Promise<CarelessRun> {
  const processes = startLauncher(path.join(options.folder, 'data'), options.port, []);
  try {
    return await new Soak(options, await whenReplicated(processes, options.port)).run();
  } finally {
    await processes.stop();
  }
}

class Soak {
  private readonly urls: URL[];
  private readonly client: SteadyClient;
  private readonly watch: ClusterWatch;

  constructor(
    private readonly options: CarelessOptions,
    private readonly status: KvorumStatus,
  ) {
    this.urls = status.workers.map(({ url }) => new URL(url));
    this.client = new SteadyClient(this.urls);
    this.watch = new ClusterWatch(status.workers, options.port);
  }

  async run(): Promise<CarelessRun> {
    const { seconds, say } = this.options;
    const warmUpSeconds = Math.min(30, seconds / 4);
    const ordinarySeconds = Math.min(300, seconds / 2);
    await this.client.prepare();
    say(`compilers and caches become warm for ${warmUpSeconds} s`);
    await new Crowd('ordinary', warmUpSeconds, this.urls).answers();
    await this.watch.start();
    const stop = this.hangNowAndThen();
    say(`careless clients for ${seconds} s`);
    const careless = await this.beside(new Crowd('careless', seconds, this.urls));
    const harm = await this.watch.harm();
    say(`ordinary clients, as busy, for ${ordinarySeconds} s`);
    const crowd = new Crowd('ordinary', ordinarySeconds, this.urls);
    void crowd.keepBusy(careless.busy);
    const ordinary = await this.beside(crowd, (ordinarySeconds * 1_000) / 4);
    stop();
    return { careless, ordinary, harm };
  }

  /** Measures the well-behaved client while `crowd` runs, excluding a ramp-up of `leftOutMs`. */
  private async beside(crowd: Crowd, leftOutMs = 0): Promise<Phase> {
    this.client.take();
    this.client.start();
    await new Promise((resolve) => setTimeout(resolve, leftOutMs));
    this.client.take();
    const load = new ProcessorLoad();
    const seen = nothingSeen();
    const take = () => {
      const { latencies, failures } = this.client.take();
      seen.latencies.addAll(latencies);
      for (const [status, count] of failures)
        seen.failures.set(status, (seen.failures.get(status) ?? 0) + count);
    };
    const timer = setInterval(() => {
      take();
      this.sayHow(seen).catch((error: unknown) => this.options.say(`  ${String(error)}`));
    }, sayEveryMs);
    const answers = await crowd.answers();
    clearInterval(timer);
    this.client.stop();
    take();
    return { seen, busy: load.take(), answers };
  }

  private async sayHow({ latencies, failures }: Seen): Promise<void> {
    const { failedOver, streamsEnded, peakBytes } = await this.watch.harm();
    const most = Math.max(...peakBytes.map(({ bytes }) => bytes)) / 1024 ** 2;
    const millis = (share: number) => `${latencies.quantileMillis(share).toFixed(1)} ms`;
    this.options.say(
      `  p50 ${millis(0.5)}, p99 ${millis(0.99)}, not answered: ${countsText(failures)}; ` +
        `partitions failed over: ${failedOver}, streams ended: ${countsText(streamsEnded)}, ` +
        `memory at most ${most.toFixed(0)} MiB`,
    );
  }

  private hangNowAndThen(): () => void {
    const { pid } = this.status.workers.at(-1) ?? {};
    if (pid === undefined) throw new Error('no workers');
    const signal = (name: 'SIGSTOP' | 'SIGCONT') => {
      try {
        process.kill(pid, name);
      } catch {
        // The worker has exited, which `ClusterWatch` reports.
      }
    };
    const goOn = () => signal('SIGCONT');
    const timer = setInterval(() => {
      signal('SIGSTOP');
      setTimeout(goOn, standStill.forMs);
    }, standStill.everyMs);
    process.once('exit', goOn);
    return () => clearInterval(timer);
  }
}

export function countsText(counts: ReadonlyMap<string, number>): string {
  if (counts.size === 0) return 'none';
  return [...counts].map(([what, count]) => `${count} × ${what}`).join(', ');
}
