/**
 * What the parts of the replica machine share: who this worker is, the time of the step, the ring, the
 * replicas, and the list of effects that the step leaves behind. No part keeps state elsewhere.
 */
import type { ConfigurationKind } from '../../protocol/configuration-kind.js';
import { assert } from '../../assert.js';
import type { Limits } from '../../limits.js';
import type { Checksum, Entry } from '../../protocol/entry.js';
import type { LogCommand, LogResult, PeerRun } from '../../protocol/log-command.js';
import type { PeerMessage } from '../../protocol/peer-message.js';
import type { WorkerReport } from '../../protocol/control-message.js';
import { isPossibleEpoch } from '../../ring/epoch-values.js';
import type { PrimaryIdentity, RingRecord, WorkerId } from '../../ring/ring-record.js';
import { PeerClocks } from '../primary/peer-clocks.js';
import type { PeerClock } from '../primary/peer-clocks.js';
import type { StreamShare } from '../primary/stream-share.js';
import type { ReadRight } from '../primary/read-lease.js';
import { StoreStanding } from '../roles/store-standing.js';
import { DiskPressure } from './disk-pressure.js';
import type { Effect } from './effect.js';
import { RowCache } from './row-cache.js';
import { Measurements } from './measurements.js';
import { PeerMemory } from './peer-memory.js';
import type { Replica } from './replica.js';
import { newReplica, resetToDurable } from './replica.js';

export interface Instant {
  /** Monotonic milliseconds. */
  now: number;
  /** Milliseconds since 1970; may jump. */
  wall: number;
}

export interface PeerState {
  run: PeerRun;
  /** The run is remembered: not before it has voted, since an older image of a disk has no vote. */
  isRemembered: boolean;
  /** It was told what this worker makes of its store. */
  isCompared: boolean;
  /** It finds nothing wrong with this worker's store. */
  hasCompared: boolean;
  /** The position of this worker's store that was last sent to the peer; -1 if none was. */
  toldPosition: number;
  /** Its boot count is out of range, so its messages are ignored. */
  distrusted: boolean;
  heardAt: number;
  clock: PeerClock;
  /** What it is sent of logs at once. */
  share: StreamShare;
  /** The own ring names it, or there is none yet. */
  isMember: boolean;
}

export interface ControllerState {
  /** Versions of the replicas' reports that this controller has seen. */
  reported: Map<number, number>;
  full: boolean;
  /** What it was told last of the store; '' if nothing. */
  toldOfStore: string;
  /** It accepts reports of rejected configuration. */
  takesConfiguration: boolean;
  /** The rejected kinds that were last reported to it, joined by commas; null before the first report. */
  reportedConfiguration: string | null;
}

export interface Self extends PrimaryIdentity {
  runId: string;
}

const seldomMs = 60_000;

export class Context {
  /** Returns the kinds of configuration that this worker rejects; null if it reports none. */
  rejectedConfiguration: (() => ConfigurationKind[]) | null = null;
  now = 0;
  wall = 0;
  /** Of all the time up to this step, that in which the process was awake. */
  awakeMs = 0;
  /**
   * Time of the step before: for the test build, which checks a lease before the read instead of after it.
   */
  earlier = 0;
  effects: Effect[] = [];
  ring: RingRecord | null = null;
  readonly replicas = new Map<number, Replica>();
  /** Connected peers. */
  readonly peers = new Map<WorkerId, PeerState>();
  readonly peerMemory = new PeerMemory();
  /** Cached by `newRecordOf`; reset to null when the ring changes or a peer connects. */
  writesScopedRecords: boolean | null = null;
  readonly peerClocks = new PeerClocks();
  readonly controllers = new Map<string, ControllerState>();
  readonly deleted = new Set<number>();
  /** The tables lag so far behind the logs that nothing new is taken, looked at in every tick. */
  lagging = false;
  /** Of entries that came into memory since that was looked at; Infinity asks for a count of all. */
  takenBytes = Infinity;
  leaving = false;
  /** What waits until writes are taken again, see `write-hold.ts`; null while they are. */
  heldWrites: (() => void)[] | null = null;
  /** What gives the right to answer reads here. */
  reads: ReadRight = 'lease';
  stopped = false;
  /** What waits to be sent to a peer. */
  queuedTo: (peer: WorkerId) => number = () => 0;
  /**
   * The addresses in the ring are those of this cluster. Of a store that comes from elsewhere, a copy, they
   * lead to the original until the own controller has spoken.
   */
  addressesKnown = false;
  /** Before this no fence is answered: grants that were forgotten at the restart may still run. */
  quietUntil = 0;
  /** Only grants for requests sent after this count: the clocks were found apart then. */
  leasesFrom = -Infinity;
  copyCounter = 0;
  /** Full copies that this worker is sending, of all partitions. */
  copiesSent = 0;
  private readonly loggedAt = new Map<string, number>();
  /** By what they tell. */
  private readonly unwritten = new Map<string, LogCommand>();
  readonly diskPressure = new DiskPressure(this);
  readonly rowCache: RowCache;
  readonly standing: StoreStanding;
  /** Leaders with something to hand out. */
  dirty: Replica[] = [];

  constructor(
    readonly self: Self,
    readonly clusterId: string,
    readonly limits: Limits,
    readonly checksum: Checksum,
    readonly measured = new Measurements(),
    position: () => number = () => 0,
  ) {
    this.rowCache = new RowCache(limits.knownRowsBytesMax);
    this.standing = new StoreStanding(this, position);
  }

  takeEffects(): Effect[] {
    const { effects } = this;
    this.effects = [];
    return effects;
  }

  emit(effect: Effect): void {
    this.effects.push(effect);
  }

  send(peer: WorkerId, message: PeerMessage): void {
    this.effects.push({ type: 'send', peer, message });
  }

  report(controller: string, report: WorkerReport): void {
    this.effects.push({ type: 'report', controller, report });
  }

  logEvent(message: string, fields: Record<string, string | number | boolean> = {}): void {
    this.effects.push({ type: 'note', message, fields });
  }

  answer(done: () => void): void {
    this.effects.push({ type: 'answer', done });
  }

  wantFlush(replica: Replica): void {
    if (replica.isDirty) return;
    replica.isDirty = true;
    if (this.dirty.length === 0) this.effects.push({ type: 'flush' });
    this.dirty.push(replica);
  }

  /** An entry is in memory from now on, and soon on the disk. */
  took(entry: Entry): void {
    this.takenBytes += entry.bytes.length;
    this.diskPressure.took(entry.bytes.length);
  }

  /** The store is put aside. */
  stop(reason: string, isKept: boolean): void {
    this.stopped = true;
    this.effects.push({ type: 'stop', reason, isKept });
  }

  replica(partition: number): Replica {
    let replica = this.replicas.get(partition);
    if (replica === undefined) {
      replica = newReplica(partition);
      this.replicas.set(partition, replica);
      this.deleted.delete(partition);
    }
    return replica;
  }

  isPartition(partition: number): boolean {
    return this.ring === null || partition < this.ring.partitionCount;
  }

  /** One that a ring or its replicas could follow; else it is refused, and that is told. */
  mayFollow(epoch: number, from: string): boolean {
    let known = this.ring?.epochCounter ?? 0;
    for (const { promisedEpoch } of this.replicas.values()) known = Math.max(known, promisedEpoch);
    return this.isPossible(epoch, known, from);
  }

  isPossible(epoch: number, known: number, from: string, wall = this.wall): boolean {
    if (isPossibleEpoch(epoch, known, wall)) return true;
    this.measured.impossibleEpochs += 1;
    this.logSeldom('impossible epoch refused', { from, epoch, known });
    return false;
  }

  /** For what others may cause as often as they like. */
  logSeldom(message: string, fields: Record<string, string | number | boolean>): void {
    if (this.now - (this.loggedAt.get(message) ?? -Infinity) < seldomMs) return;
    this.loggedAt.set(message, this.now);
    this.logEvent(message, fields);
  }

  changed(replica: Replica): void {
    replica.reportVersion += 1;
  }

  /**
   * Hands a command of one replica to the log's writer. A failure puts the replica's memory back to the disk.
   */
  persist(
    replica: Replica,
    command: LogCommand,
    after: { done: () => void; failed: (result: LogResult) => void },
  ): void {
    assert(!replica.stalled, 'a stalled replica issues nothing', { partition: replica.partition });
    replica.writesInFlight += 1;
    this.emit({
      type: 'log',
      command,
      done: (result) => {
        replica.writesInFlight -= 1;
        this.tried(result);
        if (result.status === 'done') {
          after.done();
        } else {
          if (result.status === 'refused') {
            this.logEvent('log refused a command', { command: command.type, reason: result.reason });
          }
          replica.stalled = true;
          after.failed(result);
        }
        if (replica.stalled && replica.writesInFlight === 0) {
          resetToDurable(replica);
          this.takenBytes = Infinity;
        }
      },
    });
  }

  /**
   * A command whose outcome nothing waits for. What the next start has to know is written once it can be.
   */
  submit(command: LogCommand, onDiskFull: () => void = () => undefined): void {
    const fact = factIn(command);
    const done = (result: LogResult) => {
      this.tried(result);
      this.unwritten.delete(fact);
      if (result.status !== 'full' && result.status !== 'locked') return;
      if (fact !== '') this.unwritten.set(fact, command);
      onDiskFull();
    };
    this.emit({ type: 'log', command, done });
  }

  /** To be called in every tick: the disk, or a lock on the file, did not let these in. */
  submitUnwritten(): void {
    if (this.unwritten.size === 0 || this.diskPressure.needsProbe) return;
    const commands = [...this.unwritten.values()];
    this.unwritten.clear();
    for (const command of commands) this.submit(command);
  }

  private tried({ status }: LogResult): void {
    if (status !== 'refused') this.diskPressure.tried(status);
  }
}

/** What the command tells the next start, of which the newest counts; '' if it does without it. */
function factIn(command: LogCommand): string {
  switch (command.type) {
    case 'peerRun':
      return `run of ${command.run.id} ${command.run.storeId}`;
    case 'lease':
    case 'ring':
    case 'home':
      return command.type;
    default:
      return '';
  }
}
