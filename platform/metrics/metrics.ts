/**
 * The Prometheus metrics registry of a process, based on prom-client.
 *
 * Every series whose label values are known in advance starts at 0, so that queries return 0 instead of no
 * data before the first event. Performance-critical code does not call prom-client. It updates its own
 * counters and histograms, which the registry reads at scrape time.
 */
import { collectDefaultMetrics, Counter, Gauge, Histogram, Registry } from 'prom-client';
import { BucketHistogram } from '../../core/histogram.js';
import { runtimeMetricNames } from './process-metrics.js';
import type {
  CounterDeclaration,
  MetricDeclaration,
  GaugeDeclaration,
  HistogramDeclaration,
  LabelValues,
} from './metric-declarations.js';

export type Labels = Record<string, string>;
/**
 * The current reading of a metric: a single value if it has no labels, and otherwise one `[labels, value]`
 * pair per series.
 */
export type MetricSample<T> = T | Iterable<readonly [labels: Labels, value: T]>;

export interface CounterMetric {
  add(labels?: Labels, amount?: number): void;
}

export interface MetricsOptions {
  /** False disables measurements on hot paths and the metrics endpoint. Defaults to true. */
  enabled?: boolean;
  /** Whether to export per-partition series. Defaults to false. */
  perPartition?: boolean;
}

/**
 * Sampling interval of prom-client's built-in event loop monitor, in milliseconds. Kvorum does not export
 * this monitor's metrics, so a long interval is used to minimize its overhead.
 */
const unusedProbeMs = 60_000;

export class Metrics {
  private readonly registry = new Registry();
  private readonly declared = new Set<string>();
  readonly contentType = this.registry.contentType;
  readonly perPartition: boolean;
  readonly enabled: boolean;

  constructor(options: MetricsOptions = {}) {
    this.perPartition = options.perPartition ?? false;
    this.enabled = options.enabled ?? true;
  }

  /** Registers the runtime metrics: CPU, memory, file descriptors and garbage collection. */
  collectRuntime(): void {
    if (!this.enabled) return;
    collectDefaultMetrics({ register: this.registry, eventLoopMonitoringPrecision: unusedProbeMs });
    for (const { name } of this.registry.getMetricsAsArray()) {
      if (!this.declared.has(name) && !runtimeMetricNames.has(name)) this.registry.removeSingleMetric(name);
    }
  }

  /** Registers a counter that is incremented directly. Use it for infrequent events. */
  counter(declaration: CounterDeclaration): CounterMetric {
    const metric = new Counter(this.register(declaration));
    for (const series of labelCombinations(declaration.labels)) metric.inc(series, 0);
    return { add: (labels = {}, amount = 1) => metric.inc(labels, amount) };
  }

  /** Registers a counter whose value is maintained elsewhere and read at scrape time. */
  total(declaration: CounterDeclaration, read: () => MetricSample<number>): void {
    if (declaration.perPartition && !this.perPartition) return;
    const known = labelCombinations(declaration.labels);
    const metric: Counter = new Counter({
      ...this.register(declaration),
      collect: () => {
        metric.reset();
        for (const series of known) metric.inc(series, 0);
        for (const [labels, value] of samples(read())) metric.inc(labels, value);
      },
    });
  }

  gauge(
    declaration: GaugeDeclaration,
    read: () => MetricSample<number> | Promise<MetricSample<number>>,
  ): void {
    if (declaration.perPartition && !this.perPartition) return;
    const known = labelCombinations(declaration.labels);
    const metric: Gauge = new Gauge({
      ...this.register(declaration),
      collect: async () => {
        const values = samples(await read());
        metric.reset();
        for (const series of known) metric.set(series, 0);
        for (const [labels, value] of values) metric.set(labels, value);
      },
    });
  }

  histogram(declaration: HistogramDeclaration, read: () => MetricSample<BucketHistogram>): void {
    new ExternalHistogram(declaration, this.register(declaration), read);
  }

  /** Returns all metrics in the Prometheus text format. */
  text(): Promise<string> {
    return this.registry.metrics();
  }

  private register({ name, help, labels }: MetricDeclaration) {
    this.declared.add(name);
    return { name, help, labelNames: Object.keys(labels), registers: [this.registry] };
  }
}

/**
 * Exports Kvorum's own `BucketHistogram` as a prom-client histogram, by reading its buckets at scrape time.
 * Values are not recorded with prom-client's `observe` method, because one such call takes more CPU time than
 * serving a small request.
 */
class ExternalHistogram extends Histogram {
  constructor(
    private readonly declaration: HistogramDeclaration,
    register: { name: string; help: string; labelNames: string[]; registers: Registry[] },
    private readonly read: () => MetricSample<BucketHistogram>,
  ) {
    super({ ...register, buckets: [...declaration.buckets] });
  }

  /** Called by the registry to render the metric. Returns the same structure as prom-client's histogram. */
  getForPromString() {
    const { name, help, buckets, labels } = this.declaration;
    const found = [...samples(this.read())];
    for (const series of labelCombinations(labels)) {
      const same = ([present]: readonly [Labels, BucketHistogram]) =>
        Object.entries(series).every(([label, value]) => present[label] === value);
      if (!found.some(same)) found.push([series, new BucketHistogram(buckets)]);
    }
    const values = found.flatMap(([series, distribution]) => toLines(name, series, distribution));
    return Promise.resolve({ name, help, type: 'histogram', aggregator: 'sum', values });
  }
}

function toLines(name: string, labels: Labels, distribution: BucketHistogram) {
  const counts = distribution.cumulative();
  const lines = counts.map((value, index) => {
    const le = String(distribution.bounds[index] ?? '+Inf');
    return { metricName: `${name}_bucket`, labels: { ...labels, le }, value };
  });
  return [
    ...lines,
    { metricName: `${name}_sum`, labels, value: distribution.sum },
    { metricName: `${name}_count`, labels, value: counts.at(-1) ?? 0 },
  ];
}

function samples<T extends number | BucketHistogram>(
  sample: MetricSample<T>,
): Iterable<readonly [Labels, T]> {
  return typeof sample === 'number' || sample instanceof BucketHistogram ? [[{}, sample]] : sample;
}

/** Returns every combination of label values. The result is empty if any label has no known values. */
export function labelCombinations(labels: LabelValues): Labels[] {
  let series: Labels[] = [{}];
  for (const [name, values] of Object.entries(labels)) {
    series = series.flatMap((chosen) => values.map((value) => ({ ...chosen, [name]: value })));
  }
  return series;
}
