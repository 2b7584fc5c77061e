/** Per-subject rate limits, which apply to the total across all workers. */

export interface RateLimits {
  /** Maximum number of requests per second. In all fields of this type, Infinity means unlimited. */
  requestsPerSecond: number;
  bytesPerSecond: number;
}

/** Combines limits by taking the minimum of each. Returns null if all are null. */
export function strictestRateLimits(all: readonly (RateLimits | null)[]): RateLimits | null {
  const given = all.filter((limits) => limits !== null);
  if (given.length === 0) return null;
  return {
    requestsPerSecond: Math.min(...given.map(({ requestsPerSecond }) => requestsPerSecond)),
    bytesPerSecond: Math.min(...given.map(({ bytesPerSecond }) => bytesPerSecond)),
  };
}
