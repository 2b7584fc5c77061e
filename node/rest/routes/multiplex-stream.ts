/**
 * The response body of `/v1/multiplex`. Each response is sent as soon as it is ready, so a slow partition delays
 * only its own requests. A response is a line of JSON, followed by `length` bytes of body and a line break.
 */
import { Buffer } from 'node:buffer';
import { keyBytesUpperBound } from '../../../core/limits.js';
import { thresholds } from '../../../core/performance-thresholds.js';
import {
  problemResponse,
  toAsciiJson,
  type HttpResponse,
  type ResponseBodySink,
  type ResponseBodySource,
} from '../../../platform/http/response.js';
import { droppedResponse } from '../server/response-writer.js';
import type { Reservation } from '../../../core/memory/memory-budget.js';
import { omittedValueOutcome } from '../../../core/protocol/model/operation.js';

export const multiplexMediaType = 'application/vnd.kvorum.multiplex';

/** A write's response of at most this size is always included. It is enough for the longest key, escaped. */
const writeResponseBytes = 8 * keyBytesUpperBound;
/** A value of at most this size is always included, because an error in its place would be no smaller. */
const smallValueBytes = 256;
const initialBufferBytes = 2 * 1024;
const lineBreak = 0x0a;
const noBytes = Buffer.alloc(0);

export class MultiplexStream implements ResponseBodySource {
  readonly isEndless = false;
  readonly outlivesPermissions = true;
  private onProduced: ((bytes: number) => void) | null = null;
  readonly producedBytes = new Promise<number>((resolve) => (this.onProduced = resolve));
  private totalBytes = 0;
  private output: ResponseBodySink | null = null;
  /** The responses that have not been written yet are the first `length` bytes. */
  private buffer = noBytes;
  private length = 0;
  /** The bytes in `buffer` and in the write buffer of the socket. */
  private unsentBytes = 0;
  private isWritable = true;
  private readonly requestBytes: number;

  /**
   * @param remaining - The number of responses.
   * @param memory - The memory of the request, to which unsent responses are added.
   * @param start - Starts the requests, each of which must call {@link add} once.
   */
  constructor(
    private remaining: number,
    private readonly memory: Reservation,
    private readonly start: (stream: MultiplexStream) => void,
  ) {
    this.requestBytes = memory.bytes;
  }

  begin(output: ResponseBodySink): void {
    this.output = output;
    if (this.remaining === 0) setImmediate(this.flush);
    else this.start(this);
  }

  /**
   * Adds a response, and copies its body.
   *
   * @param isRead - Whether the request can be repeated without effect. If its response exceeds the memory limits,
   *   the client is asked to do so.
   */
  add(index: number, response: HttpResponse, isRead: boolean): void {
    this.remaining -= 1;
    this.totalBytes += response.body.length;
    if (this.remaining === 0) this.onProduced?.(this.totalBytes);
    if (this.output === null) return;
    const sent = this.admit(response, isRead);
    const { status, body } = sent;
    const line = `{"index":${index},"status":${status},"headers":{${formatHeaders(sent)}},"length":${body.length}}\n`;
    const bytes = line.length + body.length + 1;
    // All responses of one event loop iteration share one write.
    if (this.length === 0) setImmediate(this.flush);
    const at = this.reserve(bytes);
    this.buffer.write(line, at, 'latin1');
    if (typeof body === 'string') this.buffer.write(body, at + line.length, 'latin1');
    else this.buffer.set(body, at + line.length);
    this.buffer[at + bytes - 1] = lineBreak;
  }

  drained(): void {
    this.isWritable = true;
    this.setUnsentBytes(this.length);
    this.flush();
  }

  stopped(): void {
    this.output = null;
    this.buffer = noBytes;
    this.setUnsentBytes(0);
  }

  /** Returns `response`, or the error to send in its place if it exceeds the memory limits. */
  private admit(response: HttpResponse, isRead: boolean): HttpResponse {
    if (this.fits(response.body.length)) return response;
    if (isRead) return problemResponse('body-too-large', omittedValueOutcome.detail);
    // The write has been executed, so the error must not state that nothing was applied.
    return response.body.length <= writeResponseBytes ? response : droppedResponse(true);
  }

  private fits(bytes: number): boolean {
    if (bytes <= Math.min(smallValueBytes, thresholds.multiplexUnsentBytes)) return true;
    return this.unsentBytes + bytes <= thresholds.multiplexUnsentBytes && this.memory.grow(bytes);
  }

  /** Extends the content of the buffer by `bytes`, and returns their offset. */
  private reserve(bytes: number): number {
    const at = this.length;
    this.length += bytes;
    this.setUnsentBytes(this.unsentBytes + bytes);
    if (this.length > this.buffer.length) {
      const larger = Buffer.allocUnsafe(Math.max(initialBufferBytes, this.length, 4 * at));
      this.buffer.copy(larger, 0, 0, at);
      this.buffer = larger;
    }
    return at;
  }

  private setUnsentBytes(bytes: number): void {
    this.memory.resize(this.requestBytes + bytes);
    this.unsentBytes = bytes;
  }

  private readonly flush = (): void => {
    const { output } = this;
    if (output === null || !this.isWritable) return;
    const bytes = this.buffer.subarray(0, this.length);
    this.buffer = noBytes;
    this.length = 0;
    this.isWritable = output.write(bytes);
    // The stream stays open until its bytes have left the process, so that they remain accounted for.
    if (!this.isWritable) return;
    this.setUnsentBytes(0);
    if (this.remaining > 0) return;
    this.output = null;
    output.end();
  };
}

/** Returns the headers as JSON members, without the preformatted ones that only concern browsers. */
function formatHeaders({ headers, fields = '' }: HttpResponse): string {
  let members =
    formatField(fields, 'Content-Type: ', 'content-type') + formatField(fields, '\nETag: ', 'etag');
  for (let at = 0; at + 1 < headers.length; at += 2)
    members += `,"${headers[at]?.toLowerCase()}":${toAsciiJson(headers[at + 1])}`;
  return members.slice(1);
}

function formatField(fields: string, label: string, name: string): string {
  const at = fields.indexOf(label);
  return at < 0 ? '' : `,"${name}":${toAsciiJson(fields.slice(at + label.length, fields.indexOf('\r', at)))}`;
}
