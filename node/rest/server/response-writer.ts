/**
 * Serializes HTTP responses, and limits the memory used by responses that clients have not read yet. A small
 * response is written with one system call.
 */
import { STATUS_CODES } from 'node:http';
import type { Clock } from '../../../platform/time/clock.js';
import { errorResponse, problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import type { SocketWriter } from '../../../platform/socket-write.js';
import type { Socket } from 'node:net';
import { ClientMemory } from './client-memory.js';
import { overloadedError } from '../../../core/rejections.js';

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

/**
 * Maximum size of a response that does not count toward the memory limit for unread responses, in bytes. The
 * connection limit already bounds the memory that such small responses can use.
 */
const smallBytes = 16 * 1024;

/** Returns the error for a request that had no effect and whose response cannot be buffered. */
export function buffersFullResponse(): HttpResponse {
  return errorResponse(overloadedError('response_buffers'));
}

/** Returns the error for a request that may have written data and whose response cannot be buffered. */
export function droppedWriteResponse(): HttpResponse {
  return problemResponse(
    'outcome-unknown',
    'The request may have been applied, but its response was dropped because too many clients read slowly. ' +
      'Retry with the same Idempotency-Key.',
  );
}

/** Limits the total size of buffered responses that slow clients have not read yet. */
export class UnsentResponseLimiter {
  private readonly memory: ClientMemory;

  constructor(bytesMax: number) {
    // The reserve exceeds a page of a listing, by which one client can overshoot the limit.
    this.memory = new ClientMemory(bytesMax, bytesMax / 2);
  }

  /**
   * Returns `response` if it is small or the memory limit for unsent responses has not been reached, so that
   * even a response above the limit can be served. Otherwise returns an error response to send in its place.
   * @param request - The request, which has already been executed. If it may have written data, the error is
   *   `outcome-unknown`. Otherwise the error is `overloaded`.
   */
  admit(
    response: HttpResponse,
    request: { readonly mayWrite: boolean; readonly clientName: string },
  ): HttpResponse {
    if (response.body.length <= smallBytes) return response;
    if (this.memory.total < this.memory.limitFor(request.clientName)) return response;
    return request.mayWrite ? droppedWriteResponse() : buffersFullResponse();
  }

  /**
   * Adds the bytes in a socket's write buffer to the total of buffered responses. They are subtracted when
   * the buffer has been flushed or the socket closes.
   */
  hold(socket: Socket, client: string): void {
    const held = socket.writableLength;
    if (held === 0) return;
    this.memory.add(client, held);
    const events = ['drain', 'finish', 'close'] as const;
    const release = () => {
      this.memory.add(client, -held);
      for (const event of events) socket.off(event, release);
    };
    for (const event of events) socket.on(event, release);
  }
}
