/** What a coordinator is made with, and what it counts. */
import type { Limits } from '../../core/limits.js';
import type { PeerMessage } from '../../core/protocol/peer-message.js';
import type { Ability } from '../../core/protocol/run-id.js';
import type { WorkerId } from '../../core/ring/ring-record.js';
import type { Clock, LocalReplicas } from '../ports.js';

export interface CoordinatorOptions {
  id: WorkerId;
  limits: Limits;
  clock: Clock;
  local: LocalReplicas;
  /** May drop the message if the peer is not connected or its queue is full. */
  send: (peer: WorkerId, message: PeerMessage) => void;
  isConnected: (peer: WorkerId) => boolean;
  /** Returns whether a connected peer has a capability. If omitted, no peer is assumed to have any. */
  hasCapability?: (peer: WorkerId, capability: Ability) => boolean;
  /** Large values that clients read and that wait to be sent to a peer. */
  bulkBytesTo?: (peer: WorkerId) => number;
  /** Calls when it is time to send something large to a peer; never if the stream to it ends before. */
  whenRoom?: (peer: WorkerId, run: () => void) => void;
  /** Tells peers of the spans that forwarded writes belong to. */
  traces?: boolean;
  /** Requests in flight at once: clients' own, and as many again that peers forwarded. */
  requestsMax?: number;
  /** Bytes of values in flight at once, likewise counted twice. */
  requestBytesMax?: number;
}

/** Totals since the start, and what is in flight now. */
export interface CoordinatorCounts {
  inFlight: number;
  forwarded: number;
  /** Forwards whose stream ended before the answer. */
  forwardsBroken: number;
  retried: number;
  overloaded: number;
  expired: number;
}
