/**
 * Endpoint selection. After a sign of trouble, the client probes its endpoints in turn and uses the first that
 * reports ready. It does not switch without a probe, because a healthy worker also fails the requests that wait
 * for a faulty primary, and the next endpoint may be that primary.
 */
import { withTimeout } from './timeout.js';

/** The result of a readiness probe. */
export type Readiness = 'ready' | 'unready' | 'silent';

/** A pending or completed probe. Its times are values of `performance.now()`. */
interface Probe {
  result: Promise<Readiness>;
  sentAt: number;
  expiresAt: number;
}

interface EndpointNetwork {
  probe(url: string): Promise<Readiness>;
  closeIdleConnections(url: string): void;
}

/** How long a request may take before it counts as slow, in milliseconds, unless its timeout is short. */
export const slowRequestMs = 200;
/** Minimum interval between two probes of an endpoint, and between two resets of its connections. */
const minIntervalMs = 500;

export class Endpoints {
  /** The endpoint for new calls. */
  current: string;
  private selection: Promise<string | undefined> | undefined;
  private readonly probes = new Map<string, Probe>();
  private nextResetAt = -Infinity;

  constructor(
    readonly urls: readonly string[],
    firstIndex: number,
    private readonly network: EndpointNetwork,
  ) {
    this.current = urls[firstIndex] ?? '';
  }

  /** Returns all endpoints in cyclic order, starting with `first`. */
  startingAt(first = this.current): string[] {
    const index = this.urls.indexOf(first);
    return [...new Set([...this.urls.slice(index), ...this.urls])];
  }

  /** Moves new calls from an endpoint that has failed a request to another one that is ready, if any. */
  leave(url: string): void {
    this.resetConnections();
    if (url === this.current) void this.select(slowRequestMs, this.startingAt().slice(1));
  }

  /**
   * Closes the idle connections of a sole endpoint. It may be a load balancer, which stops sending new
   * connections to a faulty worker but does not move open ones.
   */
  resetConnections(): void {
    const now = performance.now();
    if (this.urls.length > 1 || now < this.nextResetAt) return;
    this.nextResetAt = now + minIntervalMs;
    this.network.closeIdleConnections(this.current);
  }

  /**
   * Makes the first candidate that reports ready the current endpoint. Each candidate is probed half of `slowMs`
   * after the previous one, or as soon as that has failed. Concurrent calls share one selection.
   *
   * @returns The endpoint, or undefined if none is ready or there is no choice.
   */
  async select(slowMs = slowRequestMs, candidates = this.startingAt()): Promise<string | undefined> {
    if (this.urls.length === 1) return undefined;
    return (this.selection ??= this.firstReady(candidates, slowMs / 2).then((url) => {
      this.selection = undefined;
      this.current = url ?? this.current;
      return url;
    }));
  }

  /**
   * Returns whether to abandon a request that has waited for `slowMs`. That needs more evidence than moving new
   * calls, because a retry adds load and can leave the outcome of a write unknown.
   */
  async shouldAbandon(url: string, slowMs: number): Promise<boolean> {
    const [readiness, startedAt] = [this.probe(url), performance.now()];
    const pendingMs = startedAt - (this.probes.get(url)?.sentAt ?? startedAt);
    const best = (await this.select(slowMs)) ?? url;
    if (best === url) return (await readiness) === 'silent';
    // An endpoint is not faulty for being a little slower than another slow one.
    const graceMs = Math.max(2 * slowMs, performance.now() - startedAt) - pendingMs;
    return (await withTimeout(Math.max(0, graceMs), undefined, 'silent', () => readiness)) !== 'ready';
  }

  private async firstReady(candidates: string[], headStartMs: number): Promise<string | undefined> {
    const started: Promise<string>[] = [];
    for (const url of candidates) {
      const latest = this.probe(url).then((state) =>
        state === 'ready' ? url : Promise.reject(new Error(state)),
      );
      started.push(latest);
      const ready = await withTimeout(headStartMs, undefined, undefined, () =>
        Promise.race([latest, Promise.any(started)]).catch(() => undefined),
      );
      if (ready !== undefined) return ready;
    }
    return Promise.any(started).catch(() => undefined);
  }

  private probe(url: string): Promise<Readiness> {
    const cached = this.probes.get(url);
    if (cached !== undefined && performance.now() < cached.expiresAt) return cached.result;
    const probe = { result: this.network.probe(url), sentAt: performance.now(), expiresAt: Infinity };
    void probe.result.then(() => (probe.expiresAt = performance.now() + minIntervalMs));
    this.probes.set(url, probe);
    return probe.result;
  }
}
