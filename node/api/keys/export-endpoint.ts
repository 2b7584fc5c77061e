/**
 * `/v1/export`: all keys of a range with their values, a row in each line, and a last line which says that
 * the file is whole. One page is read when the one before has gone out, so an export of any length holds one
 * page.
 */
import { Buffer } from 'node:buffer';
import { KvorumError } from '../../../core/errors.js';
import { rangeFrom } from '../../../core/protocol/key-range.js';
import type { RangeQuery, RangeResult } from '../../../core/protocol/range-query.js';
import type { Reply, ReplyOutput, ReplySource } from '../../../platform/http/reply.js';
import type { Endpoint } from '../endpoint.js';
import type { RequestHead } from '../http/request-head.js';
import { parseQuery } from '../key-path.js';
import type { SplitTarget } from '../key-path.js';
import type { RangeServices } from '../streaming-services.js';
import { rangeIn, rangeParameters, rowsMax } from './range-call.js';
import { listPermanent } from './permanent-rows.js';
import { failureReply, jsonRow } from './range-reply.js';

const pageBytesMax = 1024 * 1024;
/** A page that cannot be read is tried for so long; the store itself tries for some seconds each time. */
const patienceMs = 60_000;
const pauseMs = 500;

type Page = Extract<RangeResult, { type: 'found' }>;

export interface ExportCall {
  type: 'export';
  query: RangeQuery;
}

export class ExportEndpoint implements Endpoint<ExportCall> {
  readonly bodyBytesMax = 0;

  constructor(private readonly services: RangeServices) {}

  bodyTooLarge(): KvorumError {
    return new KvorumError('unexpected-body', 'GET takes no body.');
  }

  accept(_head: RequestHead, { query: text }: SplitTarget): ExportCall {
    const query: RangeQuery = {
      ...rangeIn(parseQuery(text, rangeParameters)),
      delimiter: new Uint8Array(0),
      wanted: 'values',
      isReverse: false,
      limit: rowsMax,
      bytesMax: pageBytesMax,
      consistency: 'linearizable',
    };
    return { type: 'export', query };
  }

  /** The first page tells whether there will be an export at all. */
  perform(method: string, { query }: ExportCall, _body: Uint8Array, respond: (reply: Reply) => void): void {
    const { store, clock, metrics } = this.services;
    const startedAt = clock.now();
    listPermanent(store, query, (result) => {
      const reply = result.type === 'found' ? this.replyOf(query, result) : failureReply(result);
      metrics.answered(method, reply.status, clock.now() - startedAt);
      respond(reply);
    });
  }

  private replyOf(query: RangeQuery, first: Page): Reply {
    const headers = ['Content-Type', 'application/x-ndjson', 'Cache-Control', 'no-store'];
    return { status: 200, headers, body: '', source: new Export(this.services, query, first) };
  }
}

class Export implements ReplySource {
  readonly isEndless = false;
  private output: ReplyOutput | null = null;
  private rows = 0;
  /** Written next; null while one is being read. */
  private page: Page | null;
  private failingSince = Infinity;
  /** The client has taken what was written. */
  private isClear = true;

  constructor(
    private readonly services: RangeServices,
    private readonly query: RangeQuery,
    first: Page,
  ) {
    this.page = first;
  }

  begin(output: ReplyOutput): void {
    this.output = output;
    this.goOn();
  }

  drained(): void {
    this.isClear = true;
    this.goOn();
  }

  stopped(): void {
    this.output = null;
  }

  private goOn(): void {
    const { page, output } = this;
    if (page === null || output === null || !this.isClear) return;
    this.page = null;
    const lines = page.rows.map((row) => `${JSON.stringify(jsonRow(row, true))}\n`);
    this.rows += page.rows.length;
    if (page.next === null) {
      lines.push(`${JSON.stringify({ end: true, rows: this.rows })}\n`);
      output.write(Buffer.from(lines.join('')));
      output.end();
      return;
    }
    // The next page is read meanwhile, and written once the client has taken this one.
    this.isClear = output.write(Buffer.from(lines.join('')));
    this.read({ ...this.query, range: rangeFrom(this.query.range, page.next, false) });
  }

  private read(query: RangeQuery): void {
    listPermanent(this.services.store, query, (result) => {
      if (this.output === null) return;
      if (result.type !== 'found') return this.retry(query);
      this.failingSince = Infinity;
      this.page = result;
      this.goOn();
    });
  }

  private retry(query: RangeQuery): void {
    const now = this.services.clock.now();
    this.failingSince = Math.min(this.failingSince, now);
    if (now - this.failingSince > patienceMs) this.output?.abort();
    else setTimeout(() => this.read(query), pauseMs);
  }
}
