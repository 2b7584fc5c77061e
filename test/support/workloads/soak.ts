/** Helpers for running the workloads in real time. */
import type { History } from './history.js';

const stallProbeMs = 10;

/** Returns a monotonic time in milliseconds. It approximates Unix time, so that processes can compare it. */
export const now = (): number => performance.timeOrigin + performance.now();

/** Records each stall of this process as a pause of all applications. Returns a function that stops recording. */
export function recordStalls({ pauses }: History): () => void {
  let last = now();
  const timer = setInterval(() => {
    const [start, end] = [last, now()];
    if (end - start > 2 * stallProbeMs) pauses.push({ start, end });
    last = end;
  }, stallProbeMs);
  return () => clearInterval(timer);
}

/** Counts the successful operations of each kind. An empty history would pass every checker. */
export function countActivity(history: History): Record<string, number> {
  const acknowledged = (kind: string) =>
    history.writes.filter((write) => write.kind === kind && write.outcome === 'applied');
  return {
    puts: acknowledged('put').length,
    renewals: acknowledged('renew').length,
    increments: acknowledged('increment').length,
    rangeDeletes: history.rangeDeletes.filter(({ end }) => end < Infinity).length,
    watchEvents: history.watches.reduce((sum, { events }) => sum + events.length, 0),
    locks: history.holds.filter(({ confirmed }) => confirmed).length,
    leases: history.holds.filter(({ key }) => key.endsWith('/leased')).length,
    jobs: history.deliveries.filter(({ finished }) => finished).length,
  };
}
