/** Prefetches items with bounded concurrency. */

/** Yields the result of `begin` for each item in order, while up to `count` later items are in flight. */
export async function* prefetch<Item, Result>(
  items: readonly Item[],
  count: number,
  begin: (item: Item) => Promise<Result>,
): AsyncGenerator<Result, void, undefined> {
  const underWay: Promise<Result>[] = [];
  for (const item of items) {
    const begun = begin(item);
    // Avoid an unhandled rejection. The error is thrown when the consumer reaches this item.
    begun.catch(() => undefined);
    underWay.push(begun);
    const [first] = underWay.length > count ? underWay.splice(0, 1) : [];
    if (first !== undefined) yield await first;
  }
  for (const left of underWay) yield await left;
}
