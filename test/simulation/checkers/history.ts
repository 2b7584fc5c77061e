/**
 * The history of client calls, which is the only input of the linearizability checkers. Every written value
 * is unique, so it identifies the request that wrote it.
 */
import { present } from '../present.js';
import type { Precondition, Version } from '../../../core/protocol/model/operation.js';

export type WriteResult =
  /** `created` is undefined if the client does not report it. */
  | { type: 'applied'; version: Version; created?: boolean }
  | { type: 'preconditionFailed'; current: Version | null }
  /** A DELETE of a key that did not exist. */
  | { type: 'absent' }
  | { type: 'notApplied' }
  | { type: 'unknown' };

export type ReadResult =
  { type: 'found'; version: Version; value: string } | { type: 'missing' } | { type: 'failed' };

interface Call {
  id: number;
  key: string;
  partition: number;
  invokedAt: number;
  /** Infinity if no response arrived. */
  returnedAt: number;
}

export interface WriteCall extends Call {
  kind: 'put' | 'delete';
  /** Empty for a delete. */
  value: string;
  precondition: Precondition;
  /** Shared by all attempts of one request; '' if the request is never retried. */
  idempotencyKey: string;
  result: WriteResult;
}

export interface ReadCall extends Call {
  kind: 'read';
  consistency: 'linearizable' | 'eventual';
  minVersion: Version | null;
  result: ReadResult;
}

export type HistoryCall = WriteCall | ReadCall;

/** A description of a violation, or undefined if the check passed. */
export type Finding = string | undefined;

export function compareVersions(a: Version, b: Version): number {
  return a.epoch - b.epoch || a.seq - b.seq;
}

export function formatVersion(version: Version | null): string {
  return version === null ? 'absent' : `${version.epoch}-${version.seq}`;
}

export function byKey(history: readonly HistoryCall[]): Map<string, HistoryCall[]> {
  const keys = new Map<string, HistoryCall[]>();
  for (const call of history) {
    const calls = keys.get(call.key);
    if (calls === undefined) keys.set(call.key, [call]);
    else calls.push(call);
  }
  return keys;
}

/** Returns whether the call must be linearizable. Relaxed reads have their own checker. */
export function isLinearizable(call: HistoryCall): boolean {
  return call.kind !== 'read' || (call.consistency === 'linearizable' && call.minVersion === null);
}

/**
 * Merges the attempts of a retried request into one call, from the first attempt to the first response that
 * reports success. Responses that reveal the key's state (412, absent) remain separate calls. Returns a
 * finding if the attempts contradict each other.
 */
export function mergeAttempts(calls: readonly HistoryCall[]): { calls: HistoryCall[]; finding: Finding } {
  const merged: HistoryCall[] = [];
  const groups = new Map<string, WriteCall[]>();
  for (const call of calls) {
    if (call.kind === 'read' || call.idempotencyKey === '') {
      merged.push(call);
      continue;
    }
    const group = groups.get(call.idempotencyKey);
    if (group === undefined) groups.set(call.idempotencyKey, [call]);
    else group.push(call);
  }
  let finding: Finding;
  for (const tries of groups.values()) {
    const first = present(tries[0]);
    const applied = tries.filter((call) => call.result.type === 'applied');
    const unknown = tries.some((call) => call.result.type === 'unknown');
    merged.push(
      ...tries.filter(({ result }) => result.type === 'preconditionFailed' || result.type === 'absent'),
    );
    const response = applied[0];
    if (response?.result.type === 'applied') {
      const { version } = response.result;
      for (const { result } of applied) {
        if (result.type === 'applied' && compareVersions(result.version, version) !== 0) {
          finding ??= `request ${first.id} was applied twice: as ${formatVersion(version)} and ${formatVersion(result.version)}`;
        }
      }
      const returnedAt = Math.min(...applied.map((call) => call.returnedAt));
      merged.push({ ...first, returnedAt, result: response.result });
    } else if (unknown) {
      merged.push({ ...first, returnedAt: Infinity, result: { type: 'unknown' } });
    } else {
      merged.push(...tries.filter(({ result }) => result.type === 'notApplied'));
    }
  }
  return { calls: merged, finding };
}
