/**
 * Recovers the ring from the workers when the persisted ring is missing or outdated but the workers have
 * data. It requests each worker's latest stored ring, and the promises that its replicas have made since.
 */
import type { WorkerReportOf } from '../../protocol/messages/control-message.js';
import { WireError } from '../../protocol/wire/wire.js';
import { decodeRing } from '../../protocol/wire/ring-codec.js';
import { highestRingVersionOrEpoch, isEpochInRange } from '../../ring/epoch-bounds.js';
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
import { planRingRecovery, type RingRecoveryResponse } from './plan-ring-recovery.js';

export type RingRecoveryStep =
  | { type: 'wait'; waitingFor: string }
  /**
   * Recovery is complete, and the caller must persist `record` as the new ring configuration. `homes` lists
   * the IDs of the previous deployments if the cluster was moved. `accepted` is the data loss that an
   * administrator confirmed to allow the recovery, or null.
   */
  | { type: 'adopt'; record: RingRecord; homes: string[]; accepted: UnconfirmedDataLoss | null };

export interface RingRecoveryOptions {
  topology: ClusterTopology;
  home: string;
  replacementDelayMs: number;
  /** Returns the token that an administrator has set to confirm a data loss, '' if none is set, or null if unknown. */
  confirmedLossToken: () => string | null;
}

interface WorkerResponse extends Pick<RingRecoveryResponse, 'id' | 'storeId' | 'ring'> {
  highestEpoch: number;
  /**
   * Number of full heartbeats (those that list all replicas) received from the worker before this response.
   * Ring recovery takes the replica states from a later full heartbeat, because the earlier ones may be
   * outdated.
   */
  reportsBefore: number;
  replicas: RingRecoveryResponse['replicas'] | null;
}

const requestIntervalMs = 1_000;

export class RingRecovery {
  private readonly responses = new Map<WorkerId, WorkerResponse>();
  private requestedAt = -Infinity;
  private unreadable = '';
  private since: number | null = null;
  /**
   * The data loss that an administrator can confirm to finish the recovery. Null if no disk is missing, or if
   * a missing disk may still return.
   */
  loss: UnconfirmedDataLoss | null = null;

  constructor(
    private readonly options: RingRecoveryOptions,
    private readonly workers: WorkerDirectory,
    /** ID of this recovery's requests, used to ignore responses that belong to an earlier recovery. */
    private readonly requestId: number,
    private readonly emit: EffectEmitter,
  ) {}

  get isInProgress(): boolean {
    return this.responses.size > 0;
  }

  handleResponse(worker: WorkerId, reply: WorkerReportOf<'ringReply'>): void {
    const { requestId, storeId, highestEpoch, payload } = reply;
    if (requestId !== this.requestId || this.responses.get(worker)?.storeId === storeId) return;
    const reportsBefore = this.workers.get(worker)?.completeReports ?? 0;
    try {
      const ring = payload === null ? null : decodeRing(payload);
      const isOwn =
        ring?.clusterId === this.options.topology.clusterId && isInRange(highestRingVersionOrEpoch(ring));
      const epoch = isInRange(highestEpoch) ? highestEpoch : 0;
      const response = { id: worker, storeId, highestEpoch: epoch, reportsBefore, replicas: null };
      this.responses.set(worker, { ...response, ring: isOwn ? ring : null });
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.unreadable = `a readable ring: the ring stored on ${worker} is invalid: ${error.message}`;
    }
  }

  /**
   * Returns the next recovery step.
   *
   * @param outdated - The outdated copy in the ring store, or null if the ring is missing.
   * @param seen - The highest version and epoch in any worker report.
   */
  step(outdated: RingRecord | null, seen: HighestReportedCounters, now: number): RingRecoveryStep {
    const { workers } = this;
    const expected = workers.all().filter((worker) => worker.expected !== null);
    for (const response of this.responses.values()) this.takeReplicas(response);
    const pending = expected.filter((worker) => !this.hasResponded(worker));
    this.sendRequests(pending, now);
    if (this.unreadable !== '') return { type: 'wait', waitingFor: this.unreadable };
    const holders = [...this.responses.values()].flatMap((response) => this.holderOf(response));
    const ids = expected.map(({ id }) => id);
    const { home, replacementDelayMs } = this.options;
    const plan = planRingRecovery({ holders, expected: ids, home, outdated });
    const { ring, missing, homes } = plan;
    this.since ??= now;
    const loss = findRingRecoveryDataLoss(plan, { workers, now, since: this.since, replacementDelayMs });
    this.loss = loss;
    const accepted =
      loss !== null && matchesDataLossToken(loss, this.options.confirmedLossToken() ?? '') ? loss : null;
    if (missing.length > 0 && accepted === null)
      return { type: 'wait', waitingFor: describeMissing(missing) };
    if (ring === null) return this.withoutRing();
    const recovered = accepted === null ? ring : (applyConfirmedDataLoss(ring, accepted) ?? ring);
    return { type: 'adopt', record: this.adopted(recovered, outdated, seen), homes, accepted };
  }

  /**
   * Combines a worker's stored ring configuration with its reported state, as input for ring recovery.
   * Returns an array for use with `flatMap`: it has one element, or none if the worker's reports are
   * incomplete.
   */
  private holderOf({ id, storeId, ring, replicas }: WorkerResponse): RingRecoveryResponse[] {
    const worker = this.workers.get(id);
    if (replicas === null || worker?.storeId !== storeId || worker.store === null) return [];
    const { home } = worker.store.report;
    return [{ id, storeId, ring, replicas, home, isDistrusted: worker.distrustReason !== '' }];
  }

  private hasResponded({ id }: WorkerRecord): boolean {
    const response = this.responses.get(id);
    return response !== undefined && this.holderOf(response).length > 0;
  }

  /**
   * Fills in `response.replicas` with the worker's replica states, for ring recovery. Does nothing until the
   * worker has sent a full heartbeat after the response.
   *
   * The states are copied only once. Later changes do not matter, because no partition can change its voters
   * while the persisted ring configuration is missing.
   */
  private takeReplicas(response: WorkerResponse): void {
    const worker = this.workers.get(response.id);
    if (response.replicas !== null || worker?.storeId !== response.storeId || !worker.complete) return;
    if (worker.completeReports > response.reportsBefore) response.replicas = new Map(worker.replicas);
  }

  private sendRequests(workers: readonly WorkerRecord[], now: number): void {
    if (now - this.requestedAt < requestIntervalMs) return;
    this.requestedAt = now;
    for (const { id } of workers) {
      const request = { type: 'fetchRing', requestId: this.requestId } as const;
      this.emit({ type: 'send', worker: id, via: null, request });
      this.emit({ type: 'send', worker: id, via: null, request: { type: 'reportAll' } });
    }
  }

  /**
   * Returns the recovery step for the case that workers have data but none has a ring configuration. Recovery
   * then waits for an administrator to investigate.
   */
  private withoutRing(): RingRecoveryStep {
    const hasEntries = ({ replicas }: WorkerRecord) =>
      [...replicas.values()].some(({ lastSeq }) => lastSeq > 0);
    const holder = this.workers.all().find(hasEntries)?.id ?? 'a worker';
    const waitingFor = `a ring: ${holder} has replicas, but no worker has a ring that identifies their cluster`;
    return { type: 'wait', waitingFor };
  }

  private adopted(
    newest: RingRecord,
    outdated: RingRecord | null,
    seen: HighestReportedCounters,
  ): RingRecord {
    const { version, epochCounter } = outdated ?? newest;
    const epochs = [...this.responses.values()].map((response) => response.highestEpoch);
    return {
      ...newest,
      // A reservation is valid only with the voters of the ring version that contained it.
      reservation: undefined,
      version: Math.max(newest.version, version, seen.version),
      epochCounter: Math.max(newest.epochCounter, epochCounter, seen.epoch, ...epochs),
    };
  }
}

/**
 * Returns whether an epoch is below the absolute maximum. Stricter checks need a ring configuration, which is
 * missing during recovery.
 */
function isInRange(epoch: number): boolean {
  return isEpochInRange(epoch, 0, 0);
}

function describeMissing(ids: readonly WorkerId[]): string {
  return `the volumes of ${ids.join(', ')}: the persisted ring is missing and will be recovered from the workers`;
}
