/**
 * What a controller knows of every worker's store, to tell a disk from an older image of itself: its newest
 * run, and how far its log had come. It stands beside the ring record too, for the next controller. A store
 * gets its vote once it was compared with all of this by a controller that has read the document since it was
 * opened.
 */
import type { WorkerReportOf } from '../../protocol/control-message.js';
import type { Emit } from '../control-event.js';
import { doubtByRuns, retiringPrefix } from '../../protocol/store-runs.js';
import { lossesMax } from '../../ring/ring-notes.js';
import type { AcceptedLoss, KnownStore, RingNotes } from '../../ring/ring-notes.js';
import { fenceQuorum, hasIdentity, isLossAccepted, isNamedIn } from '../../ring/ring-record.js';
import type { PartitionRecord, RingRecord } from '../../ring/ring-record.js';
import { holds } from '../../rules.js';
import { isCompared } from './worker-directory.js';
import type { WorkerDirectory, WorkerFacts } from './worker-directory.js';

type StoreReport = WorkerReportOf<'store'>;

/** Of one worker: the ones seen last. */
const storesMax = 4;
const saveEveryMs = 60_000;

export class StoreRegister {
  private stores: KnownStore[] = [];
  private homes: string[] = [];
  /** They stand in the document. */
  private knowsHomes = false;
  /** New with each ring that is made or rebuilt, and in each new home. '' until a change was written. */
  life = '';
  /** By partition. */
  private readonly losses = new Map<number, AcceptedLoss>();
  private epochsAbove = 0;
  private isSaved = true;
  private savedAt = -Infinity;

  constructor(
    private readonly controller: string,
    private readonly home: string,
    private readonly workers: WorkerDirectory,
    private readonly emit: Emit,
  ) {}

  /** The document was read or written: what stands beside it counts as if it had been heard. */
  inherit(notes: RingNotes | null): void {
    this.life = notes?.life ?? this.life;
    this.epochsAbove = notes?.epochsAbove ?? this.epochsAbove;
    this.knowsHomes ||= notes !== null;
    for (const loss of notes?.losses ?? []) this.losses.set(loss.partition, loss);
    for (const home of notes?.homes ?? []) if (!this.homes.includes(home)) this.homes.push(home);
    for (const store of notes?.stores ?? []) {
      const known = this.find(store.id, store.storeId);
      if (known === undefined || isNewer(store, known)) this.remember(store);
    }
  }

  /** Of a ring that is made or rebuilt from stores that had these homes. */
  beginLife(homes: readonly string[], epochsAbove: number): void {
    this.life = '';
    this.epochsAbove = epochsAbove;
    for (const home of homes) if (!this.homes.includes(home)) this.homes.unshift(home);
  }

  /** To be written with the next change of the record. */
  notes({ version, partitions }: RingRecord): RingNotes {
    partitions.forEach((partition, index) => this.noteLoss(index, partition));
    const isNewHome = this.home !== '' && !this.homes.includes(this.home);
    if (isNewHome) this.homes.push(this.home);
    if (isNewHome || this.life === '') this.life = `${this.controller}-${version}`;
    const stores = this.stores.map((store) => ({ ...store }));
    const { life, epochsAbove } = this;
    const notes = { life, epochsAbove, homes: [...this.homes], stores };
    return this.hasLoss ? { ...notes, losses: [...this.losses.values()].slice(-lossesMax) } : notes;
  }

  /** With the very change by which a person accepts it: later the partition has newer attempts. */
  private noteLoss(partition: number, record: PartitionRecord): void {
    const code = record.primary.storeId;
    if (isLossAccepted(record) && this.losses.get(partition)?.code !== code)
      this.losses.set(partition, { partition, code, epoch: record.attempt });
  }

  /** Grows with each loss: what was backed up before does not lead to what there is now. */
  get branch(): number {
    return [...this.losses.values()].reduce((sum, { epoch }) => sum + epoch + 1, 0);
  }

  get hasLoss(): boolean {
    return this.losses.size > 0;
  }

  saved(now: number): void {
    this.knowsHomes = true;
    this.isSaved = true;
    this.savedAt = now;
  }

  isDue(now: number): boolean {
    return !this.isSaved && now - this.savedAt >= saveEveryMs;
  }

  /** Answers whether the document has to be read before the store can be compared. */
  heard(facts: WorkerFacts, report: StoreReport, now: number): boolean {
    const before = facts.store;
    const isFirst = before?.report.runId !== report.runId;
    // Within a run it only grows, and a vote that was given stays: this one was overtaken.
    const hadVote = before?.report.votes === true && !report.votes;
    if (!isFirst && (report.position < before.report.position || hadVote)) return false;
    const isRetiring = report.doubt.startsWith(retiringPrefix);
    const doubt = isRetiring ? '' : report.doubt;
    facts.store = { report: { ...report, doubt }, heardAt: isFirst ? now : before.heardAt };
    if (isRetiring) facts.retirement = report.doubt.slice(retiringPrefix.length);
    if (doubt !== '') facts.doubt = doubt;
    if (report.votes) this.rememberReported(facts.id, report);
    return isFirst && !report.votes;
  }

  private rememberReported(id: string, { storeId, bootCount, runId, position }: StoreReport): void {
    this.remember({ id, storeId, bootCount, runId, position });
  }

  /**
   * Tells stores that have no vote yet whether they get it. `readAt`: when the reading of the document began
   * that `record` is known by.
   */
  compare(record: RingRecord, readAt: number): void {
    this.believeWhatIsLeft(record);
    for (const facts of this.workers.all()) {
      const { store } = facts;
      facts.isOfAnotherCluster = store !== null && this.isOfAnotherCluster(facts, store.report, record);
      if (store === null || store.report.votes || store.report.doubt !== '' || readAt < store.heardAt)
        continue;
      // What it holds is not known yet.
      if (!facts.complete && this.isStranger(facts.id, facts.storeId, record)) continue;
      // Who was added after an older copy of the document was made looks the same.
      if (this.isLeftOver(facts, record) && !isConfirmedByVoters(record, this.workers)) continue;
      if (facts.doubt === '') {
        facts.doubt = this.doubtOf(facts, store.report, record);
        if (facts.doubt === '') this.rememberReported(facts.id, store.report);
        else this.logEvent('store has no vote', { worker: facts.id, reason: facts.doubt });
      }
      const { storeId, runId } = store.report;
      const isOfAnotherCluster = this.isOfAnotherCluster(facts, store.report, record);
      facts.isOfAnotherCluster = isOfAnotherCluster;
      const losses = [...this.losses.values()].slice(-lossesMax);
      const request = {
        type: 'compared',
        storeId,
        runId,
        doubt: facts.doubt,
        isOfAnotherCluster,
        losses,
      } as const;
      this.emit({ type: 'send', worker: facts.id, via: null, request });
    }
  }

  /**
   * Where a loss was accepted, the disks that are there are the newest, whatever was heard of them before:
   * all are told to take them for that.
   */
  private believeWhatIsLeft({ partitions }: RingRecord): void {
    const named = partitions.filter(isLossAccepted).flatMap(({ voters }) => voters);
    const stores = this.workers.all().flatMap((facts) => {
      const { id, store, doubt } = facts;
      if (store === null || doubt === '' || !hasIdentity(named, { id, storeId: facts.storeId })) return [];
      const { storeId, bootCount, runId, position } = store.report;
      this.remember({ id, storeId, bootCount, runId, position });
      if (store.report.doubt === '') facts.doubt = '';
      return [{ id, storeId, bootCount, runId, position }];
    });
    if (stores.length === 0) return;
    for (const { id, store } of this.workers.all()) {
      if (store !== null)
        this.emit({ type: 'send', worker: id, via: null, request: { type: 'believe', stores } });
    }
  }

  /** Why the store cannot be what it says; '' if all fits. */
  private doubtOf(facts: WorkerFacts, report: StoreReport, record: RingRecord): string {
    const { id } = facts;
    const { storeId, home, runs } = report;
    if (!this.isOurs(home)) return 'it belongs to a copy of this cluster';
    if (home !== '' && home !== this.home && !this.homes.includes(home)) this.homes.unshift(home);
    const known = this.find(id, storeId);
    if (this.isLeftOver(facts, record)) return 'it was left over from an earlier cluster';
    return known === undefined ? '' : doubtByRuns(known, runs);
  }

  /** Nobody knows the store, and it has served before this ring, or in a newer one. */
  private isLeftOver({ id, storeId, ringVersion, replicas }: WorkerFacts, record: RingRecord): boolean {
    const synced = Math.max(0, ...[...replicas.values()].map(({ syncedEpoch }) => syncedEpoch));
    const isEarlier = synced > 0 && synced <= this.epochsAbove;
    return (isEarlier || ringVersion > record.version) && this.isStranger(id, storeId, record);
  }

  private isStranger(id: string, storeId: string, record: RingRecord): boolean {
    return this.find(id, storeId) === undefined && !isNamedIn(record, { id, storeId });
  }

  /** No other store of this cluster need have what it holds. */
  private isOfAnotherCluster(
    { id, doubt }: WorkerFacts,
    { storeId, home }: StoreReport,
    record: RingRecord,
  ): boolean {
    return doubt !== '' && (!this.isOurs(home) || this.isStranger(id, storeId, record));
  }

  /** Accepts any home if the list of homes was lost with the ring's metadata. */
  private isOurs(home: string): boolean {
    if (!this.knowsHomes || !holds('vote-needs-known-home')) return true;
    return home === '' || home === this.home || this.homes.includes(home);
  }

  /**
   * What the worker holds can show that the document is out of date: its store is named there, and did not
   * serve a copy of the cluster meanwhile.
   */
  isProof({ id, storeId, runId, store }: WorkerFacts, record: RingRecord): boolean {
    if (!isNamedIn(record, { id, storeId })) return false;
    // A worker that is reachable only through a relay sends neither heartbeats nor store reports.
    if (runId === '') return true;
    return store !== null && this.isOurs(store.report.home);
  }

  private find(id: string, storeId: string): KnownStore | undefined {
    return this.stores.find((store) => store.id === id && store.storeId === storeId);
  }

  private remember(store: KnownStore): void {
    const others = this.stores.filter(({ id, storeId }) => id !== store.id || storeId !== store.storeId);
    const surplus = others.filter(({ id }) => id === store.id).slice(0, 1 - storesMax);
    this.stores = [...others.filter((other) => !surplus.includes(other)), store];
    this.isSaved = false;
  }

  private logEvent(message: string, fields: Record<string, string>): void {
    this.emit({ type: 'note', message, fields });
  }
}

/** Of each partition so many voters were heard that one would know of a newer configuration. */
function isConfirmedByVoters(record: RingRecord, workers: WorkerDirectory): boolean {
  return record.partitions.every(({ voters }) => {
    const heard = voters.filter((voter) => isCompared(workers.get(voter.id), voter));
    return heard.length >= fenceQuorum(voters.length);
  });
}

function isNewer(store: KnownStore, known: KnownStore): boolean {
  return (
    store.bootCount > known.bootCount || (store.runId === known.runId && store.position > known.position)
  );
}
