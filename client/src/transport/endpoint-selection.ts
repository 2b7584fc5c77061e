/**
 * Endpoint selection. A client stays with one endpoint until it fails, so that connections are reused. If
 * several calls fail on it concurrently, only the first failure advances to the next endpoint.
 */

/** Picks the initial endpoint index from a random `random` in [0, 1), to spread clients across workers. */
export function firstEndpoint(count: number, random: number): number {
  return Math.floor(random * count) % count;
}

export function nextEndpoint(current: number, failed: number, count: number): number {
  return current === failed ? (failed + 1) % count : current;
}
