/** Records what an administrator sees during the soak scenario: the status, resource usage and crashes. */
import { now } from '../../support/workloads/soak.js';
import { pause } from '../commands.js';
import { isReady, type Kubernetes } from '../kubernetes.js';
import { usageLimits, type StatusSample } from './checks.js';

const statusIntervalMs = 2_000;
/** Exit codes of an uncaught exception and of an abort. No injected fault causes them. */
const crashCodes = [1, 134];

export class Observer {
  /** Samples of the conditions of the KvorumCluster. */
  readonly statuses: StatusSample[] = [];
  /** The highest usage of any pod after any fault, in bytes, by the name of its limit. */
  readonly peaks = new Map<string, number>();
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
    for (const { name, component, metric } of usageLimits) {
      const samples = pages[component].map((page) => sumOf(metric, page));
      this.peaks.set(name, Math.max(this.peaks.get(name) ?? 0, ...samples));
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
