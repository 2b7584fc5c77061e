/** Scrapes and queries Prometheus metrics. */
import { retry } from './timing.js';

/** Returns the concatenated metrics of the processes at `urls`. Retries, because they may be overloaded. */
export async function scrape(urls: readonly URL[]): Promise<string> {
  const scrapeOne = async (url: URL) => {
    const response = await fetch(new URL('/metrics', url), { signal: AbortSignal.timeout(5_000) });
    if (!response.ok) throw new Error(`GET ${response.url} returned ${response.status}`);
    return response.text();
  };
  return (await Promise.all(urls.map((url) => retry(() => scrapeOne(url))))).join('\n');
}

/**
 * Sums the series named `name`, grouped by the value of `label`. Series without the label are grouped under
 * the empty string. Throws if the metric is not declared, so that a renamed metric does not read as zero.
 */
export function sumByLabel(metrics: string, name: string, label = ''): Map<string, number> {
  if (!metrics.includes(`# TYPE ${name.replace(/_(sum|count)$/, '')} `))
    throw new Error(`metric ${name} does not exist`);
  const sums = new Map<string, number>();
  for (const [, labels = '', value] of metrics.matchAll(new RegExp(`^${name}(\\{.*\\})? (\\S+)$`, 'gm'))) {
    const group = new RegExp(`[{,]${label}="([^"]*)"`).exec(labels)?.[1] ?? '';
    sums.set(group, (sums.get(group) ?? 0) + Number(value));
  }
  return sums;
}

/** Returns the increase of a counter between two scrapes, by the value of `label`. Omits unchanged groups. */
export function increase(before: string, after: string, name: string, label = ''): Map<string, number> {
  const initial = sumByLabel(before, name, label);
  const changes = [...sumByLabel(after, name, label)].map(
    ([group, value]) => [group, value - (initial.get(group) ?? 0)] as const,
  );
  return new Map(changes.filter(([, change]) => change > 0));
}
