/** Measures the impact of misbehaving clients on the cluster, using its metrics and /proc. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';
import { peakBytes } from '../systems/peak-memory.js';
import type { KvorumStatus } from '../systems/kvorum.js';

const chart = path.resolve(import.meta.dirname, '../../../charts/kvorum/values.yaml');
const askMs = 5_000;
const attemptsMax = 20;
const units: Record<string, number> = { Ki: 1024, Mi: 1024 ** 2, Gi: 1024 ** 3 };

export interface ClusterHarm {
  /** Number of partition failovers. */
  failedOver: number;
  /** Number of closed peer connections, by reason. */
  streamsEnded: Map<string, number>;
  /** Peak memory of each worker. */
  peakBytes: { id: string; bytes: number }[];
  restarted: string[];
}

/** Returns the worker memory limit from the Helm chart's default values. */
export function memoryLimitBytes(): number {
  const values = parse(readFileSync(chart, 'utf8')) as { cluster: { resources: { limits: Limits } } };
  const { memory } = values.cluster.resources.limits;
  const [, amount = '', unit = ''] = /^(\d+)(\w*)$/.exec(memory) ?? [];
  return Number(amount) * (units[unit] ?? 1);
}

interface Limits {
  memory: string;
}

export class ClusterWatch {
  private before: ClusterHarm | null = null;

  constructor(
    private readonly workers: KvorumStatus['workers'],
    private readonly controllerPort: number,
  ) {}

  async start(): Promise<void> {
    this.before = await this.totals();
  }

  /** Returns the impact since `start`. Peak memory covers the entire process lifetime. */
  async harm(): Promise<ClusterHarm> {
    const { before } = this;
    const now = await this.totals();
    if (before === null) return now;
    const streamsEnded = new Map<string, number>();
    for (const [reason, total] of now.streamsEnded) {
      const ended = total - (before.streamsEnded.get(reason) ?? 0);
      if (ended > 0) streamsEnded.set(reason, ended);
    }
    return { ...now, streamsEnded, failedOver: now.failedOver - before.failedOver };
  }

  private async totals(): Promise<ClusterHarm> {
    const controller = await metricsOf(`http://127.0.0.1:${this.controllerPort}`);
    const failovers = /^kvorum_controller_reconfigurations_total\{(?=.*kind="failover").*\} (\d+)$/gm;
    let failedOver = 0;
    for (const [, count] of controller.matchAll(failovers)) failedOver += Number(count);
    const streamsEnded = new Map<string, number>();
    for (const { url } of this.workers) {
      const ended = /^kvorum_peer_connections_closed_total\{.*reason="(\w+)".*\} (\d+)$/gm;
      for (const [, reason = '', count] of (await metricsOf(url)).matchAll(ended))
        streamsEnded.set(reason, (streamsEnded.get(reason) ?? 0) + Number(count));
    }
    const memory = this.workers.map(({ id, pid }) => ({ id, bytes: peakBytes(pid) }));
    const restarted = memory.filter(({ bytes }) => bytes === 0).map(({ id }) => id);
    return { failedOver, streamsEnded, peakBytes: memory, restarted };
  }
}

/** Fetches metrics, retrying on failure. The impact on other clients is checked separately. */
async function metricsOf(url: string): Promise<string> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      const reply = await fetch(new URL('/metrics', url), { signal: AbortSignal.timeout(askMs) });
      if (reply.ok) return await reply.text();
      throw new Error(`status ${reply.status}`);
    } catch (error) {
      if (attempt === attemptsMax) throw new Error(`${url} shows no metrics`, { cause: error });
      await new Promise((resolve) => setTimeout(resolve, askMs / 10));
    }
  }
}
