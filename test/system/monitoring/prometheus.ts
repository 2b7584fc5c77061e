/** Runs a real Prometheus that scrapes a local test cluster. */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { localConfiguration } from '../../../tools/monitoring/scrape.js';
import { formatRulesYaml, type RulesFile } from '../../../tools/monitoring/rules-file.js';
import { freePorts } from '../harness/free-ports.js';
import { until } from '../../support/until.js';

export interface Sample {
  labels: Record<string, string>;
  value: number;
}

export interface FiringAlert {
  name: string;
  labels: Record<string, string>;
  annotations: Record<string, string>;
}

interface Answer {
  status: string;
  error?: string;
  data: unknown;
}

export class RunningPrometheus {
  private child: ChildProcess | null = null;
  private output = '';

  private constructor(
    private readonly directory: string,
    private readonly port: number,
  ) {}

  /** Starts Prometheus with `rules`. It scrapes the cluster at `clusterPort` every second. */
  static async start(clusterPort: number, workers: number, rules: RulesFile): Promise<RunningPrometheus> {
    const port = await freePorts(1);
    const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-prometheus-'));
    const running = new RunningPrometheus(directory, port);
    const cluster = { port: clusterPort, workers, interval: '1s', rulesFile: 'alerts.yaml' };
    await writeFile(path.join(directory, 'prometheus.yaml'), localConfiguration(cluster));
    await writeFile(path.join(directory, 'alerts.yaml'), formatRulesYaml(rules));
    await running.launch();
    return running;
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  private async launch(): Promise<void> {
    const child = spawn(
      'prometheus',
      [
        `--config.file=${path.join(this.directory, 'prometheus.yaml')}`,
        `--storage.tsdb.path=${path.join(this.directory, 'data')}`,
        `--web.listen-address=127.0.0.1:${this.port}`,
        '--log.level=warn',
      ],
      { stdio: ['ignore', 'ignore', 'pipe'] },
    );
    child.on('error', (error) => (this.output += error.message));
    child.stderr.on('data', (chunk: Buffer) => {
      this.output = (this.output + chunk.toString()).slice(-10_000);
    });
    this.child = child;
    await until(
      () => `Prometheus is ready (install it: apt-get install prometheus)\n${this.output}`,
      async () => (await fetch(`${this.url}/-/ready`)).ok,
    );
  }

  /** Runs an instant query. NaN values are omitted, because a dashboard does not display them. */
  async query(expression: string): Promise<Sample[]> {
    const response = await this.request(`/api/v1/query?query=${encodeURIComponent(expression)}`);
    const { result } = response as { result: { metric: Record<string, string>; value: [number, string] }[] };
    return result
      .map(({ metric, value }) => ({ labels: metric, value: Number(value[1]) }))
      .filter(({ value }) => !Number.isNaN(value));
  }

  /** Returns the rules that failed to evaluate or have not been evaluated yet. */
  async unhealthyRules(): Promise<string[]> {
    const { groups } = (await this.request('/api/v1/rules')) as {
      groups: { rules: { name: string; health: string }[] }[];
    };
    return groups
      .flatMap((group) => group.rules)
      .filter(({ health }) => health !== 'ok')
      .map(({ name, health }) => `${name}: ${health}`);
  }

  async firing(): Promise<FiringAlert[]> {
    const { alerts } = (await this.request('/api/v1/alerts')) as {
      alerts: { state: string; labels: Record<string, string>; annotations: Record<string, string> }[];
    };
    return alerts
      .filter(({ state }) => state === 'firing')
      .map(({ labels, annotations }) => ({ name: labels.alertname ?? '', labels, annotations }));
  }

  /** Waits until an alert of this name fires. */
  fires(name: string, withinMs = 120_000): Promise<FiringAlert> {
    return until(
      `${name} fires`,
      async () => (await this.firing()).find((alert) => alert.name === name),
      withinMs,
    );
  }

  /** Waits until none of the named alerts is firing. */
  async clears(...names: string[]): Promise<void> {
    let left: string[] = [];
    await until(
      () => `${left.join(', ')} clear`,
      async () => {
        left = (await this.firing()).map(({ name }) => name).filter((name) => names.includes(name));
        return left.length === 0;
      },
      180_000,
    );
  }

  private async request(address: string): Promise<unknown> {
    const reply = await fetch(`${this.url}${address}`, {
      signal: AbortSignal.timeout(10_000),
    });
    const response = (await reply.json()) as Answer;
    if (response.status !== 'success')
      throw new Error(`${decodeURIComponent(address)}: ${response.error ?? ''}`);
    return response.data;
  }

  async stop(): Promise<void> {
    this.child?.kill('SIGKILL');
    await rm(this.directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  }
}
