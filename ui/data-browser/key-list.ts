/** Loads the displayed page of keys and folders, and tracks which keys have changed since it was opened. */
import { signal } from '@preact/signals';
import { listKeys } from '../../client/src/index.js';
import { canList, readablePatternsUnder, type Rule } from './permissions.js';
import { delimiter, type Route } from './route.js';
import { getSessionClient, reportClientError } from './session.js';
import { RefreshTimer } from './refresh-timer.js';

/** A list entry: either a key with its version, or a common `prefix` shown as a folder. */
export interface KeyListRow {
  key?: string;
  prefix?: string;
  version?: string;
}

export interface KeyPage {
  prefix: string;
  after: string;
  rows: readonly KeyListRow[];
  /** Cursor for the next page, or undefined on the last page. */
  next: string | undefined;
  /**
   * True if the user lacks permission to list all keys with this prefix. In that case, `rows` contains only
   * the keys and prefixes that the user's access rules allow reading.
   */
  isPartial: boolean;
  /** Keys written since this page was first displayed. */
  changed: ReadonlySet<string>;
}

export const pageSize = 100;

export class KeyList {
  /** The loaded page, or null if none is available. */
  readonly current = signal<KeyPage | null>(null);
  readonly failure = signal('');
  private abort = new AbortController();
  private readonly timer = new RefreshTimer();
  private shown: { route: Route; rules: readonly Rule[] } | null = null;

  async show(route: Route, rules: readonly Rule[]): Promise<void> {
    this.shown = { route, rules };
    this.timer.cancel();
    this.abort.abort();
    this.abort = new AbortController();
    const { signal: abortSignal } = this.abort;
    const { prefix, after } = route;
    const before = this.current.peek();
    const isSame = before?.prefix === prefix && before.after === after;
    const startedAt = performance.now();
    try {
      const page = await this.read(route, rules, abortSignal);
      const changed = isSame ? findChangedKeys(before, page.rows) : new Set<string>();
      this.current.value = { prefix, after, changed, ...page };
      this.failure.value = '';
    } catch (error) {
      if (abortSignal.aborted) return;
      this.failure.value = reportClientError(error);
      // Do not keep showing the rows of a different page.
      if (!isSame) this.current.value = null;
    }
    this.timer.loadMs = performance.now() - startedAt;
  }

  /** Schedules a throttled reload. */
  refresh(): void {
    const { shown } = this;
    // `show` cancels the timer, so `shown` is still current when the timer fires.
    if (shown !== null) this.timer.schedule(() => this.show(shown.route, shown.rules));
  }

  private async read(
    { prefix, after }: Route,
    rules: readonly Rule[],
    abortSignal: AbortSignal,
  ): Promise<Pick<KeyPage, 'rows' | 'next' | 'isPartial'>> {
    if (!canList(rules, prefix)) {
      const rows = readablePatternsUnder(rules, prefix).map((one) =>
        one.endsWith('*') ? { prefix: one.slice(0, -1) } : { key: one },
      );
      return { rows, next: undefined, isPartial: true };
    }
    const rows: KeyListRow[] = [];
    // One extra row shows whether another page follows.
    const page = { after: after === '' ? undefined : after, pageSize: pageSize + 1 };
    let last: string | undefined;
    const keys = listKeys(getSessionClient(), { prefix, delimiter, ...page, signal: abortSignal });
    for await (const { key, version } of keys) {
      if (rows.length === pageSize) return { rows, next: last, isPartial: false };
      rows.push(version === undefined ? { prefix: key } : { key, version });
      last = key;
    }
    return { rows, next: undefined, isPartial: false };
  }
}

/** Returns the keys in `rows` that are new, have a new version, or were already marked as changed. */
function findChangedKeys({ rows: before, changed }: KeyPage, rows: readonly KeyListRow[]): Set<string> {
  const known = new Map(before.map(({ key, prefix, version }) => [key ?? prefix, version]));
  const isNew = ({ key = '', version }: KeyListRow) => known.get(key) !== version;
  const fresh = rows.filter((row) => row.key !== undefined && (changed.has(row.key) || isNew(row)));
  return new Set(fresh.map(({ key = '' }) => key));
}
