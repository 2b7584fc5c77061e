/** Axis helpers for the latency chart, which plots time against milliseconds on a logarithmic scale. */
import type { LatencyTimeSlot } from '../../core/status-snapshot/cluster-snapshot.js';

export interface LatencyScale {
  /**
   * Lower bound of the logarithmic latency axis, as a power of ten in milliseconds. For example, -1 means 0.1
   * ms.
   */
  low: number;
  high: number;
}

const lowest = -2;
const highest = 5;

/**
 * Returns the bounds of the latency chart's logarithmic axis, chosen to fit the p50 and p99 values in
 * `slots`. The axis spans at least one power of ten, and never extends below 0.01 ms or above 100 s.
 */
export function latencyScale(slots: readonly LatencyTimeSlot[]): LatencyScale {
  const values = slots.flatMap(({ p50, p99 }) => [p50, p99]).filter((value) => value !== null && value > 0);
  if (values.length === 0) return { low: -1, high: 2 };
  const low = Math.floor(Math.log10(Math.min(...(values as number[]))));
  const high = Math.ceil(Math.log10(Math.max(...(values as number[]))));
  const bottom = Math.min(Math.max(low, lowest), highest - 1);
  return { low: bottom, high: Math.max(bottom + 1, Math.min(high, highest)) };
}

/** Maps a latency to a vertical position from 0 (bottom) to 1 (top). */
export function latencyToY(ms: number, { low, high }: LatencyScale): number {
  return Math.min(1, Math.max(0, (Math.log10(Math.max(ms, 1e-9)) - low) / (high - low)));
}

/** Returns the axis label for 10^`power` milliseconds. */
export function formatLatencyTick(power: number): string {
  return power >= 3 ? `${10 ** (power - 3)} s` : `${10 ** power} ms`;
}

/**
 * Splits the time slots that have latency data into groups of consecutive slots. Each group is drawn as one
 * line.
 */
export function splitAtLatencyGaps(slots: readonly LatencyTimeSlot[]): LatencyTimeSlot[][] {
  const found: LatencyTimeSlot[][] = [];
  for (const slot of slots) {
    if (slot.p50 === null) continue;
    const last = found.at(-1);
    if (last?.at(-1)?.slot === slot.slot - 1) last.push(slot);
    else found.push([slot]);
  }
  return found;
}
