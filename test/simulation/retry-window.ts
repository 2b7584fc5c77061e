/**
 * Tracks how long a request may be retried. The cluster retains idempotency keys for a guaranteed period,
 * counting only time in which some worker was running. A retry within that period must not be applied again.
 */
import { defaultLimits, type Limits } from '../../core/limits.js';
import type { WriteOperation } from '../../core/protocol/model/operation.js';
import { idempotencyRecordIdOf } from '../../node/replica/idempotency-record-id.js';
import type { World } from './world.js';

const pollIntervalMs = 50;
/** Number of ticks for which a pause still counts as running time. */
const ticksAwake = 10;
/** Fraction of the retention period to rely on, allowing for clock drift and coarse sampling. */
const certainPart = 0.95;
/** More idempotency keys than any run writes. */
const manyKeys = 5_000;

interface Request {
  /** The data key that the request writes. */
  key: string;
  requestedAt: number;
}

export class RetryWindow {
  /** Keys that cannot be checked, because a retry was applied again after its idempotency key expired. */
  readonly unchecked = new Set<string>();
  /**
   * Whether a retry of the real client may have outlived its idempotency key, which this seed evicts early.
   */
  hasLateRetry = false;
  /** When the real client first sent each idempotency key, in true time. */
  private readonly firstAttempts = new Map<string, number>();
  private readonly requests = new Map<string, Request>();
  /** Maps the record IDs in log entries to idempotency keys. */
  private readonly idempotencyKeys = new Map<string, string>();
  private awakeMs = 0;
  private awakeAt = 0;

  constructor(private readonly world: World) {}

  start(): void {
    this.world.scheduler.schedule(pollIntervalMs, 'clock', () => {
      const { scheduler, nodes, profile } = this.world;
      if (nodes.some(({ run }) => run?.process.silent === false)) this.awakeAt = scheduler.now;
      if (scheduler.now - this.awakeAt <= ticksAwake * profile.limits.tickIntervalMs)
        this.awakeMs += pollIntervalMs;
      this.start();
    });
  }

  recordRequest(operation: WriteOperation, key: string): void {
    const { idempotencyKey } = operation;
    if (idempotencyKey === '' || this.requests.has(idempotencyKey)) return;
    this.idempotencyKeys.set(idempotencyRecordIdOf(operation), idempotencyKey);
    this.requests.set(idempotencyKey, { key, requestedAt: this.awakeMs });
  }

  /** Called when an attempt of the real client starts, and when it ends. */
  attempted(idempotencyKey: string): void {
    const { scheduler, profile } = this.world;
    const firstAt = this.firstAttempts.get(idempotencyKey) ?? scheduler.now;
    this.firstAttempts.set(idempotencyKey, firstAt);
    if (scheduler.now - firstAt > certainPart * promisedMs(profile.limits)) this.hasLateRetry = true;
  }

  /**
   * Returns whether a retry sent now arrives in time, unless it is delayed by over twice the request
   * deadline.
   */
  isAllowed(idempotencyKey: string): boolean {
    return this.isRemembered(idempotencyKey, 2 * this.world.profile.limits.requestDeadlineMs);
  }

  /** Called when a request is committed a second time. Returns false if that is a violation. */
  mayBeCommittedAgain(recordId: string): boolean {
    const idempotencyKey = this.idempotencyKeys.get(recordId) ?? recordId;
    const request = this.requests.get(idempotencyKey);
    if (request === undefined) {
      // The real client and imports rely on the documented retention of idempotency keys.
      const isShortened = promisedMs(this.world.profile.limits) < defaultLimits.idempotencyMinTtlMs;
      this.hasLateRetry ||= isShortened;
      return isShortened;
    }
    if (this.isRemembered(idempotencyKey, 0) || this.isNeverLate()) return false;
    this.unchecked.add(request.key);
    this.world.coverage.count('retry applied again after its idempotency record expired');
    return true;
  }

  /**
   * Returns whether pauses are the only fault. Workers detect those and reject requests that waited too long.
   */
  private isNeverLate(): boolean {
    return Object.keys(this.world.profile.faultWeights).every((kind) => kind === 'pause');
  }

  private isRemembered(idempotencyKey: string, inMs: number): boolean {
    const requestedAt = this.requests.get(idempotencyKey)?.requestedAt ?? this.awakeMs;
    return this.awakeMs + inMs - requestedAt < certainPart * promisedMs(this.world.profile.limits);
  }
}

function promisedMs({
  idempotencyTtlMs,
  idempotencyMinTtlMs,
  maxIdempotencyKeysPerPartition,
}: Limits): number {
  if (maxIdempotencyKeysPerPartition >= manyKeys) return idempotencyTtlMs;
  return Math.min(idempotencyTtlMs, idempotencyMinTtlMs);
}
