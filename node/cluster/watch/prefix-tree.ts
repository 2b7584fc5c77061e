/**
 * A set of values for each prefix, in a radix tree. Finding all prefixes of a key reads the key once, regardless of
 * how many prefixes there are.
 */
export class PrefixTree<Value> {
  /** The values of the prefix that ends at this node. */
  private readonly values = new Set<Value>();
  /** The subtrees, by the first character of their `edge`. */
  private readonly children = new Map<string, PrefixTree<Value>>();

  /** @param edge - The characters between the parent and this node. */
  constructor(private edge = '') {}

  add(prefix: string, value: Value): void {
    if (prefix === '') return void this.values.add(value);
    let child = this.children.get(prefix.charAt(0)) ?? new PrefixTree<Value>(prefix);
    let common = 0;
    while (common < child.edge.length && child.edge[common] === prefix[common]) common += 1;
    if (common < child.edge.length) {
      const branch = new PrefixTree<Value>(prefix.slice(0, common));
      branch.attach(child, child.edge.slice(common));
      child = branch;
    }
    this.attach(child, child.edge);
    child.add(prefix.slice(common), value);
  }

  delete(prefix: string, value: Value): void {
    if (prefix === '') return void this.values.delete(value);
    const child = this.children.get(prefix.charAt(0));
    if (child === undefined || !prefix.startsWith(child.edge)) return;
    child.delete(prefix.slice(child.edge.length), value);
    if (child.values.size > 0 || child.children.size > 1) return;
    this.children.delete(prefix.charAt(0));
    for (const only of child.children.values()) this.attach(only, child.edge + only.edge);
  }

  /** Calls `found` with the values of each prefix of `key` that has any. It passes the same set for the same prefix. */
  forEachPrefix(key: string, found: (values: Set<Value>) => void, at = 0): void {
    if (this.values.size > 0) found(this.values);
    const child = this.children.get(key.charAt(at));
    if (child !== undefined && key.startsWith(child.edge, at))
      child.forEachPrefix(key, found, at + child.edge.length);
  }

  private attach(child: PrefixTree<Value>, edge: string): void {
    child.edge = edge;
    this.children.set(edge.charAt(0), child);
  }
}
