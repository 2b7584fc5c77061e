/**
 * Minimal in-memory S3 server with the operations that backups use. It can inject throttling, truncated
 * responses and silent data corruption.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

/** Faults to inject. Each value is the number of upcoming requests to affect. */
export interface S3Faults {
  /** Responds with 503 SlowDown. */
  busy: number;
  /** Closes the connection halfway through a download. */
  cut: number;
  /** Acknowledges an upload with 200 but stores it without its last byte. */
  lying: number;
}

interface StoredObject {
  content: Buffer;
  changedAt: Date;
}

/** Deliberately small, so that listings have several pages. */
const keysPerPage = 3;

export class S3Server {
  readonly faults: S3Faults = { busy: 0, cut: 0, lying: 0 };
  readonly objects = new Map<string, StoredObject>();
  /** The only access key that the server accepts. */
  accessKey = 'test-key';
  /** The only session token that the server accepts. A request may also have none. */
  sessionToken = '';
  /** Whether object names with `//` are rejected, as MinIO does. */
  rejectsEmptySegments = false;
  requests = 0;

  private constructor(private readonly server: Server) {}

  static async start(port = 0, host = '127.0.0.1'): Promise<S3Server> {
    const server = createServer();
    const started = new S3Server(server);
    server.on('request', (request, response) => void started.read(request, response));
    await new Promise<void>((resolve) => server.listen(port, host, resolve));
    return started;
  }

  get endpoint(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  /** Returns the number of open connections. */
  connections(): Promise<number> {
    return new Promise((resolve) => this.server.getConnections((_error, count) => resolve(count)));
  }

  close(): void {
    this.server.close();
    this.server.closeAllConnections();
  }

  private shouldInject(fault: keyof S3Faults): boolean {
    if (this.faults[fault] === 0) return false;
    this.faults[fault] -= 1;
    return true;
  }

  private async read(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const parts: Buffer[] = [];
    for await (const part of request) parts.push(part as Buffer);
    this.respond(request, Buffer.concat(parts), response);
  }

  private respond(request: IncomingMessage, body: Buffer, response: ServerResponse): void {
    this.requests += 1;
    const url = new URL(request.url ?? '/', this.endpoint);
    const isKnown = request.headers.authorization?.includes(`Credential=${this.accessKey}/`) === true;
    if (!isKnown) return fail(response, 403, 'InvalidAccessKeyId');
    const token = request.headers['x-amz-security-token'] ?? this.sessionToken;
    if (token !== this.sessionToken) return fail(response, 400, 'ExpiredToken');
    if (this.rejectsEmptySegments && decodeURIComponent(url.pathname + url.search).includes('//'))
      return fail(response, 400, 'XMinioInvalidObjectName');
    if (this.shouldInject('busy')) return fail(response, 503, 'SlowDown');
    const key = decodeURIComponent(url.pathname.slice(1));
    if (key.split('/')[0] === 'absent') return fail(response, 404, 'NoSuchBucket');
    if (request.method === 'PUT') return this.put(key, body, response);
    if (request.method === 'DELETE') {
      this.objects.delete(key);
      response.writeHead(204).end();
    } else if (url.searchParams.has('list-type')) this.list(key, url.searchParams, response);
    else this.get(key, response);
  }

  private put(key: string, whole: Buffer, response: ServerResponse): void {
    const content = this.shouldInject('lying') ? whole.subarray(0, -1) : whole;
    this.objects.set(key, { content, changedAt: new Date() });
    response.writeHead(200, { ETag: '"tag"' }).end();
  }

  private get(key: string, response: ServerResponse): void {
    const found = this.objects.get(key);
    if (found === undefined) return fail(response, 404, 'NoSuchKey');
    response.writeHead(200, { 'Content-Length': found.content.length });
    if (!this.shouldInject('cut')) response.end(found.content);
    else response.write(found.content.subarray(0, found.content.length / 2), () => response.destroy());
  }

  private list(path: string, query: URLSearchParams, response: ServerResponse): void {
    const bucket = `${path.replace(/\/$/, '')}/`;
    const prefix = bucket + (query.get('prefix') ?? '');
    const after = query.get('continuation-token') ?? '';
    const found = [...this.objects].filter(([key]) => key.startsWith(prefix) && key > after);
    const page = found.sort(([a], [b]) => (a < b ? -1 : 1)).slice(0, keysPerPage);
    const isTruncated = found.length > page.length;
    const contents = page.map(
      ([key, { content, changedAt }]) =>
        `<Contents><Key>${key.slice(bucket.length)}</Key><Size>${content.length}</Size>` +
        `<LastModified>${changedAt.toISOString()}</LastModified></Contents>`,
    );
    const next = isTruncated ? `<NextContinuationToken>${page.at(-1)?.[0]}</NextContinuationToken>` : '';
    const body = `${contents.join('')}<IsTruncated>${isTruncated}</IsTruncated>${next}`;
    response.writeHead(200, { 'Content-Type': 'application/xml' });
    response.end(`<?xml version="1.0"?><ListBucketResult>${body}</ListBucketResult>`);
  }
}

function fail(response: ServerResponse, status: number, code: string): void {
  response.writeHead(status, { 'Content-Type': 'application/xml' });
  response.end(`<?xml version="1.0"?><Error><Code>${code}</Code><Message>${code}</Message></Error>`);
}
