/**
 * Per-request fault isolation. An unexpected exception while a request is parsed, authenticated or dispatched
 * fails that request only. An exception that may have corrupted shared state terminates the process.
 */
import { AssertionError } from '../../core/assert.js';
import { KvorumError } from '../../core/errors.js';
import type { Logger } from '../logger.js';
import type { CounterMetric, Metrics } from '../metrics/metrics.js';
import { processMetrics } from '../metrics/process-metrics.js';
import { errorLogFields, exitWithError } from '../process-lifecycle.js';
import type { LimitName } from '../../core/rejections.js';

/**
 * Minimum time between two logged stack traces, in milliseconds. It keeps a client that can trigger an
 * exception from flooding the log.
 */
const logIntervalMs = 1_000;

export class RequestErrorBoundary {
  private readonly rejections: CounterMetric;
  private readonly exceptions: CounterMetric;
  private loggedAt = -Infinity;
  private suppressed = 0;

  /**
   * Creates the error boundary and registers the metric that counts unexpected exceptions in request
   * handlers. A metric can be registered only once, so all HTTP servers of a process must share one error
   * boundary.
   */
  constructor(
    private readonly logger: Logger,
    metrics: Metrics,
  ) {
    this.exceptions = metrics.counter(processMetrics.requestExceptions);
    this.rejections = metrics.counter(processMetrics.rejections);
  }

  /** Counts a request or a connection that was rejected at `limit`. Does nothing without a limit. */
  countRejection(limit: LimitName | undefined): void {
    if (limit !== undefined) this.rejections.add({ limit });
  }

  /**
   * Returns the error to send to the client for an exception thrown while handling its request.
   *
   * A `KvorumError` is returned unchanged. A failed assertion terminates the process. Any other exception is
   * counted, logged and replaced by an `internal` error that does not disclose it.
   *
   * @param fields - Identifies the request in the log.
   */
  contain(error: unknown, fields: Record<string, string> = {}): KvorumError {
    if (error instanceof KvorumError) return error;
    if (error instanceof AssertionError) this.fatal(error);
    this.exceptions.add();
    this.log({ ...fields, ...errorLogFields(error) });
    return new KvorumError('internal', 'Unexpected error; see the server log for details.', { cause: error });
  }

  /** Logs the exception and terminates the process immediately, so that no caller can catch it. */
  fatal(error: unknown): never {
    return exitWithError(this.logger, error);
  }

  private log(fields: Record<string, unknown>): void {
    const now = performance.now();
    if (now - this.loggedAt < logIntervalMs) {
      this.suppressed += 1;
      return;
    }
    this.logger.error('unexpected exception in a request', { ...fields, suppressed: this.suppressed });
    this.loggedAt = now;
    this.suppressed = 0;
  }
}
