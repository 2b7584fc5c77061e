/** The client side of HTTP/1.1, as far as the simulated `fetch` needs it. */
import type { FetchInit } from '../../../client/src/transport/fetch.js';

/** Returns the bytes of a request. Each request uses its own connection. */
export function formatRequest(host: string, target: string, { method, headers, body }: FetchInit): Buffer {
  const content = Buffer.from(body ?? '');
  const length = method === 'GET' ? {} : { 'Content-Length': String(content.length) };
  const fields = Object.entries({ Host: host, Connection: 'close', ...length, ...headers });
  const head = `${method} ${target} HTTP/1.1\r\n${fields.map(([name, value]) => `${name}: ${value}\r\n`).join('')}\r\n`;
  return Buffer.concat([Buffer.from(head, 'latin1'), content]);
}

/** Parses a response as it arrives, and offers the parts of `Response` that clients use. */
export class IncomingResponse {
  /** 0 until the head has arrived. */
  status = 0;
  isComplete = false;
  readonly headers = { get: (name: string) => this.fields.get(name.toLowerCase()) ?? null };
  private readonly fields = new Map<string, string>();
  private readonly chunks: Buffer[] = [];
  private unparsed: Buffer = Buffer.alloc(0);
  private error: Error | undefined;
  private wake: () => void = () => undefined;

  push(bytes: Buffer): void {
    this.unparsed = Buffer.concat([this.unparsed, bytes]);
    if (this.status === 0) this.parseHead();
    if (this.status === 0) return;
    if (this.fields.has('transfer-encoding')) this.parseChunks();
    else this.isComplete = this.unparsed.length >= Number(this.fields.get('content-length') ?? 0);
    if (this.isComplete && this.unparsed.length > 0) this.chunks.push(this.unparsed);
    this.wake();
  }

  /** Makes reading the rest of the body fail. */
  fail(error: Error): void {
    this.error = error;
    this.wake();
  }

  get body(): AsyncIterable<Uint8Array> {
    return this.readChunks();
  }

  async arrayBuffer(): Promise<ArrayBuffer> {
    while (!this.isComplete) await this.progress();
    return new Uint8Array(Buffer.concat(this.chunks)).buffer;
  }

  toString(): string {
    return `${this.status} ${this.headers.get('etag') ?? ''} ${Buffer.concat(this.chunks).toString().trim()}`;
  }

  private async *readChunks(): AsyncGenerator<Uint8Array> {
    while (this.chunks.length > 0 || !this.isComplete) {
      if (this.chunks.length > 0) yield* this.chunks.splice(0);
      else await this.progress();
    }
  }

  private progress(): Promise<void> {
    return this.error === undefined
      ? new Promise((resolve) => (this.wake = resolve))
      : Promise.reject(this.error);
  }

  private parseHead(): void {
    const end = this.unparsed.indexOf('\r\n\r\n');
    if (end < 0) return;
    const [statusLine = '', ...lines] = this.unparsed.toString('latin1', 0, end).split('\r\n');
    this.status = Number(statusLine.split(' ')[1]);
    for (const line of lines) {
      const colon = line.indexOf(':');
      this.fields.set(line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim());
    }
    this.unparsed = this.unparsed.subarray(end + 4);
  }

  private parseChunks(): void {
    for (;;) {
      const start = this.unparsed.indexOf('\r\n') + 2;
      const size = parseInt(this.unparsed.toString('latin1', 0, start), 16);
      if (start < 2 || this.unparsed.length < start + size + 2) return;
      if (size === 0) this.isComplete = true;
      else this.chunks.push(this.unparsed.subarray(start, start + size));
      this.unparsed = this.unparsed.subarray(start + size + 2);
    }
  }
}
