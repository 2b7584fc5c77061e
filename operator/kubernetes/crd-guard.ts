/**
 * Protects one of Kvorum's CRDs against downgrades: watches the CRD, and applies this operator's revision
 * again if an older one is installed. Every operator replica does this, not only the elected one. The
 * protection is optional: the operator still runs if RBAC denies it access to the CRD.
 */
import { isTerminating, nameOf, type ApiObject } from './api/api-objects.js';
import {
  describeApiFailure,
  isNotFound,
  isPermanentFailure,
  type ClusterContext,
} from './api/api-transport.js';
import { ListWatch } from './api/list-watch.js';
import { crdPath, crdCollectionPath } from './api/resource-paths.js';
import { applyCrd, crdDropsSpecFields, crdRevision } from './custom-resource-definition.js';
import { ReconcileScheduler } from './reconcile-scheduler.js';

export interface CrdGuardOptions extends ClusterContext {
  /** The CRD that this operator was built for. */
  definition: ApiObject;
  /** If false, an outdated CRD is reported but never written. */
  isManaged: boolean;
  /** Called after each read of the CRD. The callback must not call the `CrdGuard` synchronously. */
  checked: () => void;
  /** Called once each time the CRD is replaced by an older revision, with a message for users. */
  outdated: (message: string) => void;
}

/** The command that messages suggest for upgrading the CRDs manually. */
export const crdUpgradeCommand =
  'kubectl apply --server-side --force-conflicts --field-manager=helm -f charts/kvorum/crds';

/** Interval at which the CRD is polled in addition to being watched, in milliseconds. */
const pollMs = 60_000;
/** Interval at which the CRD is polled, in milliseconds, while it is outdated or cannot be watched. */
const retryMs = 2_000;
/** Time allowed for all API server instances to load a reapplied CRD, in milliseconds. */
const propagationMs = 2_000;

export class CrdGuard {
  private readonly name: string;
  private readonly watch: ListWatch<ApiObject>;
  private readonly scheduler: ReconcileScheduler;
  /** The generation of the installed CRD; 0 if it cannot be read, and null before the first response. */
  private generation: number | null = null;
  private isOutdated = false;
  private isPruning = false;
  private usableAt = -Infinity;
  /** Monotonic time at which the last read of the CRD was sent, ignoring reads that failed transiently. */
  private checkedAt = -Infinity;
  private requestedFor = -Infinity;
  private lastWarning = '';

  constructor(private readonly options: CrdGuardOptions) {
    this.scheduler = new ReconcileScheduler(options.timers, () => this.reconcile());
    const { transport, timers, definition } = options;
    this.name = nameOf(definition);
    this.watch = new ListWatch({
      ...{ transport, timers, path: crdCollectionPath },
      query: { fieldSelector: `metadata.name=${this.name}` },
      changed: () => this.scheduler.wake(0),
      failed: (reason) => this.warnOnce('cannot watch the CRD; polling it instead', reason),
    });
  }

  /**
   * Returns the `metadata.generation` of the installed CRD, or null if the objects that the caller has listed
   * may be incomplete. They may be incomplete if the CRD is outdated, because the API server omits the fields
   * that it does not define.
   *
   * If the CRD was last read before `listedAt`, it could have been downgraded unnoticed. In that case, this
   * method starts a new read of the CRD and returns null.
   *
   * @param listedAt - The monotonic time at which the caller listed its objects.
   */
  schemaVersion(listedAt: number): number | null {
    if (this.checkedAt < listedAt) {
      if (this.requestedFor !== listedAt) this.scheduler.wake(0);
      this.requestedFor = listedAt;
      return null;
    }
    return this.isPruning || this.options.timers.now() < this.usableAt ? null : this.generation;
  }

  start(): void {
    this.scheduler.start();
  }

  stop(): void {
    this.scheduler.stop();
    this.watch.stop();
  }

  /**
   * Checks the installed CRD and reapplies it if needed. Returns the delay until the next check, in
   * milliseconds.
   */
  private async reconcile(): Promise<number> {
    const { transport, timers, isManaged } = this.options;
    const sentAt = timers.now();
    const response = await transport.request({ method: 'GET', path: crdPath(this.name) });
    if (!this.scheduler.isStarted) return pollMs;
    if (response.type !== 'done' && !isPermanentFailure(response)) return retryMs;
    this.checkedAt = sentAt;
    this.options.checked();
    if (response.type === 'done') return this.compare(response.body as ApiObject);
    // Create it only at startup: a CRD that is deleted later is being uninstalled.
    if (isManaged && this.generation === null && isNotFound(response, this.name))
      return (await this.apply()) ? 0 : retryMs;
    this.warnOnce('cannot read the CRD, so it is not kept up to date', describeApiFailure(response));
    this.generation ??= 0;
    return pollMs;
  }

  private async compare(installed: ApiObject): Promise<number> {
    const { definition, isManaged, timers } = this.options;
    const [actual, required] = [crdRevision(installed), crdRevision(definition)];
    const isOutdated = actual < required;
    const isPruning = isOutdated && crdDropsSpecFields(installed, definition);
    if (this.isPruning && !isPruning) this.usableAt = timers.now() + propagationMs;
    if (isOutdated && !this.isOutdated) {
      const remedy = isManaged ? 'Reapplying it.' : `Run: ${crdUpgradeCommand}`;
      this.options.outdated(
        `CRD ${this.name} has schema revision ${actual}, but this operator requires ${required}. ${remedy}`,
      );
    }
    this.generation = installed.metadata?.generation ?? 0;
    [this.isOutdated, this.isPruning] = [isOutdated, isPruning];
    this.watch.start();
    if (isOutdated && isManaged && !isTerminating(installed))
      await this.apply(installed.metadata?.resourceVersion);
    return isOutdated || !this.watch.synced || this.watch.problem !== '' ? retryMs : pollMs;
  }

  private async apply(resourceVersion?: string): Promise<boolean> {
    const { transport, definition } = this.options;
    const problem = await applyCrd(transport, definition, resourceVersion);
    if (problem !== null) this.warnOnce('cannot apply the CRD', problem);
    return problem === null;
  }

  private warnOnce(message: string, reason: string): void {
    if (this.lastWarning !== message + reason) this.options.warn(message, { name: this.name, reason });
    this.lastWarning = message + reason;
  }
}
