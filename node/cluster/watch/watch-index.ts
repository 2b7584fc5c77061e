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

  /** Yields the watchers of `key`. A watcher is yielded once per matching key or prefix. */
  *watchersOf(key: string): Generator<Watcher> {
    yield* this.byKey.get(key) ?? [];
    for (const [length, texts] of this.byPrefix)
      if (length <= key.length) yield* texts.get(key.slice(0, length)) ?? [];
  }

  private prefixesOf(length: number): Map<string, Set<Watcher>> {
    const texts = this.byPrefix.get(length) ?? new Map<string, Set<Watcher>>();
    this.byPrefix.set(length, texts);
    return texts;
  }
}
