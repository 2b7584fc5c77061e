/**
 * Registers the process metrics: build information, event loop delay and utilization, and log entry counts.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { BucketHistogram, latencyBuckets } from '../../core/histogram.js';
import { msUntilNextAlignedTick } from '../time/aligned-timer.js';
import { endOfTickFlushCounter } from '../time/end-of-tick.js';
import { processMetrics } from './process-metrics.js';
import type { LogCounts } from '../logger.js';
import type { Metrics } from './metrics.js';

/**
 * Interval at which the event loop delay is sampled, in milliseconds. It yields enough samples to compute
 * quantiles over several minutes, without waking an idle process too often.
 */
const probeMs = 500;

export function registerProcessMetrics(metrics: Metrics, logged: LogCounts): void {
  metrics.collectRuntime();
  const version = packageVersion();
  metrics.gauge(processMetrics.build, () => [[{ version, node: process.versions.node }, 1]]);
  const delays = new BucketHistogram(latencyBuckets);
  metrics.histogram(processMetrics.eventLoopDelay, () => delays);
  if (metrics.enabled) probeEventLoop(delays);
  metrics.total(processMetrics.eventLoopActive, () => performance.eventLoopUtilization().active / 1_000);
  metrics.total(processMetrics.turns, () => endOfTickFlushCounter.count);
  metrics.total(processMetrics.logged, () =>
    Object.entries(logged).map(([level, count]) => [{ level }, count] as const),
  );
}

function probeEventLoop(delays: BucketHistogram): void {
  const waitMs = msUntilNextAlignedTick(probeMs);
  const expected = performance.now() + waitMs;
  const timer = setTimeout(() => {
    delays.record(Math.max(0, performance.now() - expected) / 1_000);
    probeEventLoop(delays);
  }, waitMs);
  timer.unref();
}

/** Returns the Kvorum version from the `package.json` next to the compiled tree. */
export function packageVersion(): string {
  const file = path.resolve(import.meta.dirname, '../../../package.json');
  const { version } = JSON.parse(readFileSync(file, 'utf8')) as { version: string };
  return version;
}
