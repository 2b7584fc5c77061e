/**
 * Checks a restored cluster against the client history from before the disaster: how much data was lost,
 * whether the rest is a consistent point-in-time state, and whether versions keep increasing.
 */
import type { Version } from '../../core/protocol/model/operation.js';
import {
  compareVersions,
  formatVersion,
  type HistoryCall,
  type WriteCall,
} from '../simulation/checkers/history.js';

/** A key as read after the restore. */
export interface RestoredRow {
  key: string;
  value: string;
  version: Version;
}

export interface Restored {
  /** Client history before the disaster. It contains no deletes, and each value is written only once. */
  before: readonly HistoryCall[];
  /** Values, by key, that were written before the backup started and not modified afterwards. */
  settled: ReadonlyMap<string, string>;
  /** All client keys after the restore, in the order in which they were returned. */
  found: readonly RestoredRow[];
  /** Client history after the restore. */
  after: readonly HistoryCall[];
  /** Allowed loss window. Writes acknowledged more than this long before the last write must be restored. */
  lossMsMax: number;
}

export interface RestoreCheckResult {
  /** Time from the first lost acknowledged write to the last acknowledged write. */
  lostMs: number;
  /** Number of acknowledged writes that were lost. */
  lostWrites: number;
  problems: string[];
}

/** An observation by a client, at time `knownAt`, that the key had this version. */
interface Observation {
  key: string;
  value: string;
  version: Version;
  knownAt: number;
  /** Start time of the write, or Infinity if the version was observed by a read. */
  startedAt: number;
}

export function checkRestoredState(restored: Restored): RestoreCheckResult {
  const { before, after, lossMsMax } = restored;
  const problems = new Problems();
  const found = foundValues(restored, problems);
  checkOrigin(restored, found, problems);
  const observations = before.flatMap(observationOf);
  const isPresent = presence(observations, found);
  const writes = observations.filter(({ startedAt }) => startedAt < Infinity);
  const endedAt = writes.reduce((latest, { knownAt }) => Math.max(latest, knownAt), 0);
  if (!writes.some(({ knownAt }) => knownAt < endedAt - lossMsMax)) {
    problems.add('no write is old enough to be checked', '');
  }
  const latest = latestWrite(before, observations, isPresent, found);
  const gone = observations.filter((observation) => isPresent(observation) === false);
  for (const observation of gone) {
    const { key, value, version, knownAt } = observation;
    const named = `${key} = ${value} (${formatVersion(version)})`;
    const ageMs = Math.round(endedAt - knownAt);
    if (ageMs > lossMsMax)
      problems.add(
        'lost despite being older than the recovery point objective',
        `${named}, known ${ageMs} ms before the disaster`,
      );
    if (knownAt < latest.startedAt) {
      problems.add(
        'not a consistent cut',
        `${named} is gone, and ${latest.value}, which started later, is present`,
      );
    }
  }
  const seenAfter = after.flatMap(observationOf);
  if (seenAfter.length === 0) problems.add('no version was seen after the restore', '');
  checkVersionsIncrease(observations, [...restored.found, ...seenAfter], problems);
  const firstGoneAt = gone.reduce((first, { knownAt }) => Math.min(first, knownAt), endedAt);
  return {
    lostMs: Math.round(endedAt - firstGoneAt),
    lostWrites: gone.filter(({ startedAt }) => startedAt < Infinity).length,
    problems: problems.summary(),
  };
}

function foundValues({ found }: Restored, problems: Problems): Map<string, string> {
  const values = new Map<string, string>();
  for (const { key, value } of found) {
    if (values.has(key)) problems.add('returned twice', key);
    values.set(key, value);
  }
  return values;
}

/** Checks that every restored value was written by a client, and that all `settled` keys are unchanged. */
function checkOrigin(
  { before, settled }: Restored,
  found: ReadonlyMap<string, string>,
  problems: Problems,
): void {
  const written = new Set(before.filter(isWritten).map(({ key, value }) => JSON.stringify([key, value])));
  for (const [key, value] of found) {
    if (settled.has(key)) continue;
    if (!written.has(JSON.stringify([key, value]))) problems.add('never written', `${key} = ${value}`);
  }
  for (const [key, value] of settled) {
    const now = found.get(key);
    if (now === undefined) problems.add('missing although written before the backup', key);
    else if (now !== value) problems.add('changed without a write', `${key} = ${now}, not ${value}`);
  }
}

/** Returns whether the call is a write that took effect or may have taken effect. */
function isWritten(call: HistoryCall): call is WriteCall {
  return call.kind === 'put' && ['applied', 'unknown'].includes(call.result.type);
}

function observationOf(call: HistoryCall): Observation[] {
  const { key, returnedAt: knownAt, result } = call;
  if (call.kind === 'read') {
    if (result.type !== 'found') return [];
    return [{ key, value: result.value, version: result.version, knownAt, startedAt: Infinity }];
  }
  if (result.type !== 'applied') return [];
  return [{ key, value: call.value, version: result.version, knownAt, startedAt: call.invokedAt }];
}

/**
 * Returns a function that reports whether an observed version, or a later version of its key, was restored.
 * That function returns undefined if no client ever saw the version of the restored value.
 */
function presence(
  observations: readonly Observation[],
  found: ReadonlyMap<string, string>,
): (observation: Observation) => boolean | undefined {
  const shown = new Map<string, Version>();
  for (const { key, value, version } of observations) if (found.get(key) === value) shown.set(key, version);
  return ({ key, version }) => {
    const there = shown.get(key);
    if (there !== undefined) return compareVersions(version, there) <= 0;
    return found.has(key) ? undefined : false;
  };
}

/** Returns the restored write that started last. */
function latestWrite(
  before: readonly HistoryCall[],
  observations: readonly Observation[],
  isPresent: (observation: Observation) => boolean | undefined,
  found: ReadonlyMap<string, string>,
): { value: string; startedAt: number } {
  let latest = { value: '', startedAt: -Infinity };
  const consider = (value: string, startedAt: number) => {
    if (startedAt < Infinity && startedAt > latest.startedAt) latest = { value, startedAt };
  };
  for (const observation of observations)
    if (isPresent(observation) === true) consider(observation.value, observation.startedAt);
  // Includes writes that never received a response.
  for (const call of before.filter(isWritten)) {
    if (found.get(call.key) === call.value) consider(call.value, call.invokedAt);
  }
  return latest;
}

/**
 * Checks that all versions after the restore are higher than any seen before it, because a version must never
 * identify two values.
 */
function checkVersionsIncrease(
  before: readonly Observation[],
  after: readonly RestoredRow[],
  problems: Problems,
): void {
  let highest: Version = { epoch: 0, seq: 0 };
  for (const { version } of before) if (compareVersions(version, highest) > 0) highest = version;
  for (const { key, version } of after) {
    if (compareVersions(version, highest) > 0) continue;
    problems.add('reused version', `${key} has ${formatVersion(version)} after ${formatVersion(highest)}`);
  }
}

/** Collects problems by kind, with a count and the first example of each. */
class Problems {
  private readonly kinds = new Map<string, { count: number; example: string }>();

  add(kind: string, example: string): void {
    const known = this.kinds.get(kind);
    if (known === undefined) this.kinds.set(kind, { count: 1, example });
    else known.count += 1;
  }

  summary(): string[] {
    return [...this.kinds].map(([kind, { count, example }]) =>
      example === '' ? kind : `${kind}: ${example}${count === 1 ? '' : `, and ${count - 1} more`}`,
    );
  }
}
