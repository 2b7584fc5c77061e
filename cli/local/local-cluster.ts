/**
 * Manages the processes of a local cluster: starts them, displays their status and shuts them down in order.
 *
 *   starting ──all partitions usable──▶ ready ──stop()──▶ stopping (controller, then workers) ──▶ stopped
 */
import { fetchClusterStatus, type ClusterStatus } from './status-client.js';
import { ManagedProcess, type ManagedProcessOptions } from './managed-process.js';
import type { StatusDisplay } from './status-display.js';
import type { PlannedProcess } from './process-plan.js';

const startingPollMs = 250;
const steadyPollMs = 2_000;
/**
 * Maximum time by which the startup message is delayed while replicas catch up, in milliseconds. The delay
 * lets the message report that the cluster is fully replicated.
 */
const syncWaitMs = 3_000;
const stopTimeoutMs = 30_000;
/** Exceeds the ten seconds that a worker gives its requests to finish. */
const closeApiTimeoutMs = 15_000;

export class LocalCluster {
  private readonly processes: ManagedProcess[];
  private status: ClusterStatus | null = null;
  private started = false;
  private ready = false;
  private usableSince: number | null = null;
  /**
   * Whether the user has been informed that the cluster is fully replicated and tolerates a worker failure.
   */
  private hasReportedReplication = false;
  /**
   * The kinds of configuration, such as the access policy, that workers currently reject. Each is reported
   * once.
   */
  private rejected = new Set<string>();
  private stopping = false;
  private timer: NodeJS.Timeout | undefined;

  constructor(
    planned: readonly PlannedProcess[],
    options: Pick<ManagedProcessOptions, 'restart' | 'restartDelayMs'>,
    private readonly display: StatusDisplay,
    private readonly texts: {
      /** Returns the welcome message, which is printed when the cluster first becomes usable. */
      welcome: (processes: readonly ManagedProcess[], status: ClusterStatus) => string;
      /**
       * Returns the message to print if the cluster becomes fully replicated only after the welcome message.
       */
      fullyReplicated: (processes: readonly ManagedProcess[]) => string;
    },
  ) {
    const changed = () => this.show();
    this.processes = planned.map((plan) => new ManagedProcess(plan, { ...options, onChange: changed }));
  }

  start(): void {
    for (const managed of this.processes) managed.start();
    this.started = true;
    this.show();
    this.poll();
  }

  /**
   * Stops the cluster gracefully. The workers finish their requests in progress. The controller exits before
   * the workers, because it would treat their exit as a failure.
   *
   * @returns Whether the controller began its shutdown after the last acknowledged write, and completed it. The
   *   shutdown includes any final restore point.
   */
  async stop(): Promise<boolean> {
    this.stopping = true;
    clearTimeout(this.timer);
    const withRole = (role: PlannedProcess['role']) =>
      this.processes.filter(({ plan }) => plan.role === role);
    // Stop clients first, so that the controller's final restore point includes every acknowledged write.
    await Promise.all(withRole('worker').map((worker) => worker.closeApi(closeApiTimeoutMs)));
    const [isComplete = false] = await Promise.all(
      withRole('controller').map((controller) => controller.stop(stopTimeoutMs)),
    );
    await Promise.all(withRole('worker').map((worker) => worker.stop(stopTimeoutMs)));
    this.display.end();
    return isComplete;
  }

  killAll(): void {
    for (const managed of this.processes) managed.kill();
  }

  private poll(): void {
    void this.refreshStatus().then(() => {
      if (this.stopping) return;
      this.timer = setTimeout(() => this.poll(), this.ready ? steadyPollMs : startingPollMs);
    });
  }

  private async refreshStatus(): Promise<void> {
    const [controller] = this.processes;
    if (controller === undefined) return;
    const status = await fetchClusterStatus(controller.plan.url);
    if (this.stopping) return;
    this.status = status;
    this.show();
    if (status !== null) this.printRejections(status);
    if (status?.isAvailable !== true) return;
    if (this.ready) this.reportFullReplication(status);
    else this.printWelcomeWhenReady(status);
  }

  private printRejections(status: ClusterStatus): void {
    const rejected = new Set(status.rejected);
    for (const kind of rejected)
      if (!this.rejected.has(kind))
        this.display.print(
          `Warning: ${kind.replaceAll('_', ' ')} rejected. Run 'kvorum status' for details.`,
        );
    this.rejected = rejected;
  }

  private printWelcomeWhenReady(status: ClusterStatus): void {
    const now = performance.now();
    this.usableSince ??= now;
    if (!status.isFullyReplicated && !status.hasLowReplicationFactor && now - this.usableSince < syncWaitMs)
      return;
    this.ready = true;
    this.hasReportedReplication = status.isFullyReplicated;
    this.display.print(this.texts.welcome(this.processes, status));
    this.show();
  }

  private reportFullReplication(status: ClusterStatus): void {
    if (this.hasReportedReplication || !status.isFullyReplicated) return;
    this.hasReportedReplication = true;
    this.display.print(this.texts.fullyReplicated(this.processes));
    this.show();
  }

  private show(): void {
    if (this.started) this.display.show(this.processes, this.status);
  }
}
