/** The coordinator's state for one client request, from its arrival to its response. */
import type {
  NotAppliedReason,
  ReadOperation,
  ReadOutcome,
  WriteOperation,
  WriteOutcome,
  ReadCallback,
  WriteCallback,
} from '../../../core/protocol/model/operation.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';

/**
 * The stages of a request:
 *
 *   waiting --> local or forwarded --> finished
 *      ^          |
 *      +----------+  not applied, and retryable
 */
type Stage =
  | { type: 'waiting'; retryAt: number; ringVersion: number; blockedOnPeer?: WorkerId }
  | { type: 'local' }
  | { type: 'forwarded'; peer: WorkerId; number: number; at: number }
  | { type: 'finished' };

interface RequestState {
  /** The partition of the key, or -1 until this worker has a ring configuration. */
  partition: number;
  deadline: number;
  stage: Stage;
  attempts: number;
  /** The partition's replication epoch when the request was last routed, or 0 before the first attempt. */
  epochTried: number;
  backoffMs: number;
  /** Why the last attempt failed. */
  reason: NotAppliedReason;
  detail: string;
  /** The previous and next requests in arrival order. */
  previous: Request | null;
  next: Request | null;
}

export interface WriteRequest extends RequestState {
  kind: 'write';
  operation: WriteOperation;
  done: WriteCallback;
  /**
   * Whether this write was sent to a replica before and its outcome is unknown. If so, it must never be
   * reported as not applied.
   */
  mayBeApplied: boolean;
}

export interface ReadRequest extends RequestState {
  kind: 'read';
  operation: ReadOperation;
  done: ReadCallback;
  /**
   * Identifies the earlier attempts to forward this read, which got no response in time. A late response to
   * one of them is still accepted.
   */
  supersededAttempts: readonly number[];
}

export type Request = WriteRequest | ReadRequest;

const notTried: Stage = { type: 'waiting', retryAt: 0, ringVersion: 0 };
const notTriedYet = 'not attempted yet';
const noAttempts: readonly number[] = [];

export function createWriteRequest(
  operation: WriteOperation,
  deadline: number,
  done: WriteCallback,
): WriteRequest {
  return {
    kind: 'write',
    operation,
    done,
    mayBeApplied: false,
    partition: -1,
    deadline,
    stage: notTried,
    attempts: 0,
    epochTried: 0,
    backoffMs: 0,
    reason: 'unavailable',
    detail: notTriedYet,
    previous: null,
    next: null,
  };
}

export function createReadRequest(
  operation: ReadOperation,
  deadline: number,
  done: ReadCallback,
): ReadRequest {
  return {
    kind: 'read',
    operation,
    done,
    supersededAttempts: noAttempts,
    partition: -1,
    deadline,
    stage: notTried,
    attempts: 0,
    epochTried: 0,
    backoffMs: 0,
    reason: 'unavailable',
    detail: notTriedYet,
    previous: null,
    next: null,
  };
}

export function requestValueSizeBytes(request: Request): number {
  return request.kind === 'write' ? request.operation.value.length : 0;
}

/**
 * Returns whether a request is waiting to be forwarded because the send queue to another worker is full. If
 * `peer` is given, only the queue to that worker counts.
 */
export function isWaitingForCapacity({ stage }: Request, peer?: WorkerId): boolean {
  if (stage.type !== 'waiting' || stage.blockedOnPeer === undefined) return false;
  return peer === undefined || stage.blockedOnPeer === peer;
}

/**
 * Returns whether the request is a read that any voting replica may serve, as opposed to only the primary.
 */
export function canReadFromAnyVoter(request: Request): boolean {
  if (request.kind !== 'read') return false;
  return request.operation.consistency === 'eventual' || request.operation.minVersion !== null;
}

/**
 * Returns whether a rejection is transient, so that a newer ring, a reconnected peer or a short wait may
 * resolve it.
 */
export function isRetryable(reason: NotAppliedReason): boolean {
  return reason !== 'overloaded' && reason !== 'full' && reason !== 'idempotencyConflict';
}

/**
 * Returns the outcome to report for a retried write whose earlier attempt may have been applied. A failure of
 * the retry becomes `unknown`, because it does not prove that the write had no effect.
 */
export function outcomeAfterAmbiguousWrite(outcome: WriteOutcome): WriteOutcome {
  if (outcome.type === 'applied' || outcome.type === 'unknown') return outcome;
  if (outcome.type === 'notApplied' && outcome.reason === 'idempotencyConflict') return outcome;
  return { type: 'unknown', reason: 'the outcome of an earlier attempt is unknown' };
}

/** Returns the outcome of a write that has reached its deadline. */
export function timedOutWriteOutcome(request: WriteRequest, deadlineMs: number): WriteOutcome {
  if (request.stage.type !== 'waiting')
    return { type: 'unknown', reason: `sent to a replica, which did not respond within ${deadlineMs} ms` };
  if (request.mayBeApplied)
    return { type: 'unknown', reason: `the outcome of an earlier attempt is unknown: ${request.detail}` };
  return { type: 'notApplied', reason: request.reason, detail: request.detail };
}

export function timedOutReadOutcome(request: ReadRequest, deadlineMs: number): ReadOutcome {
  if (request.stage.type === 'waiting')
    return { type: 'notApplied', reason: request.reason, detail: request.detail };
  const detail = `no replica responded within ${deadlineMs} ms`;
  return { type: 'notApplied', reason: 'unavailable', detail };
}

/**
 * The requests in flight, in arrival order, which is also deadline order. This is a linked list because
 * requests complete in any order, and a `Set` would be rehashed repeatedly as entries are added and deleted.
 */
export class InFlightRequests {
  first: Request | null = null;
  private last: Request | null = null;
  size = 0;

  add(request: Request): void {
    request.previous = this.last;
    if (this.last === null) this.first = request;
    else this.last.next = request;
    this.last = request;
    this.size += 1;
  }

  /** Removes a request. Call this exactly once for each added request. */
  delete(request: Request): void {
    const { previous, next } = request;
    if (previous === null) this.first = next;
    else previous.next = next;
    if (next === null) this.last = previous;
    else next.previous = previous;
    request.previous = null;
    request.next = null;
    this.size -= 1;
  }
}
