/** Checks that watches deliver every change of a key once, in order and in time. */
import type { Version } from '../../../../core/protocol/model/operation.js';
import { compareVersions, formatVersion, type Finding } from '../../../simulation/checkers/history.js';
import {
  groupByKey,
  healthyMs,
  observations,
  type History,
  type WatchEvent,
  type WatchSession,
  type Write,
} from '../history.js';

/**
 * The healthy time within which a watch must deliver a change or report that it cannot. The client abandons a
 * silent long poll after 27 s, and the next worker may need 10 s to detect that it is isolated.
 */
export const deliveryMsMax = 45_000;

interface Change {
  key: string;
  version: Version;
  /** Null for a delete. */
  value: string | null;
  /** The change was committed after this time. */
  notBefore: number;
}

/** Checks that the versions of each key increase within a session, which also excludes duplicates. */
export function checkWatchOrder({ watches }: History): Finding {
  for (const { watcher, prefix, initial, events } of watches) {
    const last = new Map(initial);
    for (const { key, version } of events) {
      if (!key.startsWith(prefix)) return `${watcher} received ${key}, which is not under ${prefix}`;
      const previous = last.get(key);
      if (previous !== undefined && compareVersions(version, previous) <= 0)
        return `${watcher} received ${formatVersion(version)} of ${key} after ${formatVersion(previous)}`;
      last.set(key, version);
    }
  }
  return undefined;
}

/** Checks that no session skips a change that a writer, a reader or another watcher knows of. */
export function checkWatchCompleteness(history: History): Finding {
  const changes = knownChanges(history);
  if (typeof changes === 'string') return changes;
  for (const session of history.watches) {
    for (const [key, events] of groupByKey(session.events)) {
      const skipped = firstSkipped(session, events, changes.get(key) ?? []);
      if (skipped !== undefined)
        return `${session.watcher} skipped ${formatVersion(skipped.version)} of ${key} and received a later version`;
    }
  }
  return undefined;
}

function firstSkipped(session: WatchSession, events: WatchEvent[], changes: Change[]): Change | undefined {
  const [first, last] = [events[0], events.at(-1)];
  if (first === undefined || last === undefined) return undefined;
  const received = new Set(events.map(({ version }) => formatVersion(version)));
  const baseline = session.initial?.get(first.key) ?? first.version;
  return changes.find(
    ({ version, notBefore }) =>
      (compareVersions(version, baseline) > 0 || notBefore > session.liveAt) &&
      compareVersions(version, last.version) < 0 &&
      !received.has(formatVersion(version)),
  );
}

/** Returns the changes of each key, or a finding if two sources disagree about a version. */
function knownChanges(history: History): Map<string, Change[]> | string {
  const changes = new Map<string, Change>();
  const conflicts: string[] = [];
  const add = (key: string, version: Version, value: string | null, notBefore = -Infinity) => {
    const name = `${formatVersion(version)} of ${key}`;
    const known = changes.get(name);
    if (known === undefined) changes.set(name, { key, version, value, notBefore });
    else if (known.value !== value) conflicts.push(`${name} is both ${known.value} and ${value}`);
  };
  for (const write of history.writes)
    if (isChange(write)) add(write.key, write.version, write.value ?? null, write.start);
  for (const { key, row } of observations(history)) if (row !== null) add(key, row.version, row.value);
  for (const { events } of history.watches)
    for (const { key, version, value } of events) if (value === null) add(key, version, null);
  return conflicts[0] ?? groupByKey(changes.values());
}

function isChange(write: Write): write is Write & { version: Version } {
  return (write.kind === 'put' || write.kind === 'delete') && write.version !== undefined;
}

/** Checks that each session is established, and delivers each acknowledged write, within the time bound. */
export function checkWatchFreshness(history: History, now: number): Finding {
  for (const session of history.watches) {
    const { watcher, initial, start, liveAt } = session;
    const end = Math.min(session.end, now);
    if (initial !== null && healthyMs(history, start, Math.min(liveAt, end)) > deliveryMsMax)
      return `${watcher} did not receive the initial state within ${deliveryMsMax} ms`;
    for (const [write, at] of deliveryTimes(session, history.writes)) {
      if (healthyMs(history, write.end, Math.min(at, end)) > deliveryMsMax)
        return `${watcher} did not receive ${write.value ?? 'the delete'} of ${write.key} within ${deliveryMsMax} ms`;
    }
  }
  return undefined;
}

/** Returns the number of initial states, and of deliveries of `writes`, for which open sessions still wait. */
export function undelivered({ watches }: History, writes: readonly Write[]): number {
  let count = 0;
  for (const session of watches) {
    if (session.end !== Infinity) continue;
    if (session.initial !== null && session.liveAt === Infinity) count += 1;
    for (const [, at] of deliveryTimes(session, writes)) if (at === Infinity) count += 1;
  }
  return count;
}

/** Yields each write that a session must deliver, with the time of its delivery or Infinity. */
function* deliveryTimes(session: WatchSession, writes: readonly Write[]): Generator<[Write, number]> {
  const times = new Map(
    session.events.map(({ key, version, at }) => [`${formatVersion(version)} ${key}`, at]),
  );
  for (const write of writes) {
    if (isChange(write) && write.start > session.liveAt && write.key.startsWith(session.prefix))
      yield [write, times.get(`${formatVersion(write.version)} ${write.key}`) ?? Infinity];
  }
}

/** Checks that the local copies of mirrors and watchers equal the final state. */
export function checkFinalViews({ finalState, finalViews }: History): Finding {
  if (finalState === null) return 'the final state could not be read';
  for (const { watcher, prefix, values } of finalViews) {
    for (const key of new Set([...values.keys(), ...finalState.keys()])) {
      if (key.startsWith(prefix) && values.get(key) !== finalState.get(key))
        return `${watcher} has ${values.get(key) ?? 'no value'} for ${key}, and the cluster has ${finalState.get(key) ?? 'none'}`;
    }
  }
  return undefined;
}
