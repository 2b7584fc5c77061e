/** The backend of the status page. Combines the event log, the snapshot feed and the connected viewers. */
import { buildClusterStatus } from '../../core/control/status/cluster-status.js';
import { EventLog, type StoredEvent } from '../events/event-log.js';
import type { ClusterEventSink } from '../events/event-batcher.js';
import type { Timers } from '../ports.js';
import { StatusSnapshotFeed, type StatusSnapshotSource } from './status-snapshot-feed.js';
import { SseClients } from './sse-clients.js';
import { ActivityPoller, type ActivityFetcher } from './activity-poller.js';

export interface StatusPageOptions {
  /** An ID that is unique to this process, and identifies its event stream to browsers that reconnect. */
  streamId: string;
  source: Omit<StatusSnapshotSource, 'events'>;
  fetchActivity: ActivityFetcher;
  timers: Timers;
  /** Called with all events after each change, to persist them. */
  persist?: (events: readonly StoredEvent[]) => void;
}

const idlePollMs = 60_000;

export class StatusPage {
  readonly viewers: SseClients;
  private readonly events: EventLog;
  private readonly feed: StatusSnapshotFeed;
  private readonly activities: ActivityPoller;

  constructor(private readonly options: StatusPageOptions) {
    const { streamId, source, fetchActivity, timers, persist } = options;
    this.events = new EventLog(
      () => timers.wall(),
      () => {
        persist?.(this.events.all());
        this.feed.sendSoon();
      },
    );
    this.activities = new ActivityPoller(fetchActivity, timers);
    const feedSource = { ...source, events: () => this.events.all() };
    this.feed = new StatusSnapshotFeed({ streamId, source: feedSource, activities: this.activities, timers });
    this.viewers = new SseClients({ feed: this.feed, timers });
  }

  /** Adds an event to the event log. */
  readonly emit: ClusterEventSink = (type, reason, text) => this.events.add(type, reason, text);

  /** Merges the events of a previous controller into the event log. */
  mergeEvents(events: readonly StoredEvent[]): void {
    this.events.merge(events);
  }

  /**
   * Starts polling the workers' write statistics once a minute, even while no browser shows the status page.
   * A worker loses these statistics when it exits, which is when they are needed most.
   */
  startPolling(): this {
    const { timers, source } = this.options;
    timers.after(idlePollMs, () => {
      const view = this.feed.isAwake ? null : source.controllerView();
      if (view !== null) void this.activities.refresh(buildClusterStatus(view).workers);
      this.startPolling();
    });
    return this;
  }
}
