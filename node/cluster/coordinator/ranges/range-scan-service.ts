/** Runs the range queries of this worker's clients, and serves the range requests of other workers. */
import type { Limits } from '../../../../core/limits.js';
import { rangeResponseCodec, rangeRequestCodec } from '../../../../core/protocol/messages/range-read.js';
import { decode, encode } from '../../../../core/protocol/wire/wire.js';
import { RangeScan, rangeRpcKind, type RangeScanOptions } from './range-scan.js';
import { LocalPageReader } from './local-page.js';
import type { RangeQuery, RangeResult } from '../../../../core/protocol/model/range-query.js';

/**
 * Maximum number of concurrent client listings of each kind. Each listing with values holds up to a page of
 * them in memory.
 */
const listingsMax = { keys: 256, values: 24, count: 64 };

export class RangeScanService {
  private readonly open = new Set<RangeScan>();
  private readonly inFlight = { keys: 0, values: 0, count: 0 };

  constructor(
    private readonly options: RangeScanOptions,
    private readonly limits: Limits,
  ) {
    options.rpc.register(rangeRpcKind, (body, answer) => {
      const request = decode(rangeRequestCodec, body);
      new LocalPageReader(options.local, options.budget, request, (found) =>
        answer(encode(rangeResponseCodec, found)),
      ).start();
    });
  }

  /**
   * Starts a listing. `done` is called exactly once. It is called synchronously if the listing is rejected.
   */
  list(query: RangeQuery, done: (result: RangeResult) => void): void {
    const { wanted } = query;
    if (this.inFlight[wanted] >= listingsMax[wanted])
      return done({
        type: 'notApplied',
        reason: 'overloaded',
        detail: 'this worker has too many listings in flight',
      });
    this.inFlight[wanted] += 1;
    const deadline = this.options.clock.now() + this.limits.requestDeadlineMs;
    const listing = new RangeScan(this.options, query, deadline, (result) => {
      this.inFlight[wanted] -= 1;
      this.open.delete(listing);
      done(result);
    });
    this.open.add(listing);
    listing.start();
  }

  /** Retries paused listings. Call this when a newer ring arrives or a peer connects. */
  retry(): void {
    for (const listing of [...this.open]) listing.retry();
  }

  tick(): void {
    if (this.open.size === 0) return;
    const now = this.options.clock.now();
    for (const listing of [...this.open]) listing.tick(now);
  }

  get isIdle(): boolean {
    return this.open.size === 0;
  }
}
