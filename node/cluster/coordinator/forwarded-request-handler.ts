/**
 * Serves the client requests that other workers forward to this worker. A request is submitted to the local
 * replica and is never forwarded a second time.
 *
 * Duplicate messages are dropped, so that no write is applied twice. A sender's request IDs increase and
 * arrive in order. A message is therefore a duplicate if its ID is not above the highest ID received so far.
 *
 * When a sender restarts, its IDs begin at a distant value derived from its clock. That value can be lower
 * than before if the clock was set back. The highest ID is therefore tracked separately for each run of the
 * sending process.
 */
import { partitionOf } from '../../../core/ring/hash.js';
import { keyBytesUpperBound, largeValueThresholdBytes } from '../../../core/limits.js';
import {
  notAppliedOutcome,
  type NotAppliedOutcome,
  type ReadOutcome,
  type WriteOutcome,
} from '../../../core/protocol/model/operation.js';
import { maxRequestOverheadBytes } from '../../../core/protocol/model/transaction.js';
import type { PeerMessageOf } from '../../../core/protocol/messages/peer-message.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { LargeWriteLimiter } from './large-write-limiter.js';
import {
  fromForwardReadMessage,
  fromForwardWriteMessage,
  toReadReply,
  toTransactionReply,
  toWriteReply,
} from './forward-message.js';
import type { CoordinatorOptions } from './coordinator-options.js';
import { overloadedOutcome, withoutResult } from '../../../core/rejections.js';
import { requestOverheadBytes, type Reservation } from '../../../core/memory/memory-budget.js';

/**
 * Threshold for detecting that a worker which forwards requests has restarted. Two of its request IDs that
 * differ by at least this much are assumed to come from different runs of its process. See `firstRequestId`.
 */
const minBootDistance = 1_000_000;
const maxTrackedBoots = 4;

export interface ForwardedRequestHandlerOptions extends Pick<
  CoordinatorOptions,
  'limits' | 'local' | 'send' | 'memory' | 'canQueue'
> {
  largeWrites: LargeWriteLimiter;
}

export class ForwardedRequestHandler {
  /**
   * The highest request IDs received from each connected worker, used to detect duplicate messages. A
   * worker's IDs jump when it restarts, so its array has one element for each recent run of its process.
   */
  private readonly highestIds = new Map<WorkerId, number[]>();
  /**
   * The distributed tracing context last received from each worker. A worker sends the context in a separate
   * message, just before the forwarded write to which it belongs.
   */
  private readonly traces = new Map<WorkerId, PeerMessageOf<'trace'>>();

  constructor(private readonly options: ForwardedRequestHandlerOptions) {}

  /**
   * Discards the request IDs and tracing context recorded for a worker that has disconnected. Duplicate
   * detection starts afresh on its next connection.
   */
  peerDisconnected(peer: WorkerId): void {
    this.highestIds.delete(peer);
    this.traces.delete(peer);
  }

  trace(from: WorkerId, message: PeerMessageOf<'trace'>): void {
    this.traces.set(from, message);
  }

  write(from: WorkerId, message: PeerMessageOf<'forwardWrite'>): void {
    if (this.isDuplicate(from, message.id)) return;
    const { local, limits, send } = this.options;
    const operation = fromForwardWriteMessage(message);
    const toReply = operation.type === 'transaction' ? toTransactionReply : toWriteReply;
    const reply = (outcome: WriteOutcome) =>
      send(from, toReply(message.id, outcome, local.ring()?.version ?? 0));
    const size = message.value.length;
    const overheadBytes = operation.type === 'transaction' ? maxRequestOverheadBytes : 0;
    const memory = this.options.memory.open('peers', from);
    const rejection =
      size > limits.maxValueBytes + overheadBytes
        ? notAppliedOutcome('unavailable', 'the value is too large')
        : this.admit(message, memory, size);
    if (rejection !== null) return reply(rejection);
    const traced = this.traces.get(from);
    if (traced?.id === message.id) operation.trace = traced.traceparent;
    const done = (outcome: WriteOutcome) => {
      memory.release();
      reply(this.limitResult(from, outcome));
    };
    const { partition, epoch, deadlineMs } = message;
    if (size < largeValueThresholdBytes) return local.write(partition, epoch, operation, done);
    this.options.largeWrites.write(partition, epoch, operation, deadlineMs, done);
  }

  read(from: WorkerId, message: PeerMessageOf<'forwardRead'>): void {
    if (this.isDuplicate(from, message.id)) return;
    const { local, send } = this.options;
    const toReply = (outcome: ReadOutcome) => toReadReply(message, outcome, local.ring()?.version ?? 0);
    const reply = (outcome: ReadOutcome) => {
      const response = toReply(outcome);
      // Check the queue at response time, because many reads that waited for one quorum round complete
      // together.
      const isRejected = this.options.canQueue?.(from, response.value.length) === false;
      send(from, isRejected ? toReply(sendQueueFull) : response);
    };
    const memory = this.options.memory.open('peers', from);
    const rejection = this.admit(message, memory, 0);
    if (rejection !== null) return reply(rejection);
    local.read(message.partition, message.epoch, fromForwardReadMessage(message), (outcome) => {
      memory.release();
      reply(outcome);
    });
  }

  /**
   * Returns the write outcome to send to a peer. If the outcome has a large result and the send queue to that
   * peer is full, returns a failure instead.
   */
  private limitResult(peer: WorkerId, outcome: WriteOutcome): WriteOutcome {
    if (outcome.type !== 'applied' && outcome.type !== 'unchanged') return outcome;
    const isRejected = this.options.canQueue?.(peer, outcome.result?.length ?? 0) === false;
    return isRejected ? withoutResult(outcome, sendQueueFull) : outcome;
  }

  private isDuplicate(from: WorkerId, id: number): boolean {
    const highestPerBoot = this.highestIds.get(from) ?? [];
    for (let index = 0; index < highestPerBoot.length; index += 1) {
      const highest = highestPerBoot[index] ?? 0;
      if (Math.abs(id - highest) >= minBootDistance) continue;
      if (id > highest) highestPerBoot[index] = id;
      return id <= highest;
    }
    highestPerBoot.push(id);
    if (highestPerBoot.length > maxTrackedBoots) highestPerBoot.shift();
    this.highestIds.set(from, highestPerBoot);
    return false;
  }

  /**
   * Returns why a forwarded request is rejected, or null if it is valid and `memory` covers it. Peer requests
   * are validated too, because a key stored in the wrong partition could never be found.
   */
  private admit(
    message: PeerMessageOf<'forwardWrite' | 'forwardRead'>,
    memory: Reservation,
    size: number,
  ): NotAppliedOutcome | null {
    const ring = this.options.local.ring();
    if (ring === null) return notAppliedOutcome('unavailable', 'the primary has not received a ring yet');
    const { key, partition } = message;
    if (key.length === 0 || key.length > keyBytesUpperBound)
      return notAppliedOutcome('unavailable', 'the key is malformed');
    if (partitionOf(key, ring.partitionCount) !== partition)
      return notAppliedOutcome('unavailable', 'the key belongs to another partition');
    // A forwarded request has no HTTP state.
    return memory.grow(requestOverheadBytes / 2 + size) ? null : overloadedOutcome('peer_requests');
  }
}

const sendQueueFull = overloadedOutcome('peer_send_queue');
