/**
 * For how long a request may be repeated. The store promises to remember idempotency keys for a while, of the
 * time in which any worker was awake; whoever repeats a request within it must not have it applied again.
 */
import { defaultLimits } from '../../core/limits.js';
import type { Limits } from '../../core/limits.js';
import type { WriteOperation } from '../../core/protocol/operation.js';
import { recordIdOf } from '../../node/idempotency-lookup.js';
import type { World } from './world.js';

const lookEveryMs = 50;
/** What a process stands still between two steps of its own. */
const ticksAwake = 10;
/** Clocks run at different rates, and are looked at only now and then. */
const certainPart = 0.95;
/** More than are ever written in one run. */
const manyKeys = 5_000;

interface Request {
  /** Of the store. */
  key: string;
  askedAt: number;
}

export class Repeats {
  /** Keys for which a request was applied again when its time was over: nobody can checker them. */
  readonly unchecked = new Set<string>();
  /** A retry of the real client may have outlived its idempotency key, because this seed forgets keys early. */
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
    this.world.scheduler.schedule(lookEveryMs, 'clock', () => {
      const { scheduler, nodes, profile } = this.world;
      if (nodes.some(({ run }) => run?.process.silent === false)) this.awakeAt = scheduler.now;
      if (scheduler.now - this.awakeAt <= ticksAwake * profile.limits.tickMs) this.awakeMs += lookEveryMs;
      this.start();
    });
  }

  asked(operation: WriteOperation, key: string): void {
    const { idempotencyKey } = operation;
    if (idempotencyKey === '' || this.requests.has(idempotencyKey)) return;
    this.idempotencyKeys.set(recordIdOf(operation), idempotencyKey);
    this.requests.set(idempotencyKey, { key, askedAt: this.awakeMs });
  }

  /** Called when an attempt of the real client starts, and when it ends. */
  attempted(idempotencyKey: string): void {
    const { scheduler, profile } = this.world;
    const firstAt = this.firstAttempts.get(idempotencyKey) ?? scheduler.now;
    this.firstAttempts.set(idempotencyKey, firstAt);
    if (scheduler.now - firstAt > certainPart * promisedMs(profile.limits)) this.hasLateRetry = true;
  }

  /** A try that begins now comes in time, unless it is held up for longer than anybody waits for it. */
  isAllowed(idempotencyKey: string): boolean {
    return this.isRemembered(idempotencyKey, 2 * this.world.profile.limits.requestDeadlineMs);
  }

  /** A request was committed a second time. False if that must not be. */
  mayBeCommittedAgain(recordId: string): boolean {
    const idempotencyKey = this.idempotencyKeys.get(recordId) ?? recordId;
    const request = this.requests.get(idempotencyKey);
    if (request === undefined) {
      // The real client and imports rely on the documented retention of idempotency keys.
      const isShortened = promisedMs(this.world.profile.limits) < defaultLimits.idempotencyLeastMs;
      this.hasLateRetry ||= isShortened;
      return isShortened;
    }
    if (this.isRemembered(idempotencyKey, 0) || this.isNeverLate()) return false;
    this.unchecked.add(request.key);
    this.world.coverage.count('request applied again, too late');
    return true;
  }

  /** Workers that only stand still notice it by their clocks, and take no request that has waited so long. */
  private isNeverLate(): boolean {
    return Object.keys(this.world.profile.faultWeights).every((kind) => kind === 'pause');
  }

  private isRemembered(idempotencyKey: string, inMs: number): boolean {
    const askedAt = this.requests.get(idempotencyKey)?.askedAt ?? this.awakeMs;
    return this.awakeMs + inMs - askedAt < certainPart * promisedMs(this.world.profile.limits);
  }
}

function promisedMs({ idempotencyMs, idempotencyLeastMs, idempotencyKeysPerPartitionMax }: Limits): number {
  if (idempotencyKeysPerPartitionMax >= manyKeys) return idempotencyMs;
  return Math.min(idempotencyMs, idempotencyLeastMs);
}
