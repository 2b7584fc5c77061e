/**
 * Returns the longest time from the start of a failed call to the end of the next successful call with the same
 * kind and key. An outage without such a call lasts until `untilMs`.
 */
export function longestOutageMs<Call extends { kind: string; key: string; startMs: number; endMs: number }>(
  calls: readonly Call[],
  isSuccessful: (call: Call) => boolean,
  untilMs = Infinity,
): number {
  const recoveries = new Map<string, number>();
  let longestMs = 0;
  for (const call of calls.toSorted((a, b) => a.startMs - b.startMs).reverse()) {
    const series = `${call.kind} ${call.key}`;
    const recoveryMs = recoveries.get(series) ?? untilMs;
    if (isSuccessful(call)) recoveries.set(series, Math.min(recoveryMs, call.endMs));
    else longestMs = Math.max(longestMs, recoveryMs - call.startMs);
  }
  return longestMs;
}
