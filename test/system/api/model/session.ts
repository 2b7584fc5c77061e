/** Sends the requests of one sequence over HTTP, and converts the responses to outcomes. */
import { isUtf8 } from 'node:buffer';
import { expect } from '@jest/globals';
import { routes, type Outcome, type Request } from './messages.js';
import { bytesOf, compareBytes, nameAlias } from './reference-store.js';

type Json = Record<string, unknown>;

export interface WatchEvent extends Json {
  key: string;
  version: string;
}

/** The part of a job key or a dead-letter key that the server generates. */
const generatedName = /0\d{15}\.[\da-z-]+|(?<=~dead\/[^"]+~)[\da-z]+-[\da-z]+/g;
/** Fields that describe the placement of a key or are meant for humans. */
const ignoredFields = new Set(['partition', 'epoch', 'acks', 'sampleKeys', 'detail', 'code', 'more']);

export class Session {
  /** The generated names in the order of their first appearance. The model knows them by `nameAlias`. */
  private readonly names: string[] = [];

  constructor(private readonly workerUrls: string[]) {}

  /** Sends a request, follows all its pages, and returns the combined outcome. */
  async send(request: Request, worker: number, isAlternativeForm = false): Promise<Outcome> {
    const response = await this.fetch(request, worker, isAlternativeForm);
    if (response.headers.get('Content-Type') === 'text/event-stream') {
      const events: WatchEvent[] = [];
      for await (const event of readEvents(response)) {
        if (event === 'synced') break;
        events.push(event);
      }
      return { status: 200, events: sortEvents(this.withAliases(events)) };
    }
    const { nextAfter: after, cursor, changes, ...page } = await readOutcome(request, response);
    const next = (parameters: Request['query']) =>
      this.send({ ...request, query: { ...request.query, ...parameters } }, worker + 1);
    if (typeof cursor === 'string') {
      const events = changes as WatchEvent[];
      if (events.length > 0) events.push(...((await next({ since: cursor })).events as WatchEvent[]));
      return { status: 200, events: sortEvents(this.withAliases(events)) };
    }
    const field = request.operation === 'history' ? 'versions' : 'keys';
    const rows = (page[field] ?? []) as unknown[];
    expect(rows.length).toBeLessThanOrEqual(Number(request.query.limit) || Infinity);
    if (typeof after !== 'string') return page;
    const rest = await next({ after });
    const omitted = page.omitted === undefined ? undefined : Number(page.omitted) + Number(rest.omitted);
    return { ...rest, [field]: [...rows, ...((rest[field] ?? []) as unknown[])], omitted };
  }

  /** Sends a request and returns the unread response. */
  fetch(request: Request, worker: number, isAlternativeForm = false): Promise<Response> {
    const { operation, query, content, ifMatch, ifNoneMatch, idempotencyKey } = this.withRealNames(request);
    const [method = '', route = ''] = routes[operation].split(' ');
    const parameters = new URLSearchParams(query as Record<string, string>);
    const take = (name: string) => {
      if (!isAlternativeForm) return undefined;
      parameters.delete(name);
      return query[name];
    };
    const keyInPath = route === '/v1/kv' ? take('key') : undefined;
    const headers = Object.entries({
      'If-Match': ifMatch?.replace(/[\d-]+/g, '"$&"'),
      'If-None-Match': ifNoneMatch?.replace(/[\d-]+/g, '"$&"'),
      'Idempotency-Key': idempotencyKey,
      'Content-Type': content?.contentType,
      'Last-Event-ID': operation === 'watch' && query.since !== '\0' ? take('since') : undefined,
    }).filter((header): header is [string, string] => header[1] !== undefined);
    const path = keyInPath === undefined ? route : `${route}/${encodeURIComponent(keyInPath)}`;
    const url = `${this.workerUrls[worker % this.workerUrls.length]}${path}?${parameters.toString()}`;
    return fetch(url, { method, headers, body: bodyOf(this.withRealNames(request)) });
  }

  /** Replaces the generated names in `value` with their aliases. */
  withAliases<T>(value: T): T {
    const text = JSON.stringify(value).replace(generatedName, (name) => {
      if (!this.names.includes(name)) this.names.push(name);
      return nameAlias(this.names.indexOf(name) + 1);
    });
    return JSON.parse(text) as T;
  }

  private withRealNames(request: Request): Request {
    const realName = (alias: string, count: string) => this.names[Number(count) - 1] ?? alias;
    return JSON.parse(JSON.stringify(request).replace(/0#(\d{4})/g, realName)) as Request;
  }
}

function bodyOf({ operation, content, rows = [], trailer, transaction }: Request): Buffer | string | null {
  if (operation === 'batch') return JSON.stringify(rows);
  if (operation === 'transaction') return JSON.stringify(transaction);
  if (operation !== 'import') return content === undefined ? null : bytesOf(content);
  return [...rows, ...(trailer ? [trailer] : [])].map((line) => `${JSON.stringify(line)}\n`).join('');
}

function parse(text: string): Json {
  return JSON.parse(text, (name, value: unknown) => (ignoredFields.has(name) ? undefined : value)) as Json;
}

async function readOutcome({ operation }: Request, response: Response): Promise<Outcome> {
  const { status, headers } = response;
  const bytes = Buffer.from(await response.arrayBuffer());
  const expiresIn = headers.get('Kvorum-Expires-In');
  const outcome = {
    status,
    version: headers.get('ETag')?.replaceAll('"', '') ?? headers.get('Kvorum-Version') ?? undefined,
    replayed: headers.has('Idempotency-Replayed') ? true : undefined,
    expiresIn: expiresIn === null ? undefined : Number(expiresIn),
  };
  if (status === 200 && (operation === 'get' || operation === 'head')) {
    const value = isUtf8(bytes) ? { value: bytes.toString() } : { valueBase64: bytes.toString('base64') };
    return { ...outcome, contentType: headers.get('Content-Type'), ...(operation === 'get' && value) };
  }
  if (bytes.length === 0) return outcome;
  if (headers.get('Content-Type') === 'application/x-ndjson') {
    const keys = bytes.toString().trimEnd().split('\n').map(parse);
    const { omitted = 0, ...trailer } = keys.pop() ?? {};
    expect(trailer).toEqual({ end: true, rows: keys.length });
    return { status, keys, omitted };
  }
  const body = parse(bytes.toString());
  if (status >= 400) {
    // The model mentions `applied` only where a failed request has had an effect.
    const applied = body.applied === 'nothing' ? undefined : (body.applied ?? 'missing');
    return { ...outcome, rows: body.rows, applied };
  }
  if (outcome.version !== undefined) expect(body.version).toBe(outcome.version);
  const defaults = { export: { omitted: 0 }, import: { expired: 0, conflicts: 0 } }[operation as string];
  return { ...outcome, ...defaults, ...body };
}

/** Yields the events of an SSE response in the form of long-poll changes, and `synced` for that event. */
export async function* readEvents(
  response: Response,
  signal: AbortSignal = new AbortController().signal,
): AsyncGenerator<WatchEvent | 'synced'> {
  let text = '';
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream(), { signal }) ?? []) {
    const blocks = (text + chunk).split('\n\n');
    text = blocks.pop() ?? '';
    for (const block of blocks) {
      const name = /^event: (.*)$/m.exec(block)?.[1];
      const data = parse(/^data: (.*)$/m.exec(block)?.[1] ?? '{}') as WatchEvent;
      if (name === 'synced') yield name;
      else if (name === 'put') yield data;
      else if (name === 'delete') yield { ...data, deleted: true };
      else if (name !== undefined && name !== 'cursor') throw new Error(`unexpected event: ${block}`);
    }
  }
  throw new Error('the watch stream ended');
}

/** Sorts events by key, and keeps the order of each key's events. */
export function sortEvents(events: WatchEvent[]): WatchEvent[] {
  return [...events].sort((a, b) => compareBytes(a.key, b.key));
}
