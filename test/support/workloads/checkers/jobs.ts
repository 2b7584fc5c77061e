/** Checks that queues neither lose nor duplicate jobs, and that they respect delays and attempt limits. */
import { compareVersions, formatVersion, type Finding } from '../../../simulation/checkers/history.js';
import { driftMax, type History } from '../history.js';

/** Checks that each acknowledged job was finished by a consumer or is still stored, possibly as a dead letter. */
export function checkNoLostJob({ writes, deliveries, finalState }: History): Finding {
  const finished = deliveries.filter((delivery) => delivery.finished).map(({ value }) => value);
  const accounted = new Set([...finished, ...(finalState?.values() ?? [])]);
  const lost = writes.find(
    ({ kind, outcome, value = '' }) => kind === 'enqueue' && outcome === 'applied' && !accounted.has(value),
  );
  return lost && `job ${lost.value ?? ''} of ${lost.key} is gone, and no consumer finished it`;
}

/** Checks that a retried enqueue creates one job, and that each claim of a job has its own version. */
export function checkClaims({ writes, deliveries }: History): Finding {
  const appendedAs = new Map(writes.map(({ value, version }) => [value, version]));
  const keys = new Map<string, string>();
  const claims = new Set<string>();
  for (const { key, value, version } of deliveries) {
    const known = keys.get(value) ?? key;
    if (known !== key) return `job ${value} was stored as both ${known} and ${key}`;
    keys.set(value, key);
    const claim = `version ${formatVersion(version)} of job ${key}`;
    const first = appendedAs.get(value);
    if (first !== undefined && compareVersions(version, first) <= 0)
      return `the claim did not change ${claim}`;
    if (claims.has(claim)) return `${claim} was claimed twice`;
    claims.add(claim);
  }
  return undefined;
}

/** Checks that the attempt numbers of a job increase up to the limit, and that a delayed job is not early. */
export function checkAttempts({ writes, deliveries }: History): Finding {
  const appends = new Map(writes.map((write) => [write.value, write]));
  const lastAttempts = new Map<string, number>();
  for (const { key, value, at, attempt } of deliveries.toSorted((a, b) =>
    compareVersions(a.version, b.version),
  )) {
    const { start = -Infinity, delayMs = 0 } = appends.get(value) ?? {};
    if (at < start + delayMs * (1 - driftMax)) return `job ${key} was delivered before its delay had passed`;
    if (attempt === undefined) continue;
    const last = lastAttempts.get(key) ?? 0;
    if (attempt.number <= last || attempt.number > attempt.max)
      return `job ${key} was delivered as attempt ${attempt.number} of ${attempt.max} after attempt ${last}`;
    lastAttempts.set(key, attempt.number);
  }
  return undefined;
}
