/**
 * Recovers the ring from the workers when the persisted ring is missing or outdated but the workers have
 * data. It requests each worker's latest stored ring, and the promises that its replicas have made since.
 */
import type { WorkerReportOf } from '../../protocol/messages/control-message.js';
import { WireError } from '../../protocol/wire/wire.js';
import { decodeRing } from '../../protocol/wire/ring-codec.js';
import { highestRingCounter, isEpochInRange } from '../../ring/epoch-bounds.js';
import type { RingRecord, WorkerId } from '../../ring/ring-record.js';
import type { ClusterTopology, HighestReportedCounters } from './ring-bootstrap.js';
import type { EffectEmitter } from '../control-event.js';
import type { WorkerDirectory, WorkerRecord } from '../workers/worker-directory.js';
import {
  matchesDataLossToken,
  applyConfirmedDataLoss,
  type UnconfirmedDataLoss,
} from '../planning/unsafe-recovery.js';
import { findRingRecoveryDataLoss } from './unsafe-ring-recovery.js';
import { planRingRecovery, type RingRecoveryPlan, type RingRecoveryResponse } from './plan-ring-recovery.js';

export type RecoveryStep =
  | { type: 'wait'; awaited: string }
  /**
   * Adopt this ring. Its version and epoch counter are the highest seen anywhere. `homes` lists the previous
   * deployment IDs of its stores, and `accepted` is the confirmed data loss, if any.
   */
  | { type: 'adopt'; record: RingRecord; homes: string[]; accepted: UnconfirmedDataLoss | null };

export interface RecoveryOptions {
  shape: ClusterTopology;
  home: string;
  replacementDelayMs: number;
  /** Returns the token that confirms data loss, or '' if none is set. */
  acceptedLoss: () => string;
}

interface Answer extends Pick<RingRecoveryResponse, 'id' | 'storeId' | 'ring'> {
  highestEpoch: number;
  /** Number of complete reports received before this response. Only a later one has the current promises. */
  reportsBefore: number;
  replicas: RingRecoveryResponse['replicas'] | null;
}

const askAgainMs = 1_000;

export class RingRecovery {
  private readonly answers = new Map<WorkerId, Answer>();
  private askedAt = -Infinity;
  private unreadable = '';
  private since: number | null = null;
  /** The data loss that an administrator can confirm. Null if nothing is missing or it may still return. */
  loss: UnconfirmedDataLoss | null = null;

  constructor(
    private readonly own: RecoveryOptions,
    private readonly workers: WorkerDirectory,
    /** Unique per recovery, because responses are valid for only one loss of the ring. */
    private readonly requestId: number,
    private readonly emit: EffectEmitter,
  ) {}

  get isUnderWay(): boolean {
    return this.answers.size > 0;
  }

  answered(worker: WorkerId, reply: WorkerReportOf<'ringReply'>): void {
    const { requestId, storeId, highestEpoch, payload } = reply;
    if (requestId !== this.requestId || this.answers.get(worker)?.storeId === storeId) return;
    const reportsBefore = this.workers.get(worker)?.completeReports ?? 0;
    try {
      const ring = payload === null ? null : decodeRing(payload);
      const isOwn = ring?.clusterId === this.own.shape.clusterId && isPossible(highestRingCounter(ring));
      const epoch = isPossible(highestEpoch) ? highestEpoch : 0;
      const answer = { id: worker, storeId, highestEpoch: epoch, reportsBefore, replicas: null };
      this.answers.set(worker, { ...answer, ring: isOwn ? ring : null });
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.unreadable = `${worker} holds a ring that cannot be read: ${error.message}`;
    }
  }

  /**
   * Returns the next recovery step.
   *
   * @param outdated - The outdated copy in the ring store, or null if the ring is missing.
   * @param seen - The highest version and epoch in any worker report.
   */
  step(outdated: RingRecord | null, seen: HighestReportedCounters, now: number): RecoveryStep {
    const expected = this.workers.all().filter((facts) => facts.expected !== null);
    for (const answer of this.answers.values()) this.takeReplicas(answer);
    this.ask(
      expected.filter((facts) => !this.isTold(facts)),
      now,
    );
    if (this.unreadable !== '') return { type: 'wait', awaited: this.unreadable };
    const holders = [...this.answers.values()].flatMap((answer) => this.holderOf(answer));
    const ids = expected.map(({ id }) => id);
    const { home } = this.own;
    const adoption = planRingRecovery({ holders, expected: ids, home, outdated });
    const { ring, missing, homes } = adoption;
    this.loss = this.lossIn(adoption, now);
    const { loss } = this;
    const accepted = loss !== null && matchesDataLossToken(loss, this.own.acceptedLoss()) ? loss : null;
    if (missing.length > 0 && accepted === null) return { type: 'wait', awaited: sentence(missing) };
    if (ring === null) return this.withoutRing();
    const begun = accepted === null ? ring : (applyConfirmedDataLoss(ring, accepted) ?? ring);
    return { type: 'adopt', record: this.adopted(begun, outdated, seen), homes, accepted };
  }

  private lossIn(adoption: RingRecoveryPlan, now: number): UnconfirmedDataLoss | null {
    this.since ??= now;
    const { workers, since } = this;
    const { replacementDelayMs } = this.own;
    return findRingRecoveryDataLoss(adoption, { workers, now, since, replacementDelayMs });
  }

  /** Converts a response to a `RingRecoveryResponse`. The result is empty until its store and replicas are reported. */
  private holderOf({ id, storeId, ring, replicas }: Answer): RingRecoveryResponse[] {
    const facts = this.workers.get(id);
    if (replicas === null || facts?.storeId !== storeId || facts.store === null) return [];
    const { home } = facts.store.report;
    return [{ id, storeId, ring, replicas, home, isDoubted: facts.doubt !== '' }];
  }

  private isTold({ id }: WorkerRecord): boolean {
    const answer = this.answers.get(id);
    return answer !== undefined && this.holderOf(answer).length > 0;
  }

  /**
   * Takes a snapshot of the worker's replicas. Later promises cannot matter, as there is no ring to commit
   * to.
   */
  private takeReplicas(answer: Answer): void {
    const facts = this.workers.get(answer.id);
    if (answer.replicas !== null || facts?.storeId !== answer.storeId || !facts.complete) return;
    if (facts.completeReports > answer.reportsBefore) answer.replicas = new Map(facts.replicas);
  }

  private ask(workers: readonly WorkerRecord[], now: number): void {
    if (now - this.askedAt < askAgainMs) return;
    this.askedAt = now;
    for (const { id } of workers) {
      const request = { type: 'fetchRing', requestId: this.requestId } as const;
      this.emit({ type: 'send', worker: id, via: null, request });
      this.emit({ type: 'send', worker: id, via: null, request: { type: 'reportAll' } });
    }
  }

  /** Handles data without any ring that identifies its cluster. An administrator must investigate. */
  private withoutRing(): RecoveryStep {
    const written = this.workers
      .all()
      .find(({ replicas }) => [...replicas.values()].some((replica) => replica.lastSeq > 0));
    const holder = written?.id ?? 'a worker';
    return {
      type: 'wait',
      awaited: `a ring: ${holder} holds replicas, but no worker holds a ring that says whose they are`,
    };
  }

  private adopted(
    newest: RingRecord,
    outdated: RingRecord | null,
    seen: HighestReportedCounters,
  ): RingRecord {
    const { version, epochCounter } = outdated ?? newest;
    const epochs = [...this.answers.values()].map((answer) => answer.highestEpoch);
    return {
      ...newest,
      version: Math.max(newest.version, version, seen.version),
      epochCounter: Math.max(newest.epochCounter, epochCounter, seen.epoch, ...epochs),
    };
  }
}

/** Without a ring, an epoch can be validated only against the absolute upper bound. */
function isPossible(epoch: number): boolean {
  return isEpochInRange(epoch, 0, 0);
}

function sentence(ids: readonly WorkerId[]): string {
  return `the volumes of ${ids.join(', ')}: the ring document is gone, and the newest ring that any of them holds is adopted`;
}
