/** The ways in which a client can misuse a route. The route test runs them in turn, and the soak test all at once. */
import { connect, type Socket } from 'node:net';
import { retry, sleep } from '../harness/timing.js';
import { fixtureRequests, type RouteCase, type RouteRequest } from './route-cases.js';

export interface AbusiveClient {
  url: URL;
  /** The source address, by which a server tells clients apart. */
  localAddress?: string;
  /** Resolves when a slow sender should finish its request, or a client that does not read should leave. */
  stall: () => Promise<unknown>;
}

export interface Outcome {
  request: RouteRequest;
  /** The status of the first response, or 0 if the connection closed without one. */
  status: number;
  /** The start of that response, including its headers. */
  text: string;
}

const pipelinedBytes = 64 * 1024;
/** A client that pipelines leaves after this many bytes of responses, or after this time. */
const pipelinedMax = { responseBytes: 2 ** 20, ms: 100 };
const readBuffer = Buffer.alloc(256 * 1024);

/** One connection, which discards all but the start of its input. */
class Exchange {
  readonly socket: Socket;
  readonly responded: Promise<void>;
  readonly closed: Promise<Outcome>;

  /** @param onData - Receives each chunk, and returns whether to continue reading. */
  constructor(
    private readonly client: Omit<AbusiveClient, 'stall'>,
    private readonly request: RouteRequest,
    onData: (chunk: Buffer, socket: Socket) => boolean = leaveEventStream,
  ) {
    const { url, localAddress } = client;
    let text = '';
    const callback = (length: number) => {
      if (text === '') this.socket.emit('response');
      if (text.length < 1_024) text += readBuffer.toString('latin1', 0, Math.min(length, 1_024));
      return onData(readBuffer.subarray(0, length), this.socket);
    };
    const onread = { buffer: readBuffer, callback };
    const socket = connect({
      host: url.hostname,
      port: Number(url.port),
      localAddress,
      noDelay: true,
      onread,
    });
    this.socket = socket.on('error', () => undefined).setTimeout(60_000, () => socket.resetAndDestroy());
    this.responded = new Promise((resolve) =>
      socket.once('response', resolve).once('close', () => resolve()),
    );
    this.closed = new Promise((resolve) =>
      socket.once('close', () => resolve({ request, status: Number(text.slice(9, 12)), text })),
    );
  }

  /** Returns the head of the request, followed by its body if it has one. */
  encode(connection: 'close' | 'keep-alive'): Buffer[] {
    const { method, target, headers = '', body } = this.request;
    const fields = `Host: ${this.client.url.host}\r\nConnection: ${connection}\r\nContent-Length: ${body?.length ?? 0}\r\n`;
    const head = Buffer.from(`${method} ${target} HTTP/1.1\r\n${fields}${headers}\r\n`);
    return body === undefined ? [head] : [head, body];
  }

  write(parts: readonly Buffer[]): void {
    for (const part of parts) this.socket.write(part);
  }

  /** Sends the request `count` times, or by default as often as fits into one read of the server. */
  pipeline(count?: number): void {
    const bytes = Buffer.concat(this.encode('keep-alive'));
    const repeats = count ?? Math.max(2, Math.floor(pipelinedBytes / bytes.length));
    this.socket.write(Buffer.alloc(repeats * bytes.length, bytes));
  }

  leave(): Promise<Outcome> {
    if (!this.socket.destroyed) this.socket.resetAndDestroy();
    return this.closed;
  }
}

/** Resets an unbounded event stream once it has sent its initial content. */
function leaveEventStream(chunk: Buffer, socket: Socket): boolean {
  if (chunk.subarray(0, 1_024).includes('text/event-stream')) socket.setTimeout(100);
  if (chunk.includes('event: synced')) socket.resetAndDestroy();
  return true;
}

/** Sends one request on a new connection, and reads its response. */
export function send(client: Omit<AbusiveClient, 'stall'>, request: RouteRequest): Promise<Outcome> {
  const exchange = new Exchange(client, request);
  exchange.write(exchange.encode('close'));
  return exchange.closed;
}

/** Stores the data that the cases read. */
export async function storeFixtures(url: URL): Promise<void> {
  for (const request of fixtureRequests())
    await retry(async () => {
      const { status, text } = await send({ url }, request);
      if (!request.statuses.includes(status)) throw new Error(`${request.target} failed: ${text}`);
    });
}

export const behaviors = {
  async 'largest request'(client, { largestRequests }) {
    const outcomes = [];
    for (const request of largestRequests) outcomes.push(await send(client, request));
    return outcomes;
  },

  'largest response': async (client, { largestResponse }) => [await send(client, largestResponse)],

  async pipelining(client, { largestResponse }) {
    const exchange = new Exchange(
      client,
      largestResponse,
      (_chunk, socket) => socket.bytesRead < pipelinedMax.responseBytes,
    );
    exchange.pipeline();
    await exchange.responded;
    await Promise.race([exchange.closed, sleep(pipelinedMax.ms / 1_000)]);
    return [await exchange.leave()];
  },

  /** Withholds the last byte of the largest valid request, so that the server has to keep all the others. */
  async 'slow sender'(client, { largestRequests, largestResponse }) {
    const size = ({ body, statuses }: RouteRequest) => (statuses.includes(200) ? (body?.length ?? 0) : 0);
    const request = largestRequests.reduce((a, b) => (size(b) > size(a) ? b : a), largestResponse);
    const exchange = new Exchange(client, request);
    const parts = exchange.encode('close');
    const last = parts.pop() ?? Buffer.alloc(0);
    exchange.write([...parts, last.subarray(0, -1)]);
    await client.stall();
    exchange.write([last.subarray(-1)]);
    return [await exchange.closed];
  },

  /** Requests more than the socket buffers hold of a large response, and stops reading after the status. */
  async 'never reads'(client, { largestResponse }) {
    const exchange = new Exchange(client, largestResponse, () => false);
    exchange.pipeline(8);
    await exchange.responded;
    await client.stall();
    return [await exchange.leave()];
  },
} satisfies Record<string, (client: AbusiveClient, route: RouteCase) => Promise<Outcome[]>>;

/** Returns whether a response is wrong even for an overloaded server: a 500, or a 429 without `Retry-After`. */
export function isDefect({ status, text }: Outcome): boolean {
  return status === 500 || (status === 429 && !/\r\nretry-after: \d/i.test(text));
}
