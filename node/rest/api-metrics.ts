/**
 * REST API metrics. Requests only increment counters, which are converted to series when metrics are scraped.
 */
import { BucketHistogram, latencyBuckets } from '../../core/histogram.js';
import type { NotAppliedReason } from '../../core/protocol/model/operation.js';
import type { Metrics } from '../../platform/metrics/metrics.js';
import type { CoordinatorRequestStats } from '../cluster/coordinator/coordinator-options.js';
import {
  requestMethods,
  requestMetrics,
  statusCodeClasses,
  type requestFailureReasons,
} from '../telemetry/metrics/worker-metrics.js';
import type { StoreFailure } from '../service/store-operations.js';

type FailureReason = (typeof requestFailureReasons)[number];

/**
 * Maps the reason why a request was rejected to the label under which the failure metric counts it. Null
 * means that the client is at fault, so the request is not counted as a failure.
 */
const failureLabels: Record<NotAppliedReason, FailureReason | null> = {
  noQuorum: 'no_quorum',
  moving: 'moving',
  moved: 'unavailable',
  unavailable: 'unavailable',
  blocked: 'unavailable',
  overloaded: 'overloaded',
  full: 'disk_full',
  idempotencyConflict: null,
};

const methods = [...requestMethods, 'other'] as const;
const statusMax = 600;

export class ApiMetrics {
  /**
   * Request counts by method and status. They are kept in a flat array, because incrementing a labeled
   * counter costs more than parsing the request.
   */
  private readonly requests = new Float64Array(methods.length * statusMax);
  private readonly seconds = requestMethods.map(() =>
    statusCodeClasses.map(() => new BucketHistogram(latencyBuckets)),
  );
  private readonly failures = { read: new Map<string, number>(), write: new Map<string, number>() };

  constructor(private readonly metrics: Metrics) {
    metrics.total(requestMetrics.requests, () => this.requestCounts());
    metrics.histogram(requestMetrics.requestSeconds, () => this.distributions());
    metrics.total(requestMetrics.failures, () => this.failureCounts());
  }

  /** Counts a request without recording its latency. Used for rejected requests and long polls. */
  count(method: string, status: number): void {
    const index = methods.indexOf(method as (typeof methods)[number]);
    const at = (index < 0 ? methods.length - 1 : index) * statusMax + status;
    this.requests[at] = (this.requests[at] ?? 0) + 1;
  }

  /** Counts a request and records `tookMs`, measured from when the request was fully received. */
  observe(method: string, status: number, tookMs: number): void {
    if (!this.metrics.enabled) return;
    this.count(method, status);
    const row = requestMethods.indexOf(method as (typeof requestMethods)[number]);
    this.seconds[row]?.[Math.floor(status / 100) - 2]?.record(tookMs / 1_000);
  }

  /** Counts a failed read or write: one that was not applied, or whose result is unknown. */
  outcome(operation: 'read' | 'write', outcome: StoreFailure): void {
    const reason = outcome.type === 'unknown' ? 'outcome_unknown' : failureLabels[outcome.reason];
    if (reason === null) return;
    const counts = this.failures[operation];
    counts.set(reason, (counts.get(reason) ?? 0) + 1);
  }

  private *requestCounts() {
    for (const [at, count] of this.requests.entries()) {
      if (count === 0) continue;
      const method = methods[Math.floor(at / statusMax)] ?? 'other';
      yield [{ method, code: String(at % statusMax) }, count] as const;
    }
  }

  private *distributions() {
    for (const [row, method] of requestMethods.entries())
      for (const [column, codeClass] of statusCodeClasses.entries()) {
        const distribution = this.seconds[row]?.[column];
        if (distribution !== undefined) yield [{ method, class: codeClass }, distribution] as const;
      }
  }

  private *failureCounts() {
    for (const operation of ['read', 'write'] as const)
      for (const [reason, count] of this.failures[operation]) yield [{ operation, reason }, count] as const;
  }
}

/** Registers the coordinator's counters as metrics. */
export function registerGatewayMetrics(
  metrics: Metrics,
  gateway: { counts: CoordinatorRequestStats; watchCount: number },
): void {
  const { counts } = gateway;
  metrics.gauge(requestMetrics.watches, () => gateway.watchCount);
  metrics.gauge(requestMetrics.inFlight, () => counts.inFlight);
  metrics.total(requestMetrics.forwards, () => counts.forwarded);
  metrics.total(requestMetrics.forwardFailures, () => counts.forwardFailures);
  metrics.total(requestMetrics.retries, () => counts.retried);
  metrics.total(requestMetrics.timeouts, () => counts.timedOut);
}
