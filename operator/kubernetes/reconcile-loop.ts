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

export interface ReconcileLoopOptions extends ClusterContext {
  /**
   * Returns the `metadata.generation` of the CRD for `resource`, so that the loop can detect CRD changes.
   * `listedAt` is the time at which the loop listed the objects. Returns null if an outdated CRD may have
   * made the API server omit fields from that list. The loop does not reconcile while the result is null.
   */
  schemaVersion?: (resource: Resource, listedAt: number) => number | null;
}

const pauseMs = 2_000;

export class ReconcileLoop<Kind extends Resource> {
  private readonly watches: ReadonlyMap<Kind, ListWatch<ApiObject>>;
  private isActive = false;
  private isReconciling = false;
  private cancel: () => void = () => undefined;

  constructor(
    private readonly options: ReconcileLoopOptions,
    kinds: readonly Kind[],
    private readonly reconcile: () => Promise<void>,
  ) {
    const watch = (resource: Kind) => {
      const failed = (reason: string) =>
        options.warn('cannot list objects, so they are not reconciled', { resource, reason });
      const path = collectionPath(resource, options.namespace);
      return new ListWatch({ ...options, path, changed: () => undefined, failed });
    };
    this.watches = new Map(kinds.map((kind) => [kind, watch(kind)]));
  }

  all(kind: Kind): ApiObject[] {
    return this.watches.get(kind)?.all() ?? [];
  }

  start(): void {
    this.isActive = true;
    for (const watch of this.watches.values()) watch.start();
    this.schedule();
  }

  stop(): void {
    this.isActive = false;
    this.cancel();
    for (const watch of this.watches.values()) {
      watch.stop();
      // In a later term, this cache would make retention delete backups and make finished restores run again.
      watch.invalidate();
    }
  }

  private schedule(): void {
    this.cancel();
    this.cancel = this.options.timers.after(pauseMs, () => {
      void this.runOnce().finally(() => {
        if (this.isActive) this.schedule();
      });
    });
  }

  private async runOnce(): Promise<void> {
    const { schemaVersion = () => 0, warn } = this.options;
    const isReady = [...this.watches]
      .map(([kind, watch]) => watch.isListedUnder((listedAt) => schemaVersion(kind, listedAt)))
      .every(Boolean);
    // A reconciliation that started before `stop` may still be in progress.
    if (!isReady || this.isReconciling) return;
    this.isReconciling = true;
    try {
      await this.reconcile();
    } catch (error) {
      warn('reconciliation failed', reconcileErrorFields([...this.watches.keys()].join(), error));
    } finally {
      this.isReconciling = false;
    }
  }
}

/** Returns the log fields for an unexpected exception that was caught while reconciling `resources`. */
export function reconcileErrorFields(resources: string, error: unknown): Record<string, string> {
  return { resources, error: error instanceof Error ? (error.stack ?? error.message) : String(error) };
}
