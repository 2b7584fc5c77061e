/**
 * Reconciler for KvorumRestore objects. Runs the requested key restores one at a time. It runs only in the
 * active operator; after an operator failover, a restore resumes from the progress in its status.
 */
import type { TargetSpec } from '../../../core/backup/target-spec.js';
import type { KeyRestoreRunner } from '../../backup/key-restore-runner.js';
import type { ClusterEventSink } from '../../events/event-batcher.js';
import { ReconcileLoop, type ReconcileLoopOptions } from '../reconcile-loop.js';
import { restoredByVeleroMessage } from '../objects/velero.js';
import { patchStatus } from '../patch-status.js';
import type { StatusUpdate } from '../schemas/parse-fields.js';
import {
  restoreEventMessage,
  isRestoreFinished,
  nextRestore,
  parseRestore,
  parseRestoreProgress,
  rejectedRestoreStatus,
  buildRestoreStatus,
  type KvorumRestore,
  type RestoreStatus,
} from './restore-objects.js';

export interface RestoreReconcilerOptions extends ReconcileLoopOptions {
  cluster: string;
  /** Returns the `KeyRestoreRunner` of the running controller, or null if no controller is running. */
  restores: () => KeyRestoreRunner | null;
  /** Returns the cluster's backup target and cluster ID, or null if it has no target. */
  source: () => { target: TargetSpec; store: string } | null;
  tell: ClusterEventSink;
}

const noTarget = 'The KvorumCluster has no backup target: set spec.backup.target.';

export class RestoreReconciler {
  private readonly rounds: ReconcileLoop<'kvorumrestores'>;
  /** UIDs of restores whose final status was written. Prevents a rerun while the watch cache lags. */
  private readonly written = new Set<string>();

  constructor(private readonly options: RestoreReconcilerOptions) {
    this.rounds = new ReconcileLoop(options, ['kvorumrestores'], () => this.pass());
  }

  start(): void {
    this.rounds.start();
  }

  stop(): void {
    this.rounds.stop();
  }

  private async pass(): Promise<void> {
    const { restores, cluster } = this.options;
    const running = restores();
    if (running === null) return;
    const all = this.rounds.all('kvorumrestores').map(parseRestore);
    for (const uid of this.written) if (!all.some((restore) => restore.uid === uid)) this.written.delete(uid);
    const own = all.filter((restore) => restore.cluster === cluster && !this.written.has(restore.uid));
    const { busyWith } = running;
    // Deleting the object cancels the restore.
    if (busyWith !== null && !own.some(({ uid }) => uid === busyWith)) running.cancel();
    for (const restore of own) if (!isRestoreFinished(restore)) await this.follow(restore, running);
    // Skip finished restores, so that a failed status write does not block the next one.
    const next = nextRestore(own.filter(({ uid }) => running.progress(uid) === null));
    if (next !== null && running.busyWith === null) await this.begin(next, running);
  }

  private async follow(restore: KvorumRestore, running: KeyRestoreRunner): Promise<void> {
    const progress = running.progress(restore.uid);
    if (progress === null) return;
    const status = buildRestoreStatus(restore, progress, this.options.timers.wall());
    if (!(await this.write(restore, status)) || status.phase === 'Running') return;
    this.written.add(restore.uid);
    const isDone = status.phase === 'Done';
    this.options.tell(
      isDone ? 'Normal' : 'Warning',
      isDone ? 'KeysRestored' : 'KeyRestoreFailed',
      `${restore.name}: ${isDone ? restoreEventMessage(restore, progress) : (status.message ?? '')}`,
    );
  }

  private async begin(restore: KvorumRestore, running: KeyRestoreRunner): Promise<void> {
    const source = this.options.source();
    if (source === null || restore.isBroughtBack || restore.problem !== '') {
      const invalid = `${restore.problem}. Nothing was restored.`;
      const why = restore.isBroughtBack ? restoredByVeleroMessage : source === null ? noTarget : invalid;
      const refused = rejectedRestoreStatus(restore, why, this.options.timers.wall());
      if (await this.write(restore, refused)) this.written.add(restore.uid);
      return;
    }
    const { uid: id, name, backup, atMs, prefix, existing, isDryRun, status } = restore;
    const store = restore.store === '' ? source.store : restore.store;
    const wish = { id, target: source.target, store, backup, atMs, prefix, existing, isDryRun };
    running.begin(wish, parseRestoreProgress(restore));
    const isNew = status.startedAt === undefined;
    const what = isDryRun ? 'dry run started' : 'restore started';
    if (isNew) this.options.tell('Normal', 'KeyRestoreStarted', `${name}: ${what}`);
    await this.follow(restore, running);
  }

  /** Writes the status if it has changed. Returns false if the write failed. */
  private async write(restore: KvorumRestore, status: StatusUpdate<RestoreStatus>): Promise<boolean> {
    const known = restore.status as Record<string, unknown>;
    const isEqual = ([name, value]: [string, unknown]) =>
      JSON.stringify(value ?? null) === JSON.stringify(known[name] ?? null);
    if (Object.entries(status).every(isEqual)) return true;
    const reply = await patchStatus(this.options, 'kvorumrestores', restore.name, { status });
    return reply.type === 'done';
  }
}
