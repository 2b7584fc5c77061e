/**
 * Hosts the log archiving sessions that controllers have started on this worker, each with a child process.
 *
 * A session keeps running for a while after its controller disconnects, so that the next controller can
 * collect its files. The entries may have been compacted out of the logs by then.
 */
import type {
  LogArchiveCommand,
  LogArchiveCommandOf,
  LogArchiveReport,
} from '../../../core/backup/log-archive-message.js';
import type { Logger } from '../../../platform/logger.js';
import type { FeedReplicas } from '../committed-feed.js';
import type { LogArchiverReport, LogArchiveLocation, LogArchiverCommand } from './log-archive-ipc.js';
import { LogArchiveSession } from './log-archive-session.js';
import { startChild, type Child } from '../supervisor.js';

export interface LogArchiveSupervisorOptions {
  worker: string;
  replicas: () => FeedReplicas;
  report: (controller: string, report: LogArchiveReport) => void;
  logger: Logger;
  /** Starts the archiver. Defaults to spawning a child process. */
  startChild?: StartChild;
  /** Calls `run` periodically, and returns a function that stops it. Defaults to `setInterval`. */
  repeat?: (everyMs: number, run: () => void) => () => void;
}

type StartChild = (
  told: (message: LogArchiverReport) => void,
  ended: (reason: string) => void,
) => Child<LogArchiverCommand>;

interface Hosted {
  /** The session's controller, or null if it has disconnected. */
  controller: string | null;
  run: LogArchiveSession;
  place: LogArchiveLocation;
  /** Remaining polls before a session without a controller ends. */
  turnsLeft: number;
}

const feedMs = 1_000;
const turnsAlone = 600;
/** Maximum number of sessions: one for a controller that is being replaced, and one for its successor. */
const runsMax = 2;
const startArchiver: StartChild = (told, ended) =>
  startChild('log-archive', (message) => told(message as LogArchiverReport), ended);

function repeatByTimer(everyMs: number, run: () => void): () => void {
  const timer = setInterval(run, everyMs);
  return () => clearInterval(timer);
}

export class LogArchiveSupervisor {
  private runs: Hosted[] = [];
  private stopFeeding: (() => void) | null = null;

  constructor(private readonly options: LogArchiveSupervisorOptions) {}

  order(controller: string, order: LogArchiveCommand): void {
    const hosted = this.runs.find(({ place }) => place.run === order.run);
    if (order.type === 'end') return this.end(hosted);
    if (order.type === 'gather') return this.gather(controller, order, hosted);
    if (hosted !== undefined) {
      // The controller has reconnected.
      if (isLeft(hosted)) hosted.run.tellStored();
      hosted.controller = controller;
      return hosted.run.order(order);
    }
    // The session's child has exited, which was already reported to the controller.
    if (order.type === 'seal') return;
    if (order.type === 'follow') for (const left of this.runs.filter(isLeft)) this.end(left);
    // The oldest session belongs to a controller that has been replaced.
    if (this.runs.length >= runsMax) this.end(this.runs[0], 'another controller archives the log');
    this.begin(controller, order).order(order);
  }

  private gather(controller: string, order: LogArchiveCommandOf<'gather'>, own: Hosted | undefined): void {
    const { target, directory, branch, run } = order;
    const isSame = ({ place }: Hosted) =>
      place.target === target && place.directory === directory && place.branch === branch;
    const left = this.runs.find((hosted) => isLeft(hosted) && isSame(hosted));
    const report = (told: LogArchiveReport) => this.options.report(controller, told);
    if (left === undefined) return report({ type: 'gathered', run });
    // The new controller's own session has only looked up the latest restore point, so it can be discarded.
    if (own !== left) this.end(own);
    Object.assign(left, { controller, place: { run, target, directory, branch } });
    left.run.gather(run, report);
  }

  private begin(
    controller: string,
    order: LogArchiveCommandOf<'follow' | 'mark' | 'checkedMark' | 'look'>,
  ): LogArchiveSession {
    const { worker, replicas, report, logger, startChild: start = startArchiver } = this.options;
    const link: { hosted: Hosted | undefined } = { hosted: undefined };
    const child = start(
      (message) => {
        link.hosted?.run.told(message);
        // Later commands need a new child process.
        if (message.type === 'failed') this.end(link.hosted);
      },
      (reason) => {
        logger.warn('the process that archives the log has ended', { reason });
        this.end(link.hosted, reason);
      },
    );
    const { run: id, target, directory, branch } = order;
    const place = { run: id, target, directory, branch };
    const run = new LogArchiveSession(id, replicas(), child, (told) => report(controller, told));
    link.hosted = { controller, run, place, turnsLeft: turnsAlone };
    this.runs.push(link.hosted);
    child.send({ type: 'begin', place, worker });
    const { repeat = repeatByTimer } = this.options;
    this.stopFeeding ??= repeat(feedMs, () => this.feed());
    return run;
  }

  private feed(): void {
    for (const hosted of [...this.runs]) {
      hosted.turnsLeft = isLeft(hosted) ? hosted.turnsLeft - 1 : turnsAlone;
      if (hosted.turnsLeft <= 0) this.end(hosted);
      else hosted.run.feed();
    }
  }

  /** Ends a session. `reason` is the failure to report to its controller, or '' to report nothing. */
  private end(hosted: Hosted | undefined, reason = ''): void {
    if (hosted === undefined) return;
    if (reason !== '') hosted.run.childEnded(reason);
    hosted.run.end();
    this.runs = this.runs.filter((other) => other !== hosted);
    if (this.runs.length > 0) return;
    this.stopFeeding?.();
    this.stopFeeding = null;
  }

  controllerGone(controller: string): void {
    const others = this.runs.filter((one) => one.controller !== controller && one.run.isFollowing);
    for (const hosted of this.runs.filter((one) => one.controller === controller)) {
      // If another controller has already taken over, it will never collect this session's files.
      if (hosted.run.isFollowing && others.length === 0) hosted.controller = null;
      else this.end(hosted);
    }
  }
}

/** Returns whether the session's controller has disconnected. */
function isLeft({ controller }: Hosted): boolean {
  return controller === null;
}
