/**
 * The protocol-neutral entry point of the data API. It applies validation, authorization, rate limits, the
 * data format check, tracing, metrics and auditing to every command. A protocol layer only parses requests
 * into commands and formats their results.
 */
import type { WriteOperation, WriteCallback } from '../../core/protocol/model/operation.js';
import { requireDataFormat } from '../../core/ring/data-format.js';
import type { LatencyHistory } from '../../core/status-snapshot/latency-history.js';
import type { KvBackend } from '../ports.js';
import { BlockedClaimRequests } from './blocked-claim-requests.js';
import type { BulkScheduler } from './bulk-scheduler.js';
import { operationForCommand, type Command, type CommandResultOf } from './operation-registry.js';
import { FileImporter, type ImportSettings } from './import/file-importer.js';
import type { Caller, OperationContext, TypeTaggedValue } from './operation.js';
import type { StoreFailure } from './store-operations.js';
import { ChangeStream, type ChangeSink } from './watch/change-stream.js';
import { resolveWatchPositions, type WatchCommand, type WatchScope } from './watch/watch-command.js';
import type { MemoryBudget } from '../../core/memory/memory-budget.js';
import { largeValueThresholdBytes } from '../../core/limits.js';
import { overloadedError, withoutResult } from '../../core/rejections.js';
import { mapEntryBytes, outOfMemory, resultFactor, watchTargetBytes } from './request-memory.js';

/** Enforces the access policy and writes the audit log. Methods throw `KvorumError` to reject a request. */
export interface Authorizer {
  /** Whether authentication is disabled. */
  readonly isOpen: boolean;
  /** Authenticates the caller and checks its permissions. */
  check(caller: Caller, request: TypeTaggedValue): void;
  /** Charges one request to the caller's rate limit. */
  admit(caller: Caller): void;
  /**
   * Counts the bytes of the request body against the caller's rate limit. Called immediately before the
   * request is executed.
   */
  start(caller: Caller, request: TypeTaggedValue, bodyBytes: number): void;
  /**
   * Writes the audit record of a completed request, and counts its response against the caller's rate limit.
   */
  complete(caller: Caller, request: TypeTaggedValue, status: number | undefined, responseBytes: number): void;
}

export interface ServiceMetrics {
  /** Counts a request and records its latency. */
  observe(method: string, status: number, tookMs: number): void;
  /** Counts a request whose duration is not a latency, such as a long poll. */
  count(method: string, status: number): void;
  /** Increments the metric for failed reads or failed writes. */
  outcome(access: 'read' | 'write', failure: StoreFailure): void;
}

/**
 * The parts of a response that are needed for auditing, metrics and rate limiting: its status and its body
 * size.
 */
export interface FormattedResponse {
  /** The status code of the response, such as the HTTP status. */
  readonly status: number;
  readonly body: { readonly length: number };
}

export interface KvServiceOptions extends Pick<OperationContext, 'limits' | 'clock' | 'timers'> {
  store: KvBackend;
  memory: MemoryBudget;
  bulk: BulkScheduler;
  /** Authenticates and authorizes requests; null disables access control. */
  authorizer: Authorizer | null;
  metrics: ServiceMetrics;
  /** The write latencies that the status page shows. */
  latency: Pick<LatencyHistory, 'acknowledged'>;
}

/** An operation's result, with the time that a blocking request spent waiting for a change, if any. */
type Measurable = TypeTaggedValue & { waitedMs?: number };

export class KvService {
  private readonly context: OperationContext;

  constructor(private readonly options: KvServiceOptions) {
    const { store, limits, clock, timers, bulk } = options;
    this.context = {
      ...{ store, limits, clock, timers, bulk },
      claimWaiters: new BlockedClaimRequests({ store, clock, timers }),
      write: (caller, operation, done) => this.write(caller, operation, done),
      run: (operation, command, caller, done) => {
        const startedAt = clock.now();
        operation.run(command, caller, this.context, (result) => {
          this.measure(operation.access, result, clock.now() - startedAt);
          done(result);
        });
      },
    };
  }

  /** Returns the authorizer, or null if authentication is disabled. */
  private get authorizer(): Authorizer | null {
    const { authorizer } = this.options;
    return authorizer === null || authorizer.isOpen ? null : authorizer;
  }

  /**
   * Checks the caller's permissions, and on the first call charges the request to its rate limit. A protocol
   * layer calls this before it reads a request body, and again whenever the access policy changes.
   *
   * @throws KvorumError if the request is rejected.
   */
  authorize(caller: Caller, request: TypeTaggedValue): void {
    const { authorizer } = this;
    authorizer?.check(caller, request);
    if (caller.authorized === null) authorizer?.admit(caller);
    caller.authorized = request;
  }

  /**
   * Executes a command.
   *
   * @param format - Converts the result into a response. Values in the result are valid only during this call.
   * @param respond - Receives the response, exactly once, after it has been audited.
   * @throws KvorumError if the command is rejected. Nothing was applied, and `respond` is not called.
   */
  execute<C extends Command, Response extends FormattedResponse>(
    caller: Caller,
    command: C,
    format: (command: C, result: CommandResultOf<C>) => Response,
    respond: (response: Response) => void,
  ): void {
    const { store, clock, metrics } = this.options;
    const operation = operationForCommand(command);
    operation.validate?.(command, null);
    this.begin(caller, command);
    if (operation.dataFormat !== undefined) requireDataFormat(store.ring(), operation.dataFormat);
    const startedAt = clock.now();
    operation.run(command, caller, this.context, (result) => {
      const response = format(command, result);
      const tookMs = clock.now() - startedAt;
      this.measure(operation.access, result, tookMs);
      const isTimed = operation.isLongRunning !== true && (result as Measurable).waitedMs === undefined;
      if (isTimed) metrics.observe(caller.method, response.status, tookMs);
      else metrics.count(caller.method, response.status);
      this.record(caller, command, response);
      respond(response);
    });
  }

  /**
   * Creates a streaming watch, which delivers its events to `sink` once it is started.
   *
   * @throws KvorumError if the command is rejected.
   */
  watch(caller: Caller, command: WatchCommand, sink: ChangeSink): ChangeStream {
    return new ChangeStream(this.watchScope(caller, command), sink);
  }

  /**
   * Authorizes and validates a watch, for a stream or a long poll.
   *
   * @throws KvorumError if the command is rejected.
   */
  watchScope(caller: Caller, command: WatchCommand): WatchScope {
    if (caller.authorized !== command) this.authorize(caller, command);
    const { store, clock, timers, bulk, memory: budget } = this.options;
    const resolved = resolveWatchPositions(command, store.ring());
    const targetBytes = (command.watched.length - 1) * watchTargetBytes;
    if (!caller.memory.grow(resolved.partitions.length * mapEntryBytes + targetBytes))
      throw overloadedError('request_memory');
    return { ...resolved, store, clock, timers, bulk, budget, caller };
  }

  /**
   * Prepares a request for execution: authorizes it if necessary, and counts its body against the caller's
   * rate limit.
   *
   * Call this method and {@link record} directly only for a request with a streamed response. For other
   * requests, {@link execute} calls both.
   *
   * @throws KvorumError if the request is rejected.
   */
  begin(caller: Caller, request: TypeTaggedValue): void {
    if (caller.authorized !== request) this.authorize(caller, request);
    this.authorizer?.start(caller, request, caller.bodyBytes);
  }

  /**
   * Writes the audit record of an authorized request and counts its response against the rate limit, even if
   * the client has disconnected.
   */
  record(caller: Caller, request: TypeTaggedValue, { status, body }: FormattedResponse): void {
    this.authorizer?.complete(caller, request, status, body.length);
  }

  /**
   * Creates the importer for one uploaded file. The client must already have passed authentication and the
   * rate limit check. Permission checks, auditing, tracing and metrics are then applied to each row
   * separately.
   */
  createImport(caller: Caller, settings: ImportSettings): FileImporter {
    const { store, clock, limits, bulk } = this.options;
    const write: KvBackend['write'] = (operation, done) => {
      const startedAt = clock.now();
      this.write(caller, operation, (outcome) => {
        this.measure('write', outcome, clock.now() - startedAt);
        done(outcome);
      });
    };
    return new FileImporter({
      ...{ ...settings, clock, limits, bulk, memory: caller.memory },
      store: { write, read: (operation, done) => store.read(operation, done) },
      authorize: (row) => this.authorizer?.check(caller, row),
      audit: (row) => this.authorizer?.complete(caller, row, undefined, 0),
    });
  }

  private write(caller: Caller, operation: WriteOperation, done: WriteCallback): void {
    if (caller.traceparent !== null) operation.trace = caller.traceparent;
    const { memory } = caller;
    operation.isFromLightClient = memory.isLight;
    if (operation.type !== 'transaction') return this.options.store.write(operation, done);
    this.options.store.write(operation, (outcome) => {
      const bytes = 'result' in outcome ? (outcome.result?.length ?? 0) : 0;
      const fits = bytes < largeValueThresholdBytes || memory.growTo(resultFactor * bytes);
      done(fits ? outcome : withoutResult(outcome, outOfMemory));
    });
  }

  private measure(access: 'read' | 'write', result: Measurable, tookMs: number): void {
    const { clock, latency, metrics } = this.options;
    if (result.type === 'applied') latency.acknowledged(clock.wall(), tookMs - (result.waitedMs ?? 0));
    else if (result.type === 'notApplied' || result.type === 'unknown')
      metrics.outcome(access, result as StoreFailure);
  }
}
