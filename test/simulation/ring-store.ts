/**
 * The simulated ring store: one linearizable document with compare-and-swap, subject to delays, conflicts,
 * outages and lost responses. After a timeout, the controller cannot tell whether its swap was applied. Every
 * ring is serialized in the production text format.
 */
import { formatRing, parseRing } from '../../core/ring/ring-json.js';
import type { RingMetadata } from '../../core/ring/ring-metadata.js';
import { isDataLossConfirmed, type PartitionRecord, type RingRecord } from '../../core/ring/ring-record.js';
import type { RingLoadOutcome, RingRevision, RingStore, RingUpdateOutcome } from '../../operator/ports.js';
import { EpochInvariants } from './checkers/epoch-invariants.js';
import { present } from './present.js';
import type { Coverage } from './coverage.js';
import type { SimulatedProcess } from './machine.js';
import type { Random } from './random.js';
import { SimulationFailure, type Scheduler } from './scheduler.js';

export interface RingStoreProfile {
  delayMs: number;
  /**
   * The probability that a swap has an unknown outcome. The request or the response is lost, equally often.
   */
  unknownChance: number;
  /** The probability that something other than a controller has modified the document before a swap. */
  conflictChance: number;
  /** The controller's request timeout, in milliseconds. */
  timeoutMs: number;
}

interface StoredDocument {
  text: string;
  notes: RingMetadata;
}

const backupsMax = 40;

export class SimulatedRingStore {
  /** Number of reads that have started. */
  loads = 0;
  private readonly lastRead = new WeakMap<SimulatedProcess, { text: string; record: RingRecord }>();
  record: RingRecord | null = null;
  /** Whether the document was rolled back and has not been recovered yet. */
  isRolledBack = false;
  readonly epochs = new EpochInvariants();
  private text = '';
  private notes: RingMetadata | null = null;
  /** Earlier versions of the document, oldest first. */
  private readonly backups: (StoredDocument & { version: number })[] = [];
  private revision = 0;
  unreachable = false;
  /** The latest configuration ever stored for each partition. */
  private latest: PartitionRecord[] = [];
  /** The range of epochs by which each swap has raised the epoch counter. */
  private readonly allocations: { process: SimulatedProcess; after: number; through: number }[] = [];

  constructor(
    private readonly scheduler: Scheduler,
    private readonly random: Random,
    private readonly coverage: Coverage,
    readonly profile: RingStoreProfile,
    private readonly onSwap: (before: RingRecord | null, after: RingRecord) => void,
  ) {}

  setUnreachable(unreachable: boolean): void {
    if (unreachable) this.coverage.count('ring store outage');
    this.unreachable = unreachable;
  }

  /** Deletes the document. */
  lose(): void {
    this.coverage.count('ring lost');
    this.record = null;
    this.notes = null;
    this.isRolledBack = false;
    this.revision += 1;
  }

  /** Deletes the document and its history, for total cluster loss. */
  destroyAll(): void {
    this.lose();
    this.latest = [];
    this.epochs.reset();
    this.backups.length = 0;
  }

  /**
   * Replaces the document with a random or the latest stale copy that `mayBe` accepts. Returns false if there
   * is none.
   */
  rollBack(mayBe: (copy: RingRecord) => boolean, which: 'any' | 'newest' = 'any'): boolean {
    const older = this.backups.filter(
      ({ version, text }) => version < (this.record?.version ?? 0) && mayBe(parseRing(text)),
    );
    if (older.length === 0) return false;
    this.coverage.count('ring rolled back');
    const { text, notes } = which === 'any' ? this.random.pick(older) : present(older.at(-1));
    this.text = text;
    this.notes = notes;
    this.record = parseRing(this.text);
    this.isRolledBack = true;
    this.revision += 1;
    return true;
  }

  get hasNotes(): boolean {
    return this.notes !== null && this.record !== null;
  }

  /** Returns the position that the document records for a local store, or 0 if it records none. */
  notedPosition(id: string, storeId: string): number {
    const stores = this.record === null || this.isRolledBack ? [] : (this.notes?.stores ?? []);
    return stores.find((store) => store.id === id && store.storeId === storeId)?.position ?? 0;
  }

  /**
   * Returns whether `ring` has the latest configuration of `partition`, or of all partitions if that is null.
   */
  isLatest(ring: RingRecord | null, partition: number | null = null): boolean {
    const isKnown = ({ epoch }: PartitionRecord, at: number) => epoch >= (this.latest[at]?.epoch ?? 0);
    return ring?.partitions.every((record, at) => (partition ?? at) !== at || isKnown(record, at)) === true;
  }

  /** Returns whether a swap by `process` allocated `epoch`, even if the response was lost. */
  isAllocatedBy(process: SimulatedProcess, epoch: number): boolean {
    return this.allocations.some(
      (one) => one.process === process && one.after < epoch && epoch <= one.through,
    );
  }

  /** Returns a snapshot of the document for `restore`. */
  image(): unknown {
    const { record, text, notes, latest } = this;
    return { record, text, notes, latest: [...latest] };
  }

  restore(image: unknown): void {
    Object.assign(this, image);
    this.epochs.reset();
    this.isRolledBack = false;
    this.backups.length = 0;
    this.revision += 1;
  }

  /** Returns the ring store interface for one controller process. */
  port(process: SimulatedProcess): RingStore {
    return {
      load: (done) => this.load(process, done),
      swap: (expected, record, notes, done) =>
        this.swap(process, expected, { text: formatRing(record), notes }, done),
    };
  }

  /** Returns the same object while the ring is unchanged, as the real stores do. */
  private parsed(process: SimulatedProcess, text: string): RingRecord {
    const last = this.lastRead.get(process);
    const record = last?.text === text ? last.record : parseRing(text);
    this.lastRead.set(process, { text, record });
    return record;
  }

  private delay(): number {
    return this.random.between(0.2, 2 * this.profile.delayMs);
  }

  private load(process: SimulatedProcess, done: (result: RingLoadOutcome) => void): void {
    this.loads += 1;
    this.scheduler.schedule(this.delay(), 'ring load', () => {
      if (this.unreachable) {
        process.later(this.profile.timeoutMs, 'ring load failed', () =>
          done({ status: 'failed', reason: 'no answer' }),
        );
        return;
      }
      const text = this.record === null ? null : this.text;
      const revision = String(this.revision);
      const { notes } = this;
      process.later(this.delay(), 'ring loaded', () => {
        if (text === null) done({ status: 'absent' });
        else
          done({
            status: 'loaded',
            record: this.parsed(process, text),
            notes: structuredClone(notes),
            revision,
          });
      });
    });
  }

  private swap(
    process: SimulatedProcess,
    expected: RingRevision | null,
    document: StoredDocument,
    done: (result: RingUpdateOutcome) => void,
  ): void {
    const arrives = !this.unreachable && !this.random.chance(this.profile.unknownChance / 2);
    const answerArrives = !this.random.chance(this.profile.unknownChance / 2);
    if (!arrives) this.answerUnknown(process, 'not done', done);
    // A request may still arrive after the controller has timed out.
    const lateMs = answerArrives ? 0 : this.random.between(0, 2 * this.profile.timeoutMs);
    if (!arrives) return;
    this.scheduler.schedule(this.delay() + lateMs, 'ring swap', () => {
      const after = this.record?.epochCounter ?? Infinity;
      const result = this.execute(expected, document);
      const through = this.record?.epochCounter ?? 0;
      if (through > after) this.allocations.push({ process, after, through });
      if (!answerArrives) return;
      if (this.unreachable) this.answerUnknown(process, 'done', done);
      else process.later(this.delay(), 'ring swapped', () => done(result));
    });
    if (!answerArrives) this.answerUnknown(process, 'done', done);
  }

  private answerUnknown(
    process: SimulatedProcess,
    canonicalLog: 'done' | 'not done',
    done: (result: RingUpdateOutcome) => void,
  ): void {
    this.coverage.count(`ring store unknown, ${canonicalLog}`);
    process.later(this.profile.timeoutMs, 'ring swap unknown', () =>
      done({ status: 'unknown', reason: 'no answer' }),
    );
  }

  /**
   * Checks that, even after ring loss, each configuration is based on the latest one, or on one with the same
   * voters, from which the next leader selection learns of later writes. A voter with a new disk counts as
   * the same: its old disk is gone, so that selection needs all other voters.
   */
  private check(before: RingRecord | null, after: RingRecord): void {
    this.latest = after.partitions.map((record, partition) => {
      if (isDataLossConfirmed(record)) return record;
      const latest = this.latest[partition] ?? record;
      const base = before?.partitions[partition] ?? record;
      const isUsed = before === null || record.epoch !== base.epoch;
      if (isUsed && base.epoch < latest.epoch && !hasSameWorkers(base, latest)) {
        const what = before === null ? 'recovered' : 'used as the base of a reconfiguration';
        throw new SimulationFailure(
          'ring store',
          `partition ${partition}: epoch ${base.epoch} was ${what}, but the latest epoch is ${latest.epoch}`,
        );
      }
      return record.epoch > latest.epoch ? record : latest;
    });
  }

  private execute(expected: RingRevision | null, { text, notes }: StoredDocument): RingUpdateOutcome {
    if (this.record !== null && this.random.chance(this.profile.conflictChance)) this.revision += 1;
    const current = this.record === null ? null : String(this.revision);
    if (current !== expected) {
      this.coverage.count('ring store conflict');
      return { status: 'conflict' };
    }
    const after = parseRing(text);
    const isRebuilt = this.record === null || after.version > this.record.version + 1;
    const before = isRebuilt ? null : this.record;
    this.check(before, after);
    if (isRebuilt) this.isRolledBack = false;
    const isSame = before?.version === after.version;
    if (isSame && text !== this.text)
      throw new SimulationFailure('ring store', 'two different rings have the same version');
    this.record = after;
    this.epochs.ringSwapped(after);
    this.text = text;
    this.notes = notes;
    this.backups.push({ version: after.version, text, notes });
    if (this.backups.length > backupsMax) this.backups.shift();
    this.revision += 1;
    this.scheduler.mix(after.version);
    // The ring's metadata is sometimes written without a new version.
    if (!isSame) this.onSwap(before, after);
    return { status: 'swapped', revision: String(this.revision) };
  }
}

function hasSameWorkers(a: PartitionRecord, b: PartitionRecord): boolean {
  return (
    a.voters.length === b.voters.length &&
    a.voters.every(({ id }) => b.voters.some((voter) => voter.id === id))
  );
}
