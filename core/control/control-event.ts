/**
 * Input events and output effects of the controller state machine. The controller process converts the
 * results of its I/O into events, and executes the effects. Simulation tests run the same state machine with
 * simulated I/O.
 */
import type { LogFields } from '../log-event.js';
import type { ConsistentCutOutcome } from '../backup/consistent-cut-coordinator.js';
import type { SerializedPolicy } from '../protocol/messages/access-policy-message.js';
import type { ControlRequest, WorkerReport } from '../protocol/messages/control-message.js';
import type { RingMetadata } from '../ring/ring-metadata.js';
import type { RingMember, RingRecord, WorkerId } from '../ring/ring-record.js';

/** Result of reading the persisted ring. */
export type RingLoadOutcome =
  | { status: 'loaded'; record: RingRecord; notes: RingMetadata | null; revision: string }
  | { status: 'absent' }
  | { status: 'failed'; reason: string };

/**
 * Result of a compare-and-swap on the persisted ring configuration. `unknown` means that the response was
 * missing or ambiguous, so the update may or may not have been applied.
 */
export type RingUpdateOutcome =
  { status: 'swapped'; revision: string } | { status: 'conflict' } | { status: 'unknown'; reason: string };

/**
 * Result of a liveness probe that the controller sends to a worker.
 *
 * - `answered`: the worker responded.
 * - `refused`: the connection was refused.
 * - `silent`: the probe timed out, or a different process responded.
 */
export type ProbeOutcome = 'answered' | 'refused' | 'silent';

/**
 * A worker that should be part of the cluster, according to the local configuration or to the StatefulSet and
 * its pods.
 */
export interface ExpectedWorker extends Omit<RingMember, 'state'> {
  id: WorkerId;
  /** Whether clients must use TLS to connect to the worker. */
  isSecure?: boolean;
  /**
   * Whether the worker's pod is ready, or null if the platform does not report readiness. The failure
   * detector probes a worker that is not ready, but never declares it dead for that reason alone.
   */
  ready: boolean | null;
  /**
   * The change that is planned for the worker.
   *
   * - `stay`: it keeps running.
   * - `restart`: it will restart, so the controller moves its primary roles to other workers.
   * - `remove`: it will leave the cluster, so the controller moves all its replicas to other workers.
   */
  desiredState: 'stay' | 'restart' | 'remove';
  /**
   * Whether the platform may stop the worker at any time, because no quorum is known to depend on it. The
   * controller defers the planned changes that would make one depend on it. Defaults to false.
   */
  isEvictable?: boolean;
}

export type PeerAddress = Pick<RingMember, 'host' | 'peerPort'>;

export type ControlEvent =
  | { type: 'tick' }
  /**
   * Requests a consistent cut: one log position per partition, all from the same moment. `done` is called
   * once, with the outcome.
   */
  | { type: 'cutRequested'; done: (outcome: Exclude<ConsistentCutOutcome, 'waiting'>) => void }
  | { type: 'expected'; workers: ExpectedWorker[] }
  /** The operator has acquired or lost the Lease. Until this event, a controller acts as its holder. */
  | { type: 'lease'; isHeld: boolean }
  /** The access policy has changed. */
  | { type: 'access'; policy: SerializedPolicy }
  | ({ type: 'connected'; worker: WorkerId } & WorkerHandshake)
  | { type: 'disconnected'; worker: WorkerId }
  | { type: 'report'; worker: WorkerId; report: WorkerReport; via: WorkerId | null }
  | { type: 'loaded'; token: number; outcome: RingLoadOutcome }
  | { type: 'swapped'; token: number; outcome: RingUpdateOutcome }
  | { type: 'probed'; token: number; worker: WorkerId; outcome: ProbeOutcome };

export type ControlEffect =
  | { type: 'connect'; workers: ReadonlyMap<WorkerId, PeerAddress> }
  /** Sends a request, relayed by the worker `via` unless that is null. */
  | { type: 'send'; worker: WorkerId; via: WorkerId | null; request: ControlRequest }
  | { type: 'probe'; token: number; worker: WorkerId; timeoutMs: number }
  | { type: 'load'; token: number }
  | { type: 'swap'; token: number; expected: string | null; record: RingRecord; notes: RingMetadata }
  | { type: 'logEvent'; message: string; fields: LogFields }
  | { type: 'stop'; reason: string };

/** Callback through which the components of the state machine emit effects. */
export type EffectEmitter = (effect: ControlEffect) => void;

/** The fields of a worker's handshake that the controller uses. */
export interface WorkerHandshake {
  storeId: string;
  bootCount: number;
  capabilities: readonly string[];
}
