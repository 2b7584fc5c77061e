/**
 * The definition of an alert. The Prometheus rules file, the chart's PrometheusRule and
 * docs/reference/alerts.md are all generated from these definitions.
 */
import { anyCluster, selectWithin } from './promql.js';

/**
 * `critical`: data is, or is about to be, unavailable or at risk; page the on-call engineer. `warning`:
 * investigate the same day.
 */
export type Severity = 'critical' | 'warning';

export interface Alert {
  /** Alert name, which is also the name of its runbook in docs/runbooks. */
  name: string;
  severity: Severity;
  /** PromQL expression. Each series that it returns is an alert instance. */
  expr: string;
  /**
   * How long the condition must be true before the alert fires, as a Prometheus duration. '0s' fires
   * immediately.
   */
  holdsFor: string;
  /** Text for the "Condition" column of the table. */
  meaning: string;
  /** One-line summary, as a Prometheus template. */
  summary: string;
  /** Explanation that includes the measured value, as a Prometheus template. */
  description: string;
}

export interface AlertGroup {
  /** Name of the group in the rules file. */
  name: string;
  /** Topic of the group, for the table. */
  title: string;
  alerts: readonly Alert[];
}

/** Builds a series selector that matches any Kvorum cluster. */
export const select = selectWithin(anyCluster);

/** Template fragments that identify the cluster, process or worker in an alert's annotations. */
export const clusterTemplate = '{{ $labels.namespace }}/{{ $labels.cluster }}';
export const processTemplate = `{{ $labels.instance }} in ${clusterTemplate}`;
export const workerTemplate = `{{ $labels.worker }} in ${clusterTemplate}`;
