/**
 * Analyzes the calls recorded by the load generator: converts them to a history for the simulation's
 * consistency checkers, counts failed requests, and measures how long keys were unavailable.
 */
import { defaultLimits } from '../../core/limits.js';
import type { Version } from '../../core/protocol/model/operation.js';
import { longestOutageMs } from '../../tools/bench/harness/outage.js';
import type { HistoryCall, ReadResult, WriteResult } from '../simulation/checkers/history.js';

/** One attempt of a request, parsed from a line of the load generator's history file. */
export interface LoadCall {
  kind: 'put' | 'read';
  key: string;
  value: string;
  startMs: number;
  endMs: number;
  /** HTTP status. 0 means that the connection broke, and -1 that it was never established. */
  status: number;
  etag: string;
  body: string;
  idempotencyKey: string;
  /** Whether this is the request's last attempt, which determines the outcome for the client. */
  isLast: boolean;
}

const { requestDeadlineMs } = defaultLimits;

export interface LoadMetrics {
  requests: number;
  failed: number;
  /**
   * Number of failed requests whose last attempt ended before the request deadline. Connection failures are
   * excluded, because they reflect the state of the host.
   */
  failedEarly: number;
  /** Longest time, over all keys, from the start of a failed call to the end of the next successful call. */
  unavailableMs: number;
  /** Human-readable summary of the most frequent failures. */
  failures: string;
}

export function parseLoadCalls(text: string): LoadCall[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map(parseLine);
}

function parseLine(line: string): LoadCall {
  const [, kind, key, value, startMs, endMs, status, etag, body, idempotencyKey, isLast] = JSON.parse(
    line,
  ) as [number, 'put' | 'read', string, string, number, number, number, string, string, string, boolean];
  return { kind, key, value, startMs, endMs, status, etag, body, idempotencyKey, isLast };
}

export function isSuccessful({ status, kind }: LoadCall): boolean {
  return kind === 'put' ? status === 200 || status === 201 : status === 200 || status === 404;
}

export function parseVersion(etag: string): Version {
  const parts = /^"(\d+)-(\d+)"$/.exec(etag);
  if (parts === null) throw new Error(`response has no valid version: ETag ${etag}`);
  return { epoch: Number(parts[1]), seq: Number(parts[2]) };
}

/** Converts recorded calls to the history format of the consistency checkers. */
export function historyOf(calls: readonly LoadCall[]): HistoryCall[] {
  return calls.map((call, id): HistoryCall => {
    const shared = { id, key: call.key, partition: 0, invokedAt: call.startMs };
    if (call.kind === 'read') {
      const read = { kind: 'read', consistency: 'linearizable', minVersion: null } as const;
      return { ...shared, ...read, returnedAt: call.endMs, result: readResult(call) };
    }
    const result = writeResult(call);
    const { value, idempotencyKey } = call;
    // A write with an unknown outcome can still take effect, so it counts as never having returned.
    const returnedAt = result.type === 'unknown' ? Infinity : call.endMs;
    return {
      ...shared,
      kind: 'put',
      value,
      precondition: { type: 'none', versions: null },
      idempotencyKey,
      returnedAt,
      result,
    };
  });
}

function readResult(call: LoadCall): ReadResult {
  if (call.status === 200) return { type: 'found', version: parseVersion(call.etag), value: call.body };
  return call.status === 404 ? { type: 'missing' } : { type: 'failed' };
}

function writeResult({ status, etag }: LoadCall): WriteResult {
  if (status === 200 || status === 201) {
    return { type: 'applied', version: parseVersion(etag), created: status === 201 };
  }
  const isUnknown = status === 0 || status === 504 || status === 500 || status === 502;
  return isUnknown ? { type: 'unknown' } : { type: 'notApplied' };
}

export function measure(calls: readonly LoadCall[]): LoadMetrics {
  const responses = calls.filter(({ isLast }) => isLast);
  const failed = responses.filter((call) => !isSuccessful(call));
  const reasons = new Map<string, number>();
  for (const { status, body } of failed) {
    const reason = status <= 0 ? body : `${status} ${reasonOf(body)}`;
    reasons.set(reason, (reasons.get(reason) ?? 0) + 1);
  }
  const commonest = [...reasons].sort((a, b) => b[1] - a[1]).slice(0, 4);
  return {
    requests: responses.length,
    failed: failed.length,
    failedEarly: failed.filter(isEarly).length,
    unavailableMs: Math.round(longestOutageMs(responses, isSuccessful)),
    failures: commonest.map(([reason, count]) => `${count} × ${reason}`).join('; '),
  };
}

function isEarly({ status, startMs, endMs }: LoadCall): boolean {
  return status !== -1 && endMs - startMs < requestDeadlineMs;
}

/** Returns the problem type of an error response, or the start of the body if it has none. */
function reasonOf(body: string): string {
  return /"type":\s*"([^"]*)"/.exec(body)?.[1] ?? body.slice(0, 80);
}
