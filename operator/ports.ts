/**
 * The interfaces through which the controller reaches its environment: the ring store, the connections to
 * workers, and worker discovery. Local mode, Kubernetes and the simulator each provide adapters, and all run
 * the same control loop.
 */
import type {
  RingLoadOutcome,
  ProbeOutcome,
  RingUpdateOutcome,
  ExpectedWorker,
  WorkerHandshake,
} from '../core/control/control-event.js';
import type { ControlRequest, WorkerReport } from '../core/protocol/messages/control-message.js';
import type { RingMetadata } from '../core/ring/ring-metadata.js';
import type { RingMember, RingRecord, WorkerId } from '../core/ring/ring-record.js';
import type { Address } from '../platform/stream/stream-dialer.js';
import type { Clock } from '../platform/time/clock.js';

export type { Address, Clock, RingLoadOutcome, RingUpdateOutcome, ExpectedWorker };

/** One-shot timers, and the clock on which they are based. */
export interface Timers extends Clock {
  /** Calls `run` after `delayMs`. Returns a function that cancels the timer. */
  after(delayMs: number, run: () => void): () => void;
}

/**
 * Calls `ended` once a previously reachable process at `address` has definitely exited. An unresponsive
 * process is not reported. Returns a function that stops watching.
 */
export type ProcessExitWatcher = (address: Address, ended: () => void) => () => void;

/**
 * Opaque identifier of one stored version of the ring configuration, used for compare-and-swap like a
 * Kubernetes resourceVersion.
 */
export type RingRevision = string;

/** Linearizable storage for the ring configuration. Reads are never served from a cache. */
export interface RingStore {
  load(done: (result: RingLoadOutcome) => void): void;
  /**
   * Stores the ring configuration `record` and its metadata `notes` in one atomic compare-and-swap.
   *
   * @param expected - The revision that must still be stored; null requires that no ring configuration
   *   exists.
   */
  swap(
    expected: RingRevision | null,
    record: RingRecord,
    notes: RingMetadata,
    done: (result: RingUpdateOutcome) => void,
  ): void;
}

/** The controller's connections to the workers' peer ports. */
export interface WorkerConnections {
  /** Sets the workers to stay connected to, with their addresses. */
  connect(workers: ReadonlyMap<WorkerId, Pick<RingMember, 'host' | 'peerPort'>>): void;
  /** Sends a request to a worker. It is dropped if the worker is not connected. */
  send(worker: WorkerId, request: ControlRequest): void;
  /** Sends a request to `worker`, relayed by the worker `via`. */
  sendThrough(via: WorkerId, worker: WorkerId, request: ControlRequest): void;
  /**
   * Opens a new connection to the worker's peer port and reports the outcome. `refused` means that the host
   * is up but nothing listens, so the process is dead. `silent` means that the attempt timed out.
   */
  probe(worker: WorkerId, timeoutMs: number, done: (outcome: ProbeOutcome) => void): void;
}

/** The callbacks through which adapters deliver events to the controller. */
export interface ControllerInbox {
  workersExpected(workers: ExpectedWorker[]): void;
  workerConnected(worker: WorkerId, identity: WorkerHandshake): void;
  workerDisconnected(worker: WorkerId): void;
  /** Delivers a worker's report. `via` is the worker that relayed it, or null if it arrived directly. */
  workerReport(worker: WorkerId, report: WorkerReport, via: WorkerId | null): void;
}
