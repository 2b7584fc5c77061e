/**
 * Hosts the backup sessions that controllers have started on this worker. Each session has a child process,
 * and ends when the connection to its controller closes, because its results are then no longer needed.
 */
import type { BackupCommand, BackupReport } from '../../../core/backup/backup-message.js';
import type { Logger } from '../../../platform/logger.js';
import { BackupSession, type BackupWriterProcess, type BackupReplicas } from './backup-session.js';
import type { BackupLocation, BackupWriterReport } from './backup-ipc.js';
import { startChild as startProgram } from '../supervisor.js';

export interface BackupSupervisorOptions {
  worker: string;
  tablePath: string;
  replicas: () => BackupReplicas;
  report: (controller: string, report: BackupReport) => void;
  logger: Logger;
  /** Starts the archiver. Defaults to spawning a child process. */
  startChild?: (
    told: (message: BackupWriterReport) => void,
    ended: (reason: string) => void,
  ) => BackupWriterProcess;
}

interface Hosted {
  controller: string;
  run: BackupSession;
}

const feedMs = 1_000;
/** Maximum number of concurrent sessions per worker, counting both backups and backup listings. */
const runsMax = 4;

const startArchiver: NonNullable<BackupSupervisorOptions['startChild']> = (told, ended) =>
  startProgram('backup', (message) => told(message as BackupWriterReport), ended);

export class BackupSupervisor {
  private readonly runs = new Map<string, Hosted>();
  private timer: NodeJS.Timeout | null = null;

  constructor(private readonly options: BackupSupervisorOptions) {}

  order(controller: string, order: BackupCommand): void {
    const hosted = this.runs.get(order.run);
    if (order.type === 'end') return this.end(order.run);
    if (hosted !== undefined) return hosted.run.order(order);
    if (order.type === 'finish') {
      const partitions = order.items.map(({ partition }) => partition);
      const reason = 'this worker knows nothing of the backup';
      return this.options.report(controller, { type: 'lost', run: order.run, partitions, reason });
    }
    const id = 'busy' in order ? order.busy : order.id;
    const { run, target, directory: folder } = order;
    if (this.runs.size >= runsMax) return this.refuse(controller, order);
    this.begin(controller, { run, target, directory: folder, id }).order(order);
  }

  /** Reports a failure immediately. Otherwise the controller would wait until the backup's deadline. */
  private refuse(controller: string, order: Exclude<BackupCommand, { type: 'end' }>): void {
    const { replicas, report } = this.options;
    const nobody = { send: () => undefined, end: () => undefined };
    const refused = new BackupSession(order.run, replicas(), nobody, (told) => report(controller, told));
    refused.order(order);
    refused.childEnded('too many backups are being made at once');
  }

  private begin(controller: string, place: BackupLocation): BackupSession {
    const { worker, tablePath, replicas, report, logger, startChild = startArchiver } = this.options;
    const link: { run: BackupSession | null } = { run: null };
    const child = startChild(
      (message) => {
        link.run?.told(message);
        // Later commands need a new child process.
        if (message.type === 'failed') this.end(place.run);
      },
      (reason) => {
        logger.warn('the process that archives has ended', { reason });
        link.run?.childEnded(reason);
        this.end(place.run);
      },
    );
    const run = new BackupSession(place.run, replicas(), child, (told) => report(controller, told));
    link.run = run;
    this.runs.set(place.run, { controller, run });
    child.send({ type: 'begin', place, worker, tablePath });
    this.timer ??= setInterval(() => this.feed(), feedMs);
    return run;
  }

  private feed(): void {
    for (const { run } of this.runs.values()) run.feed();
  }

  private end(id: string): void {
    this.runs.get(id)?.run.end();
    this.runs.delete(id);
    if (this.runs.size > 0 || this.timer === null) return;
    clearInterval(this.timer);
    this.timer = null;
  }

  controllerGone(controller: string): void {
    for (const [id, hosted] of this.runs) if (hosted.controller === controller) this.end(id);
  }
}
