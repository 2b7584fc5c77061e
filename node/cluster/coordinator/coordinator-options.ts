/** Options and counters of the coordinator. */
import type { Limits } from '../../../core/limits.js';
import type { PeerMessage } from '../../../core/protocol/messages/peer-message.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { Clock, LocalReplicas } from '../../ports.js';
import type { MemoryBudget } from '../../../core/memory/memory-budget.js';

export interface CoordinatorOptions {
  id: WorkerId;
  /** The random ID of this process. */
  bootId: string;
  limits: Limits;
  clock: Clock;
  local: LocalReplicas;
  /** Sends a message to a peer. It may be dropped if the peer is not connected or its queue is full. */
  send: (peer: WorkerId, message: PeerMessage) => void;
  isConnected: (peer: WorkerId) => boolean;
  /** Returns whether a peer is degraded. Defaults to false. */
  isDegraded?: (peer: WorkerId) => boolean;
  memory: MemoryBudget;
  /** Returns whether the send queue to a peer has capacity for a response of `bytes`. Defaults to true. */
  canQueue?: (peer: WorkerId, bytes: number) => boolean;
  /**
   * Calls `run` when the connection to a peer has capacity for a large message. It is never called if the
   * connection closes first.
   */
  whenWritable?: (peer: WorkerId, run: () => void) => void;
  /** If true, the trace context of forwarded writes is sent to peers. */
  traces?: boolean;
}

/**
 * Request statistics of the coordinator. `inFlight` is the current number; the others are totals since
 * startup.
 */
export class CoordinatorRequestStats {
  inFlight = 0;
  forwarded = 0;
  /** Forwarded requests whose connection closed before the response arrived. */
  forwardFailures = 0;
  retried = 0;
  timedOut = 0;
}
