/**
 * Restores a worker's database files from a backup. A child process builds the new files, and this module
 * tracks its progress. Once the cluster assigns replicas to the new files, the worker restarts in order to
 * open them.
 */
import { sanitizeFailureReason } from '../../../core/backup/backup-message.js';
import {
  isPermanentRestoreFailure,
  isSameRestoreCommand,
  formatPermanentFailure,
  type RestoreCommand,
  type RestoreState,
} from '../../../core/backup/restore-message.js';
import { hostsAnyReplica, type RingRecord } from '../../../core/ring/ring-record.js';
import type { Clock, BackupRestorer } from '../../ports.js';
import type { RestoreLoaderTask, RestoreLoaderReport } from './loader.js';
import { RestoreStagingDirectory } from './staging-directory.js';
import { createChildProcessStarter, type BackupChildProcess } from '../child-process-starter.js';

export interface RestorerOptions extends Pick<RestoreLoaderTask, 'clusterId' | 'dataDir' | 'limits'> {
  worker: string;
  clock: Clock;
  /** Exits the worker process, so that it is restarted and then uses the restored database files. */
  restart: (reason: string) => void;
}

const initialState: RestoreState = { failed: '', found: null, made: null };
/** Delay before a failed restore is retried, in milliseconds. */
const retryDelayMs = 3_000;
const startLoader = createChildProcessStarter<RestoreLoaderReport>('loader');

export class LocalStoreRestorer implements BackupRestorer {
  private readonly staging: RestoreStagingDirectory;
  private state: RestoreState = initialState;
  private child: BackupChildProcess<RestoreLoaderTask> | null = null;
  /** The task that was last sent to the child process that loads the backup, as JSON. */
  private task = '';
  private specJson = '';
  private retryAt = -Infinity;
  private mayNeedRestoredStore = true;

  constructor(private readonly options: RestorerOptions) {
    this.staging = new RestoreStagingDirectory(options.dataDir);
    const started = this.staging.readStarted();
    if (started === null) return;
    const { found, order, wanted } = started;
    this.specJson = wanted;
    const { storeId } = this.staging;
    const loaded = storeId === '' ? 0 : order.partitions.length;
    this.state = { failed: '', found, made: { ...order, loaded, storeId } };
  }

  advance(specJson: string, command: RestoreCommand | null): RestoreState {
    // Discard the progress of a different restore request.
    if (this.specJson !== specJson) this.state = initialState;
    this.specJson = specJson;
    // A permanent failure is not retried until the request changes or the worker restarts.
    if (isPermanentRestoreFailure(this.state.failed)) return this.state;
    // An older command comes from a controller that has not seen the newer one. This response informs it.
    const isOlder = command !== null && command.epoch < (this.state.made?.epoch ?? 0);
    if (!isOlder && !this.isDone(command)) this.start(specJson, command);
    return this.state;
  }

  private isDone(command: RestoreCommand | null): boolean {
    const { found, made } = this.state;
    if (command === null) return found !== null;
    const isSame = found?.folder === command.folder && made !== null && isSameRestoreCommand(command, made);
    return isSame && made.storeId !== '';
  }

  private start(specJson: string, command: RestoreCommand | null): void {
    const { dataDir, clusterId, limits, clock } = this.options;
    const loaderTask = { specJson, command, dataDir, clusterId, limits };
    const task = JSON.stringify(loaderTask);
    if (this.task === task && (this.child !== null || clock.now() < this.retryAt)) return;
    this.child?.end();
    this.task = task;
    const made = command === null ? null : { ...command, loaded: 0, storeId: '' };
    this.state = { ...this.state, failed: '', made };
    this.child = startLoader(
      (report) => {
        this.onReport(report);
        if (report.type === 'failed' || report.type === (command === null ? 'found' : 'whole')) this.close();
      },
      (reason) => {
        this.child = null;
        this.fail(`The backup loader process exited: ${reason}.`);
      },
    );
    this.child.send(loaderTask);
  }

  private onReport(report: RestoreLoaderReport): void {
    const { made } = this.state;
    if (report.type === 'found') this.state = { ...this.state, found: report.found };
    else if (report.type === 'failed')
      this.fail(report.isPermanent ? formatPermanentFailure(report.reason) : report.reason);
    else if (made !== null && report.type === 'loaded')
      this.state = { ...this.state, made: { ...made, loaded: report.count } };
    else if (made !== null && report.type === 'whole')
      this.state = { ...this.state, made: { ...made, storeId: report.storeId } };
  }

  private fail(reason: string): void {
    this.state = { ...this.state, failed: sanitizeFailureReason(reason) };
    this.retryAt = this.options.clock.now() + retryDelayMs;
  }

  /**
   * Switches to the database files restored from a backup, or deletes them, when a new ring configuration
   * arrives.
   *
   * The ring assigns each replica to a specific set of database files. If it assigns replicas to the restored
   * files and none to the current files, the worker restarts with the restored files. Otherwise the restored
   * files are deleted.
   *
   * @param storeId - The ID of the database files that the worker is currently using.
   */
  ringChanged(ring: RingRecord, storeId: string): void {
    const { worker, restart } = this.options;
    if (!this.mayNeedRestoredStore) return;
    const listed = this.staging.completeStoreIds.find((id) =>
      hostsAnyReplica(ring, { id: worker, storeId: id }),
    );
    if (listed !== undefined && !hostsAnyReplica(ring, { id: worker, storeId })) {
      this.staging.markForInstall(listed);
      return restart('the ring lists the local store that was restored from a backup');
    }
    // The ring needs no restored local store, so none will be requested again.
    this.mayNeedRestoredStore = false;
    this.close();
    this.staging.deleteAll();
  }

  /** Kills the child process that loads the backup, so that it does not outlive the worker. */
  close(): void {
    this.child?.end();
    this.child = null;
  }
}
