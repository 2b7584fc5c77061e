/**
 * Bounded in-memory history of recent cluster events, for display on the status page. Events emitted by a
 * previous controller can be merged in.
 */
import type { EventSnapshot } from '../../core/status-snapshot/cluster-snapshot.js';
import type { EventType } from './event-batcher.js';

/** A cluster event without its ID, as it is persisted or received from a previous controller. */
export type StoredEvent = Omit<EventSnapshot, 'id'>;

const maxEvents = 200;
const maxTextLength = 500;

export class EventLog {
  private events: EventSnapshot[] = [];
  private lastId = 0;

  constructor(
    private readonly wall: () => number,
    /** Called after events have been added. */
    private readonly changed: () => void = () => undefined,
  ) {}

  add(type: EventType, reason: string, text: string): void {
    const severity = type === 'Warning' ? 'warning' : 'info';
    this.append([{ at: this.wall(), severity, reason, text: text.slice(0, maxTextLength) }]);
  }

  /**
   * Adds events from another source, which may be in any order. All events in the log get new IDs, so that
   * open status pages fetch them again.
   */
  merge(earlier: readonly StoredEvent[]): void {
    if (earlier.length === 0) return;
    const all = [...earlier, ...this.events].sort((a, b) => a.at - b.at);
    this.events = [];
    this.append(all);
  }

  /** Returns all events, oldest first. */
  all(): EventSnapshot[] {
    return this.events;
  }

  private append(events: readonly StoredEvent[]): void {
    const numbered = events.map((event, index) => ({ ...event, id: this.lastId + 1 + index }));
    this.lastId += events.length;
    this.events = [...this.events, ...numbered].slice(-maxEvents);
    this.changed();
  }
}

/** Parses an untrusted list of events, skipping malformed entries. */
export function parseStoredEvents(value: unknown): StoredEvent[] {
  if (!Array.isArray(value)) return [];
  return (value as Partial<Record<keyof StoredEvent, unknown>>[]).flatMap((found) => {
    const { at, severity, reason, text } = found;
    const isEvent = typeof at === 'number' && typeof reason === 'string' && typeof text === 'string';
    if (!isEvent || (severity !== 'info' && severity !== 'warning')) return [];
    return [{ at, severity, reason, text: text.slice(0, maxTextLength) }];
  });
}
