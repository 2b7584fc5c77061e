/** Prefetches items with bounded concurrency. */

/** Yields the result of `fetch` for each item in order, while up to `concurrency` later items are in flight. */
export async function* prefetch<Item, Result>(
  items: readonly Item[],
  concurrency: number,
  fetch: (item: Item) => Promise<Result>,
): AsyncGenerator<Result, void, undefined> {
  const inFlight: Promise<Result>[] = [];
  for (const item of items) {
    const result = fetch(item);
    // Avoid an unhandled rejection. The error is thrown when the consumer reaches this item.
    result.catch(() => undefined);
    inFlight.push(result);
    const [first] = inFlight.length > concurrency ? inFlight.splice(0, 1) : [];
    if (first !== undefined) yield await first;
  }
  for (const remaining of inFlight) yield await remaining;
}
