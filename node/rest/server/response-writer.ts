/** Serializes HTTP responses. A small response is written with one system call. */
import { STATUS_CODES } from 'node:http';
import type { Clock } from '../../../platform/time/clock.js';
import { errorResponse, problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import type { SocketWriter } from '../../../platform/socket-write.js';
import { overloadedError } from '../../../core/rejections.js';
import { outOfMemory } from '../../service/request-memory.js';

const noBytes = new Uint8Array(0);
const dateEveryMs = 500;
const announcedShare = 0.8;
const statusLines = new Map(
  Object.entries(STATUS_CODES).map(([status, text]) => [Number(status), `HTTP/1.1 ${status} ${text}\r\n`]),
);

export class ResponseWriter {
  private date = '';
  private dateAt = -Infinity;
  private readonly keepAliveField: string;

  /**
   * Creates a writer for connections that the server closes after `idleMs` without a request. Responses
   * advertise a shorter keep-alive timeout, so that clients do not send a request just as the server closes
   * the connection.
   */
  constructor(
    private readonly clock: Clock,
    idleMs: number,
  ) {
    const seconds = Math.floor((idleMs * announcedShare) / 1_000);
    this.keepAliveField = seconds > 0 ? `Keep-Alive: timeout=${seconds}\r\n` : '';
  }

  /**
   * Writes a response. Pass `withBody` as false for HEAD, which has the same headers as GET.
   *
   * @returns False if the socket's write buffer is full.
   */
  write(output: SocketWriter, response: HttpResponse, withBody: boolean, close: boolean): boolean {
    const { status, body } = response;
    let head = this.head(response, close);
    if (status === 204 || status === 304) return output.write(`${head}\r\n`, noBytes);
    head += `Content-Length: ${response.bodyBytes ?? body.length}\r\n\r\n`;
    if (!withBody) return output.write(head, noBytes);
    return typeof body === 'string' ? output.write(head + body, noBytes) : output.write(head, body);
  }

  /** Serializes the headers of a streamed response. */
  streamHead(response: HttpResponse, isChunked: boolean, close: boolean): string {
    return `${this.head(response, close)}${isChunked ? 'Transfer-Encoding: chunked\r\n' : ''}\r\n`;
  }

  private head({ status, headers, fields }: HttpResponse, close: boolean): string {
    let head = (statusLines.get(status) ?? `HTTP/1.1 ${status} \r\n`) + this.dateField();
    for (let at = 0; at + 1 < headers.length; at += 2) head += `${headers[at]}: ${headers[at + 1]}\r\n`;
    if (fields !== undefined) head += fields;
    return head + (close ? 'Connection: close\r\n' : this.keepAliveField);
  }

  private dateField(): string {
    const now = this.clock.now();
    if (now - this.dateAt >= dateEveryMs) {
      this.date = `Date: ${new Date(this.clock.wall()).toUTCString()}\r\n`;
      this.dateAt = now;
    }
    return this.date;
  }
}

/** Returns the error for an executed request whose response does not fit in memory. */
export function droppedResponse(mayHaveWritten: boolean): HttpResponse {
  if (!mayHaveWritten) return errorResponse(overloadedError('request_memory'));
  return problemResponse(
    'outcome-unknown',
    `The request may have been applied, but its response was dropped: ${outOfMemory.detail}. ` +
      'Retry with the same Idempotency-Key.',
  );
}
