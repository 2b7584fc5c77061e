/**
 * A graph of events that must happen in a given order, each at some instant within its interval.
 *
 * Real-time edges are implicit. Intervals are ordered such that a cycle with several real-time edges always
 * contains a cycle with one, so it is enough to propagate time bounds along the explicit edges.
 */
import type { Finding } from '../../../simulation/checkers/history.js';

interface Edge {
  from: GraphNode;
  to: GraphNode;
  reason: string;
}

export class GraphNode {
  readonly outgoing: Edge[] = [];
  readonly incoming: Edge[] = [];
  /** The latest start of this node and its ancestors. */
  earliest: number;
  /** The earliest end of this node and its descendants. */
  latest: number;
  /** The position in a topological order. */
  rank = 0;
  /** The number of predecessors that the topological sort has not visited. */
  waiting = 0;

  constructor(
    readonly name: string,
    readonly start: number,
    readonly end: number,
  ) {
    this.earliest = start;
    this.latest = end;
  }
}

const edgesShownMax = 12;

export class DependencyGraph {
  edgeCount = 0;
  private readonly nodes: GraphNode[] = [];

  add(name: string, start = -Infinity, end = Infinity): GraphNode {
    const node = new GraphNode(name, start, end);
    this.nodes.push(node);
    return node;
  }

  /** Requires `from` to happen before `to`, unless they are the same node. */
  order(from: GraphNode, to: GraphNode, reason: string): void {
    if (from === to || from.outgoing.at(-1)?.to === to) return;
    const edge = { from, to, reason };
    from.outgoing.push(edge);
    to.incoming.push(edge);
    this.edgeCount += 1;
  }

  /** Returns whether `from` must happen before `to`. It may overlook edges added since {@link findCycle}. */
  precedes(from: GraphNode, to: GraphNode): boolean {
    if (from.latest < to.earliest) return true;
    const mayLead = (node: GraphNode) =>
      node.rank < to.rank && node.earliest <= to.earliest && node.latest <= to.latest;
    if (!mayLead(from)) return false;
    const reached = new Set([from]);
    for (const node of reached) {
      for (const edge of node.outgoing) {
        if (edge.to === to) return true;
        if (mayLead(edge.to)) reached.add(edge.to);
      }
    }
    return false;
  }

  /** Describes a cycle of explicit and real-time edges. If there is none, updates the ranks and time bounds. */
  findCycle(): Finding {
    for (const node of this.nodes) node.waiting = node.incoming.length;
    const sorted = this.nodes.filter(({ waiting }) => waiting === 0);
    for (const [rank, node] of sorted.entries()) {
      node.rank = rank;
      if (node.earliest > node.end) return describeRealTimeCycle(node);
      for (const { to } of node.outgoing) {
        to.earliest = Math.max(to.earliest, node.earliest);
        to.waiting -= 1;
        if (to.waiting === 0) sorted.push(to);
      }
    }
    const blocked = this.nodes.find(({ waiting }) => waiting > 0);
    if (blocked !== undefined) return describeCycle(blocked);
    for (const node of sorted.reverse())
      for (const { from } of node.incoming) from.latest = Math.min(from.latest, node.latest);
    return undefined;
  }
}

/** Returns the shortest path to `last` that starts with an edge that `isFirst` accepts. */
function pathTo(last: GraphNode, isFirst: (edge: Edge) => boolean): Edge[] {
  const onward = new Map<GraphNode, Edge | undefined>([[last, undefined]]);
  for (const node of onward.keys()) {
    for (const edge of node.incoming) {
      if (isFirst(edge)) {
        const path = [edge];
        for (let next = onward.get(node); next !== undefined; next = onward.get(next.to)) path.push(next);
        return path;
      }
      if (!onward.has(edge.from)) onward.set(edge.from, edge);
    }
  }
  return [];
}

function describeRealTimeCycle(last: GraphNode): string {
  const path = pathTo(last, ({ from }) => from.start > last.end);
  return `${describePath(path)}, which had returned before ${path[0]?.from.name ?? ''} started`;
}

function describeCycle(blocked: GraphNode): string {
  // Every blocked node has a blocked predecessor, so walking backwards ends on a cycle.
  const visited = new Set<GraphNode>();
  let node = blocked;
  while (!visited.has(node)) {
    visited.add(node);
    node = node.incoming.find(({ from }) => from.waiting > 0)?.from ?? node;
  }
  return describePath(pathTo(node, ({ from }) => from === node));
}

function describePath(path: readonly Edge[]): string {
  const steps = path.map(({ reason, to }) => `-[${reason}]-> ${to.name}`);
  if (steps.length > edgesShownMax) steps.splice(edgesShownMax / 2, steps.length - edgesShownMax, '...');
  return `dependency cycle: ${path[0]?.from.name ?? ''} ${steps.join(' ')}`;
}
