/**
 * Reconciler for KvorumRestore objects. Runs the requested key restores one at a time. It runs only in the
 * active operator; after an operator failover, a restore resumes from the progress in its status.
 */
import type { TargetSpec } from '../../../core/backup/target-spec.js';
import type { KeyRestoreRunner } from '../../backup/key-restore-runner.js';
import type { ClusterEventSink } from '../../events/event-batcher.js';
import { ReconcileLoop, type ReconcileLoopOptions } from '../reconcile-loop.js';
import { restoredByVeleroMessage } from '../objects/velero.js';
import { updateStatus } from '../object-requests.js';
import type { StatusUpdate } from '../schemas/parse-fields.js';
import {
  restoreEventMessage,
  isRestoreFinished,
  oldestUnfinishedRestore,
  parseRestore,
  parseRestoreProgress,
  rejectedRestoreStatus,
  buildRestoreStatus,
  type KvorumRestore,
  type RestoreStatus,
} from './restore-objects.js';

export interface RestoreReconcilerOptions extends ReconcileLoopOptions {
  /** Returns the `KeyRestoreRunner` of the running controller, or null if no controller is running. */
  restores: () => KeyRestoreRunner | null;
  /** Returns the cluster's backup target and cluster ID, or null if it has no target. */
  source: () => { target: TargetSpec; sourceCluster: string } | null;
  emit: ClusterEventSink;
}

const queued = 'Waiting for another restore to finish.';
const noTarget = 'The KvorumCluster has no backup target: set spec.backup.target.';

export class RestoreReconciler extends ReconcileLoop<'kvorumrestores'> {
  /**
   * UIDs of the KvorumRestore objects whose final status this operator has written. The Kubernetes watch
   * cache may still show their old status, so this set keeps them from being run again.
   */
  private readonly written = new Set<string>();

  constructor(private readonly options: RestoreReconcilerOptions) {
    super(options, ['kvorumrestores']);
  }

  protected async reconcile(): Promise<void> {
    const { restores, cluster } = this.options;
    const runner = restores();
    if (runner === null) return;
    const all = this.all('kvorumrestores').map(parseRestore);
    for (const uid of this.written) if (!all.some((restore) => restore.uid === uid)) this.written.delete(uid);
    const own = all.filter((restore) => restore.cluster === cluster && !this.written.has(restore.uid));
    const { currentId } = runner;
    // Deleting the object cancels the restore.
    if (currentId !== null && !own.some(({ uid }) => uid === currentId)) runner.cancel();
    for (const restore of own) if (!isRestoreFinished(restore)) await this.updateProgress(restore, runner);
    // Skip finished restores, so that a failed status write does not block the next one.
    const next = oldestUnfinishedRestore(own.filter(({ uid }) => runner.progress(uid) === null));
    const started = runner.currentId === null ? next : null;
    if (started !== null) await this.startRestore(started, runner);
    for (const restore of own) {
      const isQueued = restore.status.phase === undefined && runner.progress(restore.uid) === null;
      if (isQueued && restore !== started) await this.write(restore, { phase: 'Pending', message: queued });
    }
  }

  private async updateProgress(restore: KvorumRestore, runner: KeyRestoreRunner): Promise<void> {
    const progress = runner.progress(restore.uid);
    if (progress === null) return;
    const status = buildRestoreStatus(restore, progress, this.options.timers.wall());
    if (!(await this.write(restore, status)) || status.phase === 'Running') return;
    this.written.add(restore.uid);
    const { emit } = this.options;
    if (status.phase === 'Done')
      emit('Normal', 'KeysRestored', `${restore.name}: ${restoreEventMessage(restore, progress)}`);
    else emit('Warning', 'KeyRestoreFailed', `${restore.name}: ${status.message ?? ''}`);
  }

  private async startRestore(restore: KvorumRestore, runner: KeyRestoreRunner): Promise<void> {
    const source = this.options.source();
    if (source === null || restore.isFromVelero || restore.problem !== '') {
      const invalid = `${restore.problem}. Nothing was restored.`;
      const reason = restore.isFromVelero ? restoredByVeleroMessage : source === null ? noTarget : invalid;
      const refused = rejectedRestoreStatus(restore, reason, this.options.timers.wall());
      if (await this.write(restore, refused)) this.written.add(restore.uid);
      return;
    }
    const { uid: id, name, backup, atMs, prefix, existing, isDryRun, status } = restore;
    const sourceCluster = restore.sourceCluster === '' ? source.sourceCluster : restore.sourceCluster;
    const request = { id, target: source.target, sourceCluster, backup, atMs, prefix, existing, isDryRun };
    runner.start(request, parseRestoreProgress(restore));
    const isNew = status.startedAt === undefined;
    const what = isDryRun ? 'dry run started' : 'restore started';
    if (isNew) this.options.emit('Normal', 'KeyRestoreStarted', `${name}: ${what}`);
    await this.updateProgress(restore, runner);
  }

  /** Writes the status if it has changed. Returns false if the write failed. */
  private write(restore: KvorumRestore, status: StatusUpdate<RestoreStatus>): Promise<boolean> {
    return updateStatus(this.options, 'kvorumrestores', restore, status);
  }
}
