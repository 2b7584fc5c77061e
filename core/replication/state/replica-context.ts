/**
 * State shared by the components of the replica state machine: the worker's identity, the time of the current
 * step, the ring, the replicas, and the effects that the step produces.
 */
import type { LogFields } from '../../log-event.js';
import type { ConfigurationKind } from '../../protocol/model/configuration-kind.js';
import { assert } from '../../assert.js';
import type { Limits } from '../../limits.js';
import type { ChecksumFunction, Entry } from '../../protocol/wire/log-entry.js';
import type {
  LogWriterCommand,
  LogWriterResult,
  PeerBootRecord,
} from '../../protocol/messages/log-writer-command.js';
import type { PeerMessage } from '../../protocol/messages/peer-message.js';
import type { WorkerReport } from '../../protocol/messages/control-message.js';
import { isEpochInRange } from '../../ring/epoch-bounds.js';
import type { PrimaryIdentity, RingRecord, WorkerId } from '../../ring/ring-record.js';
import { PeerClocks, type PeerClock } from '../primary/peer-clocks.js';
import type { PeerFlowControl } from '../primary/peer-flow-control.js';
import type { ReadMode } from '../primary/read-lease.js';
import { VoteEligibility } from '../roles/vote-eligibility.js';
import { estimateTableBytes } from '../table/table-growth.js';
import { DiskPressure } from './disk-pressure.js';
import type { ReplicaEffect } from './replica-effect.js';
import { RowCache } from './row-cache.js';
import { ReplicaStats } from './replica-stats.js';
import { PeerBootHistory } from './peer-boot-history.js';
import { createReplica, resetReplicaToDurableState, type Replica } from './replica.js';

/** A reading of the monotonic clock and the wall clock. */
export interface ClockReading {
  /** Monotonic time, in milliseconds. */
  now: number;
  /** Wall clock time, in milliseconds since the Unix epoch. It may jump. */
  wall: number;
}

export interface ResourceUsage {
  /** Total time spent running or waiting for a CPU. */
  cpuMs: number;
  /** Total bytes sent to and received from other processes of the cluster. */
  peerBytes: number;
  /** The longest delay of the event loop since the previous measurement. */
  lagMs: number;
}

/** The state of one connected peer. */
export interface PeerState {
  run: PeerBootRecord;
  /**
   * True if this worker has recorded the peer's current process start on disk, for detecting disk rollbacks
   * later. It does so only once the peer takes part in replication. A peer that started from a rolled-back
   * disk never gets that far, so its start is not recorded.
   */
  isRemembered: boolean;
  /** True if this worker has checked the peer's disk for a rollback and has sent the peer the result. */
  isCompared: boolean;
  /**
   * The value of this worker's disk write counter that was last sent to the peer, or -1 if none was sent. The
   * peer uses the counter to detect a rollback of this worker's disk.
   */
  sentPosition: number;
  /** True if the peer reported an implausibly high boot count, in which case its messages are ignored. */
  distrusted: boolean;
  clock: PeerClock;
  /** Flow control for log data sent to the peer. */
  share: PeerFlowControl;
  /** True if this worker's ring lists the peer, or if this worker has no ring yet. */
  isMember: boolean;
}

/** The state of one controller connection. */
export interface ControllerConnectionState {
  /**
   * The `Replica.reportVersion` that was last sent to this controller, by partition. It identifies the
   * replicas that have changed since the last heartbeat.
   */
  reported: Map<number, number>;
  full: boolean;
  /**
   * Summary of the last report about this worker's disk that was sent to the controller, or '' before the
   * first one. It is used to avoid resending an unchanged report.
   */
  lastStoreReport: string;
  /**
   * The kinds of rejected configuration that were last reported to the controller, joined by commas. Null
   * before the first report.
   */
  reportedConfiguration: string | null;
}

/** The identity of this worker, its local store and its current boot. */
export interface LocalIdentity extends PrimaryIdentity {
  bootId: string;
  deploymentId: string;
}

const logThrottleMs = 60_000;

export class ReplicaContext {
  /**
   * Callback that lists the reloadable settings (access policy, TLS certificate) whose latest version this
   * worker has rejected. Null if the worker does not report them.
   */
  rejectedConfiguration: (() => ConfigurationKind[]) | null = null;
  now = 0;
  wall = 0;
  /** Total time up to this step during which the process was not paused, in milliseconds. */
  awakeMs = 0;
  /**
   * Time of the previous event. Used only by a mutation test, which deliberately checks read leases against
   * this outdated time.
   */
  previousStepAt = 0;
  effects: ReplicaEffect[] = [];
  ring: RingRecord | null = null;
  readonly replicas = new Map<number, Replica>();
  /** Connected peers. */
  readonly peers = new Map<WorkerId, PeerState>();
  readonly peerBoots = new PeerBootHistory();
  readonly peerClocks = new PeerClocks();
  readonly controllers = new Map<string, ControllerConnectionState>();
  readonly deleted = new Set<number>();
  /** The kinds of entries that are rejected because the table lags behind the log. Updated on ticks. */
  readonly lagRejects = { catchUp: false, writes: false };
  /**
   * Bytes of log entries added to memory since their total size was last measured. Setting it to Infinity
   * forces the next measurement to count all entries again.
   */
  unmeasuredBytes = Infinity;
  /** Total size of the log entries that this process has accepted. */
  loggedBytes = 0;
  leaving = false;
  /** Callbacks waiting for writes to resume, or null if writes are not paused. See `write-barrier.ts`. */
  pausedWrites: (() => void)[] | null = null;
  /** The read mode of this worker. */
  reads: ReadMode = 'lease';
  stopped = false;
  /** See `LocalReplicas.onDeadlineCommitted`. It is called only from effects. */
  deadlineCommitted: (partition: number, at: number) => void = () => undefined;
  /** Returns the size of a peer's send queue, in bytes. */
  queuedTo: (peer: WorkerId) => number = () => 0;
  resourceUsage: () => ResourceUsage = () => ({ cpuMs: 0, peerBytes: 0, lagMs: 0 });
  /**
   * True if the worker may connect to the peer addresses in its ring configuration. If its disk was cloned
   * from another cluster, the stored addresses still point to that cluster. They are then not used until the
   * controller has sent a ring configuration.
   */
  addressesKnown = false;
  /**
   * Time before which this worker does not respond to fence requests, because read leases that it granted
   * before its restart may still be valid.
   */
  quietUntil = 0;
  /**
   * Monotonic time at which a clock jump or pause was last detected, in milliseconds. Read leases that were
   * requested up to this time are ignored.
   */
  leasesFrom = -Infinity;
  transferCounter = 0;
  /** Number of snapshot transfers that this worker is sending, across all partitions. */
  activeTransfers = 0;
  private readonly loggedAt = new Map<string, number>();
  /** Log commands that could not be written to disk and must be retried, keyed by `settingKey`. */
  private readonly unwritten = new Map<string, LogWriterCommand>();
  readonly diskPressure = new DiskPressure(this);
  readonly rowCache: RowCache;
  readonly eligibility: VoteEligibility;
  /**
   * The replicas, led by this worker, that have entries to write or messages to send at the end of this event
   * loop iteration.
   */
  dirty: Replica[] = [];

  constructor(
    readonly self: LocalIdentity,
    readonly clusterId: string,
    readonly limits: Limits,
    readonly checksum: ChecksumFunction,
    readonly stats = new ReplicaStats(),
    position: () => number = () => 0,
  ) {
    this.rowCache = new RowCache(limits.rowCacheSize);
    this.eligibility = new VoteEligibility(this, position);
  }

  takeEffects(): ReplicaEffect[] {
    const { effects } = this;
    this.effects = [];
    return effects;
  }

  emit(effect: ReplicaEffect): void {
    this.effects.push(effect);
  }

  send(peer: WorkerId, message: PeerMessage): void {
    this.effects.push({ type: 'send', peer, message });
  }

  report(controller: string, report: WorkerReport): void {
    this.effects.push({ type: 'report', controller, report });
  }

  logEvent(message: string, fields: LogFields = {}): void {
    this.effects.push({ type: 'logEvent', message, fields });
  }

  respond(done: () => void): void {
    this.effects.push({ type: 'respond', done });
  }

  wantFlush(replica: Replica): void {
    if (replica.isDirty) return;
    replica.isDirty = true;
    if (this.dirty.length === 0) this.effects.push({ type: 'flush' });
    this.dirty.push(replica);
  }

  /** Accounts for an entry that was added to memory and will soon be written to disk. */
  recordEntry(entry: Entry): void {
    this.unmeasuredBytes += entry.bytes.length;
    this.loggedBytes += entry.bytes.length;
    this.diskPressure.recordEntry(entry.bytes.length, estimateTableBytes(entry));
  }

  /**
   * Stops the replica state machine, and instructs the worker to quarantine its database files and exit.
   *
   * @param isRetained - True if the files may hold the only copy of some data, and must not be deleted
   *   automatically.
   */
  stop(reason: string, isRetained: boolean): void {
    this.stopped = true;
    this.effects.push({ type: 'stop', reason, isRetained });
  }

  replica(partition: number): Replica {
    let replica = this.replicas.get(partition);
    if (replica === undefined) {
      replica = createReplica(partition);
      this.replicas.set(partition, replica);
      this.deleted.delete(partition);
    }
    return replica;
  }

  isPartition(partition: number): boolean {
    return this.ring === null || partition < this.ring.partitionCount;
  }

  /**
   * Returns whether an epoch received from `from` is plausible. An epoch far above all epochs known to this
   * worker is rejected, counted and logged.
   */
  mayFollow(epoch: number, from: string): boolean {
    return this.checkEpochRange(epoch, this.highestEpoch, from);
  }

  /** The highest epoch that the ring has allocated or that a replica of this worker has promised. */
  get highestEpoch(): number {
    let highest = this.ring?.epochCounter ?? 0;
    for (const { promisedEpoch } of this.replicas.values()) highest = Math.max(highest, promisedEpoch);
    return highest;
  }

  checkEpochRange(epoch: number, known: number, from: string, wall = this.wall): boolean {
    if (isEpochInRange(epoch, known, wall)) return true;
    this.stats.outOfRangeEpochs += 1;
    this.logThrottled('rejected an out-of-range epoch', { from, epoch, known });
    return false;
  }

  /**
   * Logs a message at most once per minute. Use this for events that other processes can trigger at any rate.
   */
  logThrottled(message: string, fields: LogFields): void {
    if (this.now - (this.loggedAt.get(message) ?? -Infinity) < logThrottleMs) return;
    this.loggedAt.set(message, this.now);
    this.logEvent(message, fields);
  }

  changed(replica: Replica): void {
    replica.reportVersion += 1;
  }

  /**
   * Submits a change to a replica's log on disk, and calls `after.done` once it is durable. If the write
   * fails, the replica may submit no more changes until its pending writes have finished. Its in-memory state
   * is then reset to the state on disk.
   */
  persist(
    replica: Replica,
    command: LogWriterCommand,
    after: { done: () => void; failed?: () => void },
  ): void {
    const { partition } = replica;
    assert(!replica.stalled, 'a stalled replica must not submit log commands', { partition });
    replica.writesInFlight += 1;
    this.emit({
      type: 'log',
      command,
      done: (result) => {
        replica.writesInFlight -= 1;
        this.recordResult(result);
        if (result.status === 'done') {
          after.done();
        } else {
          if (result.status === 'refused') {
            this.logEvent('log writer rejected a command', { command: command.type, reason: result.reason });
          }
          replica.stalled = true;
          after.failed?.();
        }
        if (replica.stalled && replica.writesInFlight === 0) {
          resetReplicaToDurableState(replica);
          this.unmeasuredBytes = Infinity;
        }
      },
    });
  }

  /**
   * Submits a command to the log writer without waiting for the result. A command that stores state needed
   * after a restart is retried while the disk is full or locked.
   */
  submit(command: LogWriterCommand, onDiskFull: () => void = () => undefined): void {
    const key = settingKey(command);
    const done = (result: LogWriterResult) => {
      this.recordResult(result);
      this.unwritten.delete(key);
      if (result.status !== 'full' && result.status !== 'locked') return;
      if (key !== '') this.unwritten.set(key, command);
      onDiskFull();
    };
    this.emit({ type: 'log', command, done });
  }

  /**
   * Resubmits the commands that failed because the disk was full or the file was locked. Called on every
   * tick.
   */
  submitUnwritten(): void {
    if (this.unwritten.size === 0 || this.diskPressure.needsProbe) return;
    const commands = [...this.unwritten.values()];
    this.unwritten.clear();
    for (const command of commands) this.submit(command);
  }

  /** Attempts a small write, to find out whether the disk is writable and how fast it is. */
  probeDisk(): void {
    this.submit({ type: 'lease', leaseMs: this.limits.readLeaseDurationMs });
  }

  private recordResult({ status }: LogWriterResult): void {
    if (status !== 'refused') this.diskPressure.recordWrite(status);
  }
}

/**
 * Returns a key for deduplicating log writer commands that must be retried after a failed disk write.
 * Commands with the same key overwrite the same stored value, so only the latest is retried. Returns '' for
 * commands that are not retried.
 */
function settingKey(command: LogWriterCommand): string {
  const { type } = command;
  if (type === 'peerBoot') return `run of ${command.run.id} ${command.run.storeId}`;
  return type === 'lease' || type === 'ring' || type === 'home' ? type : '';
}
