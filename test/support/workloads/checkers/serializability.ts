/**
 * Checks that a history of multi-key transactions is strictly serializable, using only what the clients observed.
 *
 * The versions of a key give the order of its writes, and thus the write-write (ww), write-read (wr) and read-write
 * (rw) dependencies between transactions. A cycle of dependencies and real-time edges is a violation.
 *
 * Deletes, reads of absent keys and writes whose response was lost have no version. Each of them happens either
 * before a given version is written or after its last read. Whenever the graph excludes one alternative, the other
 * becomes an edge, until nothing changes. The checker never guesses, so every finding is a real violation. It can
 * miss a violation that only a search over the remaining alternatives would reveal.
 */
import { formatVersion, type Finding } from '../../../simulation/checkers/history.js';
import { groupByKey } from '../history.js';
import type { TransactionRecord } from '../transaction-history.js';
import { DependencyGraph, type GraphNode } from './dependency-graph.js';
import {
  checkIncrements,
  findVersions,
  type KeyVersion,
  type RecordedRead,
  type RecordedWrite,
} from './key-versions.js';

interface KeyHistory {
  key: string;
  reads: RecordedRead[];
  writes: RecordedWrite[];
  versions: KeyVersion[];
}

/** The period in which a version was current. */
interface Lifetime {
  writer: GraphNode;
  /** Follows all reads of the version. It is the transaction that read and replaced it, if there is one. */
  end: GraphNode;
  expires: boolean;
}

/** The transactions that are known to have committed. */
type Committed = Map<TransactionRecord, GraphNode>;

/**
 * Returns a violation of strict serializability, or undefined if none is found.
 *
 * @param records - Every call that may have written one of the keys, and any calls that read them. All keys must be
 *   absent at first.
 */
export function checkStrictSerializability(records: readonly TransactionRecord[]): Finding {
  const reads = groupByKey(records.flatMap((record) => record.reads.map((read) => ({ ...read, record }))));
  const writes = groupByKey(records.flatMap((record) => record.writes.map((each) => ({ ...each, record }))));
  const keys: KeyHistory[] = [];
  for (const key of new Set([...reads.keys(), ...writes.keys()])) {
    const calls = { key, reads: reads.get(key) ?? [], writes: writes.get(key) ?? [] };
    const versions = findVersions(key, calls.writes, calls.reads);
    if (typeof versions === 'string') return versions;
    const history = { ...calls, versions };
    const finding = checkOwnReads(history) ?? checkIncrements(key, calls.writes, versions);
    if (finding !== undefined) return finding;
    keys.push(history);
  }
  const graph = new DependencyGraph();
  const observed = new Set(keys.flatMap(({ versions }) => versions.map(({ write }) => write?.record)));
  const committed: Committed = new Map();
  for (const record of records) {
    if (record.outcome === 'committed') committed.set(record, graph.add(record.id, record.start, record.end));
    else if (observed.has(record)) committed.set(record, graph.add(record.id, record.start));
  }
  const orders = keys.map((history) => new KeyOrder(graph, committed, history));
  for (;;) {
    const cycle = graph.findCycle();
    if (cycle !== undefined) return cycle;
    const { edgeCount } = graph;
    for (const order of orders) order.inferEdges();
    if (graph.edgeCount === edgeCount) return undefined;
  }
}

/** Checks that no call reads its own write, as a retry would if it evaluated its conditions again. */
function checkOwnReads({ key, reads, versions }: KeyHistory): Finding {
  const writers = new Map(versions.map(({ version, write }) => [formatVersion(version), write?.record.id]));
  const own = reads.find(({ row, record }) => writers.get(formatVersion(row?.version ?? null)) === record.id);
  return own && `${own.record.id} read its own write of ${key}`;
}

/** A write after which the key may be absent: a delete, or a write that expires. */
interface Removal {
  start: number;
  /** Undefined if it is not known whether the transaction committed. */
  node: GraphNode | undefined;
  /** The latest end of this removal and of all that started before it. */
  horizon: number;
}

/** Adds the dependencies that result from one key to the graph. */
class KeyOrder {
  private readonly key: string;
  private readonly lifetimes: Lifetime[] = [];
  /** Ordered by start. */
  private readonly removals: Removal[] = [];
  private readonly absentReads: GraphNode[];
  private readonly unversionedWrites: GraphNode[];

  constructor(
    private readonly graph: DependencyGraph,
    private readonly committed: Committed,
    history: KeyHistory,
  ) {
    const { key, reads, writes, versions } = history;
    this.key = key;
    const hasExpiry = writes.some(({ expires }) => expires === true);
    // An increment preserves the expiry time of its key.
    const mayExpire = (write: RecordedWrite | undefined) =>
      write === undefined || write.by !== undefined ? hasExpiry : write.expires === true;
    this.addVersions(history, mayExpire);
    const versioned = new Set(versions.map(({ write }) => write));
    this.absentReads = this.nodesOf(reads.filter(({ row }) => row === null));
    this.unversionedWrites = this.nodesOf(writes.filter((write) => !versioned.has(write)));
    const removing = writes.filter((write) => write.value === null || mayExpire(write));
    let horizon = -Infinity;
    for (const { record } of removing.sort((a, b) => a.record.start - b.record.start)) {
      if (record.outcome === 'aborted') continue;
      const node = committed.get(record);
      horizon = Math.max(horizon, node?.end ?? Infinity);
      this.removals.push({ start: record.start, node, horizon });
    }
  }

  /** Orders the operations without a version relative to the versions, as far as the graph determines that. */
  inferEdges(): void {
    for (const node of this.unversionedWrites) this.place(node, false);
    for (const node of this.absentReads) this.place(node, true);
  }

  private nodesOf(calls: readonly { record: TransactionRecord }[]): GraphNode[] {
    return calls.flatMap(({ record }) => this.committed.get(record) ?? []);
  }

  private addVersions(
    { reads, writes, versions }: KeyHistory,
    mayExpire: (write: RecordedWrite | undefined) => boolean,
  ): void {
    const { graph, committed, lifetimes } = this;
    const writers = new Set(this.nodesOf(writes));
    const readsByVersion = groupByKey(
      reads.map(({ row, record }) => ({ key: formatVersion(row?.version ?? null), record })),
    );
    for (const { version, write } of versions) {
      const name = `${this.key}@${formatVersion(version)}`;
      const readers = this.nodesOf(readsByVersion.get(formatVersion(version)) ?? []);
      const writer = (write && committed.get(write.record)) ?? graph.add(`the writer of ${name}`);
      const end = readers.find((reader) => writers.has(reader)) ?? graph.add(`the end of ${name}`);
      const previous = lifetimes.at(-1);
      if (previous !== undefined) graph.order(previous.end, writer, `ww ${name}`);
      graph.order(writer, end, `ww ${name}`);
      for (const reader of readers) {
        graph.order(writer, reader, `wr ${name}`);
        graph.order(reader, end, `rw ${name}`);
      }
      lifetimes.push({ writer, end, expires: mayExpire(write) });
    }
  }

  /** Keeps a write without a version, or a read of the absent key, out of the lifetime of each version. */
  private place(node: GraphNode, isAbsentRead: boolean): void {
    const { graph, lifetimes } = this;
    const operation = `${isAbsentRead ? 'absence' : 'delete or write'} of ${this.key}`;
    const order = (from: GraphNode, to: GraphNode) => {
      if (!graph.precedes(from, to)) graph.order(from, to, operation);
    };
    const first = countLeading(lifetimes, ({ writer }) => writer.latest < node.earliest) - 1;
    for (let index = Math.max(0, first); ; index += 1) {
      const lifetime = lifetimes[index];
      if (lifetime === undefined || lifetime.writer === node) return;
      const { writer, end, expires } = lifetime;
      if (end === node) continue;
      if (graph.precedes(node, end)) return order(node, writer);
      const causes = isAbsentRead && !expires ? this.removalsBetween(end, node) : undefined;
      if (causes?.length === 0) return order(node, writer);
      if (!graph.precedes(writer, node)) continue;
      order(end, node);
      const cause = causes?.length === 1 ? causes[0]?.node : undefined;
      if (cause === undefined) continue;
      order(end, cause);
      order(cause, node);
    }
  }

  /** Returns up to two removals that may have happened from `after` until before `before`. */
  private removalsBetween(after: GraphNode, before: GraphNode): Removal[] {
    const { graph, removals } = this;
    const found: Removal[] = [];
    for (let index = countLeading(removals, ({ start }) => start <= before.latest) - 1; ; index -= 1) {
      const removal = removals[index];
      if (removal === undefined || removal.horizon < after.earliest || found.length === 2) return found;
      const { node } = removal;
      if (node === before) continue;
      if (node === undefined || !(graph.precedes(node, after) || graph.precedes(before, node)))
        found.push(removal);
    }
  }
}

/** Returns the number of items that satisfy a predicate which is true only for a prefix of the list. */
function countLeading<Item>(items: readonly Item[], isLeading: (item: Item) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isLeading(items[middle] as Item)) low = middle + 1;
    else high = middle;
  }
  return low;
}
