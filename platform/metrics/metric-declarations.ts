/**
 * Metric declarations: name, type, labels and help text. Processes create their series from these
 * declarations, and `docs/reference/metrics.md` is generated from them, so the two cannot diverge.
 */

/**
 * Maps each label name of a metric to its possible values. At startup, a series with the value 0 is created
 * for every combination of label values. A label whose values are known only at runtime, such as a worker ID,
 * has an empty list.
 */
export type LabelValues = Readonly<Record<string, readonly string[]>>;

interface Basics {
  /** The full name, as exported to Prometheus. */
  name: string;
  /** Describes the metric and how to interpret it. */
  help: string;
  labels: LabelValues;
  /** Whether the metric is exported only if per-partition metrics are enabled. */
  perPartition: boolean;
}

export type CounterDeclaration = Basics & { type: 'counter' };
export type GaugeDeclaration = Basics & { type: 'gauge' };
/**
 * The declaration of a histogram. `buckets` are the ascending upper bounds, in the unit that the metric's
 * name ends with.
 */
export type HistogramDeclaration = Basics & { type: 'histogram'; buckets: readonly number[] };
export type MetricDeclaration = CounterDeclaration | GaugeDeclaration | HistogramDeclaration;

export function counter(name: string, help: string, labels: LabelValues = {}): CounterDeclaration {
  return { type: 'counter', name, help, labels, perPartition: false };
}

export function gauge(name: string, help: string, labels: LabelValues = {}): GaugeDeclaration {
  return { type: 'gauge', name, help, labels, perPartition: false };
}

export function histogram(
  name: string,
  help: string,
  buckets: readonly number[],
  labels: LabelValues = {},
): HistogramDeclaration {
  return { type: 'histogram', name, help, buckets, labels, perPartition: false };
}

/** Returns a per-partition variant of a declaration, with a `partition` label. */
export function perPartition<D extends MetricDeclaration>(declaration: D): D {
  return { ...declaration, labels: { ...declaration.labels, partition: [] }, perPartition: true };
}
