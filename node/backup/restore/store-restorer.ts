/**
 * Restores a worker's local store from a backup. Starts the loader process, tracks its progress, and restarts
 * the worker on the restored local store once the ring lists it.
 */
import {
  isPermanentFailure,
  isSameRestoreCommand,
  formatPermanentFailure,
  type RestoreCommand,
  type RestoreState,
} from '../../../core/backup/restore-message.js';
import type { IdempotencyLimits } from '../../../core/replication/state/log-time.js';
import { hostsAnyReplica, type RingRecord } from '../../../core/ring/ring-record.js';
import type { Clock, Restorer } from '../../ports.js';
import type { LoaderTask, LoaderReport } from './loader.js';
import { RestoreStagingDirectory } from './staging-directory.js';
import { startChild, type Child } from '../supervisor.js';

export interface RestorerOptions {
  worker: string;
  clusterId: string;
  dataDir: string;
  limits: IdempotencyLimits;
  clock: Clock;
  /** Exits the process, so that the next boot uses the restored local store. */
  restart: (reason: string) => void;
}

const nothing: RestoreState = { failed: '', found: null, made: null };
/** Delay before a failed restore is retried, in milliseconds. */
const restMs = 3_000;
const reasonLengthMax = 512;

export class LocalStoreRestorer implements Restorer {
  private readonly store: RestoreStagingDirectory;
  private state: RestoreState = nothing;
  private child: Child<LoaderTask> | null = null;
  /** The task that the loader was last started with, as JSON. */
  private task = '';
  private wanted = '';
  private restUntil = -Infinity;
  private mayBeNamed = true;

  constructor(private readonly options: RestorerOptions) {
    this.store = new RestoreStagingDirectory(options.dataDir);
    const begun = this.store.begun();
    if (begun === null) return;
    const { found, order, wanted } = begun;
    this.wanted = wanted;
    const { storeId } = this.store;
    const loaded = storeId === '' ? 0 : order.partitions.length;
    this.state = { failed: '', found, made: { ...order, loaded, storeId } };
  }

  advance(wanted: string, order: RestoreCommand | null): RestoreState {
    // Discard the progress of a different restore request.
    if (this.wanted !== wanted) this.state = nothing;
    this.wanted = wanted;
    // Final until the request changes or the worker restarts.
    if (isPermanentFailure(this.state.failed)) return this.state;
    // An older command comes from a controller that has not seen the newer one. This response informs it.
    const isOlder = order !== null && order.epoch < (this.state.made?.epoch ?? 0);
    if (!isOlder && !this.isDone(order)) this.start(wanted, order);
    return this.state;
  }

  private isDone(order: RestoreCommand | null): boolean {
    const { found, made } = this.state;
    if (order === null) return found !== null;
    const isSame = found?.folder === order.folder && made !== null && isSameRestoreCommand(order, made);
    return isSame && made.storeId !== '';
  }

  private start(wanted: string, order: RestoreCommand | null): void {
    const { dataDir, clusterId, limits, clock } = this.options;
    const { idempotencyTtlMs, idempotencyMinTtlMs, maxIdempotencyKeysPerPartition } = limits;
    const remembered = { idempotencyTtlMs, idempotencyMinTtlMs, maxIdempotencyKeysPerPartition };
    const whole: LoaderTask = { wanted, order, dataDir, clusterId, limits: remembered };
    const task = JSON.stringify(whole);
    if (this.task === task && (this.child !== null || clock.now() < this.restUntil)) return;
    this.child?.end();
    this.task = task;
    const made = order === null ? null : { ...order, loaded: 0, storeId: '' };
    this.state = { ...this.state, failed: '', made };
    this.child = startChild(
      'loader',
      (message) => {
        const word = message as LoaderReport;
        this.heard(word);
        if (word.type === 'failed' || word.type === (order === null ? 'found' : 'whole')) this.close();
      },
      (reason) => {
        this.child = null;
        this.fail(`The backup loader process exited: ${reason}.`);
      },
    );
    this.child.send(whole);
  }

  private heard(word: LoaderReport): void {
    const { made } = this.state;
    if (word.type === 'found') this.state = { ...this.state, found: word.found };
    else if (word.type === 'failed')
      this.fail(word.isPermanent ? formatPermanentFailure(word.reason) : word.reason);
    else if (made !== null && word.type === 'loaded')
      this.state = { ...this.state, made: { ...made, loaded: word.count } };
    else if (made !== null && word.type === 'whole')
      this.state = { ...this.state, made: { ...made, storeId: word.storeId } };
  }

  private fail(reason: string): void {
    const failed = reason.replace(/[^ -~]/g, '?').slice(0, reasonLengthMax);
    this.state = { ...this.state, failed };
    this.restUntil = this.options.clock.now() + restMs;
  }

  /** Restarts the worker if the ring lists a restored local store. `storeId` identifies the one in use. */
  ringChanged(ring: RingRecord, storeId: string): void {
    const { worker, restart } = this.options;
    if (!this.mayBeNamed) return;
    const named = this.store.wholeIds.find((id) => hostsAnyReplica(ring, { id: worker, storeId: id }));
    if (named !== undefined && !hostsAnyReplica(ring, { id: worker, storeId })) {
      this.store.wantTaken(named);
      return restart('the ring names the store that was made from a backup');
    }
    // The ring needs no restored local store, so none will be requested again.
    this.mayBeNamed = false;
    this.close();
    if (this.store.exists) this.store.forget();
  }

  /** Kills the loader, which must not outlive its worker. */
  close(): void {
    this.child?.end();
    this.child = null;
  }
}
