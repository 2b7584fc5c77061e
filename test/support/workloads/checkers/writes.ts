/** Checks the reported outcomes of writes against what was observed later. */
import type { Precondition } from '../../../../core/protocol/model/operation.js';
import type { Finding, HistoryCall, WriteResult } from '../../../simulation/checkers/history.js';
import { checkVersions } from '../../../simulation/checkers/version-witness.js';
import { groupByKey, observations, type History, type Write } from '../history.js';
import { prefixes } from '../keys.js';

/**
 * Checks that neither the client nor the server reports `applied: "nothing"` for an applied write, and that the
 * retry of an unconditional put is never rejected because of what happened after its first attempt.
 */
export function checkApplied(history: History): Finding {
  const seenAt = new Map<string, number>(history.deliveries.map(({ value }) => [value, Infinity]));
  for (const { row, end } of observations(history))
    if (row !== null) seenAt.set(row.value, Math.min(end, seenAt.get(row.value) ?? Infinity));
  const writes = new Map(history.writes.map((write) => [write.value, write]));
  for (const [value, { key, outcome }] of writes) {
    if (value !== undefined && outcome === 'nothing' && seenAt.has(value))
      return `the client reported that ${value} was not applied to ${key}, but it was observed`;
  }
  for (const { value, code, applied, sentAt } of history.rejections) {
    const write = writes.get(value);
    if (write?.kind !== 'put') continue;
    if (write.condition === undefined && write.keepsExpiry !== true)
      return `the server rejected the unconditional put of ${value} with ${code} ("applied": "${applied}")`;
    // A later observation proves nothing: a delayed attempt can find a condition true that its retry found false.
    if (applied === 'nothing' && (seenAt.get(value) ?? Infinity) < sentAt)
      return `the server answered ${code} with "applied": "nothing" after ${value} was observed in ${write.key}`;
  }
  return undefined;
}

/** Checks that a permanent counter includes each acknowledged increment once, and no rejected increment. */
export function checkCounters({ writes, finalState }: History): Finding {
  const increments = writes.filter(
    ({ kind, ttlMs, by = 1 }) => kind === 'increment' && ttlMs === undefined && by === 1,
  );
  for (const [key, calls] of groupByKey(increments)) {
    const results = calls.filter(({ outcome }) => outcome === 'applied').map(({ count }) => count);
    if (new Set(results).size < results.length) return `two increments of ${key} returned the same number`;
    const unknown = calls.filter(({ outcome }) => outcome === 'unknown').length;
    const final = Number(finalState?.get(key) ?? 0);
    if (final < results.length || final > results.length + unknown)
      return `${key} is ${final} after ${results.length} acknowledged and ${unknown} unknown increments`;
  }
  return undefined;
}

/** Checks that each committed transaction read balances that sum to zero. */
export function checkBalances({ balances }: History): Finding {
  const skewed = balances.find((amounts) => amounts.reduce((sum, amount) => sum + amount, 0) !== 0);
  return skewed && `a transaction committed after reading the balances ${skewed.join(' and ')}`;
}

/** Checks that a value written before a successful range delete is not read after it. */
export function checkRangeDeletes({ writes, reads, rangeDeletes }: History): Finding {
  const writtenAt = new Map(
    writes.filter(({ outcome }) => outcome === 'applied').map(({ value, end }) => [value, end]),
  );
  for (const { key, row, start } of reads) {
    const at = row === null ? undefined : writtenAt.get(row.value);
    if (at === undefined) continue;
    if (rangeDeletes.some((range) => range.start > at && range.end < start && key.startsWith(range.prefix)))
      return `${key} survived a range delete`;
  }
  return undefined;
}

/** Checks that the calls on each register are linearizable, with the retries of a call counted as one call. */
export function checkRegisters({ writes, reads }: History): Finding {
  const calls: HistoryCall[] = [];
  const common = (key: string, invokedAt: number) => ({ id: calls.length, key, partition: 0, invokedAt });
  for (const write of writes) {
    const { kind, key, start, end, value = '', outcome } = write;
    if (!key.startsWith(prefixes.registers) || (kind !== 'put' && kind !== 'delete')) continue;
    const returnedAt = outcome === 'unknown' ? Infinity : end;
    const request = { kind, value, precondition: preconditionOf(write), idempotencyKey: '' };
    calls.push({ ...common(key, start), ...request, returnedAt, result: resultOf(write) });
  }
  for (const { key, start, end, row } of reads) {
    if (!key.startsWith(prefixes.registers)) continue;
    const result = row === null ? ({ type: 'missing' } as const) : ({ type: 'found', ...row } as const);
    const request = { kind: 'read', consistency: 'linearizable', minVersion: null } as const;
    calls.push({ ...common(key, start), ...request, returnedAt: end, result });
  }
  return checkVersions(calls);
}

function preconditionOf({ condition }: Write): Precondition {
  if (condition === undefined) return { type: 'none', versions: null };
  return condition === 'absent'
    ? { type: 'ifNoneMatch', versions: null }
    : { type: 'ifMatch', versions: [condition] };
}

function resultOf({ outcome, version }: Write): WriteResult {
  if (version !== undefined) return { type: 'applied', version };
  return { type: outcome === 'nothing' ? 'notApplied' : outcome === 'absent' ? 'absent' : 'unknown' };
}
