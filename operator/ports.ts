/**
 * The world as the controller needs it: the ring store, the workers' streams, and who the workers are. The
 * local mode and Kubernetes are two sets of adapters; the control loop is the same above both, and in the
 * simulator.
 */
import type {
  LoadOutcome,
  ProbeOutcome,
  SwapOutcome,
  WorkerExpectation,
} from '../core/control/control-event.js';
import type { ControlRequest, WorkerReport } from '../core/protocol/control-message.js';
import type { RingNotes } from '../core/ring/ring-notes.js';
import type { Member, RingRecord, WorkerId } from '../core/ring/ring-record.js';
import type { Address } from '../platform/stream/stream-dialer.js';
import type { Clock } from '../platform/time/clock.js';

export type { Address, Clock, LoadOutcome, SwapOutcome, WorkerExpectation };

/** One-shot timers and the time that they run by. */
export interface Timers extends Clock {
  /** Answers the function that cancels it. */
  after(delayMs: number, run: () => void): () => void;
}

/**
 * Calls back once the process at an address, which was there, has ended for certain; nothing is said of one
 * that is silent. Answers the function that ends the watch.
 */
export type WatchProcess = (address: Address, ended: () => void) => () => void;

/** Names one state of the document, as Kubernetes' resourceVersion does. */
export type Revision = string;

/** The one linearizable document. Reads are linearizable too (never from a cache). */
export interface RingStore {
  load(done: (result: LoadOutcome) => void): void;
  /**
   * Replaces the document if it is still at `expected`; creates it if `expected` is null and there is none.
   * `notes` are stored in the same document as the record.
   */
  swap(
    expected: Revision | null,
    record: RingRecord,
    notes: RingNotes,
    done: (result: SwapOutcome) => void,
  ): void;
}

/** Streams to the workers' peer ports, with the role of a controller. */
export interface Links {
  /** Whom to keep a stream to, and where. */
  connect(workers: ReadonlyMap<WorkerId, Pick<Member, 'host' | 'peerPort'>>): void;
  /** Dropped if not connected. */
  send(worker: WorkerId, request: ControlRequest): void;
  /** Through another worker, which passes it on. */
  sendThrough(via: WorkerId, worker: WorkerId, request: ControlRequest): void;
  /**
   * Opens a new connection to the worker's peer port, and answers what came of it. `refused`: nobody listens
   * there, which on a host that answers means a dead process; `silent`: nothing came back in time.
   */
  probe(worker: WorkerId, timeoutMs: number, done: (outcome: ProbeOutcome) => void): void;
}

/** What adapters tell the controller. */
export interface ControllerInbox {
  workersExpected(workers: WorkerExpectation[]): void;
  workerConnected(worker: WorkerId, identity: { storeId: string; bootCount: number }): void;
  workerDisconnected(worker: WorkerId): void;
  /** `via`: came through another worker. */
  workerReport(worker: WorkerId, report: WorkerReport, via: WorkerId | null): void;
}
