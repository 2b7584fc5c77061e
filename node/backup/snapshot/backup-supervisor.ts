/**
 * Hosts the backup sessions that controllers have started on this worker. Each session has a child process,
 * and ends when the connection to its controller closes, because its results are then no longer needed.
 */
import type { BackupCommand, BackupReport } from '../../../core/backup/backup-message.js';
import type { Logger } from '../../../platform/logger.js';
import { BackupSession, type BackupReplicaSource } from './backup-session.js';
import type { BackupLocation, BackupWriterReport, BackupWriterCommand } from './backup-ipc.js';
import {
  createChildProcessStarter,
  type BackupChildProcess,
  type ChildProcessStarter,
} from '../child-process-starter.js';

export interface BackupSupervisorOptions {
  worker: string;
  tablePath: string;
  replicas: () => BackupReplicaSource;
  report: (controller: string, report: BackupReport) => void;
  logger: Logger;
  /** Starts the backup writer. Defaults to spawning a child process. */
  startChild?: ChildProcessStarter<BackupWriterCommand, BackupWriterReport>;
}

interface SessionEntry {
  controller: string;
  session: BackupSession;
}

const pollIntervalMs = 1_000;
/** Maximum number of concurrent sessions per worker, counting both backups and backup listings. */
const maxSessions = 4;

const startWriter = createChildProcessStarter<BackupWriterReport>('backup');

export class BackupSupervisor {
  private readonly sessions = new Map<string, SessionEntry>();
  private timer: NodeJS.Timeout | null = null;

  constructor(private readonly options: BackupSupervisorOptions) {}

  handleCommand(controller: string, command: BackupCommand): void {
    const entry = this.sessions.get(command.run);
    if (command.type === 'end') return this.end(command.run);
    if (entry !== undefined) return entry.session.handleCommand(command);
    if (command.type === 'finish') {
      const partitions = command.items.map(({ partition }) => partition);
      const reason = 'this worker has no session for the backup';
      return this.options.report(controller, { type: 'lost', run: command.run, partitions, reason });
    }
    const id = 'busy' in command ? command.busy : command.id;
    const { run, target, directory } = command;
    if (this.sessions.size >= maxSessions) return this.reject(controller, command);
    this.startSession(controller, { run, target, directory, id }).handleCommand(command);
  }

  /**
   * Rejects a backup command because too many sessions are running. The failure is reported immediately, so
   * that the controller does not wait until the backup's deadline.
   */
  private reject(controller: string, command: Exclude<BackupCommand, { type: 'end' }>): void {
    const noChild = { send: () => undefined, end: () => undefined };
    const rejected = this.createSession(controller, command.run, noChild);
    rejected.handleCommand(command);
    rejected.onChildExit('too many concurrent backups');
  }

  private startSession(controller: string, location: BackupLocation): BackupSession {
    const { worker, tablePath, logger, startChild: start = startWriter } = this.options;
    const child = start(
      (message) => {
        session.onMessage(message);
        // Later commands need a new child process.
        if (message.type === 'failed') this.end(location.run);
      },
      (reason) => {
        logger.warn('backup writer process exited', { reason });
        session.onChildExit(reason);
        this.end(location.run);
      },
    );
    const session = this.createSession(controller, location.run, child);
    this.sessions.set(location.run, { controller, session });
    child.send({ type: 'begin', location, worker, tablePath });
    this.timer ??= setInterval(() => this.feed(), pollIntervalMs);
    return session;
  }

  private createSession(
    controller: string,
    run: string,
    child: BackupChildProcess<BackupWriterCommand>,
  ): BackupSession {
    const { replicas, report } = this.options;
    return new BackupSession(run, replicas(), child, (message) => report(controller, message));
  }

  private feed(): void {
    for (const { session } of this.sessions.values()) session.feed();
  }

  private end(id: string): void {
    this.sessions.get(id)?.session.end();
    this.sessions.delete(id);
    if (this.sessions.size > 0 || this.timer === null) return;
    clearInterval(this.timer);
    this.timer = null;
  }

  controllerDisconnected(controller: string): void {
    for (const [id, entry] of this.sessions) if (entry.controller === controller) this.end(id);
  }
}
