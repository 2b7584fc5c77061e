/** Checks that keys expire neither early nor much too late, and never lose their TTL. */
import type { Finding } from '../../../simulation/checkers/history.js';
import { driftMax, groupByKey, healthyMs, observations, type History, type Write } from '../history.js';

/** The lateness that is allowed on a healthy cluster. */
const lateMsMax = 2_000;
/** A restart of all replicas loses the time since the last clock checkpoint. */
const lostPerFaultMs = 5_000;
/** A write with an unknown outcome may still be applied this long after the call has returned. */
const requestDeadlineMs = 5_000;

/** Returns the writes of each key that may have been applied. */
function effectiveWrites({ writes }: History): Map<string, Write[]> {
  return groupByKey(writes.filter(({ outcome }) => outcome === 'applied' || outcome === 'unknown'));
}

/**
 * Checks that a key that was written once exists until its TTL, or that of an acknowledged renewal, has passed
 * since the request was sent. A permanent key must exist forever, and no such key may be reported as expired.
 */
export function checkNeverEarly(history: History): Finding {
  const writesByKey = effectiveWrites(history);
  const deletedFrom = (key: string) =>
    Math.min(
      ...history.rangeDeletes.filter(({ prefix }) => key.startsWith(prefix)).map(({ start }) => start),
    );
  for (const { key, start, end, row } of observations(history)) {
    const writes = row === null ? (writesByKey.get(key) ?? []) : [];
    const [created] = writes;
    if (created?.kind !== 'put' || created.outcome !== 'applied') continue;
    if (created.keepsExpiry === true) continue;
    if (!writes.every((write) => write === created || write.kind === 'renew' || write.keepsExpiry === true))
      continue;
    // A watch event has no start: it reports a deletion, which follows the only creation of the key.
    if ((start !== -Infinity && start < created.end) || end >= deletedFrom(key)) continue;
    const deadlines = writes
      .filter(({ outcome, keepsExpiry }) => outcome === 'applied' && keepsExpiry !== true)
      .map((write) => write.start + (write.ttlMs ?? Infinity) * (1 - driftMax));
    const earlyMs = Math.max(...deadlines) - end;
    if (earlyMs > 0) return `${key} was absent ${Math.round(earlyMs)} ms before its expiry time`;
  }
  return undefined;
}

/** Checks that no read or export reports a key as permanent if every write gave it an expiry time. */
export function checkNeverDropped(history: History): Finding {
  const expires = ({ ttlMs, keepsExpiry }: Write) => ttlMs !== undefined || keepsExpiry === true;
  const expiring = new Set<string>();
  for (const [key, writes] of effectiveWrites(history)) if (writes.every(expires)) expiring.add(key);
  const dropped = history.reads.find(({ key, row }) => row?.expires === false && expiring.has(key));
  return dropped && `${dropped.key} was written with a TTL and reported as permanent`;
}

/** Checks that the healthy time for which a key has lived, plus its remaining TTL, does not exceed its TTL. */
export function checkBoundedLateness(history: History): Finding {
  const writesByKey = effectiveWrites(history);
  for (const { key, start, end, row } of history.reads) {
    const writes = (row === null ? [] : (writesByKey.get(key) ?? [])).filter((write) => write.start <= end);
    const timed = writes.filter(({ keepsExpiry }) => keepsExpiry !== true);
    if (timed.length === 0) continue;
    const excessMs = (write: Write) => {
      const faults = history.healthy.filter((period) => period.end > write.start && period.end <= end).length;
      const allowedMs =
        lateMsMax + faults * lostPerFaultMs + (write.outcome === 'unknown' ? requestDeadlineMs : 0);
      const livedMs = healthyMs(history, write.end, start) * (1 - driftMax);
      return livedMs + (row?.remainingMs ?? 0) - (write.ttlMs ?? Infinity) - allowedMs;
    };
    // The newest write is the most likely to justify the read.
    if (timed.findLast((write) => excessMs(write) <= 0) !== undefined) continue;
    return `the expiry of ${key} is ${Math.round(Math.min(...timed.map(excessMs)))} ms later than allowed`;
  }
  return undefined;
}
