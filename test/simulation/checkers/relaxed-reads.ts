/**
 * Checks reads with relaxed consistency: an eventual read returns only committed values, and a read with a
 * minimum version returns nothing older than that version.
 */
import type { Version } from '../../../core/protocol/model/operation.js';
import {
  byKey,
  compareVersions,
  isLinearizable,
  mergeAttempts,
  formatVersion,
  type Finding,
  type HistoryCall,
  type ReadCall,
  type WriteCall,
} from './history.js';

/** Checks all reads. `isCommitted` reports whether a version was committed by the end of the run. */
export function checkRelaxedReads(
  history: readonly HistoryCall[],
  isCommitted: (partition: number, version: Version) => boolean,
): Finding {
  for (const [key, calls] of byKey(history)) {
    const merged = mergeAttempts(calls).calls;
    const writes = merged.filter((call): call is WriteCall => call.kind !== 'read');
    for (const call of merged) {
      if (call.kind !== 'read') continue;
      const finding =
        checkSeen(call, writes, isCommitted) ?? (isLinearizable(call) ? undefined : checkAge(call, writes));
      if (finding !== undefined) return `key ${key}: ${finding}`;
    }
  }
  return undefined;
}

function checkSeen(
  call: ReadCall,
  writes: readonly WriteCall[],
  isCommitted: (partition: number, version: Version) => boolean,
): Finding {
  const { result } = call;
  if (result.type !== 'found') return undefined;
  const text = formatVersion(result.version);
  const tries = writes.filter((write) => write.kind === 'put' && write.value === result.value);
  if (tries.length === 0) return `read ${call.id} saw a value that was never written: ${result.value}`;
  if (tries.every((write) => write.invokedAt > call.returnedAt))
    return `read ${call.id} saw ${text} before it was written`;
  if (!isCommitted(call.partition, result.version))
    return `read ${call.id} saw ${text}, which is not committed`;
  return undefined;
}

function checkAge(call: ReadCall, writes: readonly WriteCall[]): Finding {
  const { minVersion, result } = call;
  if (minVersion === null || result.type === 'failed') return undefined;
  let latest: WriteCall | null = null;
  let newestVersion: Version = { epoch: 0, seq: 0 };
  for (const write of writes) {
    if (write.result.type !== 'applied') continue;
    const { version } = write.result;
    // After a full restore, new writes can have lower versions than a client has already seen.
    if (write.returnedAt > call.invokedAt && compareVersions(version, minVersion) !== 0) continue;
    if (compareVersions(version, minVersion) > 0 || compareVersions(version, newestVersion) <= 0) continue;
    latest = write;
    newestVersion = version;
  }
  if (latest === null) return undefined;
  const least = formatVersion(newestVersion);
  if (result.type === 'found') {
    if (compareVersions(result.version, newestVersion) >= 0) return undefined;
    return `read ${call.id} with at least ${formatVersion(minVersion)} saw ${formatVersion(result.version)}, older than ${least}`;
  }
  const mayBeDeleted = writes.some(
    (write) =>
      write.kind === 'delete' &&
      write.invokedAt <= call.returnedAt &&
      (write.result.type === 'unknown' ||
        (write.result.type === 'applied' && compareVersions(write.result.version, newestVersion) >= 0)),
  );
  return mayBeDeleted
    ? undefined
    : `read ${call.id} with at least ${formatVersion(minVersion)} missed ${least}`;
}
