/**
 * Listings without the keys that end by themselves: a lock that is a week old must not come back with an
 * import, and hold for ever.
 */
import type { RangeQuery, RangeResult } from '../../../core/protocol/range-query.js';
import type { Store } from '../../ports.js';
import { nameInVersion, timesIn } from '../../service/deadlines.js';

/** Like that of the store. */
export function listPermanent(store: Store, query: RangeQuery, done: (result: RangeResult) => void): void {
  store.list(query, (page) => {
    if (page.type !== 'found') return done(page);
    const range = { start: query.range.start, end: page.next ?? query.range.end };
    timesIn(store, query, range, (times) => {
      if (!(times instanceof Map)) return done(times);
      done({ ...page, rows: page.rows.filter((row) => !times.has(nameInVersion(row))) });
    });
  });
}
