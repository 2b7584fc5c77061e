/** The watch workloads. Each function runs until its watch fails or the workload ends. */
import { mirror, type Change } from '../../../client/src/index.js';
import type { Actor } from './actor.js';
import { parseVersion, type WatchSession } from './history.js';

/** The local copy of a prefix that an application maintains. */
export interface View {
  watcher: string;
  prefix: string;
  values: ReadonlyMap<string, string>;
}

/**
 * Records every event of a watch.
 *
 * @param view - The view to keep up to date. It is given if the watch starts with the initial state.
 */
export async function follow(
  actor: Actor,
  prefix: string,
  changes: AsyncIterable<Change<string>>,
  view?: View,
): Promise<void> {
  const { history } = actor;
  const values = new Map<string, string>();
  if (view !== undefined) view.values = values;
  const initial = view !== undefined;
  let session = beginSession(actor, prefix, initial);
  // After a reset, the server may list the keys before the application has received that event.
  const { start } = session;
  /** A stream can deliver further changes of these keys before `synced`. */
  const received = new Set<string>();
  try {
    for await (const change of changes) {
      const at = actor.now();
      if (change.type === 'reset') {
        session.end = at;
        session = beginSession(actor, prefix, initial);
        values.clear();
        received.clear();
        continue;
      }
      if (change.type === 'synced' || !initial) session.liveAt = Math.min(session.liveAt, at);
      if (change.type === 'synced') continue;
      if (change.type === 'invalid') throw change.error;
      const { key } = change;
      const isListed = session.liveAt === Infinity && !received.has(key);
      received.add(key);
      const version = parseVersion(change.version);
      if (change.type === 'delete') {
        values.delete(key);
        session.events.push({ at, key, version, value: null, expired: change.expired });
        continue;
      }
      const { value } = change;
      values.set(key, value);
      if (isListed) {
        session.initial?.set(key, version);
        history.reads.push({ key, start, end: at, row: { value, version } });
      } else {
        session.events.push({ at, key, version, value });
      }
    }
  } finally {
    session.end = actor.now();
  }
}

function beginSession(actor: Actor, prefix: string, hasInitial: boolean): WatchSession {
  const session: WatchSession = {
    ...{ watcher: actor.name, prefix, initial: hasInitial ? new Map() : null, events: [] },
    ...{ start: actor.now(), liveAt: Infinity, end: Infinity },
  };
  actor.history.watches.push(session);
  return session;
}

/** Keeps a view up to date with `mirror`. */
export async function keepMirror(actor: Actor, view: View): Promise<void> {
  const { kv, signal } = actor;
  const mirrored = await mirror(kv.collection(view.prefix), { signal, onError: () => undefined });
  const withPrefix = () => new Map([...mirrored].map(([key, value]) => [view.prefix + key, value]));
  Object.defineProperty(view, 'values', { get: withPrefix });
  if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve));
}
