/**
 * Types and helpers for alert test cases, which consist of input series and an evaluation time. Values use
 * promtool's notation: `0+6x20` starts at 0 and is followed by 20 more samples, each 6 higher, one per
 * minute.
 */

export interface Case {
  /** Samples by series, one minute apart. */
  series: Readonly<Record<string, string>>;
  /** Evaluation time, relative to the first sample. */
  at: string;
}

export interface FiringCase extends Case {
  /**
   * Expected alert labels other than the severity. The labels in `clusterLabels` are added unless `nowhere` is set.
   */
  labels?: Readonly<Record<string, string>>;
  nowhere?: boolean;
  summary: string;
  description: string;
}

export interface AlertCases {
  fires: FiringCase;
  /** A near miss that must not fire the alert. */
  silent: Case;
}

/** Labels that identify the test cluster. */
export const clusterLabels = { namespace: 'shop', cluster: 'kv' };

/** Returns the name of a series of the test cluster, including its labels. */
export function seriesName(metric: string, labels: Readonly<Record<string, string>> = {}): string {
  const all = Object.entries({ ...clusterLabels, ...labels }).map(([name, value]) => `${name}="${value}"`);
  return `${metric}{${all.join(',')}}`;
}

/** Returns a constant series that lasts `minutes`, by default two hours. */
export function steady(value: number, minutes = 120): string {
  return `${value}+0x${minutes}`;
}

/** Returns a series that grows by `step` per minute for `minutes`, by default two hours. */
export function growing(step: number, minutes = 120): string {
  return `0+${step}x${minutes}`;
}

/**
 * Returns histogram series with one observation per second, of which the fraction `share` is at most `below`
 * and the rest at most `above`.
 */
export function histogramSeries(
  histogram: string,
  { below, above, share, labels = {} }: { below: number; above: number; share: number; labels?: object },
): Record<string, string> {
  const bucket = (le: string) => seriesName(`${histogram}_bucket`, { ...labels, le });
  return {
    [bucket(String(below))]: growing(60 * share),
    [bucket(String(above))]: growing(60),
    [bucket('+Inf')]: growing(60),
  };
}
