/**
 * Workload and checker for point-in-time consistency. It writes and deletes keys, then checks that a restored
 * state is a consistent cut: if it includes an operation, it includes every operation that completed before
 * that one started. Each key has a single writer, so its operations are totally ordered.
 */
import { sleep } from './cluster.js';

interface Operation {
  /** Null for a delete. */
  value: string | null;
  invokedAt: number;
  returnedAt: number;
}

const clients = 6;
const keysOfClient = 20;

export class ConsistentCutWorkload {
  private readonly operations = new Map<string, Operation[]>();
  private stopped = false;
  private loops: Promise<void>[] = [];
  private next = 0;
  /** Highest epoch of any version in a response. */
  highestEpoch = 0;

  constructor(private readonly urls: readonly string[]) {}

  get keys(): string[] {
    return [...this.operations.keys()];
  }

  get count(): number {
    return [...this.operations.values()].reduce((sum, { length }) => sum + length, 0);
  }

  start(): void {
    this.loops = Array.from({ length: clients }, (_, client) => this.work(client));
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await Promise.all(this.loops);
  }

  private async work(client: number): Promise<void> {
    for (let turn = 0; !this.stopped; turn += 1) {
      const key = `client-${client}-${Math.floor(Math.random() * keysOfClient)}`;
      const url = this.urls[(client + turn) % this.urls.length] ?? '';
      const value = turn % 7 === 6 ? null : `value ${(this.next += 1)}`;
      const operation = { value, invokedAt: performance.now(), returnedAt: Infinity };
      const known = this.operations.get(key) ?? [];
      this.operations.set(key, [...known, operation]);
      const init = value === null ? { method: 'DELETE' } : { method: 'PUT', body: value };
      const reply = await fetch(`${url}/v1/kv/${key}`, { ...init, signal: AbortSignal.timeout(15_000) });
      await reply.arrayBuffer();
      if (![200, 201, 204, 404].includes(reply.status)) throw new Error(`${init.method} ${reply.status}`);
      operation.returnedAt = performance.now();
      this.highestEpoch = Math.max(this.highestEpoch, epochOf(reply));
      await sleep(2);
    }
  }

  /**
   * Checks that `found` is the state at some time between `from` and `to`. Returns a description of the
   * violation, or undefined if there is none. In `found`, null means that a key is absent.
   */
  check(found: ReadonlyMap<string, string | null>, from: number, to: number): string | undefined {
    let instant = from;
    for (;;) {
      let later = instant;
      for (const [key, operations] of this.operations) {
        const needed = operations.filter(({ returnedAt }) => returnedAt < instant).length;
        const value = found.get(key) ?? null;
        const after = (count: number) => (count === 0 ? null : (operations[count - 1]?.value ?? null));
        let count = needed;
        while (count <= operations.length && after(count) !== value) count += 1;
        if (count > operations.length)
          return `${key} is ${value ?? 'absent'}, but ${needed} operations on it had ended by then`;
        later = Math.max(later, operations[count - 1]?.invokedAt ?? 0);
      }
      if (later > to) return 'something in it was written only after the backup was done';
      if (later === instant) return undefined;
      instant = later;
    }
  }
}

export function epochOf(reply: Response): number {
  return Number(/^"(\d+)-\d+"$/.exec(reply.headers.get('etag') ?? '')?.[1] ?? 0);
}
