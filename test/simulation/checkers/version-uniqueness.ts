/**
 * Checks that a version is never assigned to two values, even across restores. Otherwise a client holding the
 * version of a lost value would conclude that the key is unchanged.
 */
import type { Version } from '../../../core/protocol/model/operation.js';
import { formatVersion, type Finding, type HistoryCall } from './history.js';

/**
 * Compares `history` with `lost`, the calls made after the point in time to which the cluster was restored.
 */
export function checkVersionUniqueness(
  lost: readonly HistoryCall[],
  history: readonly HistoryCall[],
): Finding {
  const observed = new Map<string, string>();
  for (const call of lost) {
    const seen = seenOf(call);
    if (seen !== null) observed.set(placeOf(call, seen.version), seen.what);
  }
  for (const call of history) {
    const seen = seenOf(call);
    if (seen === null) continue;
    const before = observed.get(placeOf(call, seen.version));
    if (before === undefined || before === seen.what) continue;
    return `version ${formatVersion(seen.version)} was ${before} and is ${seen.what} after a full restore`;
  }
  return undefined;
}

function placeOf({ partition }: HistoryCall, version: Version): string {
  return `${partition} ${formatVersion(version)}`;
}

function seenOf(call: HistoryCall): { version: Version; what: string } | null {
  const { key, result } = call;
  if (result.type === 'found') return { version: result.version, what: `${key}=${result.value}` };
  if (result.type !== 'applied' || call.kind === 'read') return null;
  const what = call.kind === 'put' ? `${key}=${call.value}` : `the deletion of ${key} by call ${call.id}`;
  return { version: result.version, what };
}
