/** Records what an administrator sees during the soak scenario: the status, resource usage and crashes. */
import { now } from '../../support/workloads/soak.js';
import { pause } from '../commands.js';
import { isReady, type Kubernetes } from '../kubernetes.js';
import type { StatusSample } from './checks.js';

const statusIntervalMs = 2_000;
const usageMetrics = [
  ['worker memory', 'worker', 'process_resident_memory_bytes'],
  ['operator memory', 'operator', 'process_resident_memory_bytes'],
  ['worker disk', 'worker', 'kvorum_store_file_bytes'],
  // In the total, the constant size of the WALs would hide the growth of this file.
  ['worker log file', 'worker', 'kvorum_store_file_bytes{file="log"'],
] as const;
/** Exit codes of an uncaught exception and of an abort. No injected fault causes them. */
const crashCodes = [1, 134];

export class Observer {
  /** Samples of the conditions of the KvorumCluster. */
  readonly statuses: StatusSample[] = [];
  /** The usage of the largest pod in MiB, after each fault. */
  readonly usage = new Map<string, number[]>(usageMetrics.map(([name]) => [name, []]));
  readonly crashes = new Set<string>();

  constructor(
    private readonly kubernetes: Pick<Kubernetes, 'condition' | 'pods' | 'metrics'>,
    private readonly clientPod: string,
    private readonly lostNodes: ReadonlySet<string>,
  ) {}

  async sampleStatusUntil(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const at = now();
      const degraded = await this.kubernetes.condition('Degraded').catch(() => undefined);
      this.statuses.push({
        at,
        isHealthy: degraded?.status === 'False' && !(await this.hasLostAllOperators()),
      });
      await pause(statusIntervalMs, signal);
    }
  }

  /** Returns whether the loss of two nodes is known to have left no operator that could update the status. */
  private async hasLostAllOperators(): Promise<boolean> {
    if (this.lostNodes.size < 2) return false;
    const pods = await this.kubernetes.pods('operator').catch(() => null);
    return pods !== null && !pods.some((pod) => isReady(pod) && !this.lostNodes.has(pod.spec.nodeName ?? ''));
  }

  /** Records the usage and the last exit of all pods. Throws if one of them does not respond. */
  async samplePods(): Promise<true> {
    const { kubernetes, clientPod } = this;
    const pages = {
      worker: await kubernetes.metrics('worker', clientPod),
      operator: await kubernetes.metrics('operator', clientPod),
    };
    for (const [name, component, metric] of usageMetrics) {
      const bytes = Math.max(...pages[component].map((page) => sumOf(metric, page)));
      this.usage.get(name)?.push(Math.round(bytes / 2 ** 20));
    }
    for (const pod of [...(await kubernetes.pods('worker')), ...(await kubernetes.pods('operator'))]) {
      const exit = pod.status.containerStatuses?.[0]?.lastState?.terminated;
      if (exit !== undefined && (exit.reason === 'OOMKilled' || crashCodes.includes(exit.exitCode)))
        this.crashes.add(`${pod.metadata.name} crashed: ${JSON.stringify(exit)}`);
    }
    return true;
  }
}

function sumOf(metric: string, page: string): number {
  const lines = page.split('\n').filter((line) => line.startsWith(metric));
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}
