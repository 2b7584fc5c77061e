/**
 * A periodic reconciliation loop for custom resources such as KvorumBackup. It runs only in the elected
 * operator replica, and pauses for `pauseMs` between reconciliations. The loop waits until every watched kind
 * of resource has been listed. If a CRD or an RBAC permission is missing, that listing fails and nothing is
 * reconciled.
 */
import type { ApiObject } from './api/api-objects.js';
import { ListWatch } from './api/list-watch.js';
import { collectionPath, type Resource } from './api/resource-paths.js';
import type { ClusterContext } from './api/api-transport.js';
import { ReconcileScheduler } from './reconcile-scheduler.js';

export interface ReconcileLoopOptions extends ClusterContext {
  /**
   * Returns the `metadata.generation` of the CRD for `resource`, so that the loop can detect CRD changes.
   * `listedAt` is the time at which the loop listed the objects. Returns null if an outdated CRD may have
   * made the API server omit fields from that list. The loop does not reconcile while the result is null.
   */
  schemaVersion?: (resource: Resource, listedAt: number) => number | null;
}

const pauseMs = 2_000;

export abstract class ReconcileLoop<Kind extends Resource> {
  private readonly watches: ReadonlyMap<Kind, ListWatch<ApiObject>>;
  private readonly scheduler: ReconcileScheduler;

  constructor(
    private readonly context: ReconcileLoopOptions,
    kinds: readonly Kind[],
  ) {
    this.scheduler = new ReconcileScheduler(context.timers, () => this.runOnce());
    const watch = (resource: Kind) => {
      const failed = (reason: string) =>
        context.warn('cannot list objects, so they are not reconciled', { resource, reason });
      const path = collectionPath(resource, context.namespace);
      return new ListWatch({ ...context, path, changed: () => undefined, failed });
    };
    this.watches = new Map(kinds.map((kind) => [kind, watch(kind)]));
  }

  /** Reconciles all objects once. */
  protected abstract reconcile(): Promise<void>;

  protected all(kind: Kind): ApiObject[] {
    return this.watches.get(kind)?.all() ?? [];
  }

  start(): void {
    for (const watch of this.watches.values()) watch.start();
    this.scheduler.start(pauseMs);
  }

  stop(): void {
    this.scheduler.stop();
    for (const watch of this.watches.values()) {
      watch.stop();
      // In a later term, this cache would make retention delete backups and make finished restores run again.
      watch.invalidate();
    }
  }

  private async runOnce(): Promise<number> {
    const { schemaVersion = () => 0, warn } = this.context;
    const isReady = [...this.watches]
      .map(([kind, watch]) => watch.isListedUnder((listedAt) => schemaVersion(kind, listedAt)))
      .every(Boolean);
    try {
      if (isReady) await this.reconcile();
    } catch (error) {
      warn('reconciliation failed', reconcileErrorFields([...this.watches.keys()].join(), error));
    }
    return pauseMs;
  }
}

/** Returns the log fields for an unexpected exception that was caught while reconciling `resources`. */
export function reconcileErrorFields(resources: string, error: unknown): Record<string, string> {
  return { resources, error: error instanceof Error ? (error.stack ?? error.message) : String(error) };
}
