/**
 * Test harness for a single worker whose disk, peers and controller are scripted by the test. Log commands
 * stay pending until the test completes them, sent messages are recorded unencoded, and time advances only
 * when the test advances it.
 */
import type { ConfigurationKind } from '../../../core/protocol/model/configuration-kind.js';
import { assert } from '../../../core/assert.js';
import { defaultLimits, type Limits } from '../../../core/limits.js';
import type { ControlRequestOf, WorkerReportOf } from '../../../core/protocol/messages/control-message.js';
import {
  decodeLogEntryChanges,
  readEntryTransactionResult,
} from '../../../core/protocol/wire/log-entry-changes.js';
import { decodeEntryContent, type Entry } from '../../../core/protocol/wire/log-entry.js';
import { idempotencyLookupId } from '../../../core/protocol/model/idempotency.js';
import type {
  LogWriterCommand,
  LogWriterResult,
  RecoveredReplica,
} from '../../../core/protocol/messages/log-writer-command.js';
import type { ReadOutcome, Row, Version, WriteOutcome } from '../../../core/protocol/model/operation.js';
import type { PartitionRangeRead, TableRangeResult } from '../../../core/protocol/messages/range-read.js';
import type { PeerMessage, PeerMessageOf } from '../../../core/protocol/messages/peer-message.js';
import type { ReadMode } from '../../../core/replication/primary/read-lease.js';
import type { TableCleanup } from '../../../core/replication/state/replica-effect.js';
import type { DiskSpace } from '../../../core/replication/state/disk-pressure.js';
import type { Replica } from '../../../core/replication/state/replica.js';
import { encodeRing } from '../../../core/protocol/wire/ring-codec.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';
import type { PartitionRecord, RingRecord, WorkerId } from '../../../core/ring/ring-record.js';
import { checksum } from '../../../platform/checksum.js';
import type { PolicyStore, IdempotencyRecord, KeyValueTable } from '../../../node/ports.js';
import { scanJobs } from '../../support/scan-jobs.js';
import { readModelRange, readModelDeadlines } from '../../simulation/storage/model-range.js';
import { Worker } from '../../../node/replica/worker.js';
import { emptyReplica } from './empty-replica.js';
import { entry, put } from './sample-entries.js';
import { memberAt, voters } from './sample-members.js';

export { entry, put, voters };

/** Default limits for tests: committed entries are applied on the next tick. */
const testLimits = { ...defaultLimits, applyDelayMs: 1 };

const text = new TextEncoder();
const textOf = new TextDecoder();

export interface AppendOptions {
  epoch: number;
  previousSeq: number;
  commitSeq: number;
  entries?: Entry[];
}

export interface ScriptedOptions {
  /** Whether a controller has already validated the local store, making it eligible to vote. */
  isCompared?: boolean;
  reads?: ReadMode;
  access?: PolicyStore;
}

/** Worker `a` with one replica of partition 0, connected to the scripted peers `b` and `c`. */
export class ScriptedWorker {
  now = 10_000;
  /**
   * Time the host spent suspended, in milliseconds. It advances the wall clock but not the monotonic clock.
   */
  suspendedMs = 0;
  readonly worker: Worker;
  readonly sent: { to: WorkerId; message: PeerMessage }[] = [];
  readonly applied: Entry[] = [];
  /** Number of bytes queued for sending, by peer. */
  readonly queued: Record<WorkerId, number> = {};
  /** Maximum number of entries per table transaction. Larger transactions fail with `full`. */
  tableCapacity = Infinity;
  /** Number of entries in each transaction submitted to the table. */
  readonly transactions: number[] = [];
  /** Number of key lookups in the table. */
  lookups = 0;
  readonly rows = new Map<string, Row>();
  private readonly replies = new Map<string, IdempotencyRecord>();
  private tableSeq = 0;
  readonly stops: string[] = [];
  readonly deletedQuarantined: number[] = [];
  readonly storeReports: WorkerReportOf<'store'>[] = [];
  readonly fenced: WorkerReportOf<'fenced'>[] = [];
  /** Access policy versions reported to controllers. */
  readonly reportedPolicyVersions: number[] = [];
  readonly rejectedConfiguration: ConfigurationKind[] = [];
  readonly configurationReports: ConfigurationKind[][] = [];
  readonly marks: WorkerReportOf<'consistentCut'>[] = [];
  readonly restores: WorkerReportOf<'restore'>[] = [];
  restoreRequests = 0;
  readonly heartbeats: { at: number; report: WorkerReportOf<'heartbeat'> }[] = [];
  readonly dropped: number[] = [];
  cleanup: TableCleanup | null = null;
  idempotencyBytes = 0;
  copiesOpened = 0;
  /** The pending reads of the log file. */
  readonly logReads: { fromSeq: number; done: (entries: Entry[]) => void }[] = [];
  readonly checkpoints: ((synced: { partition: number; seq: number }[]) => void)[] = [];
  private readonly log: { commands: LogWriterCommand[]; done: (results: LogWriterResult[]) => void }[] = [];
  private deferred: (() => void)[] = [];
  private ringVersion = 0;

  constructor(
    recovered: Partial<RecoveredReplica> = {},
    limits: Partial<Limits> = {},
    { isCompared = true, reads = 'lease', access }: ScriptedOptions = {},
  ) {
    this.worker = new Worker({
      reads,
      access,
      rejectedConfiguration: () => [...this.rejectedConfiguration],
      id: 'a',
      clusterId: 'test',
      deploymentId: '',
      bootId: 'run',
      limits: { ...testLimits, ...limits },
      checksum,
      recovered: {
        storeId: 'store-a',
        bootCount: 1,
        leaseMs: defaultLimits.readLeaseDurationMs,
        ring: null,
        home: '',
        runs: [{ bootCount: 1, bootId: 'run', startPosition: 0 }],
        peerBoots: [],
        replicas: [{ ...emptyReplica(), ...recovered }],
      },
      clock: { now: () => this.now, wall: () => 1_700_000_000_000 + this.now + this.suspendedMs },
      log: {
        submit: (commands, done) => this.log.push({ commands, done }),
        read: (_partition, fromSeq, _maxBytes, done) => this.logReads.push({ fromSeq, done }),
        position: 0,
      },
      table: this.table(),
      peers: { send: (to, message) => this.sent.push({ to, message }), connect: () => undefined },
      queuedTo: (peer) => this.queued[peer] ?? 0,
      controllers: {
        send: (_controller, report) => {
          if (report.type === 'heartbeat') this.heartbeats.push({ at: this.now, report });
          if (report.type === 'store') this.storeReports.push(report);
          if (report.type === 'fenced') this.fenced.push(report);
          if (report.type === 'access') this.reportedPolicyVersions.push(report.version);
          if (report.type === 'configuration') this.configurationReports.push(report.rejected);
          if (report.type === 'consistentCut') this.marks.push(report);
          if (report.type === 'restore') this.restores.push(report);
        },
      },
      restorer: {
        advance: () => {
          this.restoreRequests += 1;
          return { failed: '', found: null, made: null };
        },
      },
      defer: (run) => this.deferred.push(run),
      observe: () => undefined,
      deleteQuarantined: (number) => this.deletedQuarantined.push(number),
      stop: (reason, isRetained) => this.stops.push(isRetained ? `${reason} (kept)` : reason),
    });
    this.worker.start();
    if (isCompared) this.compared('');
    for (const { id, storeId } of voters.slice(1)) {
      this.worker.peerConnected({ id, storeId, bootCount: 1, bootId: 'run' });
    }
    this.settle();
  }

  /** Delivers the controller's `compared` message. `distrustReason` is the reason to suspect a stale disk, if any. */
  compared(distrustReason: string): void {
    const run = { storeId: 'store-a', bootId: 'run' };
    this.worker.controllerRequest('c', {
      type: 'compared',
      ...run,
      distrustReason,
    });
  }

  private table(): KeyValueTable {
    return {
      get: (_partition, key, headOnly) => {
        const row = this.lookUp(key);
        return row !== null && headOnly === true ? { ...row, value: new Uint8Array(0) } : row;
      },
      has: (_partition, key) => this.lookUp(key) !== null,
      readDeadlines: (_partition, read) =>
        readModelDeadlines(
          [...this.rows].map(([key, { metadata }]) => ({ key: Buffer.from(key), metadata })),
          read,
        ),
      readJobs: (_partition, read) => read(scanJobs(this.rows)),
      valueBytes: (_partition, key) => this.lookUp(key)?.value.length ?? 0,
      readRange: (_partitions, read) => this.rangeOf(read),
      getIdempotencyRecord: (_partition, recordId) => this.replies.get(idempotencyLookupId(recordId)) ?? null,
      apply: (batches, _settings, done) => {
        const entries = batches.flatMap((batch) => batch.entries);
        this.transactions.push(entries.length);
        if (entries.length > this.tableCapacity) {
          this.deferred.push(() => done('full'));
          return;
        }
        this.applied.push(...entries);
        this.deferred.push(() => {
          for (const applied of entries) this.show(applied);
          done('applied');
        });
      },
      checkpoint: (done) => this.checkpoints.push(done),
      openSnapshot: (_partition, done) => {
        this.copiesOpened += 1;
        const handle = this.copiesOpened;
        this.deferred.push(() => done({ handle, atSeq: this.replica.log.appliedSeq }));
      },
      readSnapshot: (_handle, _bytesMax, done) => {
        this.deferred.push(() => done({ rows: new Uint8Array(10), last: false }));
      },
      closeSnapshot: () => undefined,
      stage: (_partition, _stage, done) => this.deferred.push(() => done('staged')),
      installSnapshot: () => undefined,
      cleanUp: (cleanup, done) => {
        this.cleanup = cleanup;
        done(this.idempotencyBytes);
      },
      drop: (partition, done) => {
        this.dropped.push(partition);
        this.deferred.push(done);
      },
    };
  }

  private lookUp(key: Uint8Array): Row | null {
    this.lookups += 1;
    return this.rows.get(textOf.decode(key)) ?? null;
  }

  private rangeOf(read: PartitionRangeRead): TableRangeResult | 'corrupt' {
    const rows = [...this.rows].map(([key, { version, contentType, value, metadata }]) => {
      const row = {
        key: new TextEncoder().encode(key),
        ...version,
        contentType,
        value,
        metadata,
        corrupt: false,
      };
      return [key, row] as const;
    });
    return readModelRange([{ rows: new Map(rows), appliedSeq: this.tableSeq }], read);
  }

  private show(applied: Entry): void {
    this.tableSeq = applied.seq;
    const content = decodeEntryContent(applied);
    const result = Buffer.from(readEntryTransactionResult(applied)).toString('latin1');
    this.replies.set(idempotencyLookupId(content.idempotencyKey), { ...content, kind: 'put', result });
    for (const { kind, key, version, contentType, value, metadata } of decodeLogEntryChanges(applied)) {
      const before = this.rows.get(textOf.decode(key));
      if (kind === 'put') this.rows.set(textOf.decode(key), { version, contentType, value, metadata });
      else if (kind === 'renew' && before !== undefined)
        this.rows.set(textOf.decode(key), { ...before, metadata });
      else this.rows.delete(textOf.decode(key));
    }
  }

  get replica(): Replica {
    const [replica] = this.worker.inspect();
    assert(replica !== undefined, 'the worker has its replica');
    return replica;
  }

  /** Returns the types of the pending log commands, in order. */
  waiting(): LogWriterCommand['type'][] {
    return this.log.flatMap(({ commands }) => commands.map(({ type }) => type));
  }

  /** Completes all pending log commands with `status`. */
  completeLogCommands(status: 'done' | 'full' | 'locked' = 'done'): void {
    for (const { commands, done } of this.log.splice(0)) done(commands.map(() => ({ status })));
  }

  /** Runs the callbacks deferred to the end of the event loop iteration. */
  endTick(): void {
    for (const run of this.deferred.splice(0)) run();
  }

  /** Completes log commands and runs deferred callbacks for enough rounds to drain both. */
  settle(): void {
    for (let round = 0; round < 20; round += 1) {
      this.completeLogCommands();
      this.endTick();
    }
  }

  pass(ms: number): void {
    for (let passed = 0; passed < ms; passed += defaultLimits.tickIntervalMs) {
      this.now += defaultLimits.tickIntervalMs;
      this.worker.tick();
    }
  }

  /** Removes and returns the messages of one type that were sent to a peer. */
  take<T extends PeerMessage['type']>(to: WorkerId, type: T): PeerMessageOf<T>[] {
    const found: PeerMessageOf<T>[] = [];
    for (let index = this.sent.length - 1; index >= 0; index -= 1) {
      const item = this.sent[index];
      if (item?.to !== to || item.message.type !== type) continue;
      found.unshift(item.message as PeerMessageOf<T>);
      this.sent.splice(index, 1);
    }
    return found;
  }

  appendMessage({ epoch, previousSeq, commitSeq, entries = [] }: AppendOptions): PeerMessageOf<'append'> {
    const head = { type: 'append', partition: 0, epoch, previousSeq, commitSeq, allSeq: 0 } as const;
    const bytes = entries.map((found) => found.bytes);
    return { ...head, round: 1, sentAt: this.now, wantsLease: true, entries: bytes };
  }

  ackMessage(epoch: number, durableSeq: number, round = 0): PeerMessageOf<'ack'> {
    return { type: 'ack', partition: 0, epoch, round, sentAt: this.now, leaseMs: 0, durableSeq };
  }

  /** Builds the message in which a peer reports its log state to the leader of `epoch`. */
  reportMessage(epoch: number, log: Partial<PeerMessageOf<'report'>>): PeerMessageOf<'report'> {
    const positions = { syncedEpoch: 0, epochStarts: [], baseSeq: 0, lastSeq: 0, appliedSeq: 0 };
    return { type: 'report', partition: 0, epoch, ...positions, wantsSnapshot: false, staged: null, ...log };
  }

  /** Reports a disk measurement. Defaults to a 1 TB disk with no free pages inside the files. */
  diskMeasured(space: Partial<DiskSpace> & { freeBytes: number }): void {
    const inFiles = { emptyInTableBytes: 0, emptyInLogBytes: 0, keptInLogBytes: 0, quarantined: [] };
    this.worker.diskMeasured({ totalBytes: 1e12, ...inFiles, ...space });
  }

  from(peer: WorkerId, ...messages: PeerMessage[]): void {
    this.worker.peerMessages(peer, messages);
  }

  write(key: string, value = text.encode('value')): WriteOutcome[] {
    const outcomes: WriteOutcome[] = [];
    this.worker.write(0, 0, { ...put(key), value }, (outcome) => outcomes.push(outcome));
    return outcomes;
  }

  remove(key: string): WriteOutcome[] {
    const outcomes: WriteOutcome[] = [];
    const operation = { ...put(key), type: 'delete', value: new Uint8Array(0) } as const;
    this.worker.write(0, 0, operation, (outcome) => outcomes.push(outcome));
    return outcomes;
  }

  /** Starts a linearizable read and returns the array that receives its outcome. */
  startRead(key: string): ReadOutcome[] {
    const outcomes: ReadOutcome[] = [];
    const operation = { key: text.encode(key), consistency: 'linearizable', minVersion: null } as const;
    this.worker.read(0, 0, { ...operation, headOnly: false }, (outcome) => outcomes.push(outcome));
    return outcomes;
  }

  /** Like `startRead`, but also has follower `b` confirm the read. */
  read(key: string): ReadOutcome[] {
    const outcomes = this.startRead(key);
    this.endTick();
    const round = this.take('b', 'append').at(-1)?.round ?? 0;
    const { epoch = 0 } = this.replica.leader ?? {};
    this.from('b', this.ackMessage(epoch, this.replica.log.durable.lastSeq, round));
    return outcomes;
  }

  /** Starts a read that any replica can serve locally and returns the array that receives its outcome. */
  readHere(key: string, minVersion: Version | null = null): ReadOutcome[] {
    const outcomes: ReadOutcome[] = [];
    const consistency = minVersion === null ? 'eventual' : 'linearizable';
    const operation = { key: text.encode(key), consistency, minVersion, headOnly: false } as const;
    this.worker.read(0, 0, operation, (outcome) => outcomes.push(outcome));
    this.endTick();
    return outcomes;
  }

  /** Makes the worker the primary of `epoch`, with both followers in sync. */
  serve(epoch: number): void {
    this.lead(epoch);
    this.publish({ epoch });
    this.settle();
    this.sent.length = 0;
  }

  /**
   * Makes the worker the leader of `epoch`, acknowledged by both followers but not yet confirmed by the ring.
   */
  lead(epoch: number, newVoters = voters): void {
    this.fence(epoch);
    const { syncedEpoch, lastSeq } = this.replica.log.durable;
    const items: ControlRequestOf<'lead'>['items'] = [
      { partition: 0, syncedEpoch, lastSeq, voters: newVoters },
    ];
    this.worker.controllerRequest('controller', {
      type: 'lead',
      requestId: 2,
      epoch,
      storeId: 'store-a',
      items,
    });
    this.settle();
    for (const { id } of voters.slice(1)) this.from(id, this.ackMessage(epoch, lastSeq));
  }

  fence(epoch: number): void {
    const { ringVersion } = this;
    const head = { type: 'fence', requestId: 1, ringVersion } as const;
    this.worker.controllerRequest('controller', { ...head, epoch, partitions: [0] });
    this.settle();
  }

  publish(changed: Partial<PartitionRecord> & { epoch: number }): void {
    this.ringVersion += 1;
    const primary = { id: 'a', storeId: 'store-a', bootCount: 1 };
    const record: PartitionRecord = { attempt: changed.epoch, primary, voters, learners: [], ...changed };
    const ring: RingRecord = {
      formatVersion: oldestDataFormat,
      clusterId: 'test',
      version: this.ringVersion,
      epochCounter: 100,
      partitionCount: 1,
      replicationFactor: 3,
      members: Object.fromEntries([...voters, ...record.voters].map(({ id }) => [id, memberAt(id)])),
      partitions: [record],
    };
    this.worker.controllerRequest('controller', { type: 'ring', payload: encodeRing(ring) });
  }
}
