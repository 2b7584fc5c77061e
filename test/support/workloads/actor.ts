/** One application process: a real client, and helpers that record its calls in the history. */
import {
  connect,
  KvorumError,
  type Collection,
  type Entry,
  type Fetch,
  type PutOptions,
  type WriteResult,
} from '../../../client/src/index.js';
import type { Random } from '../../simulation/random.js';
import { parseVersion, type History, type Row, type Write } from './history.js';

/** The dependencies that the simulation or the soak test gives an application process. */
export interface ActorOptions {
  name: string;
  endpoints: readonly string[];
  fetch: Fetch;
  random: Random;
  history: History;
  /** Returns the true time in milliseconds. */
  now: () => number;
  /** Ends the workload. */
  signal: AbortSignal;
}

type WriteRequest = Omit<Write, 'start' | 'end' | 'outcome' | 'version'>;

/** Error codes that indicate a defect in the client, the server or the workload. */
const defectCodes = /^(malformed|unknown-|unexpected|internal|invalid|idempotency|not-an-integer)/;
/** A listing records the absence of the keys of this many recent writes, which bounds the history. */
const recentWrites = 100;

export class Actor {
  readonly name: string;
  readonly kv: Collection<string>;
  readonly random: Random;
  readonly history: History;
  readonly now: () => number;
  readonly signal: AbortSignal;
  private names = 0;
  private silentEndpoint: string | null = null;

  constructor(private readonly options: ActorOptions) {
    ({ name: this.name, random: this.random, history: this.history } = options);
    ({ now: this.now, signal: this.signal } = options);
    this.kv = connect(options.endpoints, { fetch: (url, init) => this.fetchAndRecord(url, init) });
  }

  /** Returns a string that is unique in the history. */
  unique(): string {
    this.names += 1;
    return `${this.name}-${this.names}`;
  }

  /** Resolves after `ms`, or earlier if `signal` aborts. */
  sleep(ms: number, signal = this.signal): Promise<void> {
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = () => {
        clearTimeout(timer);
        signal.removeEventListener('abort', wake);
        resolve();
      };
      const timer = setTimeout(wake, ms);
      signal.addEventListener('abort', wake);
    });
  }

  /** Runs `step` until the workload ends, with a mean pause of `pauseMs`. An error fails only its step. */
  async repeat(pauseMs: number, step: () => Promise<unknown>): Promise<void> {
    await this.sleep(this.random.between(0, Math.min(pauseMs, 500)));
    while (!this.signal.aborted) {
      await step().catch((error: unknown) => this.recordError(error));
      await this.sleep(this.random.between(0, 2 * pauseMs));
    }
  }

  /** Records an error unless a fault, a conflict or the end of the workload explains it. */
  recordError(error: unknown): void {
    if (this.signal.aborted && error === this.signal.reason) return;
    if (error instanceof KvorumError && !defectCodes.test(error.code)) return;
    // A simulated proxy outage responds with 502.
    if (error instanceof KvorumError && error.message.includes('(502 unexpected-response)')) return;
    this.history.unexpectedErrors.push(`${this.name}: ${(error as Error).stack ?? String(error)}`);
  }

  /** Records a write and its outcome. Does not throw. */
  async write(
    request: WriteRequest,
    call: (write: Write) => Promise<Partial<WriteResult> | undefined>,
  ): Promise<Write> {
    const write: Write = { ...request, start: this.now(), end: Infinity, outcome: 'unknown' };
    this.history.writes.push(write);
    try {
      const receipt = await call(write);
      write.outcome = receipt === undefined ? 'absent' : 'applied';
      if (receipt?.version !== undefined) write.version = parseVersion(receipt.version);
    } catch (error) {
      if (error instanceof KvorumError) write.outcome = error.applied;
      this.recordError(error);
    }
    write.end = this.now();
    return write;
  }

  /** Writes a unique value and records the write. */
  put(key: string, options: PutOptions = {}): Promise<Write> {
    const { ttl, ifMatch, ifAbsent } = options;
    const value = this.unique();
    const request: WriteRequest = { kind: 'put', key, value };
    if (typeof ttl === 'number') request.ttlMs = 1_000 * ttl;
    if (ttl === 'keep') request.keepsExpiry = true;
    if (ifMatch !== undefined) request.condition = parseVersion(ifMatch);
    if (ifAbsent === true) request.condition = 'absent';
    return this.write(request, () => this.kv.put(key, value, options));
  }

  /** Reads a key and records the result. */
  async get(key: string): Promise<Entry<string> | undefined> {
    const start = this.now();
    const entry = await this.kv.get(key);
    this.history.reads.push({ key, start, end: this.now(), row: entry === undefined ? null : rowOf(entry) });
    return entry;
  }

  /** Records a complete listing of a prefix as a read of each listed or recently written key. */
  recordListing(prefix: string, start: number, rows: ReadonlyMap<string, Row>): void {
    const { reads, writes } = this.history;
    const written = writes.slice(-recentWrites).filter(({ kind }) => kind !== 'enqueue');
    for (const key of new Set([...rows.keys(), ...written.map((write) => write.key)]))
      if (key.startsWith(prefix)) reads.push({ key, start, end: this.now(), row: rows.get(key) ?? null });
  }

  /** Sends a GET request, for the features that the client does not use. Avoids the endpoint that last timed out. */
  async fetch(target: string, headers: Record<string, string>, signal: AbortSignal): ReturnType<Fetch> {
    const { endpoints } = this.options;
    const others = endpoints.filter((url) => url !== this.silentEndpoint);
    const url = this.random.pick(others.length > 0 ? others : endpoints);
    try {
      return await this.options.fetch(url + target, {
        method: 'GET',
        headers,
        signal,
        redirect: 'manual',
        cache: 'no-store',
      });
    } finally {
      this.silentEndpoint = signal.aborted ? url : null;
    }
  }

  /** Records rejections as the server sent them. The client reports `unknown` for any that follow a retry. */
  private async fetchAndRecord(...[url, init]: Parameters<Fetch>): ReturnType<Fetch> {
    const sentAt = this.now();
    const reply = await this.options.fetch(url, init);
    const { status, headers } = reply;
    if (typeof init.body !== 'string' || (status !== 409 && status !== 412)) return reply;
    const body = await reply.arrayBuffer();
    const { code, applied } = JSON.parse(Buffer.from(body).toString()) as { code: string; applied: string };
    this.history.rejections.push({ value: init.body, code, applied, sentAt });
    return { status, headers, arrayBuffer: () => Promise.resolve(body) };
  }
}

export function rowOf({ value, version }: { value: string; version: string }): Row {
  return { value, version: parseVersion(version) };
}
