/** The backend of the status page. Combines the event log, the snapshot feed and the connected viewers. */
import { statusOf } from '../../core/control/status/cluster-status.js';
import { EventLog } from '../events/event-log.js';
import type { PastEvent } from '../events/event-log.js';
import type { TellEvent } from '../events/event-batcher.js';
import type { Timers } from '../ports.js';
import { SnapshotFeed } from './snapshot-feed.js';
import type { SnapshotSource } from './snapshot-feed.js';
import { Viewers } from './viewers.js';
import { WorkerActivities } from './worker-activities.js';
import type { AskWorker } from './worker-activities.js';

export interface LivePageOptions {
  /** Unique per process. */
  streamId: string;
  source: Omit<SnapshotSource, 'events'>;
  askWorker: AskWorker;
  timers: Timers;
  /** Called with all events after each change, to persist them. */
  keep?: (events: readonly PastEvent[]) => void;
}

const askMs = 60_000;

export class LivePage {
  readonly viewers: Viewers;
  private readonly events: EventLog;
  private readonly feed: SnapshotFeed;
  private readonly activities: WorkerActivities;

  constructor(private readonly options: LivePageOptions) {
    const { streamId, source, askWorker, timers, keep } = options;
    this.events = new EventLog(
      () => timers.wall(),
      () => {
        keep?.(this.events.all());
        this.feed.sendSoon();
      },
    );
    this.activities = new WorkerActivities(askWorker, timers);
    this.feed = new SnapshotFeed({
      streamId,
      source: { ...source, events: () => this.events.all() },
      activities: this.activities,
      timers,
    });
    this.viewers = new Viewers({ feed: this.feed, timers });
  }

  /** Adds an event to the event log. */
  readonly tell: TellEvent = (type, reason, text) => this.events.add(type, reason, text);

  /** Merges the events of a previous controller into the event log. */
  recall(events: readonly PastEvent[]): void {
    this.events.recall(events);
  }

  /**
   * Polls the workers' activity once a minute even without viewers. A worker loses its recent activity when
   * it exits, which is when that data is needed most.
   */
  rememberWorkers(): this {
    const { timers, source } = this.options;
    timers.after(askMs, () => {
      const view = this.feed.isAwake ? null : source.controllerView();
      if (view !== null) void this.activities.refresh(statusOf(view).workers);
      this.rememberWorkers();
    });
    return this;
  }
}
