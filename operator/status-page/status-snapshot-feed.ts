/**
 * Produces cluster snapshots for the status page, only while it has viewers. It keeps the latest snapshot and
 * the recent changes, so that a viewer can resume after reconnecting. Without viewers it does no work.
 *
 *   asleep --(first viewer)--> awake --(no viewers for `lingerMs`)--> asleep
 */
import { emptyPartitionCounts } from '../../core/control/status/cluster-status.js';
import {
  buildStatusSnapshot,
  type ControllerStatusSnapshot,
} from '../../core/control/status/build-status-snapshot.js';
import type { ControllerStatusInput } from '../../core/control/status/controller-status-input.js';
import type {
  BackupSnapshot,
  ClusterSnapshot,
  EventSnapshot,
} from '../../core/status-snapshot/cluster-snapshot.js';
import { latencySlotMs, maxLatencySlots } from '../../core/status-snapshot/latency-history.js';
import { diffSnapshots } from '../../core/status-snapshot/snapshot-delta.js';
import { ProgressEstimate } from '../../core/status-snapshot/progress-estimate.js';
import type { Timers } from '../ports.js';
import type { ActivityPoller } from './activity-poller.js';

/** The controller state from which snapshots are built. */
export interface StatusSnapshotSource {
  /** ID of this controller or operator. */
  controller: string;
  heartbeatTimeoutMs: number;
  /**
   * Returns the current state of the controller that runs in this process. Returns null if this operator is a
   * standby or the KvorumCluster does not exist yet.
   */
  controllerView: () => ControllerStatusInput | null;
  /** Returns the name of the active operator, or '' if it is unknown. */
  active: () => string;
  /** Returns the recent events, oldest first. */
  events: () => EventSnapshot[];
  backup?: () => BackupSnapshot;
}

export interface StatusSnapshotFeedOptions {
  /**
   * An ID that is unique to this process. It prevents a browser from resuming an event stream that another
   * process started.
   */
  streamId: string;
  source: StatusSnapshotSource;
  activities: ActivityPoller;
  timers: Timers;
}

interface Change {
  revision: number;
  text: string;
}

const snapshotMs = 250;
/** Maximum fraction of the process's time that is spent on building snapshots. */
const maxCpuShare = 1 / 20;
/** Delay between a cluster event and the status snapshot that it triggers, in milliseconds. */
const promptMs = 40;
const agesMs = 1_000;
/** Maximum interval between messages, so that a viewer can distinguish an idle stream from a broken one. */
const keepaliveMs = 4_000;
const activitiesMs = 2_000;
const lingerMs = 15_000;
const maxChanges = 256;
const maxChangesLength = 1024 * 1024;

export class StatusSnapshotFeed {
  private readonly watchers = new Set<() => void>();
  private snapshot: ClusterSnapshot | null = null;
  private revision = 0;
  private changes: Change[] = [];
  private changesLength = 0;
  private stateText: string | null = null;
  private readonly estimate = new ProgressEstimate();
  private cancelTick: (() => void) | null = null;
  private cancelSleep: (() => void) | null = null;
  private nextAt = 0;
  private tookMs = 0;
  private sentAt = 0;
  private agesAt = -Infinity;
  private polledAt = -Infinity;

  constructor(private readonly options: StatusSnapshotFeedOptions) {}

  /** Subscribes `changed`, which is called after each snapshot. Returns a function that unsubscribes it. */
  watch(changed: () => void): () => void {
    this.cancelSleep?.();
    this.cancelSleep = null;
    this.watchers.add(changed);
    if (this.cancelTick === null) this.tick();
    return () => {
      this.watchers.delete(changed);
      if (this.watchers.size === 0) {
        this.cancelSleep ??= this.options.timers.after(lingerMs, () => this.sleep());
      }
    };
  }

  get isAwake(): boolean {
    return this.cancelTick !== null;
  }

  /**
   * Schedules the next status snapshot early, so that the status page shows a new cluster event promptly.
   * Does nothing if no browser shows the page, or if the last snapshot was too expensive to build.
   */
  sendSoon(): void {
    const { timers } = this.options;
    if (this.cancelTick === null || this.nextAt - timers.now() <= promptMs) return;
    if (this.tookMs > snapshotMs * maxCpuShare) return;
    this.schedule(promptMs);
  }

  /** ID of the latest snapshot. */
  get latestId(): string {
    return this.idOf(this.revision);
  }

  idOf(revision: number): string {
    return `${this.options.streamId}-${revision}`;
  }

  /** Returns the complete latest snapshot as JSON. */
  state(): string {
    this.stateText ??= JSON.stringify(this.snapshot);
    return this.stateText;
  }

  /**
   * Returns the changes since the snapshot `id`, or null if the ID is unknown or the changes were evicted.
   */
  changesAfter(id: string): Change[] | null {
    const { streamId } = this.options;
    if (!id.startsWith(`${streamId}-`)) return null;
    const revision = Number(id.slice(streamId.length + 1));
    if (!Number.isSafeInteger(revision) || revision > this.revision) return null;
    const missing = this.revision - revision;
    return missing > this.changes.length ? null : this.changes.slice(this.changes.length - missing);
  }

  private tick(): void {
    const { timers } = this.options;
    const startedAt = timers.now();
    const snapshot = this.build(startedAt);
    this.publish(snapshot, startedAt);
    this.pollWorkers(snapshot, startedAt);
    this.tookMs = timers.now() - startedAt;
    this.schedule(Math.max(snapshotMs, this.tookMs / maxCpuShare));
    for (const changed of this.watchers) changed();
  }

  private schedule(delayMs: number): void {
    const { timers } = this.options;
    this.cancelTick?.();
    this.nextAt = timers.now() + delayMs;
    this.cancelTick = timers.after(delayMs, () => this.tick());
  }

  private sleep(): void {
    if (this.watchers.size > 0) return;
    this.cancelSleep = null;
    this.cancelTick?.();
    this.cancelTick = null;
    // Changes are not tracked while asleep, so later viewers must start with a complete snapshot.
    this.changes = [];
    this.changesLength = 0;
    this.revision += 1;
    this.polledAt = -Infinity;
  }

  private publish(next: ClusterSnapshot, now: number): void {
    const { snapshot } = this;
    this.snapshot = next;
    if (snapshot === null) return;
    const change =
      diffSnapshots(snapshot, next) ?? (now - this.sentAt >= keepaliveMs ? { at: next.at } : null);
    if (change === null) return;
    this.sentAt = now;
    this.stateText = null;
    this.revision += 1;
    const text = JSON.stringify(change);
    this.changes.push({ revision: this.revision, text });
    this.changesLength += text.length;
    while (this.changes.length > maxChanges || this.changesLength > maxChangesLength) {
      this.changesLength -= this.changes.shift()?.text.length ?? 0;
    }
  }

  private build(now: number): ClusterSnapshot {
    const { source, timers, activities } = this.options;
    const controllerView = source.controllerView();
    const seen = controllerView === null ? this.placeholder() : buildStatusSnapshot(controllerView);
    const { fullyReplicated, total, moving } = seen.head.counts;
    const left = Math.max(total - fullyReplicated, moving);
    const workers = seen.workers.map((worker) => ({
      ...worker,
      disk: activities.disk(worker.id),
      writesPerSecond: activities.writesPerSecond(worker.id),
    }));
    return {
      ...seen,
      workers,
      ages: this.agesOf(seen, now),
      head: {
        ...seen.head,
        controller: source.controller,
        active: source.active(),
        heartbeatTimeoutMs: source.heartbeatTimeoutMs,
        remainingMs: roundEstimate(this.estimate.remainingMs(now, left)),
        ...(controllerView === null || source.backup === undefined ? {} : { backup: source.backup() }),
      },
      latency: { slotMs: latencySlotMs, slotsMax: maxLatencySlots, slots: activities.slots() },
      events: [...source.events()],
      at: timers.wall(),
    };
  }

  /**
   * Returns the time since each worker's last heartbeat, for the status page. The values are cached for one
   * second (`agesMs`). They grow continuously, so without the cache every status snapshot would contain a
   * change to send.
   */
  private agesOf({ ages }: ControllerStatusSnapshot, now: number): ClusterSnapshot['ages'] {
    const before = this.snapshot?.ages ?? [];
    if (now - this.agesAt < agesMs && before.length === ages.length) return before;
    this.agesAt = now;
    return ages;
  }

  /** Returns a placeholder snapshot for a process that is not running a controller. */
  private placeholder(): ControllerStatusSnapshot {
    const { source } = this.options;
    const active = source.active();
    const leads = active === source.controller;
    return {
      head: {
        condition: leads ? 'starting' : 'standby',
        clusterId: '',
        ringVersion: 0,
        epochCounter: 0,
        partitionCount: 0,
        replicationFactor: 0,
        message: leads ? 'initializing' : 'standing by',
        waitingFor: leads ? 'the KvorumCluster object' : 'the Lease of the active operator',
        counts: emptyPartitionCounts,
      },
      workers: [],
      ages: [],
      partitions: [],
      works: [],
    };
  }

  private pollWorkers({ workers }: ClusterSnapshot, now: number): void {
    if (now - this.polledAt < activitiesMs) return;
    const isFirst = this.polledAt === -Infinity;
    this.polledAt = now;
    void this.options.activities.refresh(workers).then(() => {
      if (isFirst) this.sendSoon();
    });
  }
}

/** Rounds an estimate to two significant digits, so that the displayed value does not flicker. */
function roundEstimate(durationMs: number | null): number | null {
  return durationMs === null ? null : Number(durationMs.toPrecision(2));
}
