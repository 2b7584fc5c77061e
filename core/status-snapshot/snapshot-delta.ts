/**
 * Computes and applies incremental updates for the status page. `applySnapshotDelta(before,
 * diffSnapshots(before, after))` equals `after`.
 *
 * This assumes that the lists of latency samples and events are sliding windows: items are added only at the
 * end and removed only from the front.
 */
import type {
  ClusterSummary,
  ClusterSnapshot,
  EventSnapshot,
  LatencyTimeSlot,
  WorkerSnapshot,
  ActiveOperationSnapshot,
} from './cluster-snapshot.js';

export interface SnapshotDelta {
  at: number;
  head?: ClusterSummary;
  workers?: WorkerSnapshot[];
  ages?: (number | null)[];
  works?: ActiveOperationSnapshot[];
  /**
   * Changes to the partitions. `count` is the total number of partitions. `changed` maps the number of each
   * changed partition to its new encoded state.
   */
  partitions?: { count: number; changed: Record<string, string> };
  /**
   * Changes to the latency history: the index of the oldest time slot to retain, and the changed time slots.
   */
  latency?: { slotMs: number; slotsMax: number; first: number; changed: LatencyTimeSlot[] };
  /**
   * Changes to the event list. Events with an ID below `first` are removed, and the events in `added` are
   * appended.
   */
  events?: { first: number; added: EventSnapshot[] };
}

/** Returns the difference between two snapshots, or null if only their timestamps differ. */
export function diffSnapshots(before: ClusterSnapshot, after: ClusterSnapshot): SnapshotDelta | null {
  const change: SnapshotDelta = { at: after.at };
  if (differs(before.head, after.head)) change.head = after.head;
  if (differs(before.workers, after.workers)) change.workers = after.workers;
  if (differs(before.ages, after.ages)) change.ages = after.ages;
  if (differs(before.works, after.works)) change.works = after.works;
  const partitions = changedPartitions(before.partitions, after.partitions);
  if (partitions !== null) change.partitions = partitions;
  const latency = changedLatency(before, after);
  if (latency !== null) change.latency = latency;
  const events = changedEvents(before.events, after.events);
  if (events !== null) change.events = events;
  return Object.keys(change).length > 1 ? change : null;
}

/** Returns the snapshot that results from applying `change`. `before` is not modified. */
export function applySnapshotDelta(before: ClusterSnapshot, change: SnapshotDelta): ClusterSnapshot {
  return {
    ...before,
    ...change,
    partitions: appliedPartitions(before.partitions, change.partitions),
    latency: appliedLatency(before, change.latency),
    events: appliedEvents(before.events, change.events),
  };
}

function differs(before: unknown, after: unknown): boolean {
  return before !== after && JSON.stringify(before) !== JSON.stringify(after);
}

function changedPartitions(before: string[], after: string[]): SnapshotDelta['partitions'] | null {
  const changed: Record<string, string> = {};
  after.forEach((text, partition) => {
    if (text !== before[partition]) changed[partition] = text;
  });
  const same = before.length === after.length && Object.keys(changed).length === 0;
  return same ? null : { count: after.length, changed };
}

function appliedPartitions(before: string[], change: SnapshotDelta['partitions']): string[] {
  if (change === undefined) return before;
  const { count, changed } = change;
  return Array.from({ length: count }, (_, partition) => changed[partition] ?? before[partition] ?? '');
}

function changedLatency(before: ClusterSnapshot, after: ClusterSnapshot): SnapshotDelta['latency'] | null {
  if (!differs(before.latency, after.latency)) return null;
  const { slotMs, slotsMax, slots } = after.latency;
  const known = new Map(before.latency.slots.map((slot) => [slot.slot, slot]));
  const changed = slots.filter((slot) => differs(known.get(slot.slot), slot));
  return { slotMs, slotsMax, first: slots[0]?.slot ?? Number.MAX_SAFE_INTEGER, changed };
}

function appliedLatency(
  before: ClusterSnapshot,
  change: SnapshotDelta['latency'],
): ClusterSnapshot['latency'] {
  if (change === undefined) return before.latency;
  const { slotMs, slotsMax, first, changed } = change;
  const slots = new Map(before.latency.slots.map((slot) => [slot.slot, slot]));
  for (const slot of changed) slots.set(slot.slot, slot);
  const kept = [...slots.values()].filter((slot) => slot.slot >= first);
  return { slotMs, slotsMax, slots: kept.sort((a, b) => a.slot - b.slot) };
}

function changedEvents(before: EventSnapshot[], after: EventSnapshot[]): SnapshotDelta['events'] | null {
  const newest = before.at(-1)?.id ?? 0;
  const added = after.filter((event) => event.id > newest);
  const first = after[0]?.id ?? newest + 1;
  return added.length === 0 && before[0]?.id === after[0]?.id ? null : { first, added };
}

function appliedEvents(before: EventSnapshot[], change: SnapshotDelta['events']): EventSnapshot[] {
  if (change === undefined) return before;
  return [...before.filter((event) => event.id >= change.first), ...change.added];
}
