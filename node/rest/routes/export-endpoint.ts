/**
 * `/v1/export`: streams all keys of a range as newline-delimited JSON. A final line marks the end and gives
 * the number of rows.
 *
 * Keys are read in pages. The next page is read while the client receives the current one, so at most two
 * pages are in memory. If the request has a `limit` parameter, the response is instead a single page as one
 * JSON document.
 */
import { Buffer } from 'node:buffer';
import type { HttpResponse, ResponseBodySink, ResponseBodySource } from '../../../platform/http/response.js';
import type { ExportCommand, ExportPage, ExportResult } from '../../service/operations/export.js';
import { defineCommandEndpoint, type EndpointDependencies, type HttpCaller } from '../endpoint.js';
import { costOf } from '../../service/bulk-scheduler.js';
import type { RequestHead } from '../server/request-head.js';
import { parseQuery, type PathAndQuery } from '../key-path.js';
import { parseListQuery, rangeParameters } from './range-request.js';
import { formatRangeFailure, rangeJsonResponse } from './range-response.js';
import { parseBooleanParameter } from '../request-fields.js';
import { decodeKey } from '../../service/json-fields.js';

const exportParameters = [...rangeParameters, 'omitExpiring', 'limit', 'after'];
const pageBytesMax = 1024 * 1024;
/** How long a streamed export keeps retrying a page of keys that cannot be read, in milliseconds. */
const retryForMs = 60_000;
const retryPauseMs = 500;

interface ExportRequest extends ExportCommand {
  isPaged: boolean;
}

export const exportEndpoint = defineCommandEndpoint(parseExportRequest, exportResponse);

function parseExportRequest(_head: RequestHead, target: PathAndQuery): ExportRequest {
  const parameters = parseQuery(target.query, exportParameters);
  const query = { ...parseListQuery(parameters), wanted: 'values', bytesMax: pageBytesMax } as const;
  const omitsExpiring = parseBooleanParameter(parameters, 'omitExpiring');
  return { type: 'export', query, omitsExpiring, isPaged: parameters.has('limit') };
}

/**
 * Formats the response from the first page of keys. That page is read before responding, so that a failure
 * can still set the HTTP status.
 */
function exportResponse(
  { isPaged }: ExportRequest,
  page: ExportResult,
  services: EndpointDependencies,
  { clientName }: HttpCaller,
): HttpResponse {
  if (page.type !== 'found') return formatRangeFailure(page);
  const { rows, omitted, after } = page;
  const nextAfter = after === null ? undefined : decodeKey(after);
  if (isPaged) return rangeJsonResponse({ keys: rows, omitted, nextAfter }, rows.length);
  const headers = ['Content-Type', 'application/x-ndjson', 'Cache-Control', 'no-store'];
  const source = new ExportStream(services, clientName, page);
  return { status: 200, headers, body: '', source, bodyBytes: page.bytes, keyCount: rows.length };
}

class ExportStream implements ResponseBodySource {
  readonly isEndless = false;
  private output: ResponseBodySink | null = null;
  private rows = 0;
  private omitted = 0;
  private failingSince = Infinity;
  private isWritable = true;
  /** Cost of the last page, which predicts that of the next one. */
  private pageCost = 0;

  /**
   * Creates the response body of an export, which streams keys to the client page by page.
   *
   * @param page - The first page of keys. The field later holds the next page to send, or null if none is
   *   ready.
   */
  constructor(
    private readonly services: EndpointDependencies,
    private readonly clientName: string,
    private page: ExportPage | null,
  ) {}

  begin(output: ResponseBodySink): void {
    this.output = output;
    this.writePage();
  }

  drained(): void {
    this.isWritable = true;
    this.writePage();
  }

  stopped(): void {
    this.output = null;
  }

  private writePage(): void {
    const { page, output } = this;
    if (page === null || output === null || !this.isWritable) return;
    this.page = null;
    this.rows += page.rows.length;
    this.omitted += page.omitted;
    const trailer = { end: true, rows: this.rows, omitted: this.omitted > 0 ? this.omitted : undefined };
    const lines = page.after === null ? [...page.rows, trailer] : page.rows;
    const bytes = Buffer.from(lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    this.pageCost = costOf(bytes.length, page.rows.length);
    this.isWritable = output.write(bytes);
    if (page.after !== null) return void this.read(page.readAfter, page.after);
    output.end();
  }

  private async read(readAfter: ExportPage['readAfter'], after: Uint8Array): Promise<void> {
    const page = await this.services.bulk.run(
      this.clientName,
      this.pageCost,
      async () => this.output && readAfter(after),
    );
    if (page === null || this.output === null) return;
    if (page.type === 'found') {
      this.failingSince = Infinity;
      this.page = page;
      this.writePage();
      return;
    }
    const now = this.services.clock.now();
    this.failingSince = Math.min(this.failingSince, now);
    if (now - this.failingSince > retryForMs) this.output.abort();
    else setTimeout(() => void this.read(readAfter, after), retryPauseMs);
  }
}
