/** Runs one sequence of steps against a cluster and the reference model, and compares them. */
import { expect } from '@jest/globals';
import { placementsOf, type Outcome, type Request, type Row } from './messages.js';
import { resolvePlaceholders, type SequenceContext } from './placeholders.js';
import { elapseShortTimers } from './queue-operations.js';
import { eventsOf } from './range-operations.js';
import { predict } from './reference-model.js';
import { ReferenceStore, shortSeconds } from './reference-store.js';
import { readEvents, Session, sortEvents, type WatchEvent } from './session.js';
import type { Step } from './steps.js';
import { until } from '../../../support/until.js';

/** The longest wait for a watch event, or for a follower to catch up. */
const convergenceMs = 20_000;
/** Operations that are atomic, so that concurrent copies are equivalent to consecutive ones. */
const atomic = new Set([
  'put',
  'delete',
  'increment',
  'renew',
  'enqueue',
  'claim',
  'release',
  'redrive',
  'transaction',
]);
/** Reveals surplus watch events in the partition of the tagged keys. */
const finalStep: Step = {
  request: { operation: 'put', query: { key: '@{t}last' }, content: { value: '' } },
  worker: 0,
  copies: 1,
  isAlternativeForm: false,
};

/**
 * Runs `steps` on keys that start with `prefix`. Throws at the first difference from the model.
 *
 * @param observe - Called with every outcome that matched.
 */
export async function runSequence(
  workerUrls: string[],
  prefix: string,
  steps: Step[],
  observe: (request: Request, outcome: Outcome) => void,
): Promise<void> {
  const sequence = new Sequence(new Session(workerUrls), prefix);
  try {
    await sequence.startWatch();
    for (const step of [...steps, finalStep]) await sequence.run(step, observe);
  } finally {
    sequence.stopWatch();
  }
}

class Sequence implements SequenceContext {
  readonly store = new ReferenceStore();
  startCursor = '';
  lastExport: Row[] = [];
  private readonly events: WatchEvent[] = [];
  private stream: AsyncGenerator<WatchEvent | 'synced'> | undefined;
  private readonly watching = new AbortController();
  /** The requests that had an idempotency key, the latest first. */
  private readonly retryable: Request[] = [];
  /** The requests so far, for the failure message. */
  private readonly log: string[] = [];

  constructor(
    private readonly session: Session,
    readonly prefix: string,
  ) {}

  /** Opens a watch that stays connected throughout the sequence. */
  async startWatch(): Promise<void> {
    const watch = (query: Request['query']) =>
      this.session.fetch({ operation: 'watch', query: { prefix: this.prefix, ...query } }, 0);
    this.startCursor = ((await (await watch({ wait: '0' })).json()) as { cursor: string }).cursor;
    this.stream = readEvents(await watch({ values: 'true' }), this.watching.signal);
    expect((await this.stream.next()).value).toBe('synced');
  }

  stopWatch(): void {
    this.watching.abort();
  }

  async run(step: Step, observe: (request: Request, outcome: Outcome) => void): Promise<void> {
    const { retryable } = this;
    const request =
      typeof step.request === 'number'
        ? retryable[step.request % retryable.length]
        : resolvePlaceholders(step.request, this);
    if (request === undefined) return;
    if (request.idempotencyKey !== undefined) retryable.unshift(request);
    this.log.push(JSON.stringify(request));
    try {
      const isStale = request.query.consistency === 'eventual';
      for (const outcome of await retryIf(isStale, () => this.compare(request, step))) {
        observe(request, outcome);
        if (request.operation === 'export' && outcome.status === 200) this.lastExport = outcome.keys as Row[];
      }
      elapseShortTimers(this.store);
      await this.checkEvents();
      await this.checkState(step.worker + 1);
    } catch (error) {
      const { message } = ((error as Error).cause ?? error) as Error;
      throw new Error(`${message}\n\nRequests:\n${this.log.join('\n')}`, { cause: error });
    }
  }

  /** Sends the copies of a request concurrently. They must have the outcomes of consecutive requests. */
  private async compare(request: Request, { worker, copies, isAlternativeForm }: Step): Promise<Outcome[]> {
    // A short timer could expire between two copies.
    const startsTimer =
      request.query.release === 'backoff' || JSON.stringify(request).includes(`${shortSeconds}`);
    // The responses to an untagged transaction that only deletes have no version that would reveal their order.
    const { transaction } = request;
    const isUnordered =
      placementsOf(transaction).size > 1 && transaction?.do?.every(({ op }) => op === 'delete');
    const length = atomic.has(request.operation) && !startsTimer && isUnordered !== true ? copies : 1;
    const sent = Array.from({ length }, (_, copy) =>
      this.session.send(request, worker + copy, isAlternativeForm),
    );
    const outcomes = this.session.withAliases((await Promise.all(sent)).sort(compareSerialOrder));
    for (const outcome of outcomes) expectMatch(outcome, predict(request, this.store, outcome.status));
    return outcomes;
  }

  /**
   * Checks that the watch delivers exactly the model's changes, with increasing versions per key. This also
   * waits for short timers, and makes every version known to the model.
   */
  private async checkEvents(): Promise<void> {
    const { events, store, stream } = this;
    const timer = setTimeout(() => this.stopWatch(), convergenceMs);
    while (events.length < store.changes.length) {
      // After a timeout, the comparison below shows the missing events.
      const next = await stream?.next().catch(() => undefined);
      if (next?.done !== false) break;
      if (next.value !== 'synced') events.push(next.value);
    }
    clearTimeout(timer);
    const sorted = sortEvents(this.session.withAliases(events));
    expectMatch(sorted, eventsOf(store.changes, true));
    const isOutOfOrder = ({ key, version }: WatchEvent, index: number) =>
      sorted[index - 1]?.key === key && compareVersions(sorted[index - 1]?.version, version) >= 0;
    expect(sorted.filter(isOutOfOrder)).toEqual([]);
  }

  /** Compares all keys, with their versions and TTLs. */
  private async checkState(worker: number): Promise<void> {
    const request = { operation: 'export', query: { prefix: this.prefix } } as const;
    const outcome = this.session.withAliases(await this.session.send(request, worker));
    expectMatch(outcome, predict(request, this.store, outcome.status));
  }
}

/** Compares like `toEqual`, but keeps undefined fields and satisfied matchers out of the diff. */
function expectMatch(actual: unknown, expected: unknown): void {
  expect(actual).toEqual(simplify(expected, actual));
}

function simplify(expected: unknown, actual: unknown): unknown {
  if (typeof expected !== 'object' || expected === null) return expected;
  const { asymmetricMatch } = expected as { asymmetricMatch?: (value: unknown) => boolean };
  if (asymmetricMatch !== undefined) return asymmetricMatch.call(expected, actual) ? actual : expected;
  const fields = Object.entries(expected)
    .filter(([, value]) => value !== undefined)
    .map(
      ([name, value]) =>
        [name, simplify(value, (actual as Record<string, unknown> | undefined)?.[name])] as const,
    );
  return Array.isArray(expected) ? fields.map(([, value]) => value) : Object.fromEntries(fields);
}

/** Runs `check` once, or until it passes if `mayLag` is true. */
async function retryIf<T>(mayLag: boolean, check: () => Promise<T>): Promise<T> {
  if (!mayLag) return check();
  // A follower may legitimately return an earlier state, so a mismatch is an observation and not a failure.
  const { result } = await until(
    'a follower to catch up',
    (observe) =>
      check().then(
        (value) => ({ result: value }),
        (mismatch: unknown) => void observe(String(mismatch)),
      ),
    convergenceMs,
  );
  return result;
}

function compareVersions(a: unknown, b: unknown): number {
  return String(a).localeCompare(String(b), 'en', { numeric: true });
}

/** Orders the outcomes of identical requests: writes by version, then replays, then those without effect. */
function compareSerialOrder(a: Outcome, b: Outcome): number {
  const versionOf = ({ version, versions = [] }: Outcome) => version ?? (versions as unknown[]).find(Boolean);
  const rank = (outcome: Outcome) =>
    outcome.status >= 300 || versionOf(outcome) === undefined ? 2 : Number(outcome.replayed === true);
  return rank(a) - rank(b) || compareVersions(versionOf(a), versionOf(b));
}
