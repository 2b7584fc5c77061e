/** Index from exact keys and prefixes to their watchers. Lookups do not scan unrelated watchers. */

/** A watched key or prefix. `text` is the string form of its bytes. */
export interface WatchTarget {
  text: string;
  isPrefix: boolean;
}

export class WatchIndex<Watcher> {
  private readonly byKey = new Map<string, Set<Watcher>>();
  /** Prefix watchers, grouped by prefix length. */
  private readonly byPrefix = new Map<number, Map<string, Set<Watcher>>>();

  add({ text, isPrefix }: WatchTarget, watcher: Watcher): void {
    const texts = isPrefix ? this.prefixesOf(text.length) : this.byKey;
    texts.set(text, (texts.get(text) ?? new Set<Watcher>()).add(watcher));
  }

  delete({ text, isPrefix }: WatchTarget, watcher: Watcher): void {
    const texts = isPrefix ? this.prefixesOf(text.length) : this.byKey;
    const watchers = texts.get(text);
    watchers?.delete(watcher);
    if (watchers?.size === 0) texts.delete(text);
    if (isPrefix && texts.size === 0) this.byPrefix.delete(text.length);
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
      for (const [length, texts] of this.byPrefix)
        if (length <= key.length) append(byTarget, texts.get(key.slice(0, length)), item);
    }
    const byWatcher = new Map<Watcher, Item[][]>();
    for (const [watchers, matches] of byTarget)
      for (const watcher of watchers) append(byWatcher, watcher, matches);
    return byWatcher;
  }

  private prefixesOf(length: number): Map<string, Set<Watcher>> {
    const texts = this.byPrefix.get(length) ?? new Map<string, Set<Watcher>>();
    this.byPrefix.set(length, texts);
    return texts;
  }
}

function append<Key, Item>(lists: Map<Key, Item[]>, key: Key | undefined, item: Item): void {
  if (key === undefined) return;
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}
