/**
 * The controller's outgoing traffic to workers: which connections to maintain, direct and relayed requests,
 * and publication of the ring whenever a change affects the workers.
 */
import type { ControlRequest } from '../protocol/messages/control-message.js';
import type { Limits } from '../limits.js';
import { encodeRing } from '../protocol/wire/ring-codec.js';
import { epochSum } from '../ring/elections.js';
import type { RingRecord, WorkerId } from '../ring/ring-record.js';
import type { EffectEmitter } from './control-event.js';
import { isRuleEnabled } from '../safety-rules.js';
import { hasCurrentWorkerAddresses, workerAddresses } from './ring/membership.js';
import type { RingUpdater } from './ring/ring-updater.js';
import type { WorkerDirectory, WorkerRecord } from './workers/worker-directory.js';

/** Interval at which a worker is asked to report all its replicas, as a number of heartbeat intervals. */
const completeReportHeartbeats = 60;

export class WorkerRequestSender {
  /** Identifies the latest ring that the controller has broadcast to the workers. */
  private published = { version: 0, epochSum: 0 };
  /**
   * True once the worker addresses in the ring configuration have matched the workers' actual addresses.
   * Until then the configuration is not sent to workers, because it may point to the cluster that this one
   * was cloned from.
   */
  private addressesMatched = false;
  /** The worker addresses that the controller last asked to connect to, serialized to detect changes. */
  private connections = '';
  private payload: { record: RingRecord; bytes: Uint8Array } | null = null;

  constructor(
    private readonly limits: Limits,
    private readonly updater: RingUpdater,
    private readonly workers: WorkerDirectory,
    private readonly emit: EffectEmitter,
  ) {}

  /** Maintains connections to all expected workers and all remaining ring members. */
  connect(): void {
    const addresses = workerAddresses(this.updater.record, this.workers);
    const key = JSON.stringify([...addresses]);
    if (key === this.connections) return;
    this.connections = key;
    this.emit({ type: 'connect', workers: addresses });
  }

  /**
   * Sends a request to a worker. If there is no direct connection, the request is relayed by another worker
   * that is connected to it.
   */
  send(worker: WorkerId, request: ControlRequest): void {
    const workerRecord = this.workers.get(worker);
    let via: WorkerId | null = null;
    if (workerRecord?.connected !== true) {
      const relay = workerRecord?.via ?? null;
      if (relay !== null && this.workers.get(relay)?.connected === true) via = relay;
      else via = this.workers.all().find((other) => canRelay(other, worker))?.id ?? null;
    }
    this.emit({ type: 'send', worker, via, request });
  }

  /**
   * Periodically asks a worker to report all its replicas. Heartbeats contain only changes, and one may have
   * been lost. A worker that is reached through a relay sends a heartbeat only when asked.
   */
  refreshReport(worker: WorkerRecord, now: number): void {
    const { heartbeatIntervalMs } = this.limits;
    const isCurrent = worker.complete && worker.connected;
    const pauseMs = (isCurrent ? completeReportHeartbeats : 1) * heartbeatIntervalMs;
    if (now - worker.reportRequestedAt >= pauseMs) this.requestFullReport(worker, now);
  }

  /**
   * Asks a worker for its ring and the highest epoch that it has promised. This is needed if it has another
   * controller's elections, or is reachable only through another worker and has not sent a heartbeat yet.
   */
  requestRing(worker: WorkerRecord, now: number): void {
    if (now - worker.ringRequestedAt < this.limits.heartbeatIntervalMs) return;
    worker.ringRequestedAt = now;
    this.send(worker.id, { type: 'fetchRing', requestId: 0 });
  }

  requestFullReport(worker: WorkerRecord, now: number): void {
    worker.reportRequestedAt = now;
    this.send(worker.id, { type: 'reportAll' });
  }

  /**
   * Sends the current ring configuration to all workers. Nothing is sent until its addresses match the
   * workers' actual addresses, because a cloned cluster starts with the addresses of the original.
   */
  publish(now: number): void {
    const { record } = this.updater;
    if (record === null || !this.updater.trusted) return;
    const current = { version: record.version, epochSum: epochSum(record) };
    if (current.version === this.published.version && current.epochSum === this.published.epochSum) return;
    this.addressesMatched ||=
      hasCurrentWorkerAddresses(record, this.workers) || !isRuleEnabled('addresses-match-deployment');
    if (!this.addressesMatched) return;
    this.published = current;
    for (const worker of this.workers.all()) this.sendRing(worker, now);
  }

  /** Returns whether the worker has reported the published ring or a later one. */
  hasPublishedRing({ ringVersion, ringEpochSum }: WorkerRecord): boolean {
    const { published } = this;
    return ringVersion === published.version
      ? ringEpochSum >= published.epochSum
      : ringVersion > published.version;
  }

  /** Resends the ring to workers that have not yet reported it. */
  republish(now: number): void {
    this.publish(now);
    for (const worker of this.workers.all()) {
      if (worker.liveness !== 'alive' || this.hasPublishedRing(worker)) continue;
      if (now - worker.ringSentAt >= 2 * this.limits.heartbeatIntervalMs) this.sendRing(worker, now);
    }
  }

  sendRing(worker: WorkerRecord, now: number): void {
    const { record } = this.updater;
    if (record === null || !this.updater.trusted || worker.liveness === 'dead') return;
    if (this.payload?.record !== record) {
      this.payload = { record, bytes: encodeRing(record) };
    }
    worker.ringSentAt = now;
    this.send(worker.id, { type: 'ring', payload: this.payload.bytes });
  }
}

function canRelay(other: WorkerRecord, worker: WorkerId): boolean {
  return other.id !== worker && other.connected && other.peers.get(worker) === true;
}
