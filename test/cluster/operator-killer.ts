/** Kills the active operator at random times during a scenario, and measures how long each takeover takes. */
import { canInjectFault, pause } from './commands.js';
import { killPodProcess } from './fault-targets.js';
import { isReady, type Kubernetes, type PodView } from './kubernetes.js';

const killsMin = 2;
/** Maximum delay before the first kill. It is short, so that the kill overlaps the scenario's own fault. */
const firstMsMax = 3_000;
const betweenMsMin = 3_000;
const betweenMsMax = 15_000;
const pollIntervalMs = 100;
const takeoverMsMax = 60_000;
const killMsMax = 90_000;

export class OperatorKiller {
  private readonly over = new AbortController();
  private readonly takeoversMs: number[] = [];
  private processes = 0;
  private pods = 0;
  private readonly killing: Promise<void>;

  constructor(private readonly kubernetes: Kubernetes) {
    this.killing = this.killRepeatedly();
  }

  /** Waits for the minimum number of kills, then stops. Returns a human-readable summary. */
  async stop(): Promise<string> {
    const deadline = performance.now() + killMsMax;
    while (this.takeoversMs.length < killsMin && performance.now() < deadline) await pause(pollIntervalMs);
    this.over.abort();
    await this.killing;
    const { processes, pods, takeoversMs } = this;
    const elapsed = takeoversMs.map((ms) => Math.round(ms)).join(', ');
    return `operators killed: ${processes} processes, ${pods} pods; takeover times (ms): ${elapsed}`;
  }

  private async killRepeatedly(): Promise<void> {
    let pauseMs = Math.random() * firstMsMax;
    for (;;) {
      await pause(pauseMs, this.over.signal);
      if (this.over.signal.aborted) return;
      pauseMs = betweenMsMin + Math.random() * (betweenMsMax - betweenMsMin);
      await this.killActive().catch(() => undefined);
    }
  }

  /**
   * Kills the active operator, unless no standby is ready: two replicas only tolerate one failure at a time.
   */
  private async killActive(): Promise<void> {
    const { kubernetes } = this;
    const { holder, acquiredAt } = await kubernetes.operatorLease();
    const ready = (await kubernetes.pods('operator')).filter(isReady);
    const active = ready.find(({ metadata }) => metadata.name === holder);
    if (active === undefined || ready.length < 2) return;
    const killedAt = await this.kill(active);
    const deadline = performance.now() + takeoverMsMax;
    while (performance.now() < deadline) {
      const lease = await kubernetes.operatorLease().catch(() => null);
      if (lease !== null && lease.acquiredAt > acquiredAt) {
        this.takeoversMs.push(Math.max(0, lease.acquiredAt - killedAt));
        return;
      }
      await pause(pollIntervalMs);
    }
    this.takeoversMs.push(Infinity);
  }

  /**
   * Kills the operator's process, which cannot release the Lease, or force-deletes its pod, which leaves it
   * time to do so. Returns the time of the kill.
   */
  private async kill(pod: PodView): Promise<number> {
    if (canInjectFault('NODE_EXEC') && Math.random() < 0.5) {
      const killedAt = Date.now();
      await killPodProcess(pod, 'operator');
      this.processes += 1;
      return killedAt;
    }
    const killedAt = Date.now();
    await this.kubernetes.deletePod(pod.metadata.name);
    this.pods += 1;
    return killedAt;
  }
}
