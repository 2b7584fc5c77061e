/**
 * Server side of the status page. Records cluster events, builds snapshots of the cluster status, and streams
 * them to the connected browsers.
 */
import { buildClusterStatus } from '../../core/control/status/cluster-status.js';
import { EventLog, type StoredEvent } from '../events/event-log.js';
import type { ClusterEventSink } from '../events/event-batcher.js';
import type { Timers } from '../ports.js';
import { StatusSnapshotFeed, type StatusSnapshotSource } from './status-snapshot-feed.js';
import { SseClients } from './sse-clients.js';
import { ActivityPoller, type ActivityFetcher } from './activity-poller.js';

export interface StatusPageOptions {
  /**
   * ID of this process's event stream. It is unique per process, so that a reconnecting browser cannot resume
   * a stream that another process started.
   */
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
   * Starts polling the workers' write statistics once a minute while no browser shows the status page. A
   * worker loses its statistics when it exits, so they must be collected in advance to be available after a
   * crash.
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
