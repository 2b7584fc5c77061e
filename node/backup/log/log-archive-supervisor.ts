/**
 * Manages log archiving on this worker, which uploads committed log entries for point-in-time recovery. A
 * controller starts an archiving session, and each session has its own child process.
 *
 * When the controller disconnects, its session keeps running for a while. The next controller can then take
 * over the files that the session has uploaded. Without those files the archive could have a gap, because log
 * compaction may have removed the entries in the meantime.
 */
import type {
  LogArchiveCommand,
  LogArchiveCommandOf,
  LogArchiveReport,
} from '../../../core/backup/log-archive-message.js';
import type { Logger } from '../../../platform/logger.js';
import type { CommittedEntrySource } from '../committed-entry-feed.js';
import type { LogArchiverReport, LogArchiveLocation, LogArchiverCommand } from './log-archive-ipc.js';
import { LogArchiveSession } from './log-archive-session.js';
import { createChildProcessStarter, type ChildProcessStarter } from '../child-process-starter.js';

export interface LogArchiveSupervisorOptions {
  worker: string;
  replicas: () => CommittedEntrySource;
  report: (controller: string, report: LogArchiveReport) => void;
  logger: Logger;
  /**
   * Starts the child process that writes the log archive. Tests replace it with an in-process implementation.
   */
  startChild?: ChildProcessStarter<LogArchiverCommand, LogArchiverReport>;
  /** Calls `run` periodically, and returns a function that stops it. Defaults to `setInterval`. */
  repeat?: (intervalMs: number, run: () => void) => () => void;
}

interface SessionEntry {
  /**
   * ID of the controller that manages this archiving session, or null if that controller has disconnected.
   */
  controller: string | null;
  session: LogArchiveSession;
  location: LogArchiveLocation;
  /**
   * Number of polls left until this session is ended. It counts down only while the controller is
   * disconnected.
   */
  pollsLeft: number;
}

const pollIntervalMs = 1_000;
const maxOrphanedPolls = 600;
/**
 * Maximum number of concurrent log archiving sessions on a worker. Two are needed during a controller
 * failover: one for the old controller and one for the new controller.
 */
const maxSessions = 2;
const startArchiver = createChildProcessStarter<LogArchiverReport>('log-archive');

function repeatByTimer(intervalMs: number, run: () => void): () => void {
  const timer = setInterval(run, intervalMs);
  return () => clearInterval(timer);
}

export class LogArchiveSupervisor {
  private sessions: SessionEntry[] = [];
  private stopPolling: (() => void) | null = null;

  constructor(private readonly options: LogArchiveSupervisorOptions) {}

  handleCommand(controller: string, command: LogArchiveCommand): void {
    const entry = this.sessions.find(({ location }) => location.run === command.run);
    if (command.type === 'end') return this.end(entry);
    if (command.type === 'handOver') return this.handOver(controller, command, entry);
    if (entry !== undefined) {
      // The controller has reconnected.
      if (isOrphaned(entry)) entry.session.resendStoredReports();
      entry.controller = controller;
      return entry.session.handleCommand(command);
    }
    // The session's child has exited, which was already reported to the controller.
    if (command.type === 'seal') return;
    if (command.type === 'follow')
      for (const orphaned of this.sessions.filter(isOrphaned)) this.end(orphaned);
    // The oldest session belongs to a controller that has been replaced.
    if (this.sessions.length >= maxSessions)
      this.end(this.sessions[0], 'another controller has taken over log archiving');
    this.startSession(controller, command).handleCommand(command);
  }

  private handOver(controller: string, command: LogArchiveCommandOf<'handOver'>, own?: SessionEntry): void {
    const { target, directory, branch, run } = command;
    const isSame = ({ location }: SessionEntry) =>
      location.target === target && location.directory === directory && location.branch === branch;
    const orphaned = this.sessions.find((entry) => isOrphaned(entry) && isSame(entry));
    const report = (sessionReport: LogArchiveReport) => this.options.report(controller, sessionReport);
    if (orphaned === undefined) return report({ type: 'handedOver', run });
    // The new controller takes over the disconnected session. Its own session has archived nothing yet, so
    // end it.
    if (own !== orphaned) this.end(own);
    Object.assign(orphaned, { controller, location: { run, target, directory, branch } });
    orphaned.session.handOver(run, report);
  }

  private startSession(controller: string, command: LogArchiveLocation): LogArchiveSession {
    const { worker, replicas, report, logger, startChild: start = startArchiver } = this.options;

    const child = start(
      (message) => {
        session.onMessage(message);
        // Later commands need a new child process.
        if (message.type === 'failed') this.end(entry);
      },
      (reason) => {
        logger.warn('log archiver process exited', { reason });
        this.end(entry, reason);
      },
    );
    const { run, target, directory, branch } = command;
    const location = { run, target, directory, branch };
    const session = new LogArchiveSession(run, replicas(), child, (message) => report(controller, message));
    const entry: SessionEntry = { controller, session, location, pollsLeft: maxOrphanedPolls };
    this.sessions.push(entry);
    child.send({ type: 'begin', location, worker });
    const { repeat = repeatByTimer } = this.options;
    this.stopPolling ??= repeat(pollIntervalMs, () => this.feed());
    return session;
  }

  private feed(): void {
    for (const entry of [...this.sessions]) {
      entry.pollsLeft = isOrphaned(entry) ? entry.pollsLeft - 1 : maxOrphanedPolls;
      if (entry.pollsLeft <= 0) this.end(entry);
      else entry.session.feed();
    }
  }

  /** Ends a session. `reason` is the failure to report to its controller, or '' to report nothing. */
  private end(entry: SessionEntry | undefined, reason = ''): void {
    if (entry === undefined) return;
    if (reason !== '') entry.session.onChildExit(reason);
    entry.session.end();
    this.sessions = this.sessions.filter((other) => other !== entry);
    if (this.sessions.length > 0) return;
    this.stopPolling?.();
    this.stopPolling = null;
  }

  controllerDisconnected(controller: string): void {
    const isReplaced = this.sessions.some(
      (other) => other.controller !== controller && other.session.isFollowing,
    );
    for (const entry of this.sessions.filter((other) => other.controller === controller)) {
      // If another controller has already taken over, it will never collect this session's files.
      if (entry.session.isFollowing && !isReplaced) entry.controller = null;
      else this.end(entry);
    }
  }
}

/** Returns whether the controller that manages a log archiving session has disconnected. */
function isOrphaned({ controller }: SessionEntry): boolean {
  return controller === null;
}
