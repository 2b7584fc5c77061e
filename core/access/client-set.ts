/** The fairness rules of connection admission: whose work runs next, and whose connection is evicted. */

/** A set whose items are grouped by client. The items of a client are kept in insertion order. */
export class ClientSet<Item> {
  private readonly groups = new Map<string, Set<Item>>();
  private readonly clients = new Map<Item, string>();

  get size(): number {
    return this.clients.size;
  }

  items(): Item[] {
    return [...this.clients.keys()];
  }

  countOf(client: string): number {
    return this.groups.get(client)?.size ?? 0;
  }

  /** Adds an item that is not in the set. */
  add(client: string, item: Item): void {
    this.clients.set(item, client);
    this.groups.getOrInsert(client, new Set()).add(item);
  }

  delete(item: Item): void {
    const client = this.clients.get(item);
    if (client === undefined) return;
    this.clients.delete(item);
    this.groups.get(client)?.delete(item);
    if (this.countOf(client) === 0) this.groups.delete(client);
  }

  /** Removes and returns the oldest item of the next client, in round-robin order. */
  takeNext(): Item | undefined {
    for (const [client, group] of this.groups)
      for (const item of group) {
        this.groups.delete(client);
        this.groups.set(client, group);
        this.delete(item);
        return item;
      }
    return undefined;
  }

  /** Returns the oldest item of the client that has the most. */
  oldestOfLargest(): Item | undefined {
    let largest = new Set<Item>();
    for (const group of this.groups.values()) if (group.size > largest.size) largest = group;
    const [oldest] = largest;
    return oldest;
  }

  /**
   * Returns the item that must make room for another one of `client`, or undefined if none has to.
   *
   * Clients with more items yield first, and never to a client that has more. An item in use is chosen only if its
   * client has over an eighth of all items, and over twice as many as `client` will have.
   *
   * @param idleSince - Returns when an item became idle, or Infinity if it is in use.
   */
  victimFor(client: string, idleSince: (item: Item) => number): Item | undefined {
    const own = this.countOf(client);
    const excessive = Math.max(this.size / 8, 2 * (own + 1));
    let best: { item?: Item; count: number; since: number } = { count: own, since: Infinity };
    for (const group of this.groups.values()) {
      const count = group.size;
      if (count < best.count) continue;
      for (const item of group) {
        const since = idleSince(item);
        if (since === Infinity && count <= excessive) continue;
        if (count > best.count || since < best.since) best = { item, count, since };
      }
    }
    return best.item;
  }
}
