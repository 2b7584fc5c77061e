/** Evaluates the calls of a fault trial against the recovery target, and checks that they are linearizable. */
import { times } from '../harness/indexing.js';
import { LatencyHistogram } from '../harness/latency-histogram.js';
import { longestOutageMs } from '../harness/outage.js';

export const target = { deadlineMs: 1_000, recoveryMs: 5_000, failedPercent: 1, addedP90Ms: 100 };
/** Length of the period before the fault that provides the reference latency. */
export const baselineMs = 1_500;

export interface Call {
  path: string;
  kind: 'put' | 'get';
  key: string;
  /** The value that was written or read. Every written value is unique. */
  value: string | null;
  startMs: number;
  /** Infinity unless the call has succeeded. */
  endMs: number;
  error?: string;
}

export interface Availability {
  outageMs: number;
  /** Share of the requests that failed after the time allowed for recovery. */
  failedPercent: number;
  /** Increase of the p90 write latency after the time allowed for recovery. */
  addedP90Ms: number;
}

export interface PathResult extends Availability {
  path: string;
  /** One character per second: a dot if all requests succeeded, otherwise the success rate in tenths. */
  timeline: string;
}

export function isTimely({ startMs, endMs }: Call): boolean {
  return endMs - startMs <= target.deadlineMs;
}

export function startedBetween(calls: readonly Call[], fromMs: number, toMs: number): Call[] {
  return calls.filter(({ startMs }) => startMs >= fromMs && startMs < toMs);
}

/** Summarizes the calls of one path, for a fault that lasts from time 0 to `durationMs`. */
export function summarizePath(history: readonly Call[], path: string, durationMs: number): PathResult {
  const calls = history.filter((call) => call.path === path);
  const late = startedBetween(calls, target.recoveryMs, durationMs);
  const seconds = times(Math.floor(durationMs / 1_000), (second) =>
    failedPercent(startedBetween(calls, second * 1_000, (second + 1) * 1_000)),
  );
  return {
    path,
    outageMs: longestOutageMs(startedBetween(calls, -baselineMs, durationMs), isTimely, durationMs),
    failedPercent: failedPercent(late),
    addedP90Ms: writeP90Ms(late) - writeP90Ms(startedBetween(calls, -baselineMs, 0)),
    timeline: seconds.map((failed) => (failed === 0 ? '.' : Math.floor((100 - failed) / 10))).join(''),
  };
}

/** Describes the most serious way in which a result misses the target. Returns null if it meets the target. */
export function describeMiss(result: Availability): string | null {
  if (result.failedPercent > target.failedPercent) return `${result.failedPercent.toFixed(1)}% fail`;
  if (result.outageMs > target.recoveryMs) return formatSeconds(result.outageMs);
  return result.addedP90Ms > target.addedP90Ms ? `p90 +${Math.round(result.addedP90Ms)} ms` : null;
}

export function formatSeconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

/**
 * Returns whether the history is linearizable. A failed write may take effect at any later time.
 *
 * With unique values, this holds if no read precedes its write and no two values must each precede the other
 * (Gibbons and Korach 1997). The simulation's search is exponential in the writes that an outage keeps pending.
 */
export function isLinearizable(history: readonly Call[]): boolean {
  return [...new Set(history.map(({ key }) => key))].every((key) => {
    const calls = history.filter(
      (call) => call.key === key && (call.kind === 'put' || call.endMs < Infinity),
    );
    calls.push({ path: '', kind: 'put', key, value: null, startMs: -Infinity, endMs: -Infinity });
    const values = [...new Set(calls.map(({ value }) => value))].map((value) => {
      const own = calls.filter((call) => call.value === value);
      return {
        writeStart: own.find(({ kind }) => kind === 'put')?.startMs ?? Infinity,
        firstEnd: Math.min(...own.map(({ endMs }) => endMs)),
        lastStart: Math.max(...own.map(({ startMs }) => startMs)),
      };
    });
    return values.every(
      (a) =>
        a.writeStart <= a.firstEnd &&
        !values.some((b) => a !== b && a.firstEnd < b.lastStart && b.firstEnd < a.lastStart),
    );
  });
}

function failedPercent(calls: readonly Call[]): number {
  return calls.length === 0 ? 100 : (100 * calls.filter((call) => !isTimely(call)).length) / calls.length;
}

function writeP90Ms(calls: readonly Call[]): number {
  const latencies = new LatencyHistogram();
  for (const { kind, startMs, endMs } of calls)
    if (kind === 'put') latencies.add(Math.min(endMs - startMs, target.deadlineMs));
  return latencies.quantileMs(0.9);
}
