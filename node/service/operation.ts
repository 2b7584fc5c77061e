/** The contract between the service and the operations in `operations/`. */
import type { RequiredPermission } from '../../core/access/permissions.js';
import type { Limits } from '../../core/limits.js';
import type { WriteOperation, WriteCallback } from '../../core/protocol/model/operation.js';
import type { Clock, KvBackend, Timers } from '../ports.js';
import type { BlockedClaimRequests } from './blocked-claim-requests.js';
import type { BulkScheduler } from './bulk-scheduler.js';
import type { Reservation } from '../../core/memory/memory-budget.js';

/** A command, a result, or any other value that is discriminated by its `type`. */
export interface TypeTaggedValue {
  readonly type: string;
}

/** A command that a client can retry without the risk that it is applied twice. */
export interface IdempotentCommand {
  /** The request's idempotency key; an empty string if it has none. */
  idempotencyKey: string;
  /** Set on a put, delete or renewal in a batch that writes its key again. See `WriteOperation.recordsNoOp`. */
  recordsNoOp?: boolean;
}

/**
 * Information about the client that sent a request, such as its credentials and address. The protocol layer,
 * such as the HTTP server, provides it. It must not be used after the response has been sent.
 */
export interface Caller {
  /** The client's credentials; null if it sent none. */
  readonly authorization: string | null;
  /** The request ID; an empty string if the request has none. */
  readonly requestId: string;
  readonly address: string;
  /** The W3C `traceparent` that becomes the parent of the request's write spans; null if there is none. */
  readonly traceparent: string | null;
  /** The label under which the request is counted in the metrics. */
  readonly method: string;
  /** The size of the request body, which counts against the client's rate limit. */
  readonly bodyBytes: number;
  /** The memory of the request. The protocol layer releases it when the response has been sent. */
  readonly memory: Reservation;
  /** True once the client has disconnected. */
  readonly isGone: boolean;
  /**
   * The last request for which this caller passed authorization, or null if there is none. `KvService` sets
   * it, and uses it to avoid authorizing the same request twice.
   */
  authorized: TypeTaggedValue | null;
  /** Registers a callback that ends a waiting request if the client loses its permissions or must reconnect. */
  onRevoked(end: () => void): void;
}

/** The dependencies of operations. */
export interface OperationContext {
  readonly bulk: BulkScheduler;
  /** The key-value backend, for reads and watches. Writes must use {@link write} instead. */
  readonly store: Omit<KvBackend, 'write'>;
  readonly limits: Limits;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly claimWaiters: BlockedClaimRequests;
  /** Submits a write to the store as part of the caller's trace. */
  write(caller: Caller, operation: WriteOperation, done: WriteCallback): void;
  /**
   * Runs a command that is part of a larger one, such as one item of a batch, and records its metrics. It is
   * not validated or authorized here, so the enclosing command must have been.
   */
  run<Command, Result extends TypeTaggedValue>(
    operation: Operation<Command, Result>,
    command: Command,
    caller: Caller,
    done: (result: Result) => void,
  ): void;
}

/** The implementation of one type of command. */
export interface Operation<Command, Result extends TypeTaggedValue> {
  /** Whether failures of this operation are counted as read failures or write failures in the metrics. */
  readonly access: 'read' | 'write';
  /** Excludes the operation from the latency metrics, because its duration depends on the amount of data. */
  readonly isLongRunning?: boolean;
  /**
   * The minimum data format version that the cluster must have enabled for this operation. Omitted if every
   * supported version works.
   */
  readonly dataFormat?: number;
  /**
   * Throws `KvorumError` if the command is invalid.
   *
   * @param where - The position of the command in a request body; null if it is the whole request.
   */
  validate?(command: Command, where: string | null): void;
  /**
   * Returns the permissions that the caller needs to run the command. They must cover both the data that the
   * command can change and the data that its result can reveal.
   */
  permissions(command: Command): readonly RequiredPermission[];
  /**
   * Executes the command and calls `done` once. It may throw `KvorumError` before it has submitted a write.
   */
  run(command: Command, caller: Caller, context: OperationContext, done: (result: Result) => void): void;
}
