/** The wire format of `/v1/multiplex`, which carries many independent `/v1/kv` requests. */
import { concatenate, type HttpRequest, type ResponseHead } from './http-client.js';
import { parseResponse, type ParsedResponse } from './response.js';
import { lenientDecoder } from '../utf8.js';

const keyTargetPrefix = '/v1/kv?';
const lineBreak = 0x0a;

/** The line that precedes the body of each response. */
interface FrameHead {
  index: number;
  status: number;
  headers: Record<string, string | undefined>;
  length: number;
}

/** Returns whether the server accepts a request as part of a multiplexed one. */
export function canMultiplex({ target }: HttpRequest): boolean {
  return target.startsWith(keyTargetPrefix) && !/&(?:wait|version|includeTtl)=/.test(target);
}

/** Combines requests that have the same `Authorization` header. */
export function formatMultiplexRequest(requests: readonly HttpRequest[]): HttpRequest {
  const items = requests.map(({ method, target, headers, body }) => ({
    method,
    query: target.slice(keyTargetPrefix.length),
    contentType: headers['Content-Type'],
    ifMatch: headers['If-Match'],
    ifNoneMatch: headers['If-None-Match'],
    idempotencyKey: headers['Idempotency-Key'],
    body: typeof body === 'string' ? body : undefined,
    bodyBase64:
      typeof body === 'object'
        ? new Uint8Array(body.buffer, body.byteOffset, body.byteLength).toBase64()
        : undefined,
  }));
  const headers: Record<string, string> = { 'Content-Type': 'application/json' };
  const authorization = requests[0]?.headers.Authorization;
  if (authorization !== undefined) headers.Authorization = authorization;
  return { method: 'POST', target: '/v1/multiplex', headers, body: JSON.stringify(items), isStreamed: true };
}

/** Returns whether a response contains the individual responses. */
export function isMultiplexResponse({ status, headers }: ResponseHead): boolean {
  return (
    status === 200 && headers.get('content-type')?.startsWith('application/vnd.kvorum.multiplex') === true
  );
}

/** Splits a response body into the individual responses, as it arrives. */
export class MultiplexReader {
  private chunks: Uint8Array[] = [];
  /** The number of bytes that must still arrive before the next response can be complete. */
  private missing = 0;

  constructor(private readonly onResponse: (index: number, response: ParsedResponse) => void) {}

  /** @throws Error if the body is malformed. */
  push(chunk: Uint8Array): void {
    this.chunks.push(chunk);
    this.missing -= chunk.length;
    if (this.missing > 0) return;
    const bytes = concatenate(this.chunks);
    let at = 0;
    for (let end = bytes.indexOf(lineBreak); end >= 0; end = bytes.indexOf(lineBreak, at)) {
      const { index, status, headers, length } = JSON.parse(
        lenientDecoder.decode(bytes.subarray(at, end)),
      ) as FrameHead;
      if (!Number.isInteger(length) || length < 0) throw new Error('A multiplexed response has no length');
      const next = end + length + 2;
      this.missing = next - bytes.length;
      if (this.missing > 0) break;
      const head = { status, headers: { get: (name: string) => headers[name] ?? null } };
      this.onResponse(index, parseResponse(head, bytes.slice(end + 1, next - 1)));
      at = next;
    }
    this.chunks = [bytes.subarray(at)];
  }
}
