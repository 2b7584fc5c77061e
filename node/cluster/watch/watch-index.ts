/** Index from exact keys and prefixes to their watchers. Lookups do not scan unrelated watchers. */
import { PrefixTree } from './prefix-tree.js';

/** A watched key or prefix. `text` is the string form of its bytes. */
export interface WatchTarget {
  text: string;
  isPrefix: boolean;
}

export class WatchIndex<Watcher> {
  private readonly byKey = new Map<string, Set<Watcher>>();
  private readonly byPrefix = new PrefixTree<Watcher>();

  add({ text, isPrefix }: WatchTarget, watcher: Watcher): void {
    if (isPrefix) return this.byPrefix.add(text, watcher);
    this.byKey.getOrInsert(text, new Set()).add(watcher);
  }

  delete({ text, isPrefix }: WatchTarget, watcher: Watcher): void {
    if (isPrefix) return this.byPrefix.delete(text, watcher);
    const watchers = this.byKey.get(text);
    watchers?.delete(watcher);
    if (watchers?.size === 0) this.byKey.delete(text);
  }

  /** Returns whether a key has a watcher. */
  has(key: string): boolean {
    let isWatched = this.byKey.has(key);
    this.byPrefix.forEachPrefix(key, () => (isWatched = true));
    return isWatched;
  }

  /**
   * Returns the items that match each watcher, as one list for each of its keys and prefixes. Watchers share these
   * lists, so the cost is the sum of the numbers of items and watchers, not their product.
   */
  match<Item>(items: readonly Item[], keyOf: (item: Item) => string): Map<Watcher, Item[][]> {
    const byTarget = new Map<Set<Watcher>, Item[]>();
    for (const item of items) {
      const key = keyOf(item);
      append(byTarget, this.byKey.get(key), item);
      this.byPrefix.forEachPrefix(key, (watchers) => append(byTarget, watchers, item));
    }
    const byWatcher = new Map<Watcher, Item[][]>();
    for (const [watchers, matches] of byTarget)
      for (const watcher of watchers) append(byWatcher, watcher, matches);
    return byWatcher;
  }
}

function append<Key, Item>(lists: Map<Key, Item[]>, key: Key | undefined, item: Item): void {
  if (key === undefined) return;
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}
